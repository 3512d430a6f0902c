package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

// maxAlarmMemberID is the highest member ID that can have an alarm.
const maxAlarmMemberID = 63

// Alarm lists, raises or clears alarms. The response contains the listed or affected alarms.
func (s *maintenanceServer) Alarm(ctx context.Context, r *pb.AlarmRequest) (
	*pb.AlarmResponse, error) {
	list := kv.Request{Op: kv.OpAlarm}
	response, err := s.executeAsCaller(ctx, &list, false)
	if err != nil {
		return nil, err
	}

	answer := &pb.AlarmResponse{Header: s.responseHeader(response.Revision)}
	if r.Action == pb.AlarmRequest_GET {
		response.Alarms.Corrupt |= s.node.Status().Astray
		for _, a := range alarmsToProto(response.Alarms) {
			if r.Alarm == pb.AlarmType_NONE || r.Alarm == a.Alarm {
				answer.Alarms = append(answer.Alarms, a)
			}
		}
		return answer, nil
	}

	var named kv.Alarms
	switch {
	case r.Alarm == pb.AlarmType_NONE:
		return answer, nil
	case r.MemberID == 0 || r.MemberID > maxAlarmMemberID:
		return nil, rpctypes.ErrGRPCMemberNotFound
	case r.Alarm == pb.AlarmType_NOSPACE:
		named.NoSpace = 1 << r.MemberID
	case r.Alarm == pb.AlarmType_CORRUPT:
		named.Corrupt = 1 << r.MemberID
	default:
		return nil, status.Errorf(codes.InvalidArgument,
			"synod: alarm type %d is unknown: use 1 (NOSPACE) or 2 (CORRUPT)", r.Alarm)
	}

	was := response.Alarms
	on := was.NoSpace&named.NoSpace|was.Corrupt&named.Corrupt != 0
	change := kv.Request{Op: kv.OpAlarm, Raise: named}
	if r.Action == pb.AlarmRequest_DEACTIVATE {
		change.Raise = kv.Alarms{}
		change.Clear = named
	}

	// Wait for a running compaction to free its space before clearing NOSPACE. Otherwise the next
	// write would raise the alarm again.
	if on && change.Clear.NoSpace != 0 {
		if err := s.awaitCompaction(ctx); err != nil {
			return nil, err
		}
	}

	// Do not clear an alarm that is off. Once the log holds any alarm command, the cluster cannot
	// be downgraded to a release without alarms. Raising an alarm again does have an effect: it
	// becomes the operator's, which no node clears by itself.
	if on || r.Action != pb.AlarmRequest_DEACTIVATE {
		if response, err = s.executeAsCaller(ctx, &change, false); err != nil {
			return nil, err
		}
		answer.Header = s.responseHeader(response.Revision)
	}

	if on || r.Action == pb.AlarmRequest_ACTIVATE {
		answer.Alarms = alarmsToProto(named)
	}
	return answer, nil
}

// alarmsToProto converts a set of alarms to etcd's list, ordered by member ID.
func alarmsToProto(on kv.Alarms) (all []*pb.AlarmMember) {
	for id := range uint64(maxAlarmMemberID + 1) {
		if on.NoSpace>>id&1 != 0 {
			all = append(all, &pb.AlarmMember{MemberID: id, Alarm: pb.AlarmType_NOSPACE})
		}
		if on.Corrupt>>id&1 != 0 {
			all = append(all, &pb.AlarmMember{MemberID: id, Alarm: pb.AlarmType_CORRUPT})
		}
	}
	return all
}
