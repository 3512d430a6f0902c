package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// A Plan is what an operator has announced of a node before it is so. The log holds the plans, as
// a list in JSON in the store's memo. No quorum counts one: a vote is given to a disk that is
// there, by a change of the configuration.
type Plan struct {
	Node      paxos.NodeID `json:"node"`
	Kind      PlanKind     `json:"kind"`
	Addresses []string     `json:"addresses"`         // host:port; the node is to name one of them
	Started   bool         `json:"started,omitempty"` // a leader has met the learner
}

// PlanKind says what a Plan waits for.
type PlanKind string

// The kinds of plans. Those of new nodes end with a vote, or with a Change that removes the node.
const (
	NewVoter   PlanKind = "voter"   // gets its vote from the leader when it has caught up
	NewLearner PlanKind = "learner" // is a member, up or down, and waits for a Change
	NewAddress PlanKind = "address" // a voter moves; it ends when that is there
	Witness    PlanKind = "witness" // its address is a URL; it ends when the vote has ended
)

// addressesBytes bounds those of one plan, in JSON, so that all plans fit into the memo.
const addressesBytes = kv.MaxMemoBytes / paxos.MaxNodes

// Why no plan was made.
var (
	ErrBadAddress   = errors.New("a few addresses of the form host:port are expected")
	ErrAddressInUse = errors.New("another member has that address")
	ErrUnknownNode  = errors.New("no member has that number")
)

// plans has the plan of each node; Node is 0 where there is none.
type plans [paxos.MaxNodes]Plan

// parsePlans passes over what is no plan: a program that embeds the node can propose any memo.
func parsePlans(memo string) (all plans) {
	var list []Plan
	if memo == "" || json.Unmarshal([]byte(memo), &list) != nil {
		return all
	}
	for _, p := range list {
		if p.Node != 0 && p.Node < paxos.MaxNodes {
			all[p.Node] = p
		}
	}
	return all
}

func (all *plans) list() []Plan {
	return slices.DeleteFunc(slices.Clone(all[:]), func(p Plan) bool { return p.Node == 0 })
}

// command makes these the plans, unless the memo has changed from old.
func (all *plans) command(old string) []byte {
	change := kv.MemoChange{Old: []byte(old)}
	if list := all.list(); len(list) > 0 {
		change.New, _ = json.Marshal(list) // numbers and texts can always be written
	}
	return kv.AppendRequest(nil, &kv.Request{Op: kv.OpMemo, Memo: &change})
}

func (m *stateMachine) memo() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.store.Memo()
}

// Plans returns the plans as far as this node has executed the log, in the order of their nodes.
func (n *Node) Plans() []Plan {
	all := parsePlans(n.machine.memo())
	return all.list()
}

// PlanMember announces a node that will join at one of the addresses, and returns the number that
// it must have: that of a learner which is there already, else the lowest free one. The errors are
// ErrBadAddress, ErrAddressInUse, a *ChangeError, and those of Do.
func (n *Node) PlanMember(ctx context.Context, addresses []string, learner bool) (Plan, error) {
	return n.plan(ctx, addresses, func(all *plans, s *Status) (Plan, error) {
		p := Plan{Kind: NewLearner}
		voters, listed := s.nodeSets()
		if !learner {
			p.Kind = NewVoter
			if id, _ := all.witness(); voters.Has(id) && voters.Len() > 2 {
				return p, &ChangeError{"a witness is for two machines: remove it first"}
			}
			if most := voters.Len()/2 + 1; s.Prepare != most || s.Accept != most {
				return p, &ChangeError{"the quorums are not majorities: add a learner, and name " +
					"the new ones to `synod member add`"}
			}
		}
		if p.Node = all.owners(s, addresses).Next(0); p.Node != paxos.NoNode {
			if voters.Has(p.Node) || all[p.Node].Node != 0 {
				return p, ErrAddressInUse
			}
			return p, nil
		}
		for p.Node = 1; p.Node < paxos.MaxNodes; p.Node++ {
			if !listed.Has(p.Node) && all[p.Node].Node == 0 {
				return p, nil
			}
		}
		return p, &ChangeError{fmt.Sprintf("a cluster has %d nodes at most", paxos.MaxNodes-1)}
	})
}

// PlanAddress announces where a member, planned or present, will be. Nobody dials there: the node
// itself tells the others when it has come. The errors are ErrUnknownNode and those of PlanMember.
func (n *Node) PlanAddress(ctx context.Context, id paxos.NodeID, addresses []string) error {
	_, err := n.plan(ctx, addresses, func(all *plans, s *Status) (Plan, error) {
		switch voters, listed := s.nodeSets(); {
		case id >= paxos.MaxNodes:
		case all[id].Kind == Witness:
			return Plan{}, &ChangeError{"a witness does not move: remove it, and add it again"}
		case voters.Has(id):
			return Plan{Node: id, Kind: NewAddress}, nil
		case all[id].Node != 0:
			return all[id], nil
		case listed.Has(id):
			return Plan{Node: id, Kind: NewLearner, Started: true}, nil
		}
		return Plan{}, ErrUnknownNode
	})
	return err
}

// plan has the log keep what choose returns. It chooses again if another plan came between.
func (n *Node) plan(ctx context.Context, addresses []string,
	choose func(*plans, *Status) (Plan, error)) (Plan, error) {
	if text, _ := json.Marshal(addresses); len(addresses) == 0 || len(text) > addressesBytes ||
		slices.ContainsFunc(addresses, func(a string) bool { return !dialable(a) }) {
		return Plan{}, ErrBadAddress
	}
	return n.writePlan(ctx, addresses, choose)
}

// writePlan is plan for addresses that were judged.
func (n *Node) writePlan(ctx context.Context, addresses []string,
	choose func(*plans, *Status) (Plan, error)) (Plan, error) {
	for {
		// The status must be no older than the memo, or the number of a node whose plan has just
		// ended with a vote would look free. The read waits for that, and has no other use.
		memo := n.machine.memo()
		if _, err := n.Read(ctx, nil); err != nil {
			return Plan{}, err
		}
		if memo != n.machine.memo() {
			continue
		}
		all, s := parsePlans(memo), n.Status()
		p, err := choose(&all, &s)
		if err != nil {
			return Plan{}, err
		}
		if all.owners(&s, addresses).Without(p.Node) != 0 {
			return Plan{}, ErrAddressInUse
		}
		p.Addresses = addresses
		all[p.Node] = p
		answer, err := n.Do(ctx, all.command(memo))
		var r kv.Response
		if err == nil {
			err = kv.DecodeResponse(answer, &r)
		}
		switch {
		case err != nil:
			return Plan{}, err
		case r.Code != kv.OK:
			return Plan{}, fmt.Errorf("the plan was answered with: %v", r.Code)
		case r.Succeeded:
			return p, nil
		}
	}
}

// owners returns the nodes that have one of the addresses, or are planned to.
func (all *plans) owners(s *Status, addresses []string) (owners paxos.NodeSet) {
	for _, m := range s.Members {
		if slices.Contains(addresses, m.PeerAddress) {
			owners = owners.With(m.Node)
		}
	}
	for _, p := range all {
		for _, a := range p.Addresses {
			if slices.Contains(addresses, a) {
				owners = owners.With(p.Node)
			}
		}
	}
	return owners
}

// nodeSets returns the members that vote, and all of them.
func (s *Status) nodeSets() (voters, listed paxos.NodeSet) {
	for _, m := range s.Members {
		if listed = listed.With(m.Node); m.Life != 0 {
			voters = voters.With(m.Node)
		}
	}
	return voters, listed
}
