package etcd

import (
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/native/node"
)

// clusterServer lists the members, and changes them where etcd's requests can express the change.
type clusterServer struct{ serviceBase }

// MemberList lists the members of the newest configuration that this member knows. For a
// linearizable request, the member first applies all chosen commands, because a client may replace
// its endpoints with the result.
func (s *clusterServer) MemberList(ctx context.Context, r *pb.MemberListRequest) (
	*pb.MemberListResponse, error) {
	if r.Linearizable {
		if err := s.readBarrier(ctx); err != nil {
			return nil, err
		}
	}
	status := s.node.Status()
	return &pb.MemberListResponse{Header: headerFromStatus(&status, 0), Members: s.members()}, nil
}

// MemberAdd announces a new member, which is listed as unstarted. The returned ID is the node
// number with which the new node must be started.
func (s *clusterServer) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (
	*pb.MemberAddResponse, error) {
	m, err := s.node.announceMember(ctx, r.PeerURLs, r.IsLearner)
	if s.recordMemberChange(ctx, "member-add", m.ID, err) != nil {
		return nil, err
	}
	return &pb.MemberAddResponse{
		Header:  s.responseHeader(0),
		Member:  m.toProto(),
		Members: s.members(),
	}, nil
}

// MemberRemove removes a voter, a learner, or a member that was added but has not started.
func (s *clusterServer) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (
	*pb.MemberRemoveResponse, error) {
	err := s.node.Remove(ctx, r.ID)
	if s.recordMemberChange(ctx, "member-remove", r.ID, err) != nil {
		return nil, nodeErrorToGRPC(err)
	}
	// The leader's response may arrive before this node has applied the change.
	s.bestEffortReadBarrier(ctx)
	return &pb.MemberRemoveResponse{Header: s.responseHeader(0), Members: s.members()}, nil
}

// MemberUpdate announces the peer URLs at which a member will be restarted.
func (s *clusterServer) MemberUpdate(ctx context.Context, r *pb.MemberUpdateRequest) (
	*pb.MemberUpdateResponse, error) {
	err := s.node.announcePeerURLs(ctx, r.ID, r.PeerURLs)
	if s.recordMemberChange(ctx, "member-update", r.ID, err) != nil {
		return nil, err
	}
	return &pb.MemberUpdateResponse{Header: s.responseHeader(0), Members: s.members()}, nil
}

// MemberPromote turns a learner that has caught up into a voter.
func (s *clusterServer) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (
	*pb.MemberPromoteResponse, error) {
	err := s.recordMemberChange(ctx, "member-promote", r.ID, s.node.Promote(ctx, r.ID))
	// Tools use these two etcd errors to decide whether to retry.
	if refused := (*node.ChangeError)(nil); errors.As(err, &refused) {
		learns := func(m *pb.Member) bool { return m.ID == r.ID && m.IsLearner }
		switch {
		case !slices.ContainsFunc(s.members(), learns):
			return nil, rpctypes.ErrGRPCMemberNotLearner
		case refused.Lags():
			return nil, rpctypes.ErrGRPCLearnerNotReady
		}
	}
	if err != nil {
		return nil, nodeErrorToGRPC(err)
	}
	s.bestEffortReadBarrier(ctx)
	return &pb.MemberPromoteResponse{Header: s.responseHeader(0), Members: s.members()}, nil
}

// members returns the voters of the newest configuration that this member knows, the learners, and
// the members that were added but have not started.
func (s *clusterServer) members() (out []*pb.Member) {
	for _, m := range s.node.members() {
		out = append(out, m.toProto())
	}
	return out
}

func (m *Member) toProto() *pb.Member {
	return &pb.Member{
		ID:         m.ID,
		Name:       m.Name,
		PeerURLs:   m.PeerURLs,
		ClientURLs: m.ClientURLs,
		IsLearner:  m.Learner,
	}
}
