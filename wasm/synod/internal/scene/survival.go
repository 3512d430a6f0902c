package scene

import (
	"strconv"

	"github.com/synodlab/synod/core/trace"
)

// The kinds of faults and changes after which Play reports that the cluster has carried on.
const (
	leaderCrash   = iota // the leader stops, and another is elected
	leaderSilence        // the leader is cut off, and another is elected
	quorumLoss           // a write is sent without a majority, and later confirmed
	messageLoss          // the user drops a message, and then an entry is chosen
	diskDamage           // a server loses entries, and gets them back
	newMember            // a spare server starts, and becomes a member
	faultCount
)

var faultNames = [faultCount]string{"crash", "silence", "stall", "drop", "damage", "join"}

// survivedFaults holds the first fault of each kind that the cluster has survived.
type survivedFaults struct {
	survivals [faultCount]*finding
	pending   [faultCount]*pendingFault
}

// pendingFault is a fault that the cluster has yet to overcome.
type pendingFault struct {
	fact
	node  trace.Node
	value trace.Value
}

// followFaults notes the faults that begin or end with r, the last record of state s. leader is the
// node that led before r.
func (t *Timeline) followFaults(s *clusterState, r *trace.Record, leader trace.Node) {
	if !t.isValidRecord(r) {
		return
	}
	t.noteNewFault(s, r, leader)
	for kind, p := range t.pending {
		if p == nil || t.survivals[kind] != nil || t.firstFailure != nil {
			continue
		}
		if title, end := t.describeRecovery(s, r, kind); title != "" {
			end.at = r.At
			t.survivals[kind] = &finding{
				recordIndex: s.nextRecord - 1,
				title:       title,
				facts:       []fact{p.fact, end},
			}
		}
	}
}

func (t *Timeline) noteNewFault(s *clusterState, r *trace.Record, leader trace.Node) {
	name := t.nodeName(r.Node)
	begin := func(kind int, node trace.Node, headline, text string) {
		t.pending[kind] = &pendingFault{fact{r.At, headline, text}, node, r.Value}
	}

	switch {
	case r.Kind == trace.Crash && r.Node == leader:
		begin(leaderCrash, leader, name+" stops", "It was the leader.")
		t.pending[leaderSilence] = nil
	case r.Kind == trace.Restart && s.nodes[r.Node].hasLostEntries():
		begin(diskDamage, r.Node, name+" is damaged", "It cannot read its log back from its disk.")
	case r.Kind == trace.Restart && !s.members.Has(r.Node):
		begin(newMember, r.Node, name+" starts", "It is not a member, so it cannot vote.")
	case r.Kind == trace.Lose && s.caption.recordIndex == s.nextRecord-1:
		begin(messageLoss, r.Node, "message lost", t.messageText(s, r)+" never arrives.")
	case t.isAnnotationWithText(r, trace.Proposes):
		if _, writes := t.commandArguments(r.Value, "put"); writes && !s.hasQuorum() &&
			t.pending[quorumLoss] == nil {
			begin(quorumLoss, r.Node, t.shortValueText(r.Value)+" waits",
				"No server can reach a majority.")
		}
	case leader == trace.NoNode:
	case t.isAnnotationWithText(r, trace.Mends) && s.reachesQuorum(leader):
		t.pending[leaderSilence] = nil
	case t.isAnnotationWithText(r, trace.Cuts) && !s.reachesQuorum(leader) &&
		t.pending[leaderSilence] == nil:
		begin(leaderSilence, leader, t.nodeName(leader)+" is cut off",
			"It was the leader, and it keeps running.")
	}
}

// describeRecovery returns a title and a fact if r ends the pending fault of that kind.
func (t *Timeline) describeRecovery(
	s *clusterState, r *trace.Record, kind int,
) (title string, end fact) {
	p := t.pending[kind]
	n := &s.nodes[r.Node]
	name := t.nodeName(r.Node)

	switch {
	case kind <= leaderSilence && r.Kind == trace.Lead:
		if r.Node == p.node { // the old leader is back, so nobody had to take over
			t.pending[kind] = nil
			break
		}
		return name + " took over after " + secondsText(r.At-p.at) + ".",
			fact{headline: name + " leads", text: electionCauseTexts[n.electionCause]}
	case kind == quorumLoss && r.Kind == trace.Reply && r.Value == p.value:
		return "The write waited " + secondsText(r.At-p.at) + " for a majority.",
			t.factsOfRecords(s.nextRecord - 1)[0]
	case kind == messageLoss && s.lastChosenRecord == s.nextRecord-1:
		return "The log grew without that message.", t.factsOfRecords(s.nextRecord - 1)[0]
	case kind == diskDamage && r.Node == p.node && !n.down && !n.hasLostEntries() &&
		r.Kind != trace.Restart && n.hiddenSlot < n.logEnd:
		return name + " got its log back from its peers.", fact{
			headline: name + " recovers",
			text:     "It has every entry again, up to slot " + slotText(n.logEnd-1) + ".",
		}
	case kind == newMember && s.members.Has(p.node):
		name = t.nodeName(p.node)
		title = name + " has joined the running cluster."
		if s.nodes[p.node].down { // the old members can decide on the change without it
			title = name + " is now a member, although it is stopped."
		}
		return title, fact{
			headline: name + " is added",
			text: "A write now needs " + strconv.Itoa(s.quorumSize()) + " of " +
				strconv.Itoa(s.members.Len()) + " servers.",
		}
	}
	return "", fact{}
}

var electionCauseTexts = [...]string{
	electionAfterSilence: "It had to wait for its timer to run out.",
	electionAfterCrash:   "It saw the connection close, so it did not wait.",
	electionAfterDoubt:   "It gave up before its timer ran out.",
	electionOnRequest:    "You made it time out.",
}

// secondsText formats microseconds as seconds, with one decimal place.
func secondsText(micros int64) string {
	tenths := (micros + 50_000) / 100_000
	return strconv.FormatInt(tenths/10, 10) + "." + strconv.FormatInt(tenths%10, 10) + " s"
}
