package serve

import (
	"bytes"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestConnectionLimitFollowsTheOpenFileLimit(t *testing.T) {
	for files, want := range map[int]int{64: 16, 1024: 672, 1 << 20: 1<<20 - 2176} {
		_, limit := newConnectionLimits(files, nil).clients.Count()
		require.Equal(t, want, limit, files)
	}
}

func TestClientPortReportsItsConnectionLimitAndRecovers(t *testing.T) {
	var log bytes.Buffer
	c := newConnectionLimits(0, slog.New(slog.NewTextHandler(&log, nil)))
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	l := c.clients.Limit(tcp)
	defer l.Close()
	var first net.Conn
	for i := range minConnectionLimit + 1 {
		if i == minConnectionLimit {
			require.Contains(t, c.condition().What, "all 16 client connections are in use")
			require.Empty(t, log.String())
			go func() {
				for c.warnedAt.Load() == 0 {
					time.Sleep(time.Millisecond)
				}
				_ = first.Close()
			}()
		}
		client, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		defer client.Close()
		accepted, err := l.Accept()
		require.NoError(t, err)
		defer accepted.Close()
		if i == 0 {
			first = accepted
		}
	}
	require.Contains(t, log.String(), "limit of open files")
}
