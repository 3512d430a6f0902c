package health

// A Scope says who finds a condition, and what it is about.
type Scope uint8

// The scopes.
const (
	OfNode       Scope = iota // a node reports it about itself
	OfPeer                    // a node reports it about another node, or about their link
	OfCluster                 // every node reports the same
	OfAssessment              // no node reports it, so it is in no metric
)

// A Kind is a row of the table. In its remedies, NODE stands for the node's number.
type Kind struct {
	Name     Name
	Severity Severity
	Scope    Scope
	Fails    Check
	Passes   bool // it normally ends without an operator
	// Unrecorded keeps the condition out of the flight recorder, because the account of a trace
	// shows the same state from other evidence, as a start, a pause or a new voter.
	Unrecorded bool
	What, Do   string
	// WithoutLeader replaces a remedy that needs a leader, while there is none. An assessment
	// recognizes this text in the reports of other releases too, so avoid changing it.
	WithoutLeader string
}

// IsRecorded reports whether the flight recorder notes when the condition begins and ends.
func (k *Kind) IsRecorded() bool { return k.Scope != OfAssessment && !k.Unrecorded }

// Table lists all kinds of conditions.
var Table []Kind

var kindsByName = map[Name]*Kind{}

func define(k Kind) Name {
	Table, kindsByName[k.Name] = append(Table, k), &k
	return k.Name
}

// unknownKind stands for a condition of a later release, which may be of any gravity.
var unknownKind = Kind{
	Severity: Warning,
	Fails:    Dependable,
	What:     "it reports a condition that this release does not know",
	Do:       "read its /healthz",
}

// Kind returns the table's row for a name. A name from a later release gets that of a warning.
func (n Name) Kind() *Kind {
	if k := kindsByName[n]; k != nil {
		return k
	}
	return &unknownKind
}
