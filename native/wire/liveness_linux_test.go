package wire

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/synodlab/synod/.ci/testenv"
)

// The nodes in this file send no pings, so only the kernel's evidence counts.

func dropIncomingPackets(t *testing.T, c *Conn) {
	raw, err := c.socket.SyscallConn()
	require.NoError(t, err)
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	require.NoError(t, raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	}))
	if errors.Is(err, unix.EPERM) {
		testenv.Missing(t, "this kernel lets only root attach a filter to a TCP socket")
	}
	require.NoError(t, err)
}

func TestSilentMachineLosesTheConnectionsThatItDialedToo(t *testing.T) {
	t.Parallel()
	a, b := newNode(t, 0, nil), newNode(t, 1, nil)
	connect(t, a, 1, b)
	connect(t, b, 0, a)
	requireDataArrives(t, a, 1, b)
	requireDataArrives(t, b, 0, a)
	// The idle data connection is left alone. If it lost an acknowledgment, it would be dialed
	// again, and the answer would prove that the machine is not silent.
	data := a.byNodeID[1].Load().dataWriter.Load().conn
	for _, c := range a.openConns() {
		if c.socket != nil && c != data {
			dropIncomingPackets(t, c)
		}
	}
	require.NoError(t, a.Send(1, Urgent, []byte("beat")))
	waitUntil(t, "a new connection", func() bool { return b.Status()[0].Stats.Connects > 1 })
}

func TestConnectionWhosePacketsAreDroppedIsReplaced(t *testing.T) {
	t.Parallel()
	a, b := newNode(t, 0, nil), newNode(t, 1, nil)
	connect(t, a, 1, b)
	requireDataArrives(t, a, 1, b)
	dropIncomingPackets(t, a.byNodeID[1].Load().dataWriter.Load().conn)
	require.NoError(t, a.Send(1, Bulk, []byte("unacknowledged")))
	waitUntil(t, "the end of the connection", func() bool {
		return strings.Contains(a.log.String(), errUnacknowledged.Error())
	})
	requireDataArrives(t, a, 1, b)
}

func TestPeerThatReadsSlowlyKeepsItsConnection(t *testing.T) {
	t.Parallel()
	a, b := newNode(t, 0, nil), newNode(t, 1, nil)
	b.receiveGate = make(chan struct{})
	connect(t, a, 1, b)
	for range 12 {
		require.NoError(t, a.Send(1, Bulk, make([]byte, 1<<20)))
	}
	time.Sleep(3 * time.Second) // longer than the kernel needs for maxRetransmissions
	close(b.receiveGate)
	waitUntil(t, "all messages", func() bool { return len(b.received()) == 12 })
}
