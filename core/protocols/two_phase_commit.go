package protocols

import "github.com/synodlab/synod/core/sim"

// In twoPhaseCommit, a coordinator asks every site whether it can commit a transaction, and commits
// only if all sites vote yes.
//
// The protocol blocks while the coordinator is down. A site that voted yes holds its locks until it
// receives the decision, and cannot safely decide after a timeout. Scenarios K-02, T-01 and E-18
// show the protocol.
var twoPhaseCommit = Protocol{
	Name:    "two-phase-commit",
	Title:   "Two-phase commit",
	Seeds:   []string{"A-2PC"},
	Options: commitOptions,
	Kinds:   commitKinds[:kindPreCommit],
	Rows:    commitRows,
	Timers:  []string{"retransmit"},
	Checks:  commitChecks,
	To:      "the coordinator: TC proposes t1",
	Open: func(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
		return openCommit(p, o, false)
	},
}

var commitOptions = []Option{{Name: "retransmit", Values: []string{"never", "TIME"},
	Doc: "the interval at which the coordinator resends unanswered messages"}}

var commitKinds = []Kind{
	transactionKind("canCommit"),
	{Name: "vote", Words: Words{"vote"}, Fields: []string{"v", "v_a"}},
	transactionKind("doCommit"),
	transactionKind("abort"),
	{Name: "ack", Words: Words{"ack"}, Fields: []string{"v", "v_a"}},
	transactionKind("preCommit"),
}

func transactionKind(name string) Kind {
	return Kind{Name: name, Words: Words{name}, Fields: []string{"v"}}
}

const (
	kindCanCommit uint8 = iota
	kindVote
	kindDoCommit
	kindAbort
	kindAck
	kindPreCommit
)

const (
	timerAskAgain = iota
	timerWait
)

var commitRows = []Row{rowState, plainRow("locks")}

const (
	rowCommitState = iota
	rowCommitLocks
	rowCommitMachine
)

var commitChecks = []string{"atomic", "decides", "no-progress", "blocked"}

// commitRun holds the state that all sites of one run share.
type commitRun struct {
	place       *sim.Place
	coordinator sim.Node
	sites       []sim.Node // the coordinator and the participants
	threePhase  bool       // add the preCommit phase of three-phase commit
	retransmit  delay
}

func openCommit(p *sim.Place, o Options, three bool) (func(sim.Node) sim.Process, error) {
	c := &commitRun{place: p, threePhase: three, retransmit: parseDelay(o.Word("retransmit")),
		sites: p.With(sim.Coordinator | sim.Participant)}
	coordinators := p.With(sim.Coordinator)
	if len(coordinators) != 1 || len(p.With(sim.Participant)) != len(c.sites)-1 ||
		len(c.sites) < 2 {
		return nil, Error("a commit protocol needs one coordinator and at least one other " +
			"participant: coordinator TC, participants A B")
	}
	c.coordinator = coordinators[0]
	return func(n sim.Node) sim.Process { return &commitSite{commitRun: c, self: n} }, nil
}

// phase is the progress of a transaction at one site. The order of the constants matters, because a
// site moves only to a later phase.
type phase uint8

const (
	phaseInitial      phase = iota // the site has not heard of the transaction
	phaseWaiting                   // the coordinator asked for votes; a participant voted yes
	phasePreCommitted              // all sites have voted yes, but this one has not committed yet
	phaseCommitted
	phaseAborted
)

func (p phase) decided() bool { return p >= phaseCommitted }

// phaseMessage maps each phase to the kind of message that moves other sites to it.
var phaseMessage = [...]uint8{phaseWaiting: kindCanCommit, phasePreCommitted: kindPreCommit,
	phaseCommitted: kindDoCommit, phaseAborted: kindAbort}

// phaseName returns the name of phase p as the state table shows it for this site.
func (s *commitSite) phaseName(p phase) string {
	if p == phaseWaiting && !s.threePhase && s.self != s.coordinator {
		return "prepared"
	}
	return [...]string{"initial", "waiting", "pre-committed", "committed", "aborted"}[p]
}
