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
type clusterServer struct{ endpoint }

// MemberList lists the newest configuration that this member knows. Unless the request takes any,
// this member first executes all that was chosen: a client may replace its endpoints by the answer.
func (s *clusterServer) MemberList(ctx context.Context, r *pb.MemberListRequest) (
	*pb.MemberListResponse, error) {
	if r.Linearizable {
		if err := s.confirm(ctx); err != nil {
			return nil, err
		}
	}
	status := s.node.Status()
	return &pb.MemberListResponse{Header: statusHeader(&status, 0), Members: s.members()}, nil
}

// MemberAdd lists a member as unstarted. Its id is the number that its node must be started with.
func (s *clusterServer) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (
	*pb.MemberAddResponse, error) {
	p, ok := s.node.(planner)
	if !ok {
		return nil, notServed("Cluster.MemberAdd", "start the node with `synod serve --join`, "+
			"then `synod member add` gives it a vote")
	}
	m, err := p.add(ctx, r.PeerURLs, r.IsLearner)
	if err != nil {
		return nil, err
	}
	return &pb.MemberAddResponse{Header: s.header(0), Member: m.message(),
		Members: s.members()}, nil
}

// MemberRemove takes out a voter, a learner, or a member that was added.
func (s *clusterServer) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (
	*pb.MemberRemoveResponse, error) {
	if err := s.node.Remove(ctx, r.ID); err != nil {
		return nil, nodeError(err)
	}
	s.catchUp(ctx) // the leader's answer may come before its command
	return &pb.MemberRemoveResponse{Header: s.header(0), Members: s.members()}, nil
}

// MemberUpdate lists a member with the URLs at which it is going to be started.
func (s *clusterServer) MemberUpdate(ctx context.Context, r *pb.MemberUpdateRequest) (
	*pb.MemberUpdateResponse, error) {
	p, ok := s.node.(planner)
	if !ok {
		return nil, notServed("Cluster.MemberUpdate", "a member tells its own address: restart "+
			"it with the new one in `synod serve --peers`")
	}
	if err := p.update(ctx, r.ID, r.PeerURLs); err != nil {
		return nil, err
	}
	return &pb.MemberUpdateResponse{Header: s.header(0), Members: s.members()}, nil
}

// MemberPromote makes a learner that has caught up vote.
func (s *clusterServer) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (
	*pb.MemberPromoteResponse, error) {
	err := s.node.Promote(ctx, r.ID)
	// Tools know by these two errors whether to try again.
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
		return nil, nodeError(err)
	}
	s.catchUp(ctx)
	return &pb.MemberPromoteResponse{Header: s.header(0), Members: s.members()}, nil
}

// members lists those of the newest configuration that this member knows, learners, and those that
// were added.
func (s *clusterServer) members() (out []*pb.Member) {
	all := s.node.Status().Members
	if p, ok := s.node.(planner); ok {
		all = p.members()
	}
	for i := range all {
		out = append(out, all[i].message())
	}
	return out
}

func (m *Member) message() *pb.Member {
	return &pb.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs,
		IsLearner: m.Learner}
}
