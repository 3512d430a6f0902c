package narrator

import (
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// A run by hand ends after its last step, but anyone can add another. So its end is no evidence that
// an election or a proposal has failed.

// openState holds the messages that wait at the end of a run by hand. It is empty for a timed run.
type openState struct {
	hasWaitingMessages bool
	waitingAccepts     []int64 // their ballots
}

func (n *narrator) indexWaitingMessages() {
	if !n.run.IsManuallyScheduled() {
		return
	}
	n.run.World.Flights(func(_ int, f *sim.Flight) bool {
		n.hasWaitingMessages = true
		if n.log.Kinds[f.Message.Kind] == "accept" {
			n.waitingAccepts = append(n.waitingAccepts, f.Message.N)
		}
		return true
	})
}

// trackAttempt follows the ballot that each node has started, until the node gives it up.
func (t *logTeller) trackAttempt(i int) {
	switch r := &t.records[i]; {
	case t.isNote(i, trace.Round):
		t.lastAttempts[r.Node] = t.attemptAt[i]
	case r.Kind == trace.Crash:
		t.lastAttempts[r.Node] = nil
	case r.Kind == trace.Promise || r.Kind == trace.Accept || r.Kind == trace.StepDown:
		a := t.lastAttempts[r.Node]
		// A leader may step down only after it has started its next ballot.
		if a != nil && (r.Ballot > a.ballot || r.Kind == trace.StepDown && a.lead != never) {
			t.lastAttempts[r.Node] = nil
		}
	}
}

// isOpen reports whether a node still pursues a ballot at the end of a run by hand. Even if its
// messages were lost, it can send them again.
func (t *logTeller) isOpen(a *attempt) bool {
	return a != nil && t.lastAttempts[a.node] == a && t.run.IsManuallyScheduled()
}
