package scene

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// The most quorums and configurations that a picture lists.
const (
	maxShownQuorums     = 3
	maxShownMemberships = 3
)

// AppendPicture appends, as JSON, the state of the cluster after `position` records. For the
// present of a real cluster, reports has one element for each node. The page declares the same
// fields as its type Snapshot.
func (t *Timeline) AppendPicture(dst []byte, position int, reports []Report) []byte {
	reports = reports[:min(len(reports), len(t.trace.Nodes))]
	t.inferInitialLeader(reports)
	s := t.stateCorrectedByReports(t.seekRecord(position), reports)
	w := newJSONWriter(dst)
	w.Open("", '{')
	t.writeClusterJSON(w, s)
	longest := t.longestEntryLabel
	if t.hasLogSlots || t.logServers != 0 {
		longest = max(longest, 1)
	}
	w.Int("longestCell", int64(longest))
	t.writeChosenValuesJSON(w, s)
	t.writeMembershipsJSON(w, s)
	t.writeNotableEventJSON(w, s)
	w.Close('}')
	return w.Buf
}

// writeChosenValuesJSON writes the chosen values with their voters. Of a log, it writes only the
// first slot that has more than one.
func (t *Timeline) writeChosenValuesJSON(w *jsonWriter, s *clusterState) {
	slot := max(t.firstConflictingSlot, 0)
	all := t.chosenValuesInSlot(slot, s.nextRecord)
	if slot > 0 && len(all) < 2 {
		return
	}
	w.Open("quorums", '[')
	for _, d := range all[:min(len(all), maxShownQuorums)] {
		w.Open("", '{')
		w.Int("slot", slot)
		c := logEntry{slot: slot, ballot: d.ballot, value: d.value}
		if t.kindOfEntry(c) == entryKindNoOp {
			w.String("value", "no-op")
		} else {
			w.String("value", t.entryLabel(c))
		}
		w.writeStringIfNotEmpty("ballot", ballotText(d.ballot))
		w.writeNodeIDIfPresent("owner", d.proposer)
		w.writeNodeSet("voters", d.voters)
		w.Close('}')
	}
	w.Close(']')
}

// writeMembershipsJSON writes the newest sets of members, if the run changes them or could replace
// one.
func (t *Timeline) writeMembershipsJSON(w *jsonWriter, s *clusterState) {
	if t.realCluster ||
		(len(t.memberships) == 0 &&
			(t.logServers == 0 || t.spareServers|t.crashedNodes&t.Members == 0)) {
		return
	}
	w.Open("eras", '[')
	for i := max(s.reconfigCount+1-maxShownMemberships, 0); i <= s.reconfigCount; i++ {
		members := t.Members
		from := int64(1)
		if i > 0 {
			members = t.memberships[i-1].members
			from = t.trace.Records[t.memberships[i-1].recordIndex].Slot
		}
		w.Open("", '{')
		if t.logServers != 0 {
			w.Int("from", from)
		}
		w.writeNodeSet("members", members)
		w.Close('}')
	}
	w.Close(']')
}

// nodesWhoseDisksAreDrawn returns the nodes whose disks matter in this run: those that restart, and
// all acceptors if one of them stops.
func (t *Timeline) nodesWhoseDisksAreDrawn() check.Set {
	switch {
	case t.singleDecreeNodes == 0:
		return 0
	case t.crashedNodes&t.Members != 0:
		return t.restartedNodes | t.Members
	}
	return t.restartedNodes
}

// writeDiskJSON writes the condition of a node's disk and, if they matter, its contents.
func (t *Timeline) writeDiskJSON(w *jsonWriter, s *clusterState, id trace.Node) {
	n, status := &s.nodes[id], t.nodeStatusAt(s, id)
	switch {
	case status.hasUnsyncedWrites && !n.down:
		w.String("disk", "unsynced")
	case n.diskWiped:
		w.String("disk", "wiped")
	}
	// An unreliable disk does not hold what its node reads from it.
	if !t.nodesWhoseDisksAreDrawn().Has(id) || n.lostWrites {
		return
	}
	w.Open("stored", '{')
	w.writeStringIfNotEmpty("used", ballotText(status.disk.lastStartedBallot))
	w.writeStringIfNotEmpty("promised", ballotText(status.disk.promisedBallot))
	w.writeStringIfNotEmpty("accepted", ballotText(status.disk.acceptedBallot))
	w.writeStringIfNotEmpty("value", t.shortValueText(status.disk.acceptedValue))
	w.Close('}')
}
