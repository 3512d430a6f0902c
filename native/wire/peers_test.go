package wire

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// testTimeout is the timeout for expected events. It is generous because the machine may be busy.
const testTimeout = time.Minute

// node is a Peers together with its HTTP server.
type node struct {
	*Peers
	srv *httptest.Server
	log safeBuffer

	mu          sync.Mutex
	messages    []string
	hellos      []Hello
	receiveGate chan struct{} // while not nil, Receive waits for it
}

// safeBuffer is a buffer that many loggers may write to.
type safeBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

func helloOf(id uint8) Hello {
	return Hello{Cluster: "test", ClusterID: [32]byte{7}, Node: id, Life: 1, Disk: [16]byte{id},
		Alpha: 64, Limits: 99, Address: "127.0.0.1:2380"}
}

// newNode returns a node after letting change modify its Hello and Config. By default, its
// connections never time out.
func newNode(t *testing.T, id uint8, change func(*Hello, *Config)) *node {
	n := &node{}
	h := helloOf(id)
	cfg := Config{
		Receive:   n.receive,
		OnHello:   n.onHello,
		Logger:    slog.New(slog.NewTextHandler(&n.log, nil)),
		PingEvery: testTimeout,
		Timeout:   testTimeout,
	}
	if change != nil {
		change(&h, &cfg)
	}
	if cfg.Hello == nil {
		cfg.Hello = func() Hello { return h }
	}
	var err error
	n.Peers, err = NewPeers(cfg)
	require.NoError(t, err)
	n.srv = httptest.NewServer(n.Peers)
	t.Cleanup(n.stop)
	return n
}

func (n *node) stop() {
	n.Close()
	n.srv.Close()
}

func (n *node) url() string { return "ws" + strings.TrimPrefix(n.srv.URL, "http") + PeerPath }

func (n *node) receive(from uint8, lifetime uint16, msg []byte) {
	n.mu.Lock()
	hold := n.receiveGate
	n.mu.Unlock()
	if hold != nil {
		<-hold
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.messages = append(n.messages, fmt.Sprintf("%d/%d %s", from, lifetime, msg))
}

func (n *node) onHello(h Hello) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hellos = append(n.hellos, h)
}

func (n *node) received() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]string(nil), n.messages...)
}

func (n *node) gotHellos() []Hello {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]Hello(nil), n.hellos...)
}

// waitUntil waits for something to become true.
func waitUntil(t *testing.T, what string, ok func() bool) {
	t.Helper()
	require.Eventually(t, ok, testTimeout, time.Millisecond, what)
}

// requireFasterThan calls try a few times, and requires that at least one call reports less than
// most. Several tries are needed because a busy machine occasionally delays even a fast operation.
func requireFasterThan(t *testing.T, limit time.Duration, try func() time.Duration) {
	t.Helper()
	fastest := try()
	for range 4 {
		if fastest < limit {
			break
		}
		fastest = min(fastest, try())
	}
	require.Less(t, fastest, limit)
}

func TestFailedDialIsNotReportedAsARefusedHandshake(t *testing.T) {
	a := newNode(t, 0, nil)
	require.NoError(t, a.Connect(1, "ws://"+testenv.FreeAddress(t)+PeerPath))
	waitUntil(t, "failure",
		func() bool { return strings.Contains(a.downReason(1), "connection refused") })
	require.False(t, a.Status()[0].Refused)
}

// connect makes a dial b, and waits for the connection.
func connect(t *testing.T, a *node, id uint8, b *node) {
	t.Helper()
	require.NoError(t, a.Connect(id, b.url()))
	waitUntil(t, "connection", func() bool { return a.isUp(id) })
}

func (n *node) isUp(id uint8) bool {
	for _, s := range n.Status() {
		if s.Node == id {
			return s.Up
		}
	}
	return false
}

// queuesBulk reports whether data messages for a peer are being queued rather than dropped. The
// data connection may break later than the heartbeat connection.
func (n *node) queuesBulk(id uint8) bool {
	q := n.byNodeID[id].Load().queue
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lanes[Bulk].acceptsMessages
}

func (n *node) downReason(id uint8) string {
	for _, s := range n.Status() {
		if s.Node == id {
			return s.Why
		}
	}
	return ""
}

