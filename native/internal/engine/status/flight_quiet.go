package status

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// This file lets the flight recorder of an idle node fall quiet. Its heartbeats would otherwise
// cost half a gigabyte of writes a day, and push the last incident out of the files.
//
// A quiet recorder keeps the last few seconds in memory, and writes them when something happens.
// The survivors of a death thus have the last heartbeat of the node that died. For the case that
// nobody survives, it writes a mark when it falls quiet, and then once a minute.

const (
	// recorderQuietAfter is the time without activity after which the recorder falls quiet.
	recorderQuietAfter = 10 * paxos.Time(time.Second)
	// minQuietHistory is the least time for which a quiet recorder keeps events in memory.
	minQuietHistory = 5 * time.Second
	// minQuietInputBytes is the least amount of inputs that is worth a new image of the core.
	minQuietInputBytes = 32 << 10
)

type quietState struct {
	isQuiet  bool
	beginsAt paxos.Time // when the recorder falls quiet, unless something happens first

	// A change in any of these counts as activity.
	chosen paxos.Slot
	leader paxos.NodeID
	heard  paxos.NodeSet

	markAt    paxos.Time // when the next mark is due
	discardAt paxos.Time // when the older part of Flight.eventLines is next discarded
	// olderBytes is the size of that part. With a single part, a discard could erase a peer's last
	// heartbeat just before the peer is missed.
	olderBytes int
	// heldImage is the core's state at the start of Flight.coreInputs, if inputs before those
	// have been discarded.
	heldImage []byte
}

// NoteActivity makes a quiet recorder write what it has in memory, and keep writing for a while.
func (f *Flight) NoteActivity() {
	if f != nil {
		f.quiet.beginsAt = f.loopTurn.Now + recorderQuietAfter
	}
}

// noteContacts treats a change of the leader, or of the peers that the core hears, as activity.
// Not every such change has an event of its own.
func (f *Flight) noteContacts() {
	var heard paxos.NodeSet
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if _, lately := f.core.Heard(id); lately {
			heard = heard.With(id)
		}
	}

	q := &f.quiet
	if leader := f.core.LiveLeader(); leader != q.leader || heard != q.heard {
		q.leader = leader
		q.heard = heard
		f.NoteActivity()
	}
}

// updateQuiet decides whether the recorder is quiet, and reports the result.
func (f *Flight) updateQuiet() bool {
	q := &f.quiet
	now := f.loopTurn.Now
	if f.core.IsOpen() && f.core.Prefix() != q.chosen {
		q.chosen = f.core.Prefix()
		f.NoteActivity()
	}

	// A few reads, such as those of health probes, leave a node idle. Many fill the buffer.
	isBufferFull := len(f.eventLines) > min(recorderFlushBytes, f.Store.MaxWriteBytes()/2)
	if f.electionOrFaultBuffered || isBufferFull {
		f.NoteActivity()
	}

	switch {
	case now < q.beginsAt:
		q.isQuiet = false
	case !q.isQuiet:
		f.queueEventsAndInputs()
		// If the disk is too slow to take the events, they must not be discarded.
		q.isQuiet = len(f.eventLines) == 0
		q.olderBytes = 0
		q.markAt = now
		q.discardAt = now
	}
	return q.isQuiet
}

// workQuietly discards old heartbeats, and writes a mark when one is due.
func (f *Flight) workQuietly() {
	q := &f.quiet
	now := f.loopTurn.Now
	if now >= q.discardAt {
		// A node misses a peer after one election timeout, and notices that within half a second.
		q.discardAt = now + paxos.Time(max(minQuietHistory, 3*f.cfg.Election))
		f.eventLines = append(f.eventLines[:0], f.eventLines[q.olderBytes:]...)
		q.olderBytes = len(f.eventLines)
	}

	if len(f.coreInputs.Transcript) > max(minQuietInputBytes, len(q.heldImage)) {
		f.coreInputs.Take()
		f.core.BeginExcerpt(&f.coreInputs, f.cfg.Epoch.UnixMicro())
		q.heldImage = append(q.heldImage[:0], f.coreInputs.Take()...)
	}

	if now >= q.markAt {
		q.markAt = now + paxos.Time(events.MarkInterval)
		f.queueIdleMark()
	}
}

func (f *Flight) queueIdleMark() {
	var lines []byte
	if f.fileLacksState {
		lines = f.appendStandingState(lines)
	}

	ev := f.events
	ev.beginJSONLine(trace.Note)
	ev.addBallotField(`,"ballot":`, liveLeaderBallot(f.core))
	ev.addTextField(`,"note":`, events.Idle)
	if f.queueEvents(flight.Part{Bytes: ev.appendUnnumberedLine(lines)}) {
		f.pendingBatch.hasMark = true
	}
}

// queueHeldImage queues the state from which the inputs in memory can be replayed. It continues the
// current file, because a node that wakes often would otherwise push out its older files.
func (f *Flight) queueHeldImage() {
	image := f.quiet.heldImage
	if len(image) == 0 {
		return
	}
	f.quiet.heldImage = image[:0]

	if f.queueRecordedData(flight.Part{Track: flight.Inputs, Bytes: image}) {
		f.inputFileBytesLeft = max(f.inputFileBytesLeft-len(image), 0)
		return
	}
	// The inputs are useless without the image, so start a new file with the current state.
	f.coreInputs.Take()
	f.inputFileBytesLeft = 0
}
