package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/internal/rpc/budget"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/pipeline"
)

// The keys that a pausedFixture lists. Their values are too short to be shared with the store.
const listedPairs, listedValueBytes = 2000, 500

// pausedFixture is a node with the smallest budget for responses, and clients that can stop
// reading.
type pausedFixture struct {
	t       *testing.T
	node    Node
	memory  *budget.Budget
	address string // serves gRPC
	web     string // serves /kv and the gateway
	resume  chan struct{}
}

func newPausedFixture(t *testing.T, grpcGo bool) *pausedFixture {
	n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "test", Node: 1,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:2380"}, SegmentBytes: 16 << 20,
		Election: 50 * time.Millisecond, FlightBytes: -1,
		MemoryBytes: 8 * minResponseBudgetBytes})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	for first := 0; first < listedPairs; first += 100 {
		txn := new(kv.Txn)
		for i := range 100 {
			txn.Success = append(txn.Success, kv.Request{Op: kv.OpPut, Put: kv.Put{
				Key: fmt.Appendf(nil, "f/%08d", first+i), Value: make([]byte, listedValueBytes)}})
		}
		_, err := n.Do(t.Context(), kv.AppendRequest(nil, &kv.Request{Op: kv.OpTxn, Txn: txn}))
		require.NoError(t, err)
	}
	f, m := &pausedFixture{t: t, node: FromNode(n), resume: make(chan struct{})}, newServerMetrics()
	if grpcGo {
		f.address = dialServer(t, NewServer(f.node, m)).Target()
	} else {
		frontend, mux := NewFrontend(f.node, m), http.NewServeMux()
		mux.Handle("/kv", frontend.Pipeline())
		mux.Handle("/", frontend.Gateway())
		web := httptest.NewServer(mux)
		t.Cleanup(web.Close)
		f.address, f.web = dialServer(t, frontend).Target(), web.Listener.Addr().String()
	}
	f.memory = m.watches.responses.memory
	return f
}

// relay returns an address for target. If paused is set, each of its connections stops reading
// from the server after the first few responses, until the fixture resumes.
func (f *pausedFixture) relay(target string, paused bool) string {
	if !paused {
		return target
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(f.t, err)
	ctx := f.t.Context()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go func() {
				defer client.Close()
				server, err := net.Dial("tcp", target)
				if err != nil {
					return
				}
				defer server.Close()
				go io.Copy(server, client)
				_, _ = io.CopyN(client, server, 32<<10)
				select {
				case <-f.resume:
					defer context.AfterFunc(ctx, func() { _ = server.Close() })()
					_, _ = io.Copy(client, server)
				case <-ctx.Done():
				}
			}()
		}
	}()
	return l.Addr().String()
}

func (f *pausedFixture) dial(paused bool) *grpc.ClientConn {
	conn, err := grpc.NewClient(f.relay(f.address, paused),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(f.t, err)
	f.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// A lister fetches all of the fixture's keys n times at once, and checks the responses.
type lister func(f *pausedFixture, paused bool) func(n int) error

func checkCount(pairs int, err error) error {
	if err == nil && pairs != listedPairs {
		return fmt.Errorf("got %d pairs", pairs)
	}
	return err
}

func concurrently(list func() error) func(int) error {
	return func(n int) error {
		errs := make([]error, n)
		var all sync.WaitGroup
		for i := range errs {
			all.Go(func() { errs[i] = list() })
		}
		all.Wait()
		return errors.Join(errs...)
	}
}

func listByRange(f *pausedFixture, paused bool) func(int) error {
	client := pb.NewKVClient(f.dial(paused))
	return concurrently(func() error {
		answer, err := client.Range(f.t.Context(), listRequest)
		return checkCount(len(answer.GetKvs()), err)
	})
}

func listByRangeStream(f *pausedFixture, paused bool) func(int) error {
	conn := f.dial(paused)
	return concurrently(func() error {
		s, err := conn.NewStream(f.t.Context(), &grpc.StreamDesc{ServerStreams: true},
			"/etcdserverpb.KV/RangeStream")
		if err == nil {
			err = s.SendMsg(listRequest)
		}
		var all pb.RangeResponse
		for err == nil && all.Header == nil {
			var chunk rangeStreamChunk
			if err = s.RecvMsg(&chunk); err == nil {
				err = pbwire.Unmarshal(&all, chunk.Value)
			}
		}
		return checkCount(len(all.Kvs), err)
	})
}

func listByWatch(f *pausedFixture, paused bool) func(int) error {
	client := pb.NewWatchClient(f.dial(paused))
	return concurrently(func() error {
		ctx, cancel := context.WithCancel(f.t.Context())
		defer cancel()
		s, err := client.Watch(ctx)
		if err == nil {
			err = s.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
				CreateRequest: &pb.WatchCreateRequest{Key: listRequest.Key,
					RangeEnd: listRequest.RangeEnd, StartRevision: 1}}})
		}
		events := 0
		for err == nil && events < listedPairs {
			var answer *pb.WatchResponse
			answer, err = s.Recv()
			events += len(answer.GetEvents())
		}
		return checkCount(events, err)
	})
}

