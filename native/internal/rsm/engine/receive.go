package engine

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

// receive processes the frames from peers. A frame must match the sender's handshake: the same
// node, disk incarnation and cluster (B-21). Other frames are dropped and counted. An error stops
// the node.
func (l *loop) receive(now paxos.Time, b *batch) error {
	for i := range b.packets {
		p := &b.packets[i]
		f, err := frame.Decode(b.data[p.lo:p.hi:p.hi])
		switch {
		case err != nil || p.from >= paxos.MaxNodes:
			l.counters.Drop(base.DropGarbage)
		// These two kinds of frames are valid even before this node knows its cluster's ID.
		case f.Kind == frame.About:
			l.peers.NoteAbout(p.from, f.HTTPAddress, f.ClientURLs)
		case f.Kind == frame.Genesis:
			if err := l.openNewReplica(l.bootstrap.OnGenesis(&f)); err != nil {
				return err
			}
		case !l.replica.IsOpen():
			l.counters.Drop(base.DropEarly)
		case f.Kind == frame.AskGenesis: // the sender does not know the cluster's ID yet
			l.bootstrap.OnAskGenesis(p.from)
		case f.Tag != l.peers.Tag():
			l.counters.Drop(base.DropCluster)
		case f.Kind == frame.Message:
			l.step(now, p, &f)
		default:
			l.dispatch(now, p, &f)
		}
	}
	return nil
}

// dispatch passes a frame of this cluster to the component that handles it.
func (l *loop) dispatch(now paxos.Time, p *packet, f *frame.Frame) {
	// A node that was removed from the cluster may still send data to this node, but its requests
	// are ignored.
	if l.peers.Excluded().Has(p.from) && f.Kind != frame.SnapshotPiece && f.Kind != frame.Removed {
		// It may have asked for its own removal, and lost the answer when the nodes reconnected at
		// a new feature level.
		if f.Kind == frame.Change {
			l.changes.RepeatAnswer(p.from, f.ID)
		}
		return
	}
	switch f.Kind {
	case frame.Removed:
		l.removals.onRemoved(f.Index, paxos.DiskID(f.Body))
	case frame.Name:
		l.peers.NoteName(p.from, f)
	case frame.Forward, frame.TimedForward:
		l.coalescer.NoteServing(p.from)
		l.pairs.NoteRequest(p.from)
		l.proposals.OnForward(p.from, f)
	case frame.ForwardResult:
		l.proposals.OnForwardResult(now, p.from, f)
	case frame.ReadIndex, frame.VouchedRead:
		l.pairs.NoteRequest(p.from)
		l.reads.OnReadIndex(now, p.from, p.incarnation, f)
	case frame.ReadIndexResult:
		l.reads.OnReadIndexResult(now, f)
	case frame.Change:
		l.changes.OnChange(now, p.from, f)
	case frame.ChangeResult:
		l.changes.OnChangeResult(f)
	case frame.FetchSnapshot:
		l.supplier.OnFetchSnapshot(p.from, f)
	case frame.SnapshotPiece:
		// Ignore snapshot data while the state machine is loading a snapshot. A new snapshot could
		// replace the file before the machine has read it. A snapshot also must not reach the disk
		// before the first record, which identifies the node.
		if !l.machine.Adopting() && l.bootstrap.Announced() {
			l.fetcher.Enqueue(p.from, f, l.peers.Current().Has(p.from))
		}
	case frame.Addresses:
		l.roster.NoteRelayed(f.Body)
		l.peers.DialRelayed(f.Body)
	case frame.State:
		l.roster.NoteRecord(p.from, f.State.Process, f.State.Record)
		l.hashChecker.OnStateReport(p.from, &f.State)
		l.placement.OnApplied(p.from, f.State.Slot)
	case frame.Candidacy:
		l.placement.OnFitness(now, p.from, f.Fitness)
	case frame.Note:
		// A machine without notes of its own uses this frame to compare the results of commands.
		if l.outages.sharesNotes() {
			l.outages.onNote(f.Body, l.reporter.Status().Behind)
		} else {
			l.hashChecker.Results.OnNote(p.from, f.Body)
		}
	case frame.Fill:
		l.proposeNoops(f.Index)
	case frame.Condition:
		if l.condition.onReport(p.from, f.Flags) {
			l.statusAt = 0
		}
		l.outages.onReport(p.from, f.Flags)
	case frame.AboutAbsent:
		l.peers.NoteAboutAbsent(f)
	}
}

// step decodes a Paxos message and passes it to the replica.
func (l *loop) step(now paxos.Time, p *packet, f *frame.Frame) {
	var m paxos.Message
	n, err := paxos.DecodeMessage(f.Body, &m, l.arena)
	switch {
	case err != nil || n != len(f.Body):
		l.counters.Drop(base.DropGarbage)
		return
	case m.From != p.from || m.Life != p.incarnation: // a vote on behalf of another disk (B-11)
		l.counters.Drop(base.DropSender)
		return
	case m.Kind == paxos.Fetch && l.peers.Excluded().Has(m.From),
		m.Kind == paxos.Voted && !l.pairs.Allows(m.From):
		return
	}
	if m.Kind == paxos.Chosen && len(m.Entries) > 0 {
		l.events.Message(trace.Deliver, f.Number, &m)
		l.backlog.add(&m, f.Body)
		l.backlog.feed(now)
		return
	}
	if len(m.Entries) > 0 && l.overloaded() {
		return // drop the message; the peer will resend the entries
	}
	switch m.Kind {
	case paxos.Beat:
		l.peers.NoteHeartbeat(m.From, m.Chosen)
	case paxos.Fetch:
		l.supplier.Confirm(m.From, m.Span.Lo)
	case paxos.Accepted:
		l.coalescer.NoteAnswer(m.From, m.Span.Hi > l.replica.Prefix()+1)
	case paxos.ReadOK:
		l.coalescer.NoteAnswer(m.From, l.reads.WaitsFor(m.Round))
	}
	l.events.Message(trace.Deliver, f.Number, &m)
	if l.replica.Receive(now, &m) {
		l.drain()
		l.replica.Receive(now, &m)
	}
}

// overloaded reports whether the log writer or the state machine is so far behind that this node
// must not take more entries.
func (l *loop) overloaded() bool { return l.storage.Journal.Overloaded() || l.machine.Overloaded() }
