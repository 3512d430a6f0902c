package etcd

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/rpc/budget"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

// listRequest and listOp list the keys of a filledNode.
var (
	listRequest = &pb.RangeRequest{Key: []byte("f/"), RangeEnd: []byte("f0"), Serializable: true}
	listOp      = &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: listRequest}}
)

// requireAllMemoryReleased collects garbage too, because a grpc.Server may drop a response.
func requireAllMemoryReleased(t *testing.T, b *budget.Budget) {
	t.Helper()
	require.Eventually(t, func() bool {
		if b.Used() > 0 {
			runtime.GC()
		}
		return b.Used() == 0
	}, time.Minute, 20*time.Millisecond)
}

func TestResponseThatCannotFitIsRefusedBeforeItIsBuilt(t *testing.T) {
	for want, n := range map[string]Node{
		"its 1280000 keys need 273 MiB of memory": filledNode(10_000, 0),
		"gRPC can send less than 2048 MiB":        filledNode(17, 1<<20),
	} {
		server := &kvServer{serviceBase: newServiceBase(n, Logins{})}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := server.Txn(t.Context(),
			&pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{listOp}, 128)})
		runtime.ReadMemStats(&after)
		require.Equal(t, codes.ResourceExhausted, status.Code(err))
		require.ErrorContains(t, err, want)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(4<<20))
		require.Zero(t, server.responses.memory.Used())
	}
}

func TestReadOfManyKeysIsNotRefusedIfItReturnsFew(t *testing.T) {
	server := &kvServer{serviceBase: newServiceBase(filledNode(1000, 0), Logins{})}
	server.responses.nodeMemoryBytes = 1
	ask := func(r pb.RangeRequest) error {
		r.Key, r.RangeEnd, r.Serializable = listRequest.Key, listRequest.RangeEnd, true
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &r}}
		_, err := server.Txn(t.Context(),
			&pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{op}, 128)})
		return err
	}
	for _, r := range []pb.RangeRequest{{MinModRevision: 990}, {CountOnly: true}, {Limit: 10},
		{Revision: 10}, {Limit: 10, SortTarget: pb.RangeRequest_MOD}} {
		require.NoError(t, ask(r), r)
	}
	for _, r := range []pb.RangeRequest{{}, {MinModRevision: 1}, {Limit: 1 << 62},
		{Limit: 1 << 62, SortTarget: pb.RangeRequest_MOD}} {
		require.ErrorContains(t, ask(r), "too large", r)
	}
}

func TestDroppedResponseSaysThatTheWriteTookEffect(t *testing.T) {
	limits, ctx := newServiceBase(newMemoryNode(), Logins{}).responses, t.Context()
	_, err := limits.charge(ctx, responseSize{pairs: 1, shared: 1 << 31}, true)
	require.ErrorContains(t, err, "the command took effect")
	for err = nil; err == nil; {
		_, err = limits.charge(ctx, responseSize{pairs: 100_000}, true)
	}
	require.ErrorContains(t, err, "the command took effect")
}

func TestResponseToAWriteIsNotHeldToTheLimitForReads(t *testing.T) {
	limits := newServiceBase(newMemoryNode(), Logins{}).responses
	size := responseSize{pairs: 4_000_000}
	require.ErrorContains(t, limits.checkSize(size, false), "too large")
	_, err := limits.charge(t.Context(), size, true)
	require.NoError(t, err)
}

func TestManyPagesCostOnlyTheKeysThatExist(t *testing.T) {
	server := &kvServer{serviceBase: newServiceBase(filledNode(3, 0), Logins{})}
	page := *listRequest
	page.Limit = maxShortReadKeys
	pages := &kv.Txn{Success: slices.Repeat([]kv.Request{rangeFromProto(&page)}, 100)}
	cost, err := server.costOfRead(t.Context(), &kv.Request{Op: kv.OpTxn,
		Txn: &kv.Txn{Success: slices.Repeat([]kv.Request{{Op: kv.OpTxn, Txn: pages}}, 8)}})
	require.NoError(t, err)
	require.LessOrEqual(t, cost.pairs, int64(maxShortReadKeys+3*800))
}

func TestReadThatTimesOutWaitingForMemoryIsReported(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		reported := 0
		limits := newResponseLimits(newMemoryNode(),
			func(context.Context, func(string) string, base.RefusalReason, int64) { reported++ })
		var held, waiting budget.Reservation
		defer held.Release()
		require.NoError(t, limits.reserve(t.Context(), &held, defaultMaxExcessBytes))
		// The client cancels the call early, at its own deadline, or not at all.
		for want, after := range []time.Duration{time.Second, time.Minute - 1, time.Hour} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			time.AfterFunc(after, cancel)
			require.Error(t, limits.reserve(ctx, &waiting, defaultMaxExcessBytes))
			require.Equal(t, want, reported)
		}
	})
}

