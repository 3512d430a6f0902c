package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/node"
)

// This file records plans. A plan announces a new member, or a member's new address, before the
// node is started there.

func (n nodeAdapter) announceMember(ctx context.Context, urls []string, learner bool) (
	Member, error) {
	ctx, cancel := context.WithTimeout(ctx, base.ScaleTimeout(requestTimeout, n.ElectionTimeout()))
	defer cancel()
	p, err := n.PlanMember(ctx, peerAddresses(urls), learner)
	return n.announcedMember(&p), memberChangeErrorToGRPC(err)
}

func (n nodeAdapter) announcePeerURLs(ctx context.Context, id uint64, urls []string) error {
	if id >= paxos.MaxNodes {
		return rpctypes.ErrGRPCMemberNotFound
	}
	ctx, cancel := context.WithTimeout(ctx, base.ScaleTimeout(requestTimeout, n.ElectionTimeout()))
	defer cancel()
	return memberChangeErrorToGRPC(n.PlanAddress(ctx, paxos.NodeID(id), peerAddresses(urls)))
}

func (n nodeAdapter) members() []Member {
	plans := n.Plans() // read first, so that a member that starts meanwhile is not missed
	all := n.configuredMembers()
	for _, p := range plans {
		m := n.announcedMember(&p)
		switch i := slices.IndexFunc(all, func(o Member) bool { return o.ID == m.ID }); {
		case p.Kind == node.Witness, p.Kind == node.Replica:
		case i < 0 && p.Kind == node.NewAddress: // the member has been removed
		case i < 0:
			all = append(all, m)
		case p.Kind == node.NewVoter && all[i].Learner:
			// List the member as unstarted until it votes, so that a tool that waits for it to
			// start can then safely remove another member.
			all[i] = m
		default:
			all[i].PeerURLs = m.PeerURLs
		}
	}
	slices.SortStableFunc(all, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// announcedMember returns the member that an announcement describes. Until the node has started,
// the member has no name, which makes etcd's tools show it as unstarted.
func (n nodeAdapter) announcedMember(p *node.Plan) Member {
	s := n.Node.Status()
	m := Member{ID: uint64(p.Node), Learner: p.Kind == node.NewLearner}
	if p.Started {
		m.Name = memberName(p.Node)
	}
	for _, address := range p.Addresses {
		m.PeerURLs = append(m.PeerURLs, peerURL(&s, address))
	}
	return m
}

// peerAddresses returns the host:port of each URL, or nil if any of them is not a valid peer URL.
func peerAddresses(urls []string) (addresses []string) {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil || (text != "http://"+u.Host && text != "https://"+u.Host) {
			return nil
		}
		if _, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || u.Hostname() == "" {
			return nil
		}
		addresses = append(addresses, u.Host)
	}
	return addresses
}

func memberChangeErrorToGRPC(err error) error {
	var refused *node.ChangeError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, node.ErrBadAddress):
		return rpctypes.ErrGRPCMemberBadURLs
	case errors.Is(err, node.ErrAddressInUse):
		return rpctypes.ErrGRPCPeerURLExist
	case errors.Is(err, node.ErrUnknownNode):
		return rpctypes.ErrGRPCMemberNotFound
	case errors.As(err, &refused):
		err = fmt.Errorf("%w: %w", ErrRefused, refused)
	}
	return nodeErrorToGRPC(err)
}
