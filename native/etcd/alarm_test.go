package etcd

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

func TestAlarmsAreRaisedListedAndCleared(t *testing.T) {
	node := newMemoryNode()
	client := serve(t, node)
	server := &maintenanceServer{serviceBase{node: newServedNode(node)}}
	ask := func(action pb.AlarmRequest_AlarmAction, member uint64, alarm pb.AlarmType) (
		[]*pb.AlarmMember, error) {
		out, err := server.Alarm(t.Context(), &pb.AlarmRequest{
			Action: action, MemberID: member, Alarm: alarm})
		return out.GetAlarms(), err
	}
	const off, on = pb.AlarmRequest_DEACTIVATE, pb.AlarmRequest_ACTIVATE
	const noSpace, corrupt = pb.AlarmType_NOSPACE, pb.AlarmType_CORRUPT

	listed, err := client.AlarmList(t.Context())
	require.NoError(t, err)
	require.Empty(t, listed.Alarms)
	none, err := ask(off, 3, noSpace)
	require.NoError(t, err)
	require.Empty(t, none)
	require.Zero(t, node.commandCount(), "what changes nothing is no command")

	level := kv.Request{Op: kv.OpLevel, Level: 1}
	_, err = node.Do(t.Context(), kv.AppendRequest(nil, &level))
	require.NoError(t, err)
	three := []*pb.AlarmMember{{MemberID: 3, Alarm: noSpace}}
	for range 2 {
		before := node.commandCount()
		raised, err := ask(on, 3, noSpace)
		require.NoError(t, err)
		require.Equal(t, three, raised)
		require.Equal(t, before+1, node.commandCount(), "the log shows who raised it last")
	}
	_, err = client.Put(t.Context(), "a", "1")
	require.ErrorIs(t, err, rpctypes.ErrNoSpace)
	_, err = ask(on, 1, corrupt)
	require.NoError(t, err)
	_, err = client.Delete(t.Context(), "a")
	require.ErrorIs(t, err, rpctypes.ErrCorrupt)

	only, err := ask(pb.AlarmRequest_GET, 0, noSpace)
	require.NoError(t, err)
	require.Equal(t, three, only)
	cleared, err := client.AlarmDisarm(t.Context(), &clientv3.AlarmMember{})
	require.NoError(t, err)
	require.Len(t, cleared.Alarms, 2)
	_, err = client.Put(t.Context(), "a", "1")
	require.NoError(t, err)

	none, err = ask(on, 3, pb.AlarmType_NONE)
	require.NoError(t, err)
	require.Empty(t, none)
	for _, unknownID := range []uint64{0, 64} {
		_, err = ask(on, unknownID, noSpace)
		require.ErrorIs(t, err, rpctypes.ErrGRPCMemberNotFound)
	}
	_, err = ask(on, 1, 9)
	require.Equal(t, codes.InvalidArgument, status.Code(err))
}

func TestStatusReportsAlarmsAsEtcdDoes(t *testing.T) {
	node := newMemoryNode()
	client := serve(t, node)
	node.mu.Lock()
	node.status.Alarms, node.status.Quota = kv.Alarms{NoSpace: 1 << 3}, 4096
	node.mu.Unlock()
	out, err := client.Status(t.Context(), client.Endpoints()[0])
	require.NoError(t, err)
	require.Equal(t, []string{"memberID:3 alarm:NOSPACE "}, out.Errors)
	require.EqualValues(t, 4096, out.DbSizeQuota)
	require.Positive(t, out.DbSize, "etcdctl divides by it")
}

func TestCorruptMemberIsListedInAlarmsWhileOthersKeepServing(t *testing.T) {
	node := newMemoryNode()
	client := serve(t, node)
	node.mu.Lock()
	node.status.Astray = 1 << 3
	node.mu.Unlock()
	listed, err := client.AlarmList(t.Context())
	require.NoError(t, err)
	require.Equal(t, []*pb.AlarmMember{{MemberID: 3, Alarm: pb.AlarmType_CORRUPT}}, listed.Alarms)
	out, err := client.Status(t.Context(), client.Endpoints()[0])
	require.NoError(t, err)
	require.Equal(t, []string{"memberID:3 alarm:CORRUPT "}, out.Errors)
	_, err = client.Put(t.Context(), "a", "1")
	require.NoError(t, err)
	require.ErrorContains(t, nodeErrorToGRPC(ErrAstray), "ask another node")
}

func TestPhysicalCompactionAndClearingAnAlarmWaitUntilSpaceIsFreed(t *testing.T) {
	t.Parallel()
	n := newReplica(t, nil)
	client := serve(t, n)
	for _, physical := range []bool{true, false} {
		for i := range 100 {
			var puts []clientv3.Op
			for k := range 128 {
				puts = append(puts, clientv3.OpPut(fmt.Sprint("old/", i, "/", k), "v"))
			}
			_, err := client.Txn(t.Context()).Then(puts...).Commit()
			require.NoError(t, err)
		}
		maintenance := pb.NewMaintenanceClient(client.ActiveConnection())
		_, err := maintenance.Alarm(t.Context(), &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE,
			MemberID: 1, Alarm: pb.AlarmType_NOSPACE})
		require.NoError(t, err)
		deleted, err := client.Delete(t.Context(), "old/", clientv3.WithPrefix())
		require.NoError(t, err)
		_, err = pb.NewKVClient(client.ActiveConnection()).Compact(t.Context(),
			&pb.CompactionRequest{Revision: deleted.Header.Revision, Physical: physical})
		require.NoError(t, err)
		sweeping := func() bool {
			store, _, err := n.State()
			require.NoError(t, err)
			return store.Sweeping()
		}
		require.False(t, physical && sweeping())
		_, err = client.AlarmDisarm(t.Context(), &clientv3.AlarmMember{})
		require.NoError(t, err)
		require.False(t, sweeping())
	}
}