func TestThreeNodesExchangeMessages(t *testing.T) {
	often := func(_ *Hello, c *Config) { c.PingEvery = 20 * time.Millisecond }
	nodes := []*node{newNode(t, 0, often), newNode(t, 1, often), newNode(t, 2, often)}
	for i, a := range nodes {
		for j, b := range nodes {
			if i != j {
				connect(t, a, uint8(j), b)
			}
		}
	}
	for i, a := range nodes {
		for j := range nodes {
			if i != j {
				require.NoError(t, a.Send(uint8(j), Bulk, fmt.Appendf(nil, "to %d", j)))
			}
		}
	}
	for i, a := range nodes {
		var want []string
		for j := range nodes {
			if i != j {
				want = append(want, fmt.Sprintf("%d/1 to %d", j, i))
			}
		}
		waitUntil(t, "messages", func() bool { return len(a.received()) == 2 })
		require.ElementsMatch(t, want, a.received())
		waitUntil(t, "two as dialer, two as dialed", func() bool { return len(a.gotHellos()) == 4 })
		waitUntil(t, "from each, one for beats and one for data", func() bool {
			return a.Stats().Accepted == 4
		})
	}
	waitUntil(t, "a ping", func() bool { return nodes[0].Status()[0].RTT > 0 })
	want := helloOf(1)
	want.Purpose = ForUrgent
	require.Equal(t, want, nodes[0].Status()[0].Hello)
}

func TestWaitingMessagesShareOneFrame(t *testing.T) {
	a, b := newNode(t, 0, nil), newNode(t, 1, nil)
	connect(t, a, 1, b)
	q := a.byNodeID[1].Load().queue
	q.mu.Lock() // block the sender while the messages are queued
	var want []string
	for i := range 100 {
		q.lanes[Bulk].pushEvictingOldest(fmt.Appendf(nil, "bulk %d", i))
		want = append(want, fmt.Sprintf("0/1 bulk %d", i))
	}
	q.mu.Unlock()
	require.NoError(t, a.Send(1, Bulk, []byte("bulk 100")))
	want = append(want, "0/1 bulk 100")
	waitUntil(t, "messages", func() bool { return len(b.received()) == len(want) })
	require.Equal(t, want, b.received())
	require.Equal(t, uint64(1), a.Status()[0].Stats.Frames)
	require.Equal(t, uint64(101), a.Status()[0].Stats.Messages)
	waitUntil(t, "count", func() bool { return b.Stats().Frames == 1 && b.Stats().Messages == 101 })
}

func TestHandshakeMismatchIsReportedOnBothSides(t *testing.T) {
	for want, change := range map[string]func(*Hello, *Config){
		`cluster name \"other\", expected \"test\"`: func(h *Hello, _ *Config) {
			h.Cluster = "other"
		},
		"cluster id 0800000000000000, expected 0700000000000000": func(h *Hello, _ *Config) {
			h.ClusterID = [32]byte{8}
		},
		"window (alpha) 65, expected 64": func(h *Hello, _ *Config) { h.Alpha = 65 },
		"limits 0000000000000064, expected 0000000000000063": func(h *Hello, _ *Config) {
			h.Limits = 100
		},
		"both ends claim to be node 1": func(h *Hello, _ *Config) { h.Node = 1 },
	} {
		t.Run(want, func(t *testing.T) {
			a, b := newNode(t, 0, change), newNode(t, 1, nil)
			require.NoError(t, a.Connect(1, b.url()))
			plain := strings.ReplaceAll(want, `\"`, `"`)
			waitUntil(t, "refusal", func() bool { return strings.Contains(a.downReason(1), plain) })
			require.Contains(t, a.downReason(1), "refused by node 1")
			require.True(t, a.Status()[0].Refused)
			require.Contains(t, b.log.String(), want)
			require.NotZero(t, b.Stats().Refused)
			require.NotZero(t, a.Stats().Rejected)
			require.Empty(t, b.gotHellos())
			require.Empty(t, a.gotHellos())
		})
	}
}

