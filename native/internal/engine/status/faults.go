package status

import (
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// reportedFaults holds the problems that have already been written to the flight recorder. They are
// not sent to the live feed. Its subscribers get status lines instead, and notice a stopped node
// when the connection closes.
type reportedFaults struct {
	seenPeers      paxos.NodeSet // the peers seen in this process's messages
	suspectedPeers paxos.NodeSet
	doubtedPeers   paxos.NodeSet // the suspects that have sent nothing since Events.LeaderSilent
	conditions     health.Set
}

// recordFault writes an event to the flight recorder, regardless of the rate limit. If kind is
// trace.Note, text is a verb phrase whose subject is the node, such as "starts".
func (ev *Events) recordFault(kind trace.Kind, text string, about paxos.NodeID) {
	if ev.flightRecorder == nil {
		return
	}
	ev.beginJSONLine(kind)
	if about != paxos.NoNode {
		ev.addTextField(`,"to":`, strconv.Itoa(int(about)))
	}
	ev.addTextField(`,"note":`, text)
	ev.recordFaultLine()
}

func (ev *Events) recordFaultLine() {
	ev.finishLine()
	ev.passLineToRecorderAndHook()
	ev.flightRecorder.electionOrFaultBuffered = true
}

func (ev *Events) recordNodeStart(again bool) {
	if again {
		ev.beginJSONLine(trace.Restart)
	} else {
		ev.beginJSONLine(trace.Note)
		ev.addTextField(`,"note":`, events.Starts)
	}
	ev.addFormatField()
	ev.recordFaultLine()
}

// BeginTurn records a pause, if the event loop has not run for much longer than its timer allows.
// Without that, a pause of an idle node would look like any other part of its idle time. It uses
// the wall clock, because the monotonic clock stands still while a machine is suspended.
func (ev *Events) BeginTurn() {
	previous := ev.lastTurnMicros
	ev.lastTurnMicros = ev.loopTurn.Wall.UnixMicro()
	gap := time.Duration(ev.lastTurnMicros-previous) * time.Microsecond
	if gap < 2*time.Duration(base.StatusPeriod) || previous == 0 || ev.flightRecorder == nil {
		return
	}

	ev.beginJSONLine(trace.Note)
	ev.addTextField(`,"value":`, gap.Truncate(time.Millisecond).String())
	ev.addTextField(`,"note":`, events.Wakes)
	ev.recordFaultLine()
}

// Note writes a free-text event to the flight recorder. The text is a verb phrase whose subject is
// the node, such as "installs a snapshot".
func (ev *Events) Note(text string) { ev.recordFault(trace.Note, text, paxos.NoNode) }

// Stopped records the node's last events. The error is the reason for stopping, or nil after Close.
func (ev *Events) Stopped(err error) {
	text := events.Stops
	if err != nil {
		text += ": " + err.Error()
	}
	ev.recordFault(trace.Note, text, paxos.NoNode)
	ev.recordFault(trace.Crash, trace.Vanishes, paxos.NoNode)
}

// RecordContacts records which peers have fallen silent or have come back.
func (ev *Events) RecordContacts(r *recording.Core, all []wire.PeerStatus) {
	if !r.IsOpen() {
		return
	}

	f := &ev.reportedFaults
	members := r.Members()
	for i := range all {
		id := paxos.NodeID(all[i].Node)
		// A link that drops packets can stay connected for a long time, so between voters require
		// recent heartbeats too.
		_, lately := r.Heard(id)
		heard := all[i].Up && (lately || !r.Votes() || !members.Voters().Has(id))
		switch {
		case f.doubtedPeers.Has(id):
			// Its last heartbeat may still count as recent.
		case heard && f.suspectedPeers.Has(id):
			f.suspectedPeers = f.suspectedPeers.Without(id)
			ev.recordFault(trace.Note, trace.Trusts, id)
		case !heard && f.seenPeers.Has(id) && !f.suspectedPeers.Has(id):
			f.suspectedPeers = f.suspectedPeers.With(id)
			ev.recordFault(trace.Note, trace.Suspects, id)
		}
	}

	if ev.flightRecorder != nil {
		ev.flightRecorder.noteContacts()
	}
}
