package scene

import (
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// The guarantees that Play shows. It stops a run when the first one fails, which may be long before
// the core's checks would notice that another has failed too. So the first two are decided here,
// from the votes, the logs and the replies, and the core's checks only add to that.
const (
	agreement  = iota // no slot has two chosen values
	durability        // no confirmed write is lost
	freshness         // no read returns stale data
	guaranteeCount
)

var guaranteeNames = [guaranteeCount]string{"agreement", "durability", "freshness"}

// evidenceSlots is how many slots of each log are shown with a failure.
const evidenceSlots = 4

// guaranteeChecks holds the guarantees that have failed.
type guaranteeChecks struct {
	judge         *check.Judge
	failures      [guaranteeCount]*finding
	firstFailure  *finding
	confirmations map[int64]int // by slot: the Reply record that confirmed its write
}

// checkGuarantees looks for failures in state s, whose last record is r.
func (t *Timeline) checkGuarantees(s *clusterState, r *trace.Record) {
	switch r.Kind {
	case trace.Violation:
		t.adoptViolation(s, r)
	case trace.Reply:
		if _, writes := t.commandArguments(r.Value, "put"); writes {
			if c := t.clientRequests[r.Value]; c.firstReplyRecord == s.nextRecord-1 {
				t.confirmations[c.slot] = c.firstReplyRecord
			}
		}
		fallthrough
	case trace.Accept, trace.Chosen, trace.Restart, trace.Note:
		t.checkAgreement(s)
		t.checkDurability(s)
	}
}

func (t *Timeline) fail(s *clusterState, guarantee int, f finding) {
	f.recordIndex = s.nextRecord - 1
	t.failures[guarantee] = &f
	if t.firstFailure == nil {
		t.firstFailure = &f
	}
}

func (t *Timeline) checkAgreement(s *clusterState) {
	slot := t.firstConflictingSlot
	if slot == none || t.failures[agreement] != nil {
		return
	}
	first := t.decisionsBySlot[slot][0]
	second := t.decisionsBySlot[slot][1]
	name := func(d chosenValue) string {
		return t.entryName(logEntry{slot: slot, ballot: d.ballot, value: d.value})
	}
	conflict := check.Finding{Kind: check.TwoValuesChosen, Slot: slot}
	t.fail(s, agreement, finding{
		slot:   slot,
		title:  conflict.Headline(),
		detail: "First a majority chose " + name(first) + ", and then " + name(second) + ".",
		facts:  t.factsOfRecords(first.recordIndex, second.recordIndex),
	})
}

func (t *Timeline) checkDurability(s *clusterState) {
	if t.failures[durability] != nil {
		return
	}

	// A write whose slot has gone to another value is lost, even if a minority still has it.
	if _, confirmed := t.confirmations[t.firstConflictingSlot]; confirmed {
		t.fail(s, durability, finding{})
		return
	}

	lost := t.writesWithoutCopy(s, func(*nodeState) bool { return true })
	if len(lost) == 0 {
		return
	}

	facts := t.factsOfRecords(t.confirmations[lost[0]])
	f := finding{
		slot:   lost[0],
		title:  check.LostWritesHeadline(len(lost)),
		detail: "No server has " + facts[0].headline + " any more.",
	}
	for _, slot := range lost {
		write := t.trace.Records[t.confirmations[slot]].Value
		f.isDestroyed = f.isDestroyed || t.isEveryCopyDamaged(s, write)
	}
	f.facts = append(facts, fact{
		t.trace.Records[s.nextRecord-1].At,
		facts[0].headline + " is gone",
		"No server has this write any more.",
	})

	t.fail(s, durability, f)
}

// writesWithoutCopy returns the slots of the confirmed writes that are in no log that counts.
func (t *Timeline) writesWithoutCopy(
	s *clusterState, counts func(*nodeState) bool,
) (slots []int64) {
	var executed int64
	for id := range s.nodes {
		if n := &s.nodes[id]; counts(n) {
			executed = max(executed, n.executedSlots)
		}
	}

	// Without a log, a protocol has no slots in which to look.
	for slot := executed + 1; slot < s.chosenSlotEnd && t.paxosReplicas != 0; slot++ {
		reply, confirmed := t.confirmations[slot]
		if !confirmed || reply >= s.nextRecord {
			continue
		}

		isWrite := func(c logEntry) bool { return c.value == t.trace.Records[reply].Value }
		copies := 0
		for id := range s.nodes {
			if n := &s.nodes[id]; counts(n) && slices.ContainsFunc(n.recentEntries[:], isWrite) {
				copies++
			}
		}
		if copies == 0 {
			slots = append(slots, slot)
		}
	}

	return slots
}

// adoptViolation makes a guarantee fail if the Violation record r is about it.
func (t *Timeline) adoptViolation(s *clusterState, r *trace.Record) {
	name := t.trace.Names.Text(r.Note)
	guarantee := agreement
	switch name {
	case "agree", "chosen-once", "order":
	case "reply-durable", "prefix":
		guarantee = durability
	case "linearizable":
		guarantee = freshness
	default:
		return
	}

	if t.failures[guarantee] != nil {
		return
	}

	failed := t.judge.Result(name)
	f := finding{
		title:  failed.Finding.Headline(),
		facts:  t.factsOfRecords(failed.Other, failed.Event),
		detail: t.describeFinding(&failed.Finding),
	}
	if guarantee == freshness && len(f.facts) == 2 {
		f.slot = t.clientRequests[t.trace.Records[failed.Other].Value].slot
		f.staleServer = t.senderOfReply(&t.trace.Records[failed.Event])
		f.detail = "It answered “" + f.facts[1].headline + "” after an earlier reply had shown " +
			f.facts[0].headline + "."
	}

	t.fail(s, guarantee, f)
}

// writeGuaranteesJSON writes the state of each guarantee, and the first failure.
func (t *Timeline) writeGuaranteesJSON(w *jsonWriter, s *clusterState) {
	// What a stopped server has left on an unsound disk shows only when it restarts.
	isReliable := func(n *nodeState) bool { return !n.down || n.hasSoundDisk() }
	w.Open("guarantees", '{')
	for g, name := range guaranteeNames {
		switch {
		case t.failures[g].holdsIn(s):
			w.String(name, "broken")
		case g == durability && len(t.writesWithoutCopy(s, isReliable)) > 0:
			w.String(name, "unknown")
		default:
			w.String(name, "holds")
		}
	}
	w.Close('}')
	t.writeFindingJSON(w, s, "conflict", t.firstFailure)
}

// writeEvidenceJSON writes the part of a node's log that shows the first failure, which may be
// older than the slots that are kept.
func (t *Timeline) writeEvidenceJSON(w *jsonWriter, s *clusterState, n *nodeState) {
	f := t.firstFailure
	if !f.holdsIn(s) || f.slot == 0 {
		return
	}
	w.Open("evidence", '[')
	end := min(f.slot+evidenceSlots, n.logEnd)
	for slot := max(f.slot-evidenceSlots+1, 1); slot < end; slot++ {
		c := n.entryAt(slot)
		if all := t.decisionsBySlot[slot]; c == nil && slot <= n.executedSlots && len(all) > 0 {
			c = &logEntry{slot: slot, value: all[0].value, chosen: true}
		}
		if c != nil && c.isShown() {
			t.writeLogEntryJSON(w, s, t.entryWithChosenBallot(s, *c))
		}
	}
	w.Close(']')
}