func TestDialerCanRefuseAHandshake(t *testing.T) {
	a := newNode(t, 0, func(_ *Hello, c *Config) {
		c.Judge = func(h Hello) error { return fmt.Errorf("node %d is not of us", h.Node) }
	})
	b := newNode(t, 1, nil)
	require.NoError(t, a.Connect(1, b.url()))
	waitUntil(t, "the other end to note it", func() bool {
		return strings.Contains(b.log.String(), "node 1 is not of us")
	})
	require.NotZero(t, b.Stats().Rejected)
	waitUntil(t, "reason",
		func() bool { return strings.Contains(a.downReason(1), "node 1 is not of us") })
	require.False(t, a.isUp(1))

	require.NoError(t, a.Connect(2, b.url()))
	waitUntil(t, "refusal", func() bool {
		return strings.Contains(a.downReason(2), "node 1 answered instead of node 2")
	})
}

func TestPeerWithoutAClusterIDIsAcceptedAndSendsItInALaterHandshake(t *testing.T) {
	var mu sync.Mutex
	hello := helloOf(0)
	hello.ClusterID = [32]byte{}
	a := newNode(t, 0, func(_ *Hello, c *Config) {
		c.Hello = func() Hello {
			mu.Lock()
			defer mu.Unlock()
			return hello
		}
	})
	b := newNode(t, 1, nil)
	connect(t, a, 1, b)
	waitUntil(t, "first handshake", func() bool { return len(b.gotHellos()) == 1 })
	require.Zero(t, b.gotHellos()[0].ClusterID)
	mu.Lock()
	hello.ClusterID = [32]byte{7}
	mu.Unlock()
	a.Refresh()
	waitUntil(t, "second handshake", func() bool { return len(b.gotHellos()) == 2 })
	require.Equal(t, [32]byte{7}, b.gotHellos()[1].ClusterID)
}

func TestDuplicateNodeIDIsRefused(t *testing.T) {
	b := newNode(t, 1, nil)
	first := newNode(t, 0, nil)
	connect(t, first, 1, b)
	second := newNode(t, 0, func(h *Hello, _ *Config) { h.Disk = [16]byte{99} })
	require.NoError(t, second.Connect(1, b.url()))
	waitUntil(t, "refusal", func() bool {
		return strings.Contains(second.downReason(1), "node 0 is connected from another disk")
	})
	require.True(t, first.isUp(1))
	first.Close()
	waitUntil(t, "admission", func() bool { return second.isUp(1) })
}

func TestDuplicateNodeIDIsRefusedInBothDirections(t *testing.T) {
	b := newNode(t, 1, nil)
	first := newNode(t, 0, nil)
	connect(t, first, 1, b)
	second := newNode(t, 0, func(h *Hello, _ *Config) { h.Disk = [16]byte{99} })
	require.NoError(t, b.Connect(0, second.url()))
	waitUntil(t, "refusal", func() bool {
		return strings.Contains(b.downReason(0), "node 0 is connected from another disk")
	})
	require.NoError(t, b.Connect(0, first.url()))
	waitUntil(t, "connection", func() bool { return b.isUp(0) })
}

func TestDialerTriesEachAddressInTurn(t *testing.T) {
	a, b, c := newNode(t, 0, nil), newNode(t, 1, nil), newNode(t, 2, nil)
	require.NoError(t, a.Connect(1, "ws://127.0.0.1:1/nobody"))
	require.NoError(t, a.Offer(1, c.url())) // another node answers there
	require.NoError(t, a.Offer(1, b.url()))
	waitUntil(t, "connection", func() bool { return a.isUp(1) })
	require.NoError(t, a.Offer(2, c.url()))
	waitUntil(t, "connection to one that was not dialed yet", func() bool { return a.isUp(2) })
	for range 2 * maxURLsPerPeer {
		require.NoError(t, a.Offer(1, fmt.Sprint("ws://127.0.0.1:1/", time.Now().UnixNano())))
	}
	require.True(t, a.isUp(1))
	p := a.byNodeID[1].Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	require.Len(t, p.urls, maxURLsPerPeer)
	require.Contains(t, p.urls, b.url(), "the one in use stays")
}

// dialRaw dials a node without a Peers, and sends the given bytes as its Hello.
func dialRaw(t *testing.T, n *node, hello []byte) *Conn {
	t.Helper()
	c, err := Dial(context.Background(), n.url(), DialOptions{ReadLimit: 1 << 20})
	require.NoError(t, err)
	t.Cleanup(c.Cut)
	require.NoError(t, c.Write(hello, false))
	return c
}

