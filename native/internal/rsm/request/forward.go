package request

import (
	"bytes"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// A node that does not lead forwards its commands to the leader. This file has the frames that
// belong to that.

// The commands of peers that wait for space in the window are bounded in number and in bytes. Two
// nodes may send all the small commands that they have.
const (
	maxForwardedQueued = 2 * base.PendingCommands
	maxForwardedBytes  = 64 << 20
)

// forward sends a command to the node that leads at the command's ballot, and to no other.
func (k *Proposals) forward(now paxos.Time, p *Proposal) {
	p.sent(now)
	var f []byte
	if buf, tag := k.peers.Buf[:0], k.peers.Tag; k.peers.Current.Has(p.leader) {
		f = frame.AppendTimedForward(buf, tag, k.timeLeft(p), p.ballot, p.id, p.command)
	} else {
		f = frame.AppendForward(buf, tag, p.ballot, p.id, p.command)
	}
	k.peers.Send(p.leader, wire.Bulk, f)
	k.peers.NoteForwarded(p.leader, len(f))
}

// timeLeft returns how much longer anybody waits for a forwarded command.
func (k *Proposals) timeLeft(p *Proposal) time.Duration {
	left := time.Duration(p.deadline - k.turn.Now)
	if w, ok := p.waiter.(Impatient); ok {
		if at, known := w.Deadline(); known {
			left = min(left, at.Sub(k.turn.Wall))
		}
	}
	return max(left, time.Millisecond) // 0 would withdraw it
}

// withdraw tells the leader that nobody waits for a forwarded command any more, as when its client
// has hung up. The leader may have proposed it already.
func (k *Proposals) withdraw(p *Proposal) {
	if p.state == forwarded && k.peers.Current.Has(p.leader) {
		k.peers.Send(p.leader, wire.Bulk,
			frame.AppendTimedForward(k.peers.Buf[:0], k.peers.Tag, 0, p.ballot, p.id, nil))
	}
}

// OnForward takes in a command of a peer, which believes that this node leads at some ballot. It is
// proposed at that ballot or not at all, so that no two leaders have the same command. A repetition
// is recognised before the ballot is judged: the first copy may be chosen, so it is not refused.
func (k *Proposals) OnForward(from paxos.NodeID, f *frame.Frame) {
	left, urgent := f.TimeLeft, k.cfg.Dialect.IsUrgent(f.Body)
	if f.Kind == frame.Forward {
		left = 2 * base.LeaderWait // no node waits longer
	}
	switch {
	// No peer can have a command of this very process: it would be answered as one of its own.
	case f.ID.Client == 0 || f.ID.Client == k.client || len(f.Body) > k.cfg.Limits.EntryBytes:
		k.peers.Counters.Drop(base.DropGarbage)
		return
	case left == 0:
		if p := k.forwarded[f.ID]; p != nil && p.from == from && p.state == waiting {
			k.forget(p)
		}
		return
	case k.forwarded[f.ID] != nil:
		return // it was sent again; its fate will be told
	case k.replica.Role() != paxos.Leader || k.replica.Ballot() != f.Ballot ||
		k.forwardedQueued >= maxForwardedQueued+urgentReserve || !urgent &&
		(k.forwardedQueued >= maxForwardedQueued || k.forwardedBytes >= maxForwardedBytes):
		k.tellFate(from, f.ID, frame.Refused)
		return
	}
	p := &Proposal{command: bytes.Clone(f.Body), ballot: f.Ballot, bound: true, urgent: urgent}
	p.id, p.from, p.deadline = f.ID, from, k.turn.Now+paxos.Time(left)
	k.forwarded[f.ID] = p
	k.forwardedQueued++
	k.forwardedBytes += len(p.command)
	k.enqueue(p)
}

// dequeued notes that a peer's command waits no longer.
func (k *Proposals) dequeued(p *Proposal) {
	k.forwardedQueued--
	k.forwardedBytes -= len(p.command)
}

// endForwarded tells the peer of a command's end, unless the peer sees it when it executes it.
func (k *Proposals) endForwarded(p *Proposal, o paxos.Outcome) {
	switch o {
	case paxos.Lost:
		k.tellFate(p.from, p.id, frame.Lost)
	case paxos.Unknown:
		k.tellFate(p.from, p.id, frame.Unknown)
	}
	k.forget(p)
}

// refuse tells the peer that a command was not proposed.
func (k *Proposals) refuse(p *Proposal) {
	k.tellFate(p.from, p.id, frame.Refused)
	k.forget(p)
}

// forget forgets a command of a peer.
func (k *Proposals) forget(p *Proposal) {
	if p.state == waiting {
		k.dequeued(p)
	}
	p.state = answered
	delete(k.forwarded, p.id)
}

func (k *Proposals) tellFate(to paxos.NodeID, id frame.ID, f frame.Fate) {
	k.peers.Send(to, wire.Bulk, frame.AppendForwardResult(k.peers.Buf[:0], k.peers.Tag, id, f))
}

// OnForwardResult hears from the leader that a command did not end well there. If it was sent once,
// that is the whole truth. If it was sent again, an earlier copy may have been chosen (B-22). It is
// given to a leader again in both cases.
func (k *Proposals) OnForwardResult(now paxos.Time, from paxos.NodeID, f *frame.Frame) {
	p := k.own[f.ID]
	if p == nil || p.state != forwarded || p.leader != from {
		return
	}
	p.doubtful = p.doubtful || f.Fate == frame.Unknown
	k.requeue(p, now+base.TimeoutPeriod)
}
