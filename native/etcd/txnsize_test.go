package etcd

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/pipeline"
)

func nestTxn(r *pb.TxnRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: r}}
}

func getOp(key string) *pb.RequestOp {
	get := &pb.RangeRequest{Key: []byte(key)}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: get}}
}

func randomTxn(random *rand.Rand, depth int) *pb.TxnRequest {
	r := &pb.TxnRequest{Compare: slices.Repeat([]*pb.Compare{{Key: []byte("k")}}, random.IntN(5))}
	for _, branch := range []*[]*pb.RequestOp{&r.Success, &r.Failure} {
		for range random.IntN(4) {
			op := getOp("k")
			if depth > 0 && random.IntN(3) == 0 {
				op = nestTxn(randomTxn(random, depth-1))
			}
			*branch = append(*branch, op)
		}
	}
	return r
}

// fitsAsInEtcd states etcd's rule: a nested transaction may use what its parent leaves unused.
func fitsAsInEtcd(r *pb.TxnRequest, limit int) bool {
	limit -= max(len(r.Compare), len(r.Success), len(r.Failure))
	return limit >= 0 && !slices.ContainsFunc(slices.Concat(r.Success, r.Failure),
		func(op *pb.RequestOp) bool {
			return op.GetRequestTxn() != nil && !fitsAsInEtcd(op.GetRequestTxn(), limit)
		})
}

func txnToJSON(t *testing.T, r *pb.TxnRequest, protoNames bool) []byte {
	options := protojson.MarshalOptions{UseProtoNames: protoNames, EmitUnpopulated: protoNames}
	text, err := options.Marshal(toProtobufAPIV2(r))
	require.NoError(t, err)
	return text
}

func postTxn(f *Frontend, body string) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	request := httptest.NewRequest(http.MethodPost, "/v3/kv/txn", strings.NewReader(body))
	f.Gateway().ServeHTTP(answer, request)
	return answer
}

func TestTxnHasTheSameSizeInEveryFormat(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for i := range 500 {
		r := randomTxn(random, 4)
		message := mustMarshal(t, r)
		text := txnToJSON(t, r, i%2 == 0)
		require.Equal(t, sizeOfTxn(r), sizeOfEncodedTxn(message, 99))
		require.Equal(t, sizeOfTxn(r), sizeOfJSONTxn(text, 99))

		limits := Limits{MaxTxnOps: 1 + random.IntN(14)}
		want := limits.checkTxn(r)
		require.Equal(t, fitsAsInEtcd(r, limits.MaxTxnOps), want == nil)
		require.Equal(t, want, limits.checkEncodedTxn(message))
		require.Equal(t, want, limits.checkJSONTxn(text))
	}
}

func TestCountingSkipsNullsAndUnknownFields(t *testing.T) {
	size := sizeOfJSONTxn([]byte(`{"other": {"success": [{}, {}, {}]}, "compare": null,
		"success": [{"requestTxn": null}, {"x": [1], "request_txn": {"failure": [{}]}}]}`), 9)
	require.Equal(t, 3, size.total())

	message := mustMarshal(t, &pb.TxnRequest{Success: []*pb.RequestOp{getOp("k")}})
	unknownVarint := []byte{9 << 3, 1}
	size = sizeOfEncodedTxn(slices.Concat(message, unknownVarint, message), 9)
	require.Equal(t, 2, size.total())
}

// A malformed request must neither stop nor hang the counters, which run before the decoders.
func FuzzTxnCountersAcceptAnyInput(f *testing.F) {
	message := mustMarshal(f, randomTxn(rand.New(rand.NewPCG(1, 1)), 3))
	f.Add(message)
	f.Add(message[:len(message)/2])
	f.Add([]byte(`{"success": [{"request_txn": {"compare": [{}, 7`))
	f.Add([]byte(`{"success": [{"request_txn": ]}], "failure": {`))
	f.Fuzz(func(t *testing.T, input []byte) {
		for _, size := range []txnSize{sizeOfEncodedTxn(input, 8), sizeOfJSONTxn(input, 8)} {
			require.LessOrEqual(t, size.total(), len(input))
		}
	})
}

func TestTxnWithTooManyOperationsIsRefusedBeforeItIsDecoded(t *testing.T) {
	node := newReplica(t, nil)
	frontend, pipelined, _ := servePipeline(t, node)
	connections := map[string]*grpc.ClientConn{
		"Frontend":  serve(t, node).ActiveConnection(),
		"NewServer": dialServer(t, NewServer(node)),
		"NewServer with gRPC's codec": dialServer(t,
			NewServer(node, grpc.ForceServerCodecV2(encoding.GetCodecV2(proto.Name)))),
	}
	gets := func(count int) *pb.TxnRequest {
		return &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{getOp("k")}, count)}
	}
	for name, connection := range connections {
		answer, err := pb.NewKVClient(connection).Txn(t.Context(), gets(kv.MaxTxnOps))
		require.NoError(t, err, name)
		require.Len(t, answer.Responses, kv.MaxTxnOps, name)
	}

	const many = 40_000
	nested := &pb.TxnRequest{Failure: []*pb.RequestOp{nestTxn(gets(many))}}
	for _, r := range []*pb.TxnRequest{gets(many), nested} {
		// The clients send prepared bytes, so that only the server allocates much.
		encoded := new(emptypb.Empty)
		encoded.ProtoReflect().SetUnknown(mustMarshal(t, r))
		text := string(txnToJSON(t, r, false))
		calls := map[string]func() error{
			"pipeline": func() error { return callPipeline(t, pipelined, pipeline.Txn, r).Err() },
			"gateway": func() error {
				var answer struct {
					Code    codes.Code
					Message string
				}
				require.NoError(t, json.Unmarshal(postTxn(frontend, text).Body.Bytes(), &answer))
				return status.Error(answer.Code, answer.Message)
			},
		}
		for name, connection := range connections {
			calls[name] = func() error {
				return connection.Invoke(t.Context(), "/etcdserverpb.KV/Txn", encoded, encoded)
			}
		}

		for name, call := range calls {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := call()
			runtime.ReadMemStats(&after)
			require.EqualError(t, err, rpctypes.ErrGRPCTooManyOps.Error(), name)
			// A decoded operation takes over 200 bytes.
			require.Less(t, int(after.TotalAlloc-before.TotalAlloc), 150*many, name)
		}
	}
}
