package engine

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/status"
)

// addressesBytes bounds those of one plan, in JSON, so that all plans fit into the memo.
const addressesBytes = base.MaxMemoBytes / paxos.MaxNodes

// Why no plan was made.
var (
	ErrBadAddress   = errors.New("a few addresses of the form host:port are expected")
	ErrAddressInUse = errors.New("another member has that address")
	ErrUnknownNode  = errors.New("no member has that number")
)

// Plans returns the plans as far as this node has executed the log, in the order of their nodes.
func (n *Node) Plans() []member.Plan {
	all := member.ParsePlans(n.Status().Memo)
	return all.List()
}

// PlanMember announces a node that will join at one of the addresses, and returns the number that
// it must have: that of a learner or removed node that is there, else the lowest free one.
// The errors are ErrBadAddress, ErrAddressInUse, a *ChangeError, and those of Do.
func (n *Node) PlanMember(ctx context.Context, addresses []string,
	learner bool) (member.Plan, error) {
	return n.plan(ctx, addresses, func(all *member.Plans, s *status.Status) (member.Plan, error) {
		p := member.Plan{Kind: member.NewLearner}
		voters, listed := nodeSets(s)
		if !learner {
			p.Kind = member.NewVoter
			if id, _ := all.Witness(); voters.Has(id) && voters.Len() > 2 {
				return p, refusal("a witness is for two machines: remove it first")
			}
			if most := voters.Len()/2 + 1; s.Prepare != most || s.Accept != most {
				return p, refusal("the quorums are not majorities: add a learner, and name " +
					"the new ones to `synod member add`")
			}
		}
		if p.Node = owners(all, s, addresses).Next(0); p.Node != paxos.NoNode {
			if voters.Has(p.Node) || all[p.Node].Node != 0 {
				return p, ErrAddressInUse
			}
			return p, nil
		}
		for _, r := range member.ParseRemovals(s.Memo) {
			if slices.Contains(addresses, r.Address) && !listed.Has(r.Node) &&
				all[r.Node].Node == 0 {
				p.Node = r.Node
				return p, nil
			}
		}
		// A removed node that still runs would be in the way of another with its number.
		for p.Node = 1; p.Node < paxos.MaxNodes; p.Node++ {
			if !(listed | s.Excluded).Has(p.Node) && all[p.Node].Node == 0 {
				return p, nil
			}
		}
		return p, refusal("a cluster has %d nodes at most", paxos.MaxNodes-1)
	})
}

// planLearner announces the address of a node that is about to be added under a given number.
func (n *Node) planLearner(ctx context.Context, id paxos.NodeID, address string) error {
	_, err := n.plan(ctx, []string{address}, func(all *member.Plans,
		s *status.Status) (member.Plan, error) {
		if voters, _ := nodeSets(s); voters.Has(id) || all[id].Kind == member.Witness {
			return member.Plan{}, refusal("node %d votes already", id)
		}
		return member.Plan{Node: id, Kind: member.NewLearner}, nil
	})
	if errors.Is(err, ErrBadAddress) || errors.Is(err, ErrAddressInUse) {
		return refusal("%s: %v", address, err)
	}
	return err
}

// PlanAddress announces where a member, planned or present, will be. Nobody dials there: the node
// itself tells the others when it has come. The errors are ErrUnknownNode and those of PlanMember.
func (n *Node) PlanAddress(ctx context.Context, id paxos.NodeID, addresses []string) error {
	choose := func(all *member.Plans, s *status.Status) (member.Plan, error) {
		switch voters, listed := nodeSets(s); {
		case id >= paxos.MaxNodes:
		case all[id].Kind == member.Witness:
			return member.Plan{}, refusal("a witness does not move: remove it, and add it again")
		case voters.Has(id):
			return member.Plan{Node: id, Kind: member.NewAddress}, nil
		case all[id].Node != 0:
			return all[id], nil
		case listed.Has(id):
			return member.Plan{Node: id, Kind: member.NewLearner, Started: true}, nil
		}
		return member.Plan{}, ErrUnknownNode
	}
	_, err := n.plan(ctx, addresses, choose)
	return err
}

// plan has the log keep what choose returns. It chooses again if another plan came between.
func (n *Node) plan(ctx context.Context, addresses []string,
	choose func(*member.Plans, *status.Status) (member.Plan, error)) (member.Plan, error) {
	if text, _ := json.Marshal(addresses); len(addresses) == 0 || len(text) > addressesBytes ||
		slices.ContainsFunc(addresses, func(a string) bool { return !peer.Dialable(a) }) {
		return member.Plan{}, ErrBadAddress
	}
	return n.writePlan(ctx, addresses, choose)
}

// writePlan is plan for addresses that were judged.
func (n *Node) writePlan(ctx context.Context, addresses []string,
	choose func(*member.Plans, *status.Status) (member.Plan, error)) (member.Plan, error) {
	for {
		// One status has both the memo and the members. Otherwise the number of a node whose plan
		// has just ended with a vote could look free.
		if err := n.Read(ctx, nil); err != nil {
			return member.Plan{}, err
		}
		s := n.Status()
		all := member.ParsePlans(s.Memo)
		p, err := choose(&all, &s)
		if err != nil {
			return member.Plan{}, err
		}
		if owners(&all, &s, addresses).Without(p.Node) != 0 {
			return member.Plan{}, ErrAddressInUse
		}
		p.Addresses = addresses
		all[p.Node] = p
		if set, err := n.setMemo(ctx, s.Memo, all.Memo(member.ParseRemovals(s.Memo))); err != nil {
			return member.Plan{}, err
		} else if set {
			return p, nil
		}
	}
}

// setMemo replaces the memo, and reports false if it was no longer old.
func (n *Node) setMemo(ctx context.Context, old string, memo []byte) (bool, error) {
	d := &n.cfg.Dialect
	if err := n.UseLevel(ctx, d.PlanLevel); err != nil {
		return false, err
	}
	response, err := n.Do(ctx, d.SetMemo([]byte(old), memo))
	if err != nil {
		return false, err
	}
	return d.MemoWasSet(response)
}

// owners returns the nodes that have one of the addresses, or are planned to.
func owners(all *member.Plans, s *status.Status, addresses []string) (found paxos.NodeSet) {
	for _, m := range s.Members {
		if slices.Contains(addresses, m.PeerAddress) {
			found = found.With(m.Node)
		}
	}
	for _, p := range all {
		for _, a := range p.Addresses {
			if slices.Contains(addresses, a) {
				found = found.With(p.Node)
			}
		}
	}
	return found
}

// nodeSets returns the members that vote, and all of them.
func nodeSets(s *status.Status) (voters, listed paxos.NodeSet) {
	for _, m := range s.Members {
		if listed = listed.With(m.Node); m.Life != 0 {
			voters = voters.With(m.Node)
		}
	}
	return voters, listed
}
