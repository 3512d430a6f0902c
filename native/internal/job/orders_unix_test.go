//go:build unix

package job

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

// connect returns both ends of a guard's connection, without any process.
func connect(t *testing.T) (*Job, *orderReader) {
	sockets, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	require.NoError(t, err)
	orders, err := privateConn(sockets[0])
	require.NoError(t, err)
	conn, err := privateConn(sockets[1])
	require.NoError(t, err)
	t.Cleanup(func() {
		_ = orders.Close()
		_ = conn.Close()
	})
	return &Job{orders: orders}, &orderReader{conn: conn}
}

func deadlineIn(terminate, kill time.Duration) Deadline {
	return Deadline{Terminate: time.Now().Add(terminate), Kill: time.Now().Add(kill)}
}

func TestCommandDoesNotStartAfterItsDeadline(t *testing.T) {
	j, r := connect(t)
	j.Extend(deadlineIn(-time.Millisecond, time.Hour))
	inTime, err := r.begin()
	require.NoError(t, err)
	require.False(t, inTime)
}

func TestDelayedGuardReadsItsOrdersBeforeItActsOnTheDeadline(t *testing.T) {
	j, r := connect(t)
	r.deadline = deadlineOrder(deadlineIn(-time.Second, -time.Second))
	j.Extend(deadlineIn(time.Hour, time.Hour))
	j.Signal(syscall.SIGUSR1)

	out := make(chan syscall.Signal)
	go r.relay(out)
	require.Equal(t, syscall.SIGUSR1, <-out)
	require.NoError(t, j.orders.CloseWrite())
	_, open := <-out
	require.False(t, open)
}

func TestLateExtensionDoesNotPostponeTheKill(t *testing.T) {
	j, r := connect(t)
	r.deadline = deadlineOrder(deadlineIn(0, 20*time.Millisecond))

	out := make(chan syscall.Signal)
	go r.relay(out)
	_, err := j.orders.Read(make([]byte, 1))
	require.NoError(t, err)
	j.Extend(deadlineIn(time.Hour, time.Hour))
	require.Equal(t, deadlinePassed, <-out)
	_, open := <-out
	require.False(t, open)
}
