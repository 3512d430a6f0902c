package scene

import (
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// A finding is a result of a run in Play, with its evidence: a guarantee has failed, or the cluster
// has survived a fault. The page declares the same fields as its type Finding.
type finding struct {
	recordIndex   int // the record from which it holds
	title, detail string
	facts         []fact // the earlier one first
	slot          int64  // the slot in which the logs show it, or 0
	staleServer   string // the server that gave a stale answer, if that is the failure
	isDestroyed   bool   // the failure is a write whose every copy was on a disk that was damaged
}

// A fact is an event, in a few words and in a sentence.
type fact struct {
	at             int64
	headline, text string
}

// holdsIn reports whether f, which may be nil, has been found by the time of state s.
func (f *finding) holdsIn(s *clusterState) bool { return f != nil && f.recordIndex < s.nextRecord }

func (t *Timeline) writeFindingJSON(w *jsonWriter, s *clusterState, name string, f *finding) {
	if !f.holdsIn(s) {
		return
	}
	w.Open(name, '{')
	w.writeMillis("at", t.trace.Records[f.recordIndex].At)
	w.String("title", f.title)
	w.Int("slot", f.slot)
	w.writeStringIfNotEmpty("staleServer", f.staleServer)
	w.writeBoolIfTrue("destroyed", f.isDestroyed)
	w.Open("facts", '[')
	for _, x := range f.facts {
		w.Open("", '{')
		w.writeMillis("at", x.at)
		w.String("headline", x.headline)
		w.String("text", x.text)
		w.Close('}')
	}
	w.Close(']')
	w.Close('}')
}

// factsOfRecords describes some records, of which any may be none.
func (t *Timeline) factsOfRecords(records ...int) (facts []fact) {
	for _, i := range records {
		if i >= 0 {
			headline, text := t.describeRecord(i)
			// Two different commands can have the same text, and would then seem to agree.
			if len(facts) > 0 && facts[0].headline == headline {
				text += " It is a different request."
			}
			facts = append(facts, fact{t.trace.Records[i].At, headline, text})
		}
	}
	return facts
}

// describeRecord describes record i in a few words, and in a sentence.
func (t *Timeline) describeRecord(i int) (headline, text string) {
	r := &t.trace.Records[i]
	switch r.Kind {
	case trace.Configure:
		return t.trace.Names.Text(r.Value),
			t.nodeName(r.Node) + " learned that these are the members."
	case trace.Reply:
		server := t.senderOfReply(r)
		if _, reads := t.keyReadByCommand(r.Value); reads {
			return t.replyText(r), server + " gave this answer."
		}
		return t.shortValueText(r.Value), server + " confirmed this write."
	}
	headline = "slot " + strconv.FormatInt(slotOfRecord(r), 10) + ": " + t.shortValueText(r.Value)
	if r.Kind == trace.Accept {
		return headline, t.joinNodeNames(t.acceptorsWithSameVote(i)) + " chose it."
	}
	return headline, t.nodeName(r.Node) + " learned that it was chosen."
}

// senderOfReply names the server that sent the answer of a Reply record.
func (t *Timeline) senderOfReply(r *trace.Record) string {
	if r.Cause > 0 && t.trace.Records[r.Cause-1].From != trace.NoNode {
		return t.nodeName(t.trace.Records[r.Cause-1].From)
	}
	return "The cluster"
}

// acceptorsWithSameVote returns the nodes that had cast the same vote as the Accept record i by
// then.
func (t *Timeline) acceptorsWithSameVote(i int) (voters check.Set) {
	vote := &t.trace.Records[i]
	for k := range i + 1 {
		if r := &t.trace.Records[k]; r.Kind == trace.Accept && r.Slot == vote.Slot &&
			r.Ballot == vote.Ballot && r.Value == vote.Value {
			voters = voters.With(r.Node)
		}
	}
	return voters
}
