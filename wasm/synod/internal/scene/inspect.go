package scene

import (
	"sort"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Some facts are not in the trace, and adding them would change the hashes in shared links. In a
// simulated run, the timeline asks each node for them after each of its events.

// A logServer is a process that replicates a log.
type logServer interface {
	// Election returns the promised ballot, and whether the server is collecting promises.
	Election() (promised int64, campaigning bool)
	// Lease returns the last lease that the server held or granted, which ends at `until` on its
	// own clock. until is 0 if there was none, and length is 0 if the protocol uses no leases.
	Lease() (holder trace.Node, until, length sim.Micros)
	// Entries lists the log, except for a prefix of chosen slots whose length it returns.
	Entries(yield func(slot, ballot int64, v trace.Value, chosen bool)) int64
}

// A replica is a process that runs package paxos.
type replica interface {
	// RequestedMembers returns the result of the change that it is pursuing, or 0.
	RequestedMembers() uint64
	// TakeConfigurations lists the changes of members that it has accepted since the last call.
	// base identifies the configuration that a change replaces.
	TakeConfigurations(yield func(slot, ballot, base int64, members uint64))
	// TakeMentions lists the changes of members that its state table has shown since the last
	// call. Each is the nth "no-op" in a text, counting from 0.
	TakeMentions(yield func(text trace.Value, nth int, slot, ballot int64, chosen bool))
}

// A decreeNode is a process that takes part in choosing a single value.
type decreeNode interface {
	// Stored returns the last ballot that it started, its promise and its vote, as they are on d.
	Stored(d *sim.Disk) (used, promised, accepted int64, v trace.Value)
}

// status is the state that a node reported.
type status struct {
	promised         int64
	leaseUntil       int64
	requestedMembers check.Set
	disk             diskState
	leaseHolder      trace.Node
	campaigning      bool
	unsynced         bool
}

// diskState is the contents of a decreeNode's disk.
type diskState struct {
	lastStarted, promised, accepted int64
	value                           trace.Value
}

var (
	emptyDisk = diskState{trace.NoNumber, trace.NoNumber, trace.NoNumber, 0}
	noStatus  = status{promised: trace.NoNumber, disk: emptyDisk}
)

// statusSample is a status with the position and the time from which it holds.
type statusSample struct {
	status
	position int
	time     int64
}

// recovery is the log with which a server restarted.
type recovery struct {
	prefix int64
	cells  []cell
}

// inspection holds everything that the nodes have reported.
type inspection struct {
	samples      [trace.MaxNodes][]statusSample
	recoveries   map[int]recovery // by Restart record
	changes      map[proposal]proposedChange
	successors   map[int64][]proposal // by base: the changes that would replace it
	mentions     map[mention]cell
	mentionTexts map[int]trace.Value // by element of Changes: its text, if it has mentions
	leaseLength  int64
	logServers   check.Set
	replicas     check.Set
	decreeNodes  check.Set
}

// proposal identifies the entry that a ballot proposed in a slot.
type proposal struct{ slot, ballot int64 }

type proposedChange struct {
	base    int64
	members check.Set
}

// inspect makes w report the state of each node after each of its events.
func (t *Timeline) inspect(w *sim.World) {
	seen, seenChanges := len(t.log.Records), len(t.log.Changes)
	noteChange := t.noteProposedChange // allocated once, rather than for each event
	w.Hooks.Handled = func(n trace.Node, p sim.Process, d *sim.Disk) {
		// The state changes when the disk does, which is before the replies that depend on it.
		position := len(t.log.Records)
		for i := position - 1; i >= seen; i-- {
			switch r := &t.log.Records[i]; {
			case r.Node != n:
			case r.Kind == trace.Restart:
				t.noteRecovery(i, p)
				position = i + 1
			case r.Kind == trace.Write, r.Kind == trace.Sync:
				position = i + 1
			}
		}
		if server, ok := p.(replica); ok {
			server.TakeConfigurations(noteChange)
			if len(t.log.Changes) > 0 { // Play has no state table
				t.noteMentions(server, seenChanges)
			}
		}
		seen, seenChanges = len(t.log.Records), len(t.log.Changes)
		now, all := t.queryStatus(n, p, d), t.samples[n]
		if len(all) == 0 || all[len(all)-1].status != now {
			t.samples[n] = append(all, statusSample{now, position, int64(w.Now)})
		}
	}
}

// queryStatus returns the current status of node n.
func (t *Timeline) queryStatus(n trace.Node, p sim.Process, d *sim.Disk) status {
	now := noStatus
	now.unsynced = d.Durable() < d.Last()
	if server, ok := p.(logServer); ok {
		t.logServers = t.logServers.With(n)
		now.promised, now.campaigning = server.Election()
		holder, until, length := server.Lease()
		now.leaseHolder, now.leaseUntil, t.leaseLength = holder, int64(until), int64(length)
	}
	if server, ok := p.(replica); ok {
		t.replicas = t.replicas.With(n)
		now.requestedMembers = check.Set(server.RequestedMembers())
	}
	if node, ok := p.(decreeNode); ok {
		t.decreeNodes = t.decreeNodes.With(n)
		s := &now.disk
		s.lastStarted, s.promised, s.accepted, s.value = node.Stored(d)
	}
	return now
}

func (t *Timeline) noteProposedChange(slot, ballot, base int64, members uint64) {
	if p := (proposal{slot, ballot}); t.changes[p].members == 0 {
		t.changes[p] = proposedChange{base, check.Set(members)}
		t.successors[base] = append(t.successors[base], p)
	}
}

func (t *Timeline) noteRecovery(restart int, p sim.Process) {
	server, ok := p.(logServer)
	if !ok {
		return
	}
	var cells []cell
	prefix := server.Entries(func(slot, ballot int64, v trace.Value, chosen bool) {
		cells = append(cells[max(len(cells)-keptSlots, 0):],
			cell{slot: slot, ballot: ballot, value: v, chosen: chosen})
	})
	t.recoveries[restart] = recovery{prefix, cells}
}

// reportedStatus returns the status of a node in state s.
func (t *Timeline) reportedStatus(s *state, n trace.Node) *status {
	all := t.samples[n]
	i := sort.Search(len(all), func(i int) bool {
		// An event may leave no record, so the position alone does not say whether it is past.
		return all[i].position > s.nextRecord || all[i].time > s.now ||
			t.clockDriven && all[i].time == s.now
	})
	// A stopped node cannot report that its disk has been replaced.
	if i == 0 || s.nodes[n].down && s.nodes[n].diskBlank {
		return &noStatus
	}
	return &all[i-1].status
}
