package tests

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/pipeline"
)

func TestBurstOfLargeRequestsStaysWithinTheMemoryLimit(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	const mib, uploads = 512, 500
	// The value is only compared, so the store stays small. The key's version counts the writes.
	request := &pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte("absent"),
		Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: make([]byte, 1_000_000)}}},
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{
			RequestPut: &pb.PutRequest{Key: []byte("k")}}}}}
	value, _ := json.Marshal(request.Compare[0].GetValue())
	body := fmt.Appendf(nil, `{"compare":[{"key":"YQ==","target":"VALUE","value":%s}],`+
		`"failure":[{"request_put":{"key":"aw=="}}]}`, value)
	for _, transport := range []string{"gRPC", "HTTP1", "HTTP2", "WebSocket"} {
		t.Run(transport, func(t *testing.T) {
			c := &fullCluster{processCluster: newProcessCluster(t)}
			c.programs[0] = withMemoryLimit(t, commandWithoutRaceDetector(t), mib)
			c.start(1, "--peers", "1="+c.addrs[0].peer)
			light, address := c.client(1), c.addrs[0].client
			put(t, light, "light", "v")
			heavy := [...]pb.KVClient{pb.NewKVClient(c.client(1).ActiveConnection()),
				pb.NewKVClient(c.client(1).ActiveConnection())}
			web := &http.Transport{Protocols: new(http.Protocols)}
			web.Protocols.SetHTTP1(transport == "HTTP1")
			web.Protocols.SetUnencryptedHTTP2(transport == "HTTP2")
			// Without a deadline, the clients would wait forever for a node that has died.
			ctx, cancel := context.WithTimeout(t.Context(), 3*waitLimit)
			defer cancel()
			var served, refused atomic.Int64
			var running sync.WaitGroup
			for i := range uploads {
				running.Go(func() {
					var err error
					switch transport {
					case "gRPC":
						_, err = heavy[i%len(heavy)].Txn(ctx, request)
					case "WebSocket":
						err = uploadToWebSocket(t, address, request)
					default:
						err = uploadToGateway(web, address, body)
					}
					switch code := status.Code(err); code {
					case codes.OK:
						served.Add(1)
					case codes.ResourceExhausted:
						refused.Add(1)
					default: // on a busy machine, a write may time out
						assert.Equal(t, codes.Unavailable, code, err)
					}
				})
			}
			for range 20 {
				_, err := light.Put(ctx, "light", "v")
				assert.NoError(t, err)
			}
			running.Wait()
			t.Logf("%d served, %d refused, %d MiB", served.Load(), refused.Load(), c.peakMiB(t, 1))
			require.Less(t, c.peakMiB(t, 1), mib)
			require.Greater(t, served.Load(), int64(10))
			got, err := light.Get(ctx, "k")
			require.NoError(t, err)
			require.GreaterOrEqual(t, got.Kvs[0].Version, served.Load())
			require.LessOrEqual(t, got.Kvs[0].Version, uploads-refused.Load())
			// A request's memory may be released after its reply has been sent.
			c.eventually("all request memory to be released", func() bool {
				return numberAfter(t, "synod_request_memory_bytes", c.httpGet(1, "/metrics")) == 0
			})
		})
	}
}

func uploadToWebSocket(t *testing.T, address string, r *pb.TxnRequest) error {
	socket, err := pipeline.Dial(t.Context(), address, nil)
	if err != nil {
		return err
	}
	t.Cleanup(socket.Close) // an idle connection must not keep the memory either
	if err := socket.Send(1, pipeline.Txn, r); err != nil {
		return err
	}
	answer, err := socket.Receive()
	if err != nil {
		return err
	}
	return answer.Err()
}

func uploadToGateway(web *http.Transport, address string, body []byte) error {
	client := http.Client{Transport: web}
	answer, err := client.Post("http://"+address+"/v3/kv/txn", "", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	var result struct {
		Code    codes.Code
		Message string
	}
	if err := json.NewDecoder(answer.Body).Decode(&result); err != nil {
		return err
	}
	return status.Error(result.Code, result.Message)
}
