package main

// The packages whose declarations the page shares, relative to the repository root.
const (
	traceDir    = "core/trace"
	diagramDir  = "core/diagram"
	scenarioDir = "core/scenario"
	syntaxDir   = "core/scenario/internal/syntax"
	tabDir      = "wasm/synod" // the WebAssembly program that the page runs
)

// enum describes one TypeScript enum. One of the fields typ, names and texts selects the Go
// constants that become its members.
type enum struct {
	name, doc string
	dir       string
	typ       string   // selects all constants of this type
	names     []string // selects constants by name, if they have no type of their own
	texts     bool     // selects all string constants
	prefix    string   // is removed from the name of each constant
}

var enums = []enum{
	{name: "Kind", doc: "The kinds of event.", dir: traceDir, typ: "Kind"},
	{name: "Note", doc: "The texts of notes that have a fixed meaning.", dir: traceDir,
		texts: true},
	{name: "Mark", doc: "The kinds of mark on a lifeline.", dir: diagramDir, typ: "MarkKind"},
	{name: "Flag", doc: "The flags of an arrow.", dir: diagramDir, typ: "Flags"},
	{name: "GapKind", doc: "The kinds of outage of a node or link.", dir: diagramDir,
		typ: "GapKind"},
	{name: "Lane", doc: "The position of a label relative to its lifeline.", dir: diagramDir,
		names: []string{"Before", "After", "FirstHeader", "NoLane"}},
	{name: "Dash", doc: "The dash patterns of arrows.", dir: diagramDir,
		names: []string{"Solid", "LongDash", "Dots", "DashDot"}},
	{name: "Head", doc: "The shapes of arrowheads.", dir: diagramDir,
		names: []string{"Filled", "Angle", "Double", "Bar", "Diamond"}},
	{name: "Deed", doc: "The actions that a user can apply to a run.", dir: scenarioDir,
		typ: "Deed", prefix: "Deed"},
	{name: "Progress", doc: "The results of `advance`.", dir: tabDir, typ: "runStatus",
		prefix: "status"},
	{name: "LayoutFlag", doc: "The options of `layout`.", dir: tabDir, typ: "layoutFlags",
		prefix: "layout"},
	{name: "LayoutArray", doc: "The arrays of a layout.", dir: tabDir, typ: "layoutArray",
		prefix: "array"},
	{name: "LayoutFigure", doc: "The sizes of a layout.", dir: tabDir, typ: "layoutDimension",
		prefix: "dimension"},
}

// sharedConstant describes a shared constant. It is called goName in the Go package dir, and name
// in TypeScript.
type sharedConstant struct{ name, dir, goName string }

var constants = []sharedConstant{
	{"NO_NODE", traceDir, "NoNode"},
	{"NO_NUMBER", traceDir, "NoNumber"},
	{"PARTS_FROM", traceDir, "PartsFrom"},
	{"EMPTY", traceDir, "Empty"},
	{"ABSENT", traceDir, "Absent"},
	{"HISTORY_BIT", traceDir, "historyBit"},
	{"NO_ROW", diagramDir, "NoRow"},
	{"WHOLE", diagramDir, "reachFull"},
	{"LOOP_DEPTH", diagramDir, "loopDepth"},
	{"WORDS_SHIFT", tabDir, "vocabularyShift"},
	{"MAX_INPUT", tabDir, "maxInput"},
}

// recordArray describes a TypeScript class that reads an array of Go structs. The class is called
// name, and the struct is called goName in the Go package dir.
type recordArray struct{ name, dir, goName string }

var recordArrays = []recordArray{
	{"Records", traceDir, "Record"},
	{"Changes", traceDir, "Change"},
	{"Arrows", diagramDir, "Arrow"},
	{"Marks", diagramDir, "Mark"},
	{"Gaps", diagramDir, "Gap"},
	{"Folds", diagramDir, "Fold"},
	{"Ticks", diagramDir, "Tick"},
}

// vocabulary is a set of keywords of the scenario language, used for syntax highlighting.
type vocabulary struct {
	name, doc string
	lists     []string // the names of the word lists in the syntax package
}

var vocabularies = []vocabulary{
	{"FIRST_WORDS", "Words that begin a line.",
		[]string{"headerWords", "actionWords", "whenWords", "partWords"}},
	{"INNER_WORDS", "Keywords that appear inside a line.",
		[]string{"nodeVerbs", "nodeClaims", "claimWords", "linkWords"}},
}
