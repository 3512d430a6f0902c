package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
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

// MemberAdd is not served: it would name a member by an address, before it is there.
func (s *clusterServer) MemberAdd(context.Context, *pb.MemberAddRequest) (
	*pb.MemberAddResponse, error) {
	return nil, notServed("Cluster.MemberAdd", "start the node with `synod serve --join`, then "+
		"`synod member add` gives it a vote")
}

// MemberRemove takes a voter out; it goes on as a learner.
func (s *clusterServer) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (
	*pb.MemberRemoveResponse, error) {
	if err := s.node.Remove(ctx, r.ID); err != nil {
		return nil, nodeError(err)
	}
	return &pb.MemberRemoveResponse{Header: s.header(0), Members: s.members()}, nil
}

// MemberUpdate is not served: each member announces its own addresses.
func (s *clusterServer) MemberUpdate(context.Context, *pb.MemberUpdateRequest) (
	*pb.MemberUpdateResponse, error) {
	return nil, notServed("Cluster.MemberUpdate", "a member tells its own address: restart it "+
		"with the new one in `synod serve --peers`")
}

// MemberPromote makes a learner that has caught up vote.
func (s *clusterServer) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (
	*pb.MemberPromoteResponse, error) {
	if err := s.node.Promote(ctx, r.ID); err != nil {
		return nil, nodeError(err)
	}
	return &pb.MemberPromoteResponse{Header: s.header(0), Members: s.members()}, nil
}

// members lists those of the newest configuration that this member knows, and learners.
func (s *clusterServer) members() (out []*pb.Member) {
	status := s.node.Status()
	for i := range status.Members {
		m := &status.Members[i]
		out = append(out, &pb.Member{
			ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs,
			IsLearner: m.Learner,
		})
	}
	return out
}
