package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

// maintenanceServer serves the Maintenance service for the member that it runs on.
type maintenanceServer struct{ serviceBase }

func (s *maintenanceServer) Status(context.Context, *pb.StatusRequest) (
	*pb.StatusResponse, error) {
	status := s.node.Status()
	answer := &pb.StatusResponse{
		Header:           headerFromStatus(&status, status.Revision),
		Version:          ServerVersion,
		Leader:           status.LeaderID,
		RaftTerm:         status.Ballot,
		RaftIndex:        status.Chosen,
		RaftAppliedIndex: status.Applied,
		// The sizes must not be 0, because etcdctl divides by them.
		DbSize:         max(status.Bytes, status.InUse, 1),
		DbSizeInUse:    max(status.InUse, 1),
		DbSizeQuota:    status.Quota,
		StorageVersion: APIVersion,
		IsLearner:      status.Learner,
		Errors:         append([]string(nil), status.Errors...),
		DowngradeInfo:  &pb.DowngradeInfo{},
	}

	if status.LeaderID == 0 {
		answer.Errors = append(answer.Errors, "synod: no leader is known")
	}
	status.Alarms.Corrupt |= status.Astray
	for _, a := range alarmsToProto(status.Alarms) {
		// This is the text of etcd 3.6. That of a.String varies with the version of etcd's modules.
		text := fmt.Sprintf("memberID:%d alarm:%v ", a.MemberID, a.Alarm)
		answer.Errors = append(answer.Errors, strings.TrimPrefix(text, "memberID:0 "))
	}

	return answer, nil
}

// Hash returns the result of HashKV at this member's current revision.
func (s *maintenanceServer) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	answer, err := s.HashKV(ctx, &pb.HashKVRequest{})
	if err != nil {
		return nil, err
	}
	return &pb.HashResponse{Header: answer.Header, Hash: answer.Hash}, nil
}

// HashKV hashes this member's store up to a revision. Consistent members return the same hash for
// the same revision and compaction. The hash differs from that of an etcd server with the same
// data.
func (s *maintenanceServer) HashKV(ctx context.Context, r *pb.HashKVRequest) (
	*pb.HashKVResponse, error) {
	request := kv.Request{Op: kv.OpHash, Revision: r.Revision}
	response, err := s.executeAsCaller(ctx, &request, true)
	if err != nil {
		return nil, err
	}
	hashed := r.Revision
	if hashed <= 0 {
		hashed = response.Revision
	}
	return &pb.HashKVResponse{
		Header:          s.responseHeader(response.Revision),
		Hash:            uint32(response.Hash) ^ uint32(response.Hash>>32),
		CompactRevision: response.CompactRevision,
		HashRevision:    hashed,
	}, nil
}

// Defragment returns once this member has released its unused memory and disk space.
func (s *maintenanceServer) Defragment(ctx context.Context, _ *pb.DefragmentRequest) (
	*pb.DefragmentResponse, error) {
	s.bestEffortReadBarrier(ctx) // a compaction may just have been requested at another member
	err := s.node.Defragment(ctx)
	switch {
	case err == nil:
		return &pb.DefragmentResponse{Header: s.responseHeader(0)}, nil
	case ctx.Err() != nil, errors.Is(err, ErrNoLeader), errors.Is(err, ErrStopped),
		errors.Is(err, ErrAstray):
		return nil, callErrorToGRPC(err, ctx.Err(), true)
	}
	return nil, status.Error(codes.Internal, "synod: "+err.Error())
}

// MoveLeader transfers leadership to another voter. Any member accepts the request.
func (s *maintenanceServer) MoveLeader(ctx context.Context, r *pb.MoveLeaderRequest) (
	*pb.MoveLeaderResponse, error) {
	err := s.recordMemberChange(ctx, "member-lead", r.TargetID, s.node.Lead(ctx, r.TargetID))
	if errors.Is(err, ErrNoMember) {
		return nil, rpctypes.ErrGRPCBadLeaderTransferee
	} else if err != nil {
		return nil, nodeErrorToGRPC(err)
	}
	return &pb.MoveLeaderResponse{Header: s.responseHeader(0)}, nil
}

// Downgrade is not served.
func (s *maintenanceServer) Downgrade(context.Context, *pb.DowngradeRequest) (
	*pb.DowngradeResponse, error) {
	return nil,
		unsupportedError("Maintenance.Downgrade",
			"to downgrade, restart the nodes with the older version, one at a time")
}
