package wire

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// A heldNode is node 1, whose Receive is blocked in a message from a connection of node 0.
type heldNode struct {
	*node
	release func()
	events  chan string // the messages and handshakes, in the order in which their calls ended
}

func processHello(purpose Purpose) Hello {
	h := helloOf(0)
	h.Incarnation, h.Purpose = 1, purpose
	return h
}

// dialAndSend completes the dialer's side of a handshake, and sends a frame for each message.
func dialAndSend(t *testing.T, n *node, h Hello, messages ...string) {
	c := dialRaw(t, n, h.AppendTo(nil))
	_, _, err := c.Read(nil)
	require.NoError(t, err)
	for _, m := range messages {
		frame := append(append(beginFrame(nil), byte(len(m)), 0, 0, 0), m...)
		finishFrame(frame, 1)
		require.NoError(t, c.Write(frame, false))
	}
}

func newHeldNode(t *testing.T, purpose Purpose) *heldNode {
	held, released := make(chan struct{}), make(chan struct{})
	n := &heldNode{release: sync.OnceFunc(func() { close(released) }),
		events: make(chan string, 16)}
	n.node = newNode(t, 1, func(_ *Hello, c *Config) {
		c.Prefers = func(Hello) bool { return true }
		c.OnHello = func(Hello) { n.events <- "hello" }
		c.Receive = func(_ uint8, _ uint16, msg []byte) {
			if string(msg) == "held" {
				close(held)
				<-released
			}
			n.events <- string(msg)
		}
	})
	t.Cleanup(n.release)
	dialAndSend(t, n.node, processHello(purpose), "held", "late")
	<-held
	if purpose != ForBulk {
		n.requireEvents(t, "hello")
	}
	return n
}

func (n *heldNode) requireEvents(t *testing.T, events ...string) {
	t.Helper()
	for _, want := range events {
		require.Equal(t, want, <-n.events)
	}
}

func TestReplacedConnectionDeliversNothingAfterTheNextHandshake(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old    Purpose
		change func(*Hello)
	}{
		"redial":      {ForUrgent, func(*Hello) {}},
		"new process": {ForBulk, func(h *Hello) { h.Incarnation++ }},
		"new disk":    {ForBulk, func(h *Hello) { h.Disk[1]++ }},
	} {
		t.Run(name, func(t *testing.T) {
			n, h := newHeldNode(t, c.old), processHello(ForUrgent)
			c.change(&h)
			dialAndSend(t, n.node, h, "abandoned")
			dialAndSend(t, n.node, h, "new")
			n.release()
			n.requireEvents(t, "held", "hello", "new")
			n.Close()
			require.Empty(t, n.events)
			require.Empty(t, n.replacedConns)
		})
	}
}

func TestPeerReconnectsWhileItsDataIsBlocked(t *testing.T) {
	n := newHeldNode(t, ForBulk)
	for range 3 {
		dialAndSend(t, n.node, processHello(ForBulk), "data")
	}
	waitUntil(t, "abandoned handshakes to end", func() bool { return len(n.openConns()) == 2 })
	dialAndSend(t, n.node, processHello(ForUrgent), "heartbeat")
	n.requireEvents(t, "hello", "heartbeat")
	n.release()
	n.requireEvents(t, "held", "data")
}