func TestLongReadsDelayOnlySimilarReadsOfOtherConnections(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const huge = 400_000_000
		limits := newResponseLimits(newMemoryNode(), nil)
		flood, stop := context.WithCancel(t.Context())
		startFlood := func() {
			ctx := newConnection(flood, 1)
			for range 2 * runtime.GOMAXPROCS(0) {
				go func() {
					if leave, err := limits.takeTurn(ctx, "", huge); err == nil {
						<-flood.Done()
						leave()
					}
				}()
			}
			synctest.Wait()
		}
		read := func(keys int64) error {
			ctx, cancel := context.WithTimeout(newConnection(t.Context(), 1), time.Second)
			defer cancel()
			leave, err := limits.takeTurn(ctx, "", keys)
			if err == nil {
				leave()
			}
			return err
		}
		startFlood()
		require.NoError(t, read(huge), "one connection cannot hold all turns")
		for range 10 {
			startFlood()
		}
		require.Error(t, read(huge), "the number of turns is limited")
		for _, keys := range []int64{1, 100, 3000, 100_000, huge / 16} {
			require.NoError(t, read(keys), keys)
		}
		stop()
		synctest.Wait()
		for _, q := range limits.longReads {
			require.Empty(t, q.connections)
			require.Equal(t, q.perConnection+1, q.turns.free)
		}
	})
}

func TestLightClientIsServedWhileLongReadsTakeAllTheirTurns(t *testing.T) {
	server := &kvServer{serviceBase: newServiceBase(filledNode(2*maxShortReadKeys, 0), Logins{})}
	server.responses.longReads[0].turns.free = 0
	page := *listRequest
	page.Limit = 500
	_, err := server.Range(t.Context(), &page)
	require.NoError(t, err)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = server.Range(ctx, listRequest)
	require.Equal(t, codes.Canceled, status.Code(err), "a long read waits for a turn")
	require.Zero(t, server.responses.memory.Used())
}

func TestInterceptorsAndOtherCodecsSeeEtcdsMessages(t *testing.T) {
	t.Parallel()
	twice := grpc.UnaryInterceptor(func(ctx context.Context, r any, _ *grpc.UnaryServerInfo,
		next grpc.UnaryHandler) (any, error) {
		_, _ = next(ctx, r)
		answer, err := next(ctx, r)
		return &pb.RangeResponse{Kvs: answer.(*pb.RangeResponse).Kvs[:3]}, err
	})
	for _, codec := range []encoding.CodecV2{newProtoCodec(), encoding.GetCodecV2(proto.Name)} {
		m := newServerMetrics()
		conn := dialServer(t,
			NewServer(filledNode(1000, 1000), m, twice, grpc.ForceServerCodecV2(codec)))
		answer, err := pb.NewKVClient(conn).Range(t.Context(), listRequest)
		require.NoError(t, err)
		require.Len(t, answer.Kvs, 3)
		requireAllMemoryReleased(t, m.watches.responses.memory)
	}
}

func TestStreamedJSONMatchesBufferedJSON(t *testing.T) {
	header := &pb.ResponseHeader{ClusterId: 1 << 63, Revision: -1}
	pair := kv.KeyValue{Key: []byte("k"), Value: bytes.Repeat([]byte{0xfb}, 10_000), Mod: 7}
	list := kv.Response{Op: kv.OpRange, KVs: []kv.KeyValue{pair, {}}, More: true, Count: 9}
	txn := kv.Response{Op: kv.OpTxn, Succeeded: true, Responses: []kv.Response{list,
		{Op: kv.OpPut, KVs: list.KVs}, {Op: kv.OpDelete, KVs: list.KVs}, {Op: kv.OpTxn}}}
	for _, m := range []any{responseToProto(&list, header), responseToProto(&txn, header),
		&pb.WatchResponse{CancelReason: "<\"\né", Events: []*mvccpb.Event{{},
			{Type: mvccpb.DELETE, Kv: new(keyValueToProto(&pair))}, {Type: 9}}},
		&pb.LeaseTimeToLiveResponse{ID: 1, GrantedTTL: 2, Keys: [][]byte{nil, {1}}},
		&pb.AuthUserListResponse{Users: []string{"a", ""}},
	} {
		for _, inStream := range []bool{false, true} {
			var got strings.Builder
			want := newJSONRecorder(inStream)
			require.NoError(t, want.write(200, "result", toProtobufAPIV2(m)))
			require.NoError(t, streamJSON(&got, toProtobufAPIV2(m).ProtoReflect(), inStream, 100))
			require.Equal(t, want.writer.(*httptest.ResponseRecorder).Body.String(),
				got.String())
		}
	}
}

func newJSONRecorder(inStream bool) *gatewayCall {
	w := httptest.NewRecorder()
	return &gatewayCall{writer: w, controller: http.NewResponseController(w),
		account: budget.New(1).Open(nil), serverStreams: inStream}
}
