package serve

import (
	"bytes"
	"io"
	"math"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/internal/virtualtime"
	"github.com/synodlab/synod/native/node"
)

// beginPut connects a client, and sends only the headers of a put on stream 1.
func beginPut(t *testing.T, f *etcd.Frontend) *http2.Framer {
	client, server := net.Pipe()
	go f.ServeConn(server, []byte(http2.ClientPreface))
	go io.Copy(io.Discard, client)

	var block bytes.Buffer
	for _, field := range []hpack.HeaderField{
		{Name: ":method", Value: "POST"},
		{Name: ":scheme", Value: "http"},
		{Name: ":path", Value: "/etcdserverpb.KV/Put"},
		{Name: "content-type", Value: "application/grpc"},
	} {
		require.NoError(t, hpack.NewEncoder(&block).WriteField(field))
	}
	frames := http2.NewFramer(client, nil)
	require.NoError(t, frames.WriteSettings())
	require.NoError(t, frames.WriteHeaders(
		http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true}))
	synctest.Wait()
	return frames
}

func TestStopWaitsUpToASecondForItsClients(t *testing.T) {
	n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "test", Node: 1,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:2380"}, SegmentBytes: 16 << 20})
	require.NoError(t, err)
	defer n.Close()

	const ms, never = time.Millisecond, time.Hour
	for name, c := range map[string]struct{ acknowledges, endsRequest, wait time.Duration }{
		"a nearby client":  {5 * ms, ms, 90 * ms},
		"a distant client": {395 * ms, ms, 480 * ms},
		"a long request":   {5 * ms, 595 * ms, 680 * ms},
		"a silent client":  {never, ms, time.Second},
		"a stuck request":  {5 * ms, never, time.Second},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			// The node runs in real time, so the frontend must not wait for it.
			f := etcd.NewFrontend(etcd.FromNode(n), etcd.RedirectClients(false))
			defer f.Stop()
			frames := beginPut(t, f)
			var writing sync.Mutex
			writeAfter := func(delay time.Duration, write func() error) {
				time.AfterFunc(delay, func() {
					writing.Lock()
					defer writing.Unlock()
					_ = write() // a lost frame prolongs the wait
				})
			}
			ping := [8]byte{'d', 'r', 'a', 'i', 'n'}
			writeAfter(c.acknowledges, func() error { return frames.WritePing(true, ping) })
			writeAfter(c.endsRequest, func() error { return frames.WriteData(1, true, nil) })

			began := time.Now()
			drainClients(f, math.MaxInt64)
			require.Equal(t, c.wait, time.Since(began), name)
		})
	}
}
