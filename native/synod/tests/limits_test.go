package tests

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// serveWithFileLimit starts a node with the given limit on open files. It returns the node's listen
// addresses, and a channel that receives its exit status.
func serveWithFileLimit(t *testing.T, files string) (addresses []string, ended chan error) {
	t.Helper()
	c := exec.Command("sh", "-c", "ulimit -n "+files+`; exec "$0" "$@"`, os.Args[0], "serve",
		"--data-dir", filepath.Join(t.TempDir(), "data"), "--client-listen", "127.0.0.1:0",
		"--peer-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0",
		"--segment-mib", "8", "--snapshot-mib", "1")
	c.Env = append(os.Environ(), runAsSynodEnv+"=1")
	log := new(syncBuffer)
	c.Stderr = log
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	ended = make(chan error, 1)
	go func() { ended <- c.Wait() }()
	t.Cleanup(func() {
		_ = c.Process.Kill()
		if t.Failed() {
			t.Log(log)
		}
	})
	require.NoError(t, err, log)
	return regexp.MustCompile(`127\.0\.0\.1:\d+`).FindAllString(line, -1), ended
}

func TestConnectionFloodLeavesFileDescriptorsForTheLog(t *testing.T) {
	t.Parallel()
	addresses, ended := serveWithFileLimit(t, "256")
	client, err := clientv3.New(clientv3.Config{Endpoints: addresses[:1], Logger: zap.NewNop()})
	require.NoError(t, err)
	defer client.Close()
	put(t, client, "k", "v")
	for _, address := range addresses {
		for range 150 {
			conn, err := net.DialTimeout("tcp", address, waitLimit)
			require.NoError(t, err)
			defer conn.Close()
		}
	}
	time.Sleep(100 * time.Millisecond) // let the node accept as many connections as it allows
	value := strings.Repeat("v", 1<<20)
	for range 20 { // enough to need a new log segment
		ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
		_, err := client.Put(ctx, "k", value)
		cancel()
		require.NoError(t, err)
	}
	require.Empty(t, ended, "it goes on")
}
