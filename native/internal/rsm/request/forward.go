package request

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// A node that does not lead forwards its commands to the leader. This file has the frames that
// belong to that.

// OnForward takes in a command of a peer, which believes that this node leads at some ballot. It is
// proposed at that ballot or not at all, so that no two leaders have the same command. A repetition
// is recognised before the ballot is judged: the first copy may be chosen, so it is not refused.
func (k *Proposals) OnForward(from paxos.NodeID, f *frame.Frame) {
	switch {
	// No peer can have a command of this very process: it would be answered as one of its own.
	case f.ID.Client == 0 || f.ID.Client == k.client || len(f.Body) > k.cfg.Limits.EntryBytes:
		k.peers.Counters.Drop(base.DropGarbage)
		return
	case k.forwarded[f.ID] != nil:
		return // it was sent again; its fate will be told
	case k.replica.Role() != paxos.Leader || k.replica.Ballot() != f.Ballot ||
		k.forwardedQueued == maxForwardedQueued:
		k.tellFate(from, f.ID, frame.Refused)
		return
	}
	p := &Proposal{command: bytes.Clone(f.Body), ballot: f.Ballot, bound: true}
	p.id, p.from = f.ID, from
	k.forwarded[f.ID] = p
	k.forwardedQueued++
	k.queue = append(k.queue, p)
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
		k.forwardedQueued--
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
