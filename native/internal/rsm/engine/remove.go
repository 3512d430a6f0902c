package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/request"
)

// remove takes the vote or the plan from a node, and then waits a while for its disk to be
// excluded. The removal has succeeded even if that has to wait for the feature level.
func (n *Node) remove(ctx context.Context, c member.Change) (paxos.Governed, error) {
	s := n.Status()
	voters, _ := nodeSets(&s)
	i := slices.IndexFunc(s.Members, func(m peer.Member) bool {
		return m.Node == c.Node && m.Life == 0 && !m.Witness
	})
	learns := i >= 0 && s.Founded() && !voters.Has(c.Node)
	governed, err := n.changeConfiguration(ctx, c)
	// The leader has no configuration to change for a learner without a plan.
	refused := (*request.ChangeError)(nil)
	if learns && errors.As(err, &refused) && refused.Why == member.DoesNotVote(c.Node) {
		governed, err = n.awaitGoverning(ctx)
	}
	if err != nil {
		return paxos.Governed{}, err
	}
	if learns {
		m := &s.Members[i]
		r := member.NewRemoval(m.Node, paxos.DiskID(m.Disk), m.PeerAddress)
		n.inbox.call(func() { n.loop.addPendingRemoval(r, 0) })
	}
	n.awaitExclusion(ctx, c.Node, governed.Era)
	return governed, nil
}

// awaitGoverning returns the newest configuration once its own quorum has accepted a write. A
// learner may be a voter whose removal is not durable yet, and must not be switched off before
// then.
func (n *Node) awaitGoverning(ctx context.Context) (paxos.Governed, error) {
	for {
		var newest paxos.Governed
		var governs bool
		err := n.ask(ctx, func(c *request.Call) {
			newest = n.loop.replica.Era()
			governs = n.loop.machine.Applied+1 >= newest.From
			c.Answer(nil, nil)
		})
		if err == nil {
			_, err = n.Do(ctx, n.cfg.Dialect.Noop)
		}
		if err != nil {
			return paxos.Governed{}, err
		}
		if governs {
			return newest, nil
		}
	}
}

func (n *Node) awaitExclusion(ctx context.Context, id paxos.NodeID, era paxos.Era) {
	const pause = 10 * time.Millisecond
	ctx, cancel := n.cfg.Env.WithTimeout(ctx, request.ChangeGrace)
	defer cancel()
	errPending := errors.New("pending")
	check := func(c *request.Call) {
		if l := n.loop; l.era < era || l.mayExclude(id) {
			c.Answer(nil, errPending)
			return
		}
		n.loop.statusAt = 0
		c.Answer(nil, nil)
	}
	for n.ask(ctx, check) == errPending && n.Wait(ctx, nil, pause) == base.ErrTimeout {
	}
}

// recordRemoval puts a removal into the log, unless the node has been added again meanwhile.
func (n *Node) recordRemoval(r member.Removal) {
	ctx, cancel := n.cfg.Env.WithTimeout(n.stopped, base.LeaderWait)
	defer cancel()
	// The loop calls again if any of this fails.
	defer n.inbox.call(func() { n.loop.removals.recording = false })
	if n.UseLevel(ctx, n.cfg.Dialect.RemovalLevel) != nil || n.Read(ctx, nil) != nil {
		return
	}
	s := n.Status()
	all, removals := member.ParsePlans(s.Memo), member.ParseRemovals(s.Memo)
	if voters, _ := nodeSets(&s); !voters.Has(r.Node) && !r.In(removals) {
		_, _ = n.setMemo(ctx, s.Memo, all.Memo(append(removals, r)))
	}
}

// liftRemoval lets a removed node catch up again, so that it can be added. If another disk is
// connected under that number, it is the one that is meant, and the removed one stays out.
func (n *Node) liftRemoval(ctx context.Context, id paxos.NodeID) error {
	for read := false; ; read = true {
		s := n.Status()
		all, removals := member.ParsePlans(s.Memo), member.ParseRemovals(s.Memo)
		kept := slices.DeleteFunc(slices.Clone(removals), func(r member.Removal) bool {
			return r.Node == id
		})
		if _, listed := nodeSets(&s); listed.Has(id) || len(kept) == len(removals) {
			return nil
		}
		if read {
			if set, err := n.setMemo(ctx, s.Memo, all.Memo(kept)); set || err != nil {
				return err
			}
		}
		if err := n.Read(ctx, nil); err != nil {
			return err
		}
	}
}
