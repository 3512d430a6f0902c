package node

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

// receive takes in what peers sent. A peer is judged by what its handshake said: it speaks for no
// other node, in no other life, and of no other cluster (B-21). What does not fit is dropped and
// counted. An error stops the node.
func (l *loop) receive(now paxos.Time, b *batch) error {
	for i := range b.packets {
		p := &b.packets[i]
		f, err := frame.Decode(b.data[p.lo:p.hi:p.hi])
		switch {
		case err != nil || p.from >= paxos.MaxNodes:
			l.metrics.dropped(dropGarbage)
		// These two mean something before this node knows its cluster, and so its tag.
		case f.Kind == frame.About:
			l.reporter.noteAbout(p.from, f.HTTPAddress, f.ClientURLs)
		case f.Kind == frame.Genesis:
			if err := l.begin(l.founding.onGenesis(&f)); err != nil {
				return err
			}
		case !l.replica.IsOpen():
			l.metrics.dropped(dropEarly)
		case f.Kind == frame.AskGenesis: // the node that asks knows no cluster, so it has no tag
			l.founding.onAskGenesis(p.from)
		case f.Tag != l.peers.tag:
			l.metrics.dropped(dropCluster)
		case f.Kind == frame.Message:
			if err := l.step(now, p, &f); err != nil {
				return err
			}
		default:
			l.dispatch(now, p, &f)
		}
	}
	return nil
}

// dispatch hands a frame of this cluster to the part that it is for.
func (l *loop) dispatch(now paxos.Time, p *packet, f *frame.Frame) {
	switch f.Kind {
	case frame.Forward:
		l.thrift.serving = l.thrift.serving.With(p.from)
		l.proposals.onForward(p.from, f)
	case frame.ForwardResult:
		l.proposals.onForwardResult(now, p.from, f)
	case frame.ReadIndex:
		l.reads.onReadIndex(now, p.from, f)
	case frame.ReadIndexResult:
		l.reads.onReadIndexResult(now, f)
	case frame.Change:
		l.changes.onChange(now, p.from, f)
	case frame.ChangeResult:
		l.changes.onChangeResult(f)
	case frame.FetchSnapshot:
		l.supplier.onFetchSnapshot(p.from, f)
	case frame.SnapshotPiece:
		l.fetcher.Take(p.from, f)
	case frame.Addresses:
		l.peers.dialUnknown(f.Body)
	case frame.Holding:
		l.founding.roster.noteRecord(p.from, f.Holds.Process, f.Holds.Record)
		l.copies.onHolds(p.from, &f.Holds)
	case frame.AboutAbsent:
		l.reporter.noteAboutAbsent(f)
	}
}

// step hands the replica a message.
func (l *loop) step(now paxos.Time, p *packet, f *frame.Frame) error {
	var m paxos.Message
	n, err := paxos.DecodeMessage(f.Body, &m, l.arena)
	switch {
	case err != nil || n != len(f.Body):
		l.metrics.dropped(dropGarbage)
		return nil
	case m.From != p.from || m.Life != p.life: // it would vote for another disk (B-11)
		l.metrics.dropped(dropSender)
		return nil
	}
	if len(m.Entries) > 0 && l.journal.overdrawn() {
		return nil // the disk is full; they are sent again
	}
	switch m.Kind {
	case paxos.Beat:
		l.peers.known.Heard(m.From, m.Chosen, now)
	case paxos.Accepted:
		l.thrift.noteAnswer(m.From, m.Span.Hi > l.replica.Prefix()+1)
	case paxos.ReadOK:
		l.thrift.noteAnswer(m.From, l.reads.waitsFor(m.Round))
	}
	l.events.message(deliverEvent, f.Number, &m)
	dropped := l.replica.Counter(paxos.DropWindow)
	l.replica.Step(now, &m)
	if l.replica.Counter(paxos.DropWindow) == dropped || m.Span.Lo > l.replica.Prefix()+1+
		paxos.Slot(l.cfg.Limits.Window) {
		return nil
	}
	// The window may be full of what is chosen by now, perhaps by this very message. A drain makes
	// room, and any message may arrive twice. The leader would send it again only after a beat.
	if err := l.drain(); err != nil {
		return err
	}
	l.replica.Step(now, &m)
	return nil
}