func listByWebSocket(f *pausedFixture, paused bool) func(int) error {
	c, err := pipeline.Dial(f.t.Context(), f.relay(f.web, paused), nil)
	require.NoError(f.t, err)
	f.t.Cleanup(func() { c.Close() })
	return func(n int) (err error) {
		for i := 0; i < n && err == nil; i++ {
			err = c.Send(uint32(i), pipeline.Range, pipeline.Adapt(listRequest))
		}
		for i := 0; i < n && err == nil; i++ {
			var record pipeline.Record
			var answer pb.RangeResponse
			if record, err = c.Receive(); err == nil {
				err = errors.Join(record.Err(), pbwire.Unmarshal(&answer, record.Body))
				err = checkCount(len(answer.Kvs), err)
			}
		}
		return err
	}
}

// listByJSON makes one request, because HTTP/1 has one at a time on a connection.
func listByJSON(f *pausedFixture, paused bool) func(int) error {
	url := "http://" + f.relay(f.web, paused) + "/v3/kv/txn"
	return func(n int) error {
		n = min(n, 8)
		ops := strings.Repeat(`,{"request_range":{"key":"Zi8=","range_end":"ZjA="}}`, n)
		answer, err := http.Post(url, "", strings.NewReader(`{"success":[`+ops[1:]+`]}`))
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		return checkCount(strings.Count(string(text), `"value"`)/n, err)
	}
}

// requireLightClientIsServed lists, writes with a large response, and watches.
func (f *pausedFixture) requireLightClientIsServed(list lister) {
	require.NoError(f.t, list(f, false)(1))
	require.NoError(f.t, listByWatch(f, false)(1))
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{
		Key: []byte("k")}}}
	client := pb.NewKVClient(f.dial(false))
	require.NoError(f.t, concurrently(func() error {
		_, err := client.Txn(f.t.Context(), &pb.TxnRequest{Success: []*pb.RequestOp{put, listOp}})
		return err
	})(3))
	require.LessOrEqual(f.t, f.memory.Used(), 2*minResponseBudgetBytes)
}

func (f *pausedFixture) awaitUsed(bytes int) {
	require.Eventually(f.t, func() bool { return f.memory.Used() >= bytes }, time.Minute,
		time.Millisecond)
}

var listers = map[string]lister{"Range": listByRange, "RangeStream": listByRangeStream,
	"Watch": listByWatch, "WebSocket": listByWebSocket, "JSON": listByJSON,
	"NewServer": listByRange}

func TestPausedReaderDelaysOnlyItself(t *testing.T) {
	testenv.Slow(t)
	for name, list := range listers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, paused := newPausedFixture(t, name == "NewServer"), make(chan error, 1)
			heavy := list(f, true)
			go func() { paused <- heavy(40) }()
			f.awaitUsed(minResponseBudgetBytes / 8)
			f.requireLightClientIsServed(list)
			close(f.resume)
			require.NoError(t, <-paused, "its reads wait rather than fail")
			requireAllMemoryReleased(t, f.memory)
		})
	}
}

func TestLightClientIsServedBesideManyPausedReaders(t *testing.T) {
	// NewServer is missing, because package grpc offers no way to close one connection.
	for _, name := range []string{"Range", "RangeStream", "Watch", "WebSocket", "JSON"} {
		t.Run(name, func(t *testing.T) {
			if name != "Range" {
				testenv.Soak(t)
			}
			t.Parallel()
			f, list := newPausedFixture(t, false), listers[name]
			var heavy sync.WaitGroup
			for range 16 {
				read := list(f, true)
				heavy.Go(func() { _ = read(8) }) // its connection may be closed
			}
			full := minResponseBudgetBytes / 8 * 7
			if name == "JSON" {
				full = minResponseBudgetBytes / 2 // one response, which leaves no room for another
			}
			f.awaitUsed(full)
			f.requireLightClientIsServed(list)
			close(f.resume)
			heavy.Wait()
			requireAllMemoryReleased(t, f.memory)
		})
	}
}
