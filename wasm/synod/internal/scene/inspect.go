package scene

import (
	"sort"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Some facts are not in the trace, and adding them would change the hashes in shared links. In a
// simulated run, the timeline asks each node for them after each of its events.

// A replicatedLogServer is a process that replicates a log.
type replicatedLogServer interface {
	// Election returns the promised ballot, and whether the server is collecting promises.
	Election() (promised int64, campaigning bool)
	// Lease returns the last lease that the server held or granted, which ends at `until` on its
	// own clock. until is 0 if there was none, and length is 0 if the protocol uses no leases.
	Lease() (holder trace.Node, until, length sim.Micros)
	// Entries lists the log, except for a prefix of chosen slots whose length it returns. The
	// value is 0 if the server knows that its disk has lost it.
	Entries(yield func(slot, ballot int64, v trace.Value, chosen bool)) int64
}

// A reconfigurableReplica is a process that runs package paxos.
type reconfigurableReplica interface {
	// RequestedMembers returns the result of the change that it is pursuing, or 0.
	RequestedMembers() uint64
	// TakeMentions lists the changes of members that its state table has shown since the last
	// call. Each is the nth "no-op" in a text, counting from 0.
	TakeMentions(yield func(text trace.Value, nth int, slot, ballot int64, chosen bool))
}

// A singleDecreeNode is a process that takes part in choosing a single value.
type singleDecreeNode interface {
	// Stored returns the last ballot that it started, its promise and its vote, as they are on d.
	Stored(d *sim.Disk) (used, promised, accepted int64, v trace.Value)
}

// nodeStatus is the state that a node reported.
type nodeStatus struct {
	promisedBallot    int64
	leaseUntil        int64
	requestedMembers  check.Set
	disk              diskState
	leaseHolder       trace.Node
	campaigning       bool
	hasUnsyncedWrites bool
}

// diskState is the contents of a singleDecreeNode's disk.
type diskState struct {
	lastStartedBallot, promisedBallot, acceptedBallot int64
	acceptedValue                                     trace.Value
}

var (
	emptyDisk       = diskState{trace.NoNumber, trace.NoNumber, trace.NoNumber, 0}
	emptyNodeStatus = nodeStatus{promisedBallot: trace.NoNumber, disk: emptyDisk}
)

// nodeStatusSample is a status with the position and the time from which it holds.
type nodeStatusSample struct {
	nodeStatus
	recordIndex int
	time        int64
}

// recoveredLog is the log with which a server restarted.
type recoveredLog struct {
	chosenPrefix int64
	entries      []logEntry
}

// nodeObservations holds everything that the nodes have reported.
type nodeObservations struct {
	statusSamples           [trace.MaxNodes][]nodeStatusSample
	recoveredLogs           map[int]recoveredLog // by Restart record
	proposedReconfigs       map[proposalKey]proposedReconfig
	reconfigsByBaseConfig   map[int64][]proposalKey // by base: the changes that would replace it
	reconfigsByTextPosition map[reconfigMentionInCell]logEntry
	stateTextsWithReconfigs map[int]trace.Value // by index in the trace's Changes
	leaseDuration           int64
	logServers              check.Set
	paxosReplicas           check.Set
	singleDecreeNodes       check.Set
}

// proposalKey identifies the entry that a ballot proposed in a slot.
type proposalKey struct{ slot, ballot int64 }

type proposedReconfig struct {
	baseConfig int64
	members    check.Set
}

// installNodeStatusHook makes w report the state of each node after each of its events.
func (t *Timeline) installNodeStatusHook(w *sim.World) {
	seen := len(t.trace.Records)
	seenChanges := len(t.trace.Changes)
	seenReconfigs := 0

	for n := range trace.Node(len(t.trace.Nodes)) {
		if _, ok := w.Process(n).(replicatedLogServer); ok {
			t.logServers = t.logServers.With(n)
		}
	}

	w.Hooks.Handled = func(n trace.Node, p sim.Process, d *sim.Disk) {
		// The state changes when the disk does, which is before the replies that depend on it.
		position := len(t.trace.Records)
		for i := position - 1; i >= seen; i-- {
			switch r := &t.trace.Records[i]; {
			case r.Node != n:
			case r.Kind == trace.Restart:
				t.recordRecoveredLog(i, p)
				position = i + 1
			case r.Kind == trace.Write, r.Kind == trace.Sync:
				position = i + 1
			}
		}

		for ; seenReconfigs < len(t.trace.MemberChanges); seenReconfigs++ {
			t.recordProposedReconfig(t.trace.MemberChanges[seenReconfigs])
		}
		// Play has no state table.
		if server, ok := p.(reconfigurableReplica); ok && len(t.trace.Changes) > 0 {
			t.findReconfigsInTableCells(server, seenChanges)
		}
		seen = len(t.trace.Records)
		seenChanges = len(t.trace.Changes)

		now := t.queryNodeStatus(n, p, d)
		all := t.statusSamples[n]
		if len(all) == 0 || all[len(all)-1].nodeStatus != now {
			t.statusSamples[n] = append(all, nodeStatusSample{now, position, int64(w.Now)})
		}
	}
}

// queryNodeStatus returns the current status of node n.
func (t *Timeline) queryNodeStatus(n trace.Node, p sim.Process, d *sim.Disk) nodeStatus {
	now := emptyNodeStatus
	now.hasUnsyncedWrites = d.Durable() < d.Last()
	if server, ok := p.(replicatedLogServer); ok {
		now.promisedBallot, now.campaigning = server.Election()
		holder, until, length := server.Lease()
		now.leaseHolder = holder
		now.leaseUntil = int64(until)
		t.leaseDuration = int64(length)
	}
	if server, ok := p.(reconfigurableReplica); ok {
		t.paxosReplicas = t.paxosReplicas.With(n)
		now.requestedMembers = check.Set(server.RequestedMembers())
	}
	if node, ok := p.(singleDecreeNode); ok {
		t.singleDecreeNodes = t.singleDecreeNodes.With(n)
		s := &now.disk
		s.lastStartedBallot, s.promisedBallot, s.acceptedBallot, s.acceptedValue = node.Stored(d)
	}
	return now
}

func (t *Timeline) recordProposedReconfig(c trace.MemberChange) {
	if p := (proposalKey{c.Slot, c.Ballot}); t.proposedReconfigs[p].members == 0 {
		t.proposedReconfigs[p] = proposedReconfig{c.Base, check.Set(c.Members)}
		t.reconfigsByBaseConfig[c.Base] = append(t.reconfigsByBaseConfig[c.Base], p)
	}
}

func (t *Timeline) recordRecoveredLog(restart int, p sim.Process) {
	server, ok := p.(replicatedLogServer)
	if !ok {
		return
	}
	var cells []logEntry
	prefix := server.Entries(func(slot, ballot int64, v trace.Value, chosen bool) {
		c := logEntry{slot: slot, ballot: ballot, value: v, chosen: chosen}
		if v == 0 {
			c = lostEntry(slot, chosen)
		}
		cells = append(cells[max(len(cells)-shownLogSlots, 0):], c)
	})
	t.recoveredLogs[restart] = recoveredLog{prefix, cells}
}

// nodeStatusAt returns the status of a node in state s.
func (t *Timeline) nodeStatusAt(s *clusterState, n trace.Node) *nodeStatus {
	all := t.statusSamples[n]
	i := sort.Search(len(all), func(i int) bool {
		// An event may leave no record, so the position alone does not say whether it is past.
		return all[i].recordIndex > s.nextRecord || all[i].time > s.now ||
			(t.playsInRealTime && all[i].time == s.now)
	})
	// A stopped node cannot report that its disk has been replaced.
	if i == 0 || (s.nodes[n].down && s.nodes[n].diskBlank) {
		return &emptyNodeStatus
	}
	return &all[i-1].nodeStatus
}
