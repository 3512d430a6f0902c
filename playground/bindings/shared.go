package main

// The packages whose declarations the page shares, relative to the repository root.
const (
	tracePackage    = "core/trace"
	diagramPackage  = "core/diagram"
	scenarioPackage = "core/scenario"
	syntaxPackage   = "core/scenario/internal/syntax"
	wasmPackage     = "wasm/synod" // the WebAssembly program that the page runs
)

// enumBinding describes one TypeScript enum. One of the fields goType, goNames and allStringConsts
// selects the Go constants that become its members.
type enumBinding struct {
	name, doc       string
	goPackage       string
	goType          string   // selects all constants of this type
	goNames         []string // selects constants by name, if they have no type of their own
	allStringConsts bool     // selects all string constants
	trimPrefix      string   // is removed from the name of each constant
}

var enumBindings = []enumBinding{
	{name: "Kind", doc: "The kinds of event.", goPackage: tracePackage, goType: "Kind"},
	{
		name:            "Note",
		doc:             "The texts of notes that have a fixed meaning.",
		goPackage:       tracePackage,
		allStringConsts: true,
	},
	{
		name:      "Mark",
		doc:       "The kinds of mark on a lifeline.",
		goPackage: diagramPackage,
		goType:    "MarkKind",
	},
	{name: "Flag", doc: "The flags of an arrow.", goPackage: diagramPackage, goType: "Flags"},
	{
		name:      "GapKind",
		doc:       "The kinds of outage of a node or link.",
		goPackage: diagramPackage,
		goType:    "GapKind",
	},
	{
		name:      "Lane",
		doc:       "The position of a label relative to its lifeline.",
		goPackage: diagramPackage,
		goNames:   []string{"Before", "After", "FirstHeader", "NoLane"},
	},
	{
		name:      "Dash",
		doc:       "The dash patterns of arrows.",
		goPackage: diagramPackage,
		goNames:   []string{"Solid", "LongDash", "Dots", "DashDot"},
	},
	{
		name:      "Head",
		doc:       "The shapes of arrowheads.",
		goPackage: diagramPackage,
		goNames:   []string{"Filled", "Angle", "Double", "Bar", "Diamond"},
	},
	{
		name:       "Deed",
		doc:        "The actions that a user can apply to a run.",
		goPackage:  scenarioPackage,
		goType:     "Deed",
		trimPrefix: "Deed",
	},
	{
		name:       "Progress",
		doc:        "The results of `advance`.",
		goPackage:  wasmPackage,
		goType:     "runStatus",
		trimPrefix: "status",
	},
	{
		name:       "LayoutFlag",
		doc:        "The options of `layout`.",
		goPackage:  wasmPackage,
		goType:     "layoutFlags",
		trimPrefix: "layout",
	},
	{
		name:       "LayoutArray",
		doc:        "The arrays of a layout.",
		goPackage:  wasmPackage,
		goType:     "diagramArrayID",
		trimPrefix: "layoutArray",
	},
	{
		name:       "LayoutFigure",
		doc:        "The sizes of a layout.",
		goPackage:  wasmPackage,
		goType:     "layoutDimension",
		trimPrefix: "diagram",
	},
}

// constantBinding describes a shared constant. It is called goName in goPackage, and tsName
// in TypeScript.
type constantBinding struct{ tsName, goPackage, goName string }

var constantBindings = []constantBinding{
	{"NO_NODE", tracePackage, "NoNode"},
	{"NO_NUMBER", tracePackage, "NoNumber"},
	{"PARTS_FROM", tracePackage, "PartsFrom"},
	{"EMPTY", tracePackage, "Empty"},
	{"ABSENT", tracePackage, "Absent"},
	{"HISTORY_BIT", tracePackage, "cellHoldsHistoryBit"},
	{"NO_ROW", diagramPackage, "NoRow"},
	{"WHOLE", diagramPackage, "arrowReachFull"},
	{"LOOP_DEPTH", diagramPackage, "selfArrowDepthPx"},
	{"RED", diagramPackage, "redHue"},
	{"WORDS_SHIFT", wasmPackage, "layoutFlagsNotationShift"},
	{"MAX_INPUT", wasmPackage, "maxInputBytes"},
}

// structArrayBinding describes a TypeScript class that reads an array of Go structs. The class is
// called tsName, and the struct is called goName in goPackage.
type structArrayBinding struct{ tsName, goPackage, goName string }

var structArrayBindings = []structArrayBinding{
	{"Records", tracePackage, "Record"},
	{"Changes", tracePackage, "Change"},
	{"Arrows", diagramPackage, "Arrow"},
	{"Marks", diagramPackage, "Mark"},
	{"Gaps", diagramPackage, "Gap"},
	{"Folds", diagramPackage, "Fold"},
	{"Ticks", diagramPackage, "Tick"},
}

// keywordSet is a set of keywords of the scenario language, used for syntax highlighting.
type keywordSet struct {
	name, doc  string
	goVarNames []string // the names of the word lists in the syntax package
}

var keywordSets = []keywordSet{
	{
		"FIRST_WORDS",
		"Words that begin a line.",
		[]string{"headerKeywords", "actionKeywords", "stepPrefixKeywords", "directiveKeywords"},
	},
	{
		"INNER_WORDS",
		"Keywords that appear inside a line.",
		[]string{"nodeActionVerbs", "nodeClaimVerbs", "claimKeywords", "connectiveKeywords"},
	},
}
