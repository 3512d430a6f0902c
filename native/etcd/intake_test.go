package etcd

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/rpc/intake"
	"github.com/synodlab/synod/native/pipeline"
)

// smallFrontend is a frontend with the least possible budget for requests.
type smallFrontend struct {
	*Frontend
	t          *testing.T
	http1      *httptest.Server
	http2      *http.Client
	http2URL   string
	grpcClient pb.KVClient
	webSocket  *pipeline.Client
}

func newSmallFrontend(t *testing.T) *smallFrontend {
	n, f := newReplica(t, nil), &smallFrontend{t: t}
	base.LoadOf(n.(nodeAdapter).Node).Config.MemoryBytes = 1 << 20
	f.Frontend, f.webSocket, _ = servePipeline(t, n)
	f.HandleHTTP(f.Gateway())
	f.http1 = httptest.NewServer(f.Gateway())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = f.Serve(l) }()
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	f.http2, f.http2URL = &http.Client{Transport: transport}, "http://"+l.Addr().String()
	conn, err := grpc.NewClient(l.Addr().String(),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(); f.http1.Close() })
	f.grpcClient = pb.NewKVClient(conn)
	return f
}

// fill takes all free memory with complete requests, and returns a function that releases them.
func (f *smallFrontend) fill() (release func()) {
	var all []*intake.Request
	for {
		r := f.requests.Open().Begin(nil)
		if !r.Resize(2*intake.SmallBytes, 0) || !r.Complete() {
			return func() {
				for _, r := range all {
					r.Release()
				}
			}
		}
		all = append(all, r)
	}
}

func (f *smallFrontend) awaitUsed(least, most int) {
	f.t.Helper()
	require.Eventually(f.t, func() bool {
		used := f.requests.Used()
		return least <= used && used <= most
	}, time.Minute, time.Millisecond)
}

func (f *smallFrontend) put(transport string, r *pb.PutRequest) (err error) {
	client, url := f.http1.Client(), f.http1.URL
	switch transport {
	case "gRPC":
		_, err = f.grpcClient.Put(f.t.Context(), r)
		return err
	case "gzip":
		_, err = f.grpcClient.Put(f.t.Context(), r, grpc.UseCompressor(gzip.Name))
		return err
	case "WebSocket":
		return callPipeline(f.t, f.webSocket, pipeline.Put, r).Err()
	case "HTTP2":
		client, url = f.http2, f.http2URL
	}
	body, _ := json.Marshal(r)
	answer, err := client.Post(url+"/v3/kv/put", "", bytes.NewReader(body))
	require.NoError(f.t, err)
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusTooManyRequests {
		return intake.ErrRefused
	}
	require.Equal(f.t, http.StatusOK, answer.StatusCode)
	return nil
}

func TestFullRequestBudgetRefusesOnlyLargeRequestsOnEveryTransport(t *testing.T) {
	t.Parallel()
	f := newSmallFrontend(t)
	for _, transport := range []string{"gRPC", "gzip", "WebSocket", "HTTP1", "HTTP2"} {
		large := &pb.PutRequest{Key: []byte(transport),
			Value: make([]byte, f.limits.maxRequestBytes()-64)}
		release := f.fill()
		require.ErrorIs(t, f.put(transport, large), intake.ErrRefused, transport)
		require.NoError(t,
			f.put(transport, &pb.PutRequest{Key: []byte("small"), Value: make([]byte, 40<<10)}))
		stored, err := f.grpcClient.Range(t.Context(), &pb.RangeRequest{Key: large.Key})
		require.NoError(t, err)
		require.Zero(t, stored.Count, transport)
		release()
		require.NoError(t, f.put(transport, large), transport)
		f.awaitUsed(0, 0)
	}
}

func TestStalledUploadsAreAnsweredWhenTheirMemoryIsNeeded(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f, padding := newSmallFrontend(t), strings.Repeat(" ", 500_000)
	conn, err := net.Dial("tcp", f.http1.Listener.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	fmt.Fprint(conn, "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 999999\r\n\r\n",
		padding)
	statuses := make(chan string, 3)
	for _, upload := range [][3]string{{"/v3/kv/put", "", "{"}, {"/v3/watch", "", "{"},
		{"/etcdserverpb.KV/Put", "application/grpc", "\x00\x00\x10\x00\x00"}} {
		body, w := io.Pipe()
		defer w.Close()
		go func() {
			answer, err := f.http2.Post(f.http2URL+upload[0], upload[1], body)
			if err != nil {
				statuses <- err.Error()
				return
			}
			statuses <- fmt.Sprint(answer.StatusCode, answer.Header["Grpc-Status"])
			_ = answer.Body.Close()
		}()
		fmt.Fprint(w, upload[2], padding)
	}
	f.awaitUsed(4*len(padding), 5*len(padding))
	time.Sleep(4 * time.Second) // the sockets keep this test from using virtual time
	require.Empty(t, statuses)
	defer f.fill()()
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusTooManyRequests, answer.StatusCode)
	require.ElementsMatch(t, []string{"429 []", "429 []", "200 [8]"},
		[]string{<-statuses, <-statuses, <-statuses})
}

func TestOpenWatchKeepsNoMemoryForItsRequests(t *testing.T) {
	t.Parallel()
	f := newSmallFrontend(t)
	padding := strings.Repeat(" ", 200_000)
	requests := strings.Repeat(`{"create_request":{"key":"YQ=="`+padding+`}}`, 2)
	open, w := io.Pipe()
	defer w.Close()
	for _, body := range []io.Reader{strings.NewReader(requests),
		io.MultiReader(strings.NewReader(requests), open)} {
		answer, err := f.http1.Client().Post(f.http1.URL+"/v3/watch", "", body)
		require.NoError(t, err)
		t.Cleanup(func() { _ = answer.Body.Close() })
		lines := bufio.NewScanner(answer.Body)
		for range 2 {
			require.True(t, lines.Scan())
			require.Contains(t, lines.Text(), `"created":true`)
		}
		f.awaitUsed(0, 0)
	}
}

// A stopped frontend answers each record at once, so its responses list the records in order.
func FuzzLongMessageHasTheSameRecordsAsAShortOne(f *testing.F) {
	frontend := NewFrontend(newMemoryNode())
	frontend.Stop()
	small := pipeline.Append(nil, 1, 2, pipeline.Adapt(&pb.PutRequest{Key: []byte("k")}))
	for _, size := range []int{0, 65527, 65528, 100_000} {
		f.Add(pipeline.AppendHeader(bytes.Clone(small), 2, 2, size), uint32(size), small)
		f.Add(pipeline.AppendHeader(nil, 2, 2, size+1), uint32(size), []byte{})
	}
	f.Fuzz(func(t *testing.T, head []byte, filler uint32, tail []byte) {
		message := bytes.Join([][]byte{head, tail}, bytes.Repeat([]byte{9}, int(filler%200_000)))
		var conns [2]*webSocketConn
		for i := range conns {
			conns[i] = &webSocketConn{frontend: frontend, ctx: t.Context(),
				inFlight: make(chan struct{}, len(message)), requests: frontend.requests.Open(),
				account: frontend.responses.Open(func() {})}
			defer conns[i].discardResponses()
		}
		require.Equal(t, conns[0].dispatchRequests(message) == nil,
			conns[1].dispatchLongMessage(iotest.DataErrReader(bytes.NewReader(message))) == nil)
		require.Equal(t, conns[0].unsentResponses.smallRecords,
			conns[1].unsentResponses.smallRecords)
		require.Zero(t, frontend.requests.Used())
	})
}
