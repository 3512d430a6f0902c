package syntax

import "strings"

// Expect is an `expect` line: a claim, when to check it, and in how many runs it must hold.
type Expect struct {
	Origin
	HasAt bool // `at TIME expect …`: the claim is checked at time At
	At    Micros
	HasBy bool // `expect by TIME …`: the claim must be true by time By
	By    Micros
	Runs  Runs
	// Here is true if the expectation is followed by a step in the same block of lines. It is then
	// checked between the steps, instead of at the end of the run.
	Here  bool
	Claim Claim
}

// RunsKind says in how many runs an expectation must hold, if `each` lines repeat the scenario.
type RunsKind uint8

// The values of RunsKind.
const (
	AllRuns RunsKind = iota
	ExactRuns
	AtLeastRuns
	SomeRun
	NoRun
)

// Runs is the quantifier of an expectation: `in 2 runs`, `in at least 990 runs`, `in some run` or
// `in no run`. The zero value means all runs.
type Runs struct {
	Kind RunsKind
	N    int // the number of runs, for ExactRuns and AtLeastRuns
}

// Claim is the assertion that an expectation makes. It is a pointer to one of the claim types in
// this file.
type Claim interface{ claim() }

// The claim types.
type (
	// CheckIs claims that a named check holds or, if Breaks is set, that it is violated. HasN is
	// set if a number follows the name, as in `livelock 50`.
	CheckIs struct {
		Check  string
		Breaks bool
		HasN   bool
		N      int
		For    []string // the nodes to check, as in `for C1`; empty means all
	}
	// Holds is `[not] CONDITION`.
	Holds struct {
		Not       bool
		Condition Condition
	}
	// Before is `[not] CONDITION before CONDITION`: both happened, in this order.
	Before struct {
		Not           bool
		First, Second Condition
	}
	// ExecutedIs is `S1 executed m2 m1`: the node executed exactly these commands, in this order.
	// Commands is empty for `nothing`.
	ExecutedIs struct {
		Node     string
		Commands []string
	}
	// HeardIs is `C2 heard m2, m1 m2`. Each reply to a client lists the commands executed so far,
	// and the client must have received exactly these lists, in this order. States is empty for
	// `nothing`.
	HeardIs struct {
		Node   string
		States [][]string
	}
	// RowsAre compares a state variable, as in `[not] S1.n_h = 11` or `[not] *.n_a = 11 11 _ -1
	// -1`. If Every is set, Values holds one word for each node that has the variable, or a single
	// word for all of them. Otherwise the words of Values together form one value. Spaces inside a
	// word are removed.
	RowsAre struct {
		Not    bool
		Every  bool
		Node   string
		Row    string
		Op     Op
		Values []string
	}
	// LeadersAre is `leader S2`: exactly these nodes act as leader. Nodes is empty for `nobody`.
	LeadersAre struct{ Nodes []string }
	// FigureIs compares a metric with N, as in `sent accept S1 -> * = 2`. For latency, N is in
	// microseconds.
	FigureIs struct {
		Figure Figure
		Op     Op
		N      int64
	}
	// SameState is `same-state S1 S2 [with case a]`, or `different-state …`.
	SameState struct {
		Different bool
		Nodes     []string
		Case      string // an earlier `case` block to compare with; if empty, compare Nodes
	}
	// SameChosen is `same-chosen with case a`.
	SameChosen struct{ Case string }
	// Safe is `safe` or `safe CHECK…`: the search found no violation at all, or none of the named
	// checks.
	Safe struct{ Checks []string }
	// Violation is `violation CHECK`: the search found a violation of this check.
	Violation struct{ Check string }
	// Count claims a statistic of the search: `shortest 17`, `states 3921`, `depth 25` or
	// `generated 9`.
	Count struct {
		What string
		N    uint64
	}
	// Ends is `every end CONDITION` or `some end CONDITION`, a claim about the end states of a
	// search.
	Ends struct {
		Every     bool
		Not       bool
		Condition Condition
	}
)

// Reachable is `reachable CONDITION and CONDITION…`: the search finds a state, not necessarily an
// end state, that satisfies all the conditions. `unreachable …` is the negation. Without any
// Parts, the claim is about the votes of the `explore` line.
type Reachable struct {
	Not   bool
	Parts []Asked
}

// Asked is one `[not] CONDITION` in a `reachable` expectation. Text is the condition in a form that
// is also valid on an ordinary `expect` line.
type Asked struct {
	Not       bool
	Condition Condition
	Text      string
}

// Text returns the conditions, joined by "and".
func (r *Reachable) Text() string {
	texts := make([]string, len(r.Parts))
	for i := range texts {
		texts[i] = r.Parts[i].Text
	}
	return strings.Join(texts, " and ")
}

// Compares reports whether the `case` block with index c has an expectation that compares its
// result with that of an earlier block.
func (f *File) Compares(c int) bool {
	s, err := f.Expand(c, 0)
	if err != nil {
		return false
	}

	bodies := [][]Statement{s.Body}
	for i := range s.Controls {
		bodies = append(bodies, s.Controls[i].Body)
	}

	for _, body := range bodies {
		for _, x := range body {
			e, ok := x.(*Expect)
			if !ok {
				continue
			}
			switch claim := e.Claim.(type) {
			case *SameState:
				if claim.Case != "" {
					return true
				}
			case *SameChosen:
				return true
			}
		}
	}
	return false
}

// Searches reports whether the claim is about a search rather than about a run.
func Searches(c Claim) bool {
	switch c.(type) {
	case *Safe, *Violation, *Count, *Ends, *Reachable:
		return true
	}
	return false
}

// Figure is a metric of a run. Name is sent, delivered, lost, rounds, preempted, rolled-back,
// latency or events. If HasMessage is set, the first three count only messages that match Message.
// Latency is that of Command, in microseconds.
type Figure struct {
	Name       string
	HasMessage bool
	Message    Selector
	Command    string
}

func (*CheckIs) claim()    {}
func (*Holds) claim()      {}
func (*Before) claim()     {}
func (*ExecutedIs) claim() {}
func (*HeardIs) claim()    {}
func (*RowsAre) claim()    {}
func (*LeadersAre) claim() {}
func (*FigureIs) claim()   {}
func (*SameState) claim()  {}
func (*SameChosen) claim() {}
func (*Safe) claim()       {}
func (*Violation) claim()  {}
func (*Count) claim()      {}
func (*Ends) claim()       {}
func (*Reachable) claim()  {}
