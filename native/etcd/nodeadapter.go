package etcd

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/node"
)

// FromNode adapts n for use with NewServer and Register. Each member's ID is its node number.
func FromNode(n *node.Node) Node { return nodeAdapter{n} }

// nodeAdapter implements Node by translating a node's status and membership changes into etcd's
// terms. Commands and reads go directly to the embedded node.
type nodeAdapter struct{ *node.Node }

// Promote implements Node.
func (n nodeAdapter) Promote(ctx context.Context, id uint64) error {
	return n.changeMembers(ctx, node.Promote, id)
}

// Remove implements Node.
func (n nodeAdapter) Remove(ctx context.Context, id uint64) error {
	return n.changeMembers(ctx, node.Remove, id)
}

// Lead implements Node.
func (n nodeAdapter) Lead(ctx context.Context, id uint64) error {
	return n.changeMembers(ctx, node.Lead, id)
}

func (n nodeAdapter) changeMembers(ctx context.Context, op node.Op, id uint64) error {
	// Clients may send any 64-bit ID. Truncated to a node number, 257 would remove node 1.
	if id == 0 || id >= paxos.MaxNodes {
		return ErrNoMember
	}
	_, err := n.Change(ctx, node.Change{Op: op, Node: paxos.NodeID(id)})
	if refused := (*node.ChangeError)(nil); errors.As(err, &refused) {
		if !slices.ContainsFunc(n.members(), func(m Member) bool { return m.ID == id }) {
			return ErrNoMember // a tool that removes a member twice expects this
		}
		return fmt.Errorf("%w: %w", ErrRefused, refused)
	}
	return err
}

func (n nodeAdapter) scaleByElectionTimeout(wait time.Duration) time.Duration {
	return base.ScaleTimeout(wait, n.ElectionTimeout())
}

func briefStatusFromNode(s *node.Status) Status {
	out := Status{
		ClusterID: binary.BigEndian.Uint64(s.Cluster[:]),
		MemberID:  uint64(s.Node),
		Ballot:    s.Term,
		Chosen:    uint64(s.Chosen),
		Applied:   uint64(s.Applied),
		Revision:  s.Store.Revision,
		Bytes:     s.Store.Bytes,
		InUse:     s.Store.Bytes,
		Quota:     s.Quota,
		Alarms:    s.Store.Alarms,
		Errors:    s.Troubles,
		Astray:    uint64(s.WrongStores),
		Learner:   s.Founded() && !s.Votes,
		NotReady:  !s.Ready || s.WrongStores.Has(s.Node),
	}
	if s.Leader != paxos.NoNode {
		out.LeaderID = uint64(s.Leader)
	}
	return out
}

// Status implements Node.
func (n nodeAdapter) Status() Status {
	s := n.Node.Status()
	out := briefStatusFromNode(&s)
	for _, m := range s.Members {
		if m.Witness || (m.Node == s.Node && s.Removed) {
			continue // tools expect every listed member to serve a store
		}
		out.Members = append(out.Members, Member{
			ID:         uint64(m.Node),
			Name:       cmp.Or(m.Name, memberName(m.Node)),
			PeerURLs:   []string{peerURL(&s, m.PeerAddress)},
			ClientURLs: m.ClientURLs,
			// Life is the incarnation number of a member's disk. It is 0 for a learner, but also
			// for every member before the cluster has bootstrapped.
			Learner: s.Founded() && m.Life == 0,
		})
	}
	return out
}

func memberName(id paxos.NodeID) string { return "node" + strconv.Itoa(int(id)) }

func peerURL(s *node.Status, address string) string {
	if s.PeerTLS {
		return "https://" + address
	}
	return "http://" + address
}
