package syntax

// ConditionKind says what a condition is about.
type ConditionKind uint8

// The kinds of conditions. A condition about an action, such as Executed, stays true once the
// action has happened. Leads, Suspects, RowIs, Quiet and Is describe the current state.
const (
	NoCondition   ConditionKind = iota
	Chosen                      // `chosen V [at SLOT]`
	NothingChosen               // `nothing chosen`, in expectations
	Executed                    // `NODE executed V`, possibly among other commands
	Accepted                    // `NODE accepted V`
	Promised                    // `NODE promised V`
	Heard                       // `NODE heard V`: a reply to the client listed V as executed
	Sent                        // `NODE sent KIND [#n] [to NODES]`
	Received                    // `NODE received KIND [#n] [from NODES]`
	Leads                       // `NODE leads`
	Suspects                    // `NODE suspects OTHER`
	RowIs                       // `NODE.ROW op V`
	Quiet                       // `quiet`: the cluster is idle
	Is                          // `NODE is STATE`: up, down or paused
	Alarmed                     // `NODE alarmed`: has raised an alarm
)

// Condition is a claim about one moment of a run.
type Condition struct {
	Pos     Pos
	Kind    ConditionKind
	Node    string
	Other   string   // for Suspects
	Value   string   // for Chosen, Executed, Accepted, Promised, Heard and RowIs; without spaces
	HasSlot bool     // for Chosen
	Slot    uint64   // for Chosen
	Message Selector // for Sent, which uses To, and Received, which uses From
	Row     string   // for RowIs
	Op      Op       // for RowIs
	State   string   // for Is
}

// Op is a comparison operator.
type Op uint8

// The comparison operators.
const (
	Equal Op = iota
	NotEqual
	Less
	LessOrEqual
	Greater
	GreaterOrEqual
)

var operatorSymbols = [...]string{"=", "!=", "<", "<=", ">", ">="}

// String returns the operator as the language writes it.
func (o Op) String() string { return operatorSymbols[o] }

// Selector selects messages: `KIND[(words)] [#n] [FROM -> TO]`. If Ends is set, it selects one
// message for each pair of sender and receiver, ordered by sender. An empty list of nodes then
// selects no message.
type Selector struct {
	Pos      Pos
	Kind     string // as written: the protocol's name, or a synonym; see SameKind
	Fields   []Field
	N        uint64 // selects the n-th matching message ever sent; 0 if omitted
	Ends     bool   // whether FROM -> TO was given
	From, To []string
	AnyFrom  bool // `*`
	AnyTo    bool // `*`
}

// Field is one argument of a selector, such as `n=2`. Value must equal the message field called
// Name, or any field if Name is empty. The value `_` matches anything.
type Field struct {
	Name  string
	Value string // without spaces
}
