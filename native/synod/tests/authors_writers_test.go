//go:build unix

package tests

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/protoadapt"

	"github.com/synodlab/synod/native/pipeline"
)

// This file has the writers of authors_test.go. Each keeps its own log of what it has sent.

// A sentWrite is what a writer knew when it sent a request.
type sentWrite struct {
	writer   *namedWriter
	node     int
	receiver *process // the run of that node
}

// A namedWriter has a certificate, and reaches the nodes with one protocol.
type namedWriter struct {
	name, protocol string
	cluster        *tlsCluster
	tls            *tls.Config

	addresses sync.Map // the local addresses of its connections, as keys
	grpc      [clusterSize]*grpc.ClientConn
	http      *http.Client
	proxies   [clusterSize]string
}

func newNamedWriter(c *tlsCluster, name, protocol string) *namedWriter {
	requireExit(c.t, 0, "cert", "--cluster", "test", "--dir", c.dir, "client", name)
	w := &namedWriter{name: name, protocol: protocol, cluster: c, tls: c.clientConfig(name)}
	w.http = &http.Client{Transport: &http.Transport{
		TLSClientConfig: w.tls.Clone(),
		DialContext:     func(ctx context.Context, _, to string) (net.Conn, error) { return w.dial(ctx, to) },
	}}
	c.t.Cleanup(w.http.CloseIdleConnections)

	for i, at := range c.addrs {
		conn, err := grpc.NewClient("passthrough:///"+at.client, grpc.WithContextDialer(w.dial),
			grpc.WithTransportCredentials(credentials.NewTLS(w.tls)))
		require.NoError(c.t, err)
		c.t.Cleanup(func() { conn.Close() })
		w.grpc[i] = conn
		w.proxies[i] = w.startProxy(at.client)
	}
	return w
}

func (w *namedWriter) dial(ctx context.Context, to string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", to)
	if err == nil {
		w.addresses.Store(conn.LocalAddr().String(), nil)
	}
	return conn, err
}

// startProxy returns the address of a proxy for a node. Only its own connections count as the writer's.
func (w *namedWriter) startProxy(node string) string {
	host, _, _ := net.SplitHostPort(node) // the node's certificate names it
	l, err := net.Listen("tcp", host+":0")
	require.NoError(w.cluster.t, err)
	w.cluster.t.Cleanup(func() { l.Close() })

	forward := func(front net.Conn) {
		defer front.Close()
		if back, err := w.dial(context.Background(), node); err == nil {
			go func() {
				defer back.Close()
				_, _ = io.Copy(back, front)
			}()
			_, _ = io.Copy(front, back)
		}
	}
	go func() {
		for front, err := l.Accept(); err == nil; front, err = l.Accept() {
			go forward(front)
		}
	}()
	return l.Addr().String()
}

// commit sends a transaction to a node. The history shows its outcome, so errors do not matter.
func (w *namedWriter) commit(ctx context.Context, node int, txn *pb.TxnRequest) {
	switch w.protocol {
	case "gRPC":
		_, _ = pb.NewKVClient(w.grpc[node-1]).Txn(ctx, txn)
	case "JSON":
		body, _ := protojson.Marshal(protoadapt.MessageV2Of(txn))
		url := "https://" + w.cluster.addrs[node-1].client + "/v3/kv/txn"
		r, _ := http.NewRequestWithContext(ctx, "POST", url, bytes.NewReader(body))
		r.Header.Set("X-Forwarded-For", "192.0.2.1")
		if answer, err := w.http.Do(r); err == nil {
			_, _ = io.Copy(io.Discard, answer.Body)
			answer.Body.Close()
		}
	case "/kv":
		if client, err := pipeline.Dial(ctx, w.proxies[node-1], w.tls); err == nil {
			defer client.Close()
			defer context.AfterFunc(ctx, client.Close)()
			if client.Send(1, pipeline.Txn, pipeline.Adapt(txn)) == nil {
				_, _ = client.Receive()
			}
		}
	}
}

// writeUntil writes at random nodes until ctx ends. It stores a sentWrite in sent under the value of
// each put, and under the key of each deletion. Every value and every deleted key is used only once,
// provided that each call has its own lane.
func (w *namedWriter) writeUntil(ctx context.Context, lane int, random *rand.Rand, sent *sync.Map) {
	// Some requests are given up so early that the node executes them without a waiting client.
	attempt := func(id string, send func(ctx context.Context, node int)) {
		limit := time.Second
		if random.IntN(4) == 0 {
			limit = time.Duration(random.IntN(3000)) * time.Microsecond
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()

		node := 1 + random.IntN(clusterSize)
		w.cluster.mu.Lock()
		sent.Store(id, sentWrite{w, node, w.cluster.nodes[node-1]})
		w.cluster.mu.Unlock()
		send(ctx, node)
	}
	create := func(key, value string, lease int64) {
		attempt(value, func(ctx context.Context, node int) {
			w.commit(ctx, node, &pb.TxnRequest{
				Compare: []*pb.Compare{{Key: []byte(key), Target: pb.Compare_VERSION}},
				Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{
					RequestPut: &pb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease},
				}}},
			})
		})
	}
	grant := func(seconds int64) (id int64) {
		attempt("", func(ctx context.Context, node int) {
			r, _ := pb.NewLeaseClient(w.grpc[node-1]).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: seconds})
			id = r.GetID()
		})
		return id
	}

	for i := 0; ctx.Err() == nil; i++ {
		key := fmt.Sprint("/a/", lane, "/", i)
		switch random.IntN(8) {
		case 0:
			lease := grant(3600)
			create(key, key+" leased", lease)
			attempt(key, func(ctx context.Context, node int) {
				_, _ = pb.NewLeaseClient(w.grpc[node-1]).LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease})
			})
		case 1:
			create(key, key+" expiring", grant(1))
		case 2, 3: // the writers compete, so most of these transactions change nothing
			create(fmt.Sprint("/a/shared/", i/4), key+" shared", 0)
		default:
			create(key, key+" first", 0)
			create(key, key+" retried", 0)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
