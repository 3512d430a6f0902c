package scene

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// The most quorums and configurations that a picture lists.
const (
	maxQuorums = 3
	maxEras    = 3
)

// AppendPicture appends, as JSON, the state of the cluster after `position` records. For the
// present of a real cluster, reports has one element for each node. The page declares the same
// fields as its type Snapshot.
func (t *Timeline) AppendPicture(dst []byte, position int, reports []Report) []byte {
	reports = reports[:min(len(reports), len(t.log.Nodes))]
	t.assumeLeader(reports)
	s, w := t.withReports(t.seekRecord(position), reports), newWriter(dst)
	w.Open("", '{')
	t.appendCluster(w, s)
	longest := t.longestCell
	if t.hasSlots || t.logServers != 0 {
		longest = max(longest, 1)
	}
	w.Int("longestCell", int64(longest))
	t.appendQuorums(w, s)
	t.appendEras(w, s)
	t.appendActivity(w, s)
	w.Close('}')
	return w.Buf
}

// appendQuorums writes the chosen values with their voters. Of a log, it writes only the first slot
// that has more than one.
func (t *Timeline) appendQuorums(w *writer, s *state) {
	slot := max(t.conflictSlot, 0)
	all := t.decisionsIn(slot, s.nextRecord)
	if slot > 0 && len(all) < 2 {
		return
	}
	w.Open("quorums", '[')
	for _, d := range all[:min(len(all), maxQuorums)] {
		w.Open("", '{')
		w.Int("slot", slot)
		c := cell{slot: slot, ballot: d.ballot, value: d.value}
		if t.kindOfEntry(c) == noOpEntry {
			w.String("value", "no-op")
		} else {
			w.String("value", t.cellText(c))
		}
		w.optional("ballot", ballotText(d.ballot))
		w.node("owner", d.owner)
		w.set("voters", d.voters)
		w.Close('}')
	}
	w.Close(']')
}

// appendEras writes the newest sets of members, if the run changes them or could replace one.
func (t *Timeline) appendEras(w *writer, s *state) {
	if t.realCluster ||
		len(t.eras) == 0 && (t.logServers == 0 || t.spares|t.crashed&t.Members == 0) {
		return
	}
	w.Open("eras", '[')
	for i := max(s.eras+1-maxEras, 0); i <= s.eras; i++ {
		members, from := t.Members, int64(1)
		if i > 0 {
			members, from = t.eras[i-1].members, t.log.Records[t.eras[i-1].record].Slot
		}
		w.Open("", '{')
		if t.logServers != 0 {
			w.Int("from", from)
		}
		w.set("members", members)
		w.Close('}')
	}
	w.Close(']')
}

// shownDisks returns the nodes whose disks matter in this run: those that restart, and all
// acceptors if one of them stops.
func (t *Timeline) shownDisks() check.Set {
	switch {
	case t.decreeNodes == 0:
		return 0
	case t.crashed&t.Members != 0:
		return t.restarted | t.Members
	}
	return t.restarted
}

// appendDisk writes the condition of a node's disk and, if they matter, its contents.
func (t *Timeline) appendDisk(w *writer, s *state, id trace.Node) {
	n, status := &s.nodes[id], t.reportedStatus(s, id)
	switch {
	case status.unsynced && !n.down:
		w.String("disk", "unsynced")
	case n.wiped:
		w.String("disk", "wiped")
	}
	// An unreliable disk does not hold what its node reads from it.
	if !t.shownDisks().Has(id) || n.lostWrites {
		return
	}
	w.Open("stored", '{')
	w.optional("used", ballotText(status.disk.lastStarted))
	w.optional("promised", ballotText(status.disk.promised))
	w.optional("accepted", ballotText(status.disk.accepted))
	w.optional("value", t.shortValue(status.disk.value))
	w.Close('}')
}