// closeReason reads until the other end closes and returns why.
func closeReason(t *testing.T, c *Conn) *ClosedError {
	t.Helper()
	for {
		if _, _, err := c.Read(nil); err != nil {
			var closeErr *ClosedError
			require.ErrorAs(t, err, &closeErr)
			return closeErr
		}
	}
}

func TestInvalidFrameClosesTheConnectionWithAReason(t *testing.T) {
	b := newNode(t, 1, nil)
	h := helloOf(0)
	good := beginFrame(nil)
	good = append(good, 2, 0, 0, 0, 'h', 'i')
	finishFrame(good, 1)
	miscounted := bytes.Clone(good)
	finishFrame(miscounted, 2)
	for want, frame := range map[string][]byte{
		"3 bytes that begin with": []byte("abc"),
		"CRC-32C":                 append(bytes.Clone(good), 'x'),
		"the header says 2":       miscounted,
	} {
		c := dialRaw(t, b, h.AppendTo(nil))
		require.NoError(t, c.Write(frame, false))
		closeErr := closeReason(t, c)
		require.Equal(t, CodeGarbage, closeErr.Code)
		require.Contains(t, closeErr.Reason, want)
	}
	c := dialRaw(t, b, h.AppendTo(nil))
	require.NoError(t, c.Write(good, true))
	require.Contains(t, closeReason(t, c).Reason, "text")
	require.Equal(t, uint64(4), b.Stats().Garbage)

	c = dialRaw(t, b, h.AppendTo(nil))
	require.NoError(t, c.Write(make([]byte, b.maxFrameBytes+2), false))
	require.Equal(t, CodeTooBig, closeReason(t, c).Code)

	c = dialRaw(t, b, h.AppendTo(nil))
	require.NoError(t, c.Write(good, false))
	waitUntil(t, "message", func() bool { return len(b.received()) == 1 })
	require.Equal(t, []string{"0/1 hi"}, b.received(), "and only this one")
}

func TestInvalidHelloIsRefused(t *testing.T) {
	b := newNode(t, 1, nil)
	h, other := helloOf(0), helloOf(0)
	other.ClusterID = [32]byte{1}
	for want, hello := range map[string][]byte{
		"begin with":                  []byte("GET / HTTP/1.1"),
		"protocol version 9":          append([]byte("SYNH\x09\x00"), make([]byte, 100)...),
		"wrong length":                append(h.AppendTo(nil), 0),
		"expected 0700000000000000":   other.AppendTo(nil),
		`cluster name "", expected "`: (&Hello{}).AppendTo(nil),
	} {
		closeErr := closeReason(t, dialRaw(t, b, hello))
		require.Equal(t, CodeRefused, closeErr.Code)
		require.Contains(t, closeErr.Reason, want)
	}
	require.Equal(t, CodeTooBig, closeReason(t, dialRaw(t, b, make([]byte, maxHelloBytes+2))).Code)
	resp, err := http.Get(b.srv.URL + PeerPath)
	require.NoError(t, err)
	resp.Body.Close()
	require.Equal(t, http.StatusUpgradeRequired, resp.StatusCode)
}

func TestWebPageCannotConnectAsAPeer(t *testing.T) {
	b := newNode(t, 1, nil)
	r, err := http.NewRequest(http.MethodGet, b.srv.URL+PeerPath, nil)
	require.NoError(t, err)
	r.Host = "page.example" // as after DNS rebinding
	r.Header = http.Header{
		"Origin":                {"http://page.example"},
		"Connection":            {"Upgrade"},
		"Upgrade":               {"websocket"},
		"Sec-Websocket-Version": {"13"},
		"Sec-Websocket-Key":     {"AAAAAAAAAAAAAAAAAAAAAA=="},
	}
	resp, err := b.srv.Client().Do(r)
	require.NoError(t, err)
	resp.Body.Close()
	require.Equal(t, http.StatusForbidden, resp.StatusCode)
}

