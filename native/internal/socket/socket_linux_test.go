package socket

import (
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func connect(t *testing.T) (l net.Listener, here, there net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	l = Limit(l, 1)
	there, err = net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	here, err = l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _, _, _ = l.Close(), here.Close(), there.Close() })
	return l, here, Wrap(there)
}

func TestTryWriteNeverBlocksAndReportsBytesWritten(t *testing.T) {
	_, here, there := connect(t)
	taken, b := 0, make([]byte, 100_000)
	for n := 1; n > 0; taken += n {
		n = here.(TryWriter).TryWrite(b)
	}
	require.NoError(t, here.Close())
	require.Zero(t, here.(TryWriter).TryWrite(b))
	all, err := io.ReadAll(there)
	require.NoError(t, err)
	require.Positive(t, taken)
	require.Equal(t, taken, len(all))
}

func TestReadReturnsTheSameErrorsAsPackageNet(t *testing.T) {
	_, here, _ := connect(t)
	require.NoError(t, here.SetReadDeadline(time.Now().Add(time.Millisecond)))
	_, err := here.Read([]byte{0})
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	require.True(t, err.(net.Error).Timeout())
	require.NoError(t, here.Close())
	_, err = here.Read([]byte{0})
	require.ErrorIs(t, err, net.ErrClosed)
}

func TestConnectionBeyondTheLimitWaitsForAnotherToEnd(t *testing.T) {
	l, first, _ := connect(t)
	second, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer second.Close()
	time.AfterFunc(20*time.Millisecond, func() { _, _ = first.Close(), first.Close() })
	c, err := l.Accept()
	require.NoError(t, err)
	defer c.Close()
	require.Error(t, first.SetDeadline(time.Time{}), "it was closed before")
	require.NoError(t, l.Close())
	_, err = l.Accept()
	require.ErrorIs(t, err, net.ErrClosed)
}

func TestCloseFreesTheAddressWhileACopyOfTheListenerIsOpen(t *testing.T) {
	address := testenv.FreeAddress(t)
	l, err := Listen(address)
	require.NoError(t, err)
	inherited, err := l.(exclusiveListener).Listener.(*net.TCPListener).File()
	require.NoError(t, err)
	defer inherited.Close()

	require.NoError(t, l.Close())
	require.ErrorIs(t, l.Close(), net.ErrClosed)
	l, err = Listen(address)
	require.NoError(t, err)
	require.NoError(t, l.Close())
}
