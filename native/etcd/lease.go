package etcd

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
)

// leaseServer serves the Lease service.
type leaseServer struct {
	serviceBase
	renewals *renewalBatcher
}

func (s *leaseServer) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (
	*pb.LeaseGrantResponse, error) {
	ttl := max(r.TTL, s.node.MinLeaseTTL())
	response, err := s.executeAsCaller(ctx, &kv.Request{
		Op:    kv.OpLeaseGrant,
		Lease: kv.Lease{ID: r.ID, TTL: ttl},
	}, false)
	if err != nil {
		return nil, err
	}
	l := &response.Leases[0]
	return &pb.LeaseGrantResponse{
		Header: s.responseHeader(response.Revision),
		ID:     l.ID,
		TTL:    l.TTL,
	}, nil
}

func (s *leaseServer) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (
	*pb.LeaseRevokeResponse, error) {
	response, err := s.executeAsCaller(ctx, &kv.Request{
		Op:    kv.OpLeaseRevoke,
		Lease: kv.Lease{ID: r.ID},
	}, false)
	if err != nil {
		return nil, err
	}
	return &pb.LeaseRevokeResponse{Header: s.responseHeader(response.Revision)}, nil
}

// LeaseTimeToLive returns a lease's remaining time. For an unknown or expired lease it returns a
// TTL of -1 instead of an error.
func (s *leaseServer) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (
	*pb.LeaseTimeToLiveResponse, error) {
	response, err := s.readLeases(ctx, &kv.Request{
		Op:    kv.OpLeaseTimeToLive,
		Lease: kv.Lease{ID: r.ID},
		Keys:  r.Keys,
	})
	if err != nil {
		return nil, err
	}
	answer := &pb.LeaseTimeToLiveResponse{
		Header: s.responseHeader(response.Revision),
		ID:     r.ID,
		TTL:    -1,
	}
	if l := response.Leases[0]; l.TTL > 0 {
		answer.TTL = int64(s.node.LeaseTimeLeft(l) / time.Second)
		answer.GrantedTTL = l.TTL
		answer.Keys = response.Keys
	}
	return answer, nil
}

func (s *leaseServer) LeaseLeases(ctx context.Context, _ *pb.LeaseLeasesRequest) (
	*pb.LeaseLeasesResponse, error) {
	response, err := s.readLeases(ctx, &kv.Request{Op: kv.OpLeases})
	if err != nil {
		return nil, err
	}
	answer := &pb.LeaseLeasesResponse{Header: s.responseHeader(response.Revision)}
	for i := range response.Leases {
		answer.Leases = append(answer.Leases, &pb.LeaseStatus{ID: response.Leases[i].ID})
	}
	return answer, nil
}

// readLeases executes a read. A list of leases or of a lease's keys may have any length, so only a
// few such lists are built at a time.
func (s *leaseServer) readLeases(ctx context.Context, r *kv.Request) (
	response *kv.Response, err error) {
	if r.Op == kv.OpLeaseTimeToLive && !r.Keys {
		return s.executeAsCaller(ctx, r, false)
	}
	err = s.readAsCaller(ctx, r, false, func() (err error) {
		leave, err := s.responses.leaseLists.enter(ctx, r.Caller.User)
		if err != nil {
			return err
		}
		defer leave()
		response, err = s.executeRequest(ctx, r, true) // the node has caught up already
		return err
	})
	return response, err
}
