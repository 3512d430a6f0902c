package wire

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// The nodes in this file send no pings, so only the kernel's evidence counts.

func TestConnectionWhosePacketsAreDroppedIsReplaced(t *testing.T) {
	t.Parallel()
	a, b := newNode(t, 0, nil), newNode(t, 1, nil)
	connect(t, a, 1, b)
	requireDataArrives(t, a, 1, b)
	raw, err := a.byNodeID[1].Load().dataWriter.Load().conn.socket.SyscallConn()
	require.NoError(t, err)
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	require.NoError(t, raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	}))
	require.NoError(t, err)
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
