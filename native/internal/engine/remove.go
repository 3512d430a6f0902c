package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/request"
)

// removeMember removes a voter, a learner, or a node that has only been announced. It then waits
// briefly until the node's disk is excluded, so that it gets no more data. The exclusion may have
// to wait for a higher feature level, but the removal succeeds regardless.
func (n *Node) removeMember(ctx context.Context, c member.Change) (paxos.Governed, error) {
	if err := n.callInLoop(ctx, func(call *request.Call) {
		var err error
		if n.loop.hashChecker.RemovalFavorsWrongState(c.Node) {
			err = newMemberChangeError(
				"without node %d, most voters would have a state that was found to be wrong: replace their disks first, and keep the old directories",
				c.Node)
		}
		call.Answer(nil, err)
	}); err != nil {
		return paxos.Governed{}, err
	}

	s := n.Status()
	voters, _ := votersAndMembers(&s)
	i := slices.IndexFunc(s.Members, func(m peer.Member) bool {
		return m.Node == c.Node && m.Life == 0 && !m.Witness
	})
	learns := i >= 0 && s.Founded() && !voters.Has(c.Node)

	governed, err := n.changeConfiguration(ctx, c)
	// The leader refuses to remove a learner that was never announced, because no configuration
	// lists it. For such a learner, it is enough to exclude its disk.
	refused := (*request.ChangeError)(nil)
	if learns && errors.As(err, &refused) && refused.Causes.Has(member.NotVoter) {
		governed, err = n.awaitConfigInEffect(ctx)
	}
	if err != nil {
		return paxos.Governed{}, err
	}

	// The disk of a replica that is away may be unknown.
	if learns && s.Members[i].Disk != (disk.ID{}) {
		m := &s.Members[i]
		r := member.NewRemoval(m.Node, paxos.DiskID(m.Disk), m.PeerAddress)
		n.inbox.queueCall(func() { n.loop.memberRemovals.addPending(r, 0) })
	}
	n.awaitMemberExcluded(ctx, c.Node, governed.Era)
	return governed, nil
}

// awaitConfigInEffect returns the newest configuration once a quorum of that configuration has
// accepted a write. Removing a learner must wait for this, because the learner may be a former
// voter whose removal is not durable yet, and such a node must not be shut down.
func (n *Node) awaitConfigInEffect(ctx context.Context) (paxos.Governed, error) {
	var logged paxos.Era // the newest configuration that was seen in effect
	var lsn paxos.LSN    // the record that says so

	for {
		var newest paxos.Governed
		var governs bool
		err := n.callInLoop(ctx, func(c *request.Call) {
			r := n.loop.core
			newest = r.Era()
			if logged != newest.Era && r.Prefix()+1 >= newest.From {
				logged, lsn = newest.Era, r.WritePrefix()
			}
			governs = logged == newest.Era && r.Durable() >= lsn
			c.Answer(nil, nil)
		})

		if err == nil {
			_, err = n.Do(ctx, n.cfg.Codec.NoopCommand())
		}
		if err != nil {
			return paxos.Governed{}, err
		}
		if governs {
			return newest, nil
		}
	}
}

func (n *Node) awaitMemberExcluded(ctx context.Context, id paxos.NodeID, era paxos.Era) {
	const pause = 10 * time.Millisecond
	ctx, cancel := n.cfg.Env.WithTimeout(ctx, n.cfg.ScaleTimeout(request.ChangeGrace))
	defer cancel()
	errPending := errors.New("pending")
	check := func(c *request.Call) {
		// If this node is excluded itself, it will never learn more.
		l := n.loop
		if !l.peers.Removed() && (l.configNumber < era || l.memberRemovals.canCommitRemoval(id)) {
			c.Answer(nil, errPending)
			return
		}
		n.loop.reportStatusAt = 0
		c.Answer(nil, nil)
	}
	for n.callInLoop(ctx, check) == errPending && n.Wait(ctx, nil, pause) == base.ErrTimeout {
	}
}

// RemovedNodes returns the numbers of removed nodes that no other disk has taken since.
func (n *Node) RemovedNodes(ctx context.Context) (paxos.NodeSet, error) {
	var set paxos.NodeSet
	if err := n.callInLoop(ctx, func(c *request.Call) {
		set = n.loop.memberRemovals.removedNodes()
		c.Answer(nil, nil)
	}); err != nil {
		return 0, err
	}
	return set, nil
}

// proposeRemoval records a removal in the log, unless the node has been added again in the
// meantime.
func (n *Node) proposeRemoval(r member.Removal) {
	ctx, cancel := n.cfg.Env.WithTimeout(n.stopped, n.cfg.LeaderWait())
	defer cancel()
	// If any step below fails, the event loop calls proposeRemoval again later.
	defer n.inbox.queueCall(n.loop.memberRemovals.onProposalDone)
	if n.UseLevel(ctx, n.cfg.Codec.Format().BaseLevel) != nil || n.Read(ctx, nil) != nil {
		return
	}
	s := n.Status()
	all := member.ParsePlans(s.Memo)
	removals := member.ParseRemovals(s.Memo)
	if voters, _ := votersAndMembers(&s); !voters.Has(r.Node) && !r.In(removals) {
		// The leader records a running replica again for as long as its disk is not excluded.
		if all[r.Node].Kind == member.Replica {
			all[r.Node] = member.Plan{}
		}
		_, _ = n.compareAndSwapMemberPlans(ctx, s.Memo, all.Memo(append(removals, r)))
	}
}

// addVoter makes a node a voter. If the change is refused, a removed node is excluded again.
func (n *Node) addVoter(ctx context.Context, c member.Change) (paxos.Governed, error) {
	lifted, err := n.revokeRemoval(ctx, c.Node)
	if err != nil {
		return paxos.Governed{}, err
	}
	governed, err := n.changeConfiguration(ctx, c)
	// A node that only needed more time keeps what it has fetched, so a retry loses nothing.
	if errors.As(err, new(*request.ChangeError)) && len(lifted) > 0 {
		n.inbox.queueCall(func() {
			// A removal that still seems to be listed would be dropped.
			n.loop.memberRemovals.refreshMemberPlans()
			for _, r := range lifted {
				n.loop.memberRemovals.addPending(r, 0)
			}
		})
		n.awaitMemberExcluded(ctx, c.Node, 0)
	}
	return governed, err
}

// revokeRemoval lets a removed node receive data again, so that it can catch up and be added back.
// It does nothing if a different disk is connected under that node number. The caller then means to
// add that disk, and the removed one stays excluded. It returns the removals that it has lifted.
func (n *Node) revokeRemoval(ctx context.Context, id paxos.NodeID) ([]member.Removal, error) {
	for read := false; ; read = true {
		s := n.Status()
		var kept, lifted []member.Removal
		for _, r := range member.ParseRemovals(s.Memo) {
			if r.Node == id {
				lifted = append(lifted, r)
			} else {
				kept = append(kept, r)
			}
		}

		if _, listed := votersAndMembers(&s); listed.Has(id) || len(lifted) == 0 {
			return nil, nil
		}
		if read {
			all := member.ParsePlans(s.Memo)
			if set, err := n.compareAndSwapMemberPlans(ctx, s.Memo,
				all.Memo(kept)); set || err != nil {
				return lifted, err
			}
		}

		if err := n.Read(ctx, nil); err != nil {
			return nil, err
		}
	}
}