func TestSilentPeerIsDisconnected(t *testing.T) {
	b := newNode(t, 1, func(_ *Hello, c *Config) {
		c.PingEvery, c.Timeout = 20*time.Millisecond, 100*time.Millisecond
	})
	h := helloOf(0)
	// Nothing reads after the handshake, so no ping is answered. On a busy machine the handshake
	// itself may time out once or twice.
	greet := func() error {
		c, err := Dial(context.Background(), b.url(), DialOptions{})
		if err != nil {
			return err
		}
		t.Cleanup(c.Cut)
		if err = c.Write(h.AppendTo(nil), false); err != nil {
			return err
		}
		_, _, err = c.Read(nil)
		return err
	}
	waitUntil(t, "handshake", func() bool { return greet() == nil })
	waitUntil(t, "end", func() bool {
		return strings.Contains(b.log.String(), "peer disconnected")
	})

	c, err := Dial(context.Background(), b.url(), DialOptions{})
	require.NoError(t, err)
	defer c.Cut()
	_, _, err = c.Read(nil)
	require.Error(t, err, "a connection without hello ends")
}

func TestSlowPeerQueueIsBoundedAndDropsTheOldest(t *testing.T) {
	const each = 1000
	a := newNode(t, 0, func(_ *Hello, c *Config) {
		c.MaxMessageBytes, c.BulkBytes = 32<<10, 64<<10
	})
	b := newNode(t, 1, func(_ *Hello, c *Config) { c.MaxMessageBytes = 32 << 10 })
	hold := make(chan struct{})
	b.receiveGate = hold
	connect(t, a, 1, b)
	msg := func(i int) []byte { return append(fmt.Appendf(nil, "%08d ", i), make([]byte, each)...) }
	sent := 0
	lost := func() uint64 { return a.Status()[0].Stats.LostFull }
	for ; lost() < 1000; sent++ {
		require.Less(t, sent, 200000)
		require.NoError(t, a.Send(1, Bulk, msg(sent)))
	}
	b.mu.Lock()
	b.receiveGate = nil
	b.mu.Unlock()
	close(hold)
	waitUntil(t, "all that was kept", func() bool {
		return uint64(len(b.received()))+lost() == uint64(sent)
	})
	got := b.received()
	last := ""
	for _, m := range got {
		require.Greater(t, m, last, "order holds")
		last = m
	}
	require.Contains(t, last, fmt.Sprintf("%08d ", sent-1), "the newest is kept")
}

func TestSendRefusesUnknownPeersAndEmptyOrOversizedMessages(t *testing.T) {
	a := newNode(t, 0, nil)
	require.ErrorIs(t, a.Send(9, Bulk, []byte("x")), ErrNoPeer)
	require.NoError(t, a.Connect(9, "ws://127.0.0.1:1/peer"))
	require.ErrorIs(t, a.Send(9, Bulk, nil), ErrMessageSize)
	require.ErrorIs(t, a.Send(9, Bulk, make([]byte, DefaultMaxMessageBytes+1)), ErrMessageSize)
	require.ErrorIs(t, a.Send(9, Urgent, make([]byte, DefaultUrgentBytes)), ErrMessageSize)
	require.NoError(t, a.Send(9, Bulk, make([]byte, DefaultMaxMessageBytes)))
	waitUntil(t, "failure", func() bool { return strings.Contains(a.downReason(9), "refused") })
	a.Disconnect(9)
	require.ErrorIs(t, a.Send(9, Bulk, []byte("x")), ErrNoPeer)
	a.Close()
	require.ErrorIs(t, a.Connect(9, "ws://127.0.0.1:1/peer"), ErrClosed)
	_, err := NewPeers(Config{})
	require.Error(t, err)
}

func TestExcessConnectionsAreRefused(t *testing.T) {
	b := newNode(t, 1, nil)
	for range maxInboundConns {
		require.True(t, b.admitInboundConn())
	}
	_, err := Dial(context.Background(), b.url(), DialOptions{})
	require.ErrorContains(t, err, "503")
	require.Equal(t, uint64(1), b.Stats().Full)
	for range maxInboundConns {
		b.releaseInboundConn()
	}
}

func TestCloseStopsEverythingPromptly(t *testing.T) {
	requireFasterThan(t, 3*time.Second, func() time.Duration {
		a, b := newNode(t, 0, nil), newNode(t, 1, nil)
		connect(t, a, 1, b)
		connect(t, b, 0, a)
		begin := time.Now()
		a.Close()
		b.Close()
		return time.Since(begin)
	})
}
