package tests

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/node"
)

// TestDataMigratesFromEtcdAndBack migrates data from a real etcd to Synod, and back with etcdutl.
func TestDataMigratesFromEtcdAndBack(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	server, tool := buildEtcdProgram(t, "server"), buildEtcdProgram(t, "etcdutl")
	utl := func(args ...string) string {
		output, err := exec.CommandContext(t.Context(), tool, args...).CombinedOutput()
		require.NoError(t, err, string(output))
		return string(output)
	}
	first, stop := startEtcd(t, server, filepath.Join(t.TempDir(), "etcd"))
	populateStore(t, first)
	before := visibleState(t, first)
	file := saveSnapshot(t, first)
	stop()

	dir := filepath.Join(t.TempDir(), "data")
	out, log, code := run(t, "restore", file, "--data-dir", dir, "--bump-revision", "0")
	require.Zero(t, code, log)
	t.Log(out)
	n, err := node.Open(node.Config{Dir: dir, Cluster: "synod", Node: 1,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:2380"}}) // nobody dials it
	require.NoError(t, err)
	defer n.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	api := etcd.NewServer(etcd.FromNode(n))
	go api.Serve(l)
	defer api.Stop()
	moved := dialEtcd(t, l.Addr().String())
	require.Equal(t, before, visibleState(t, moved))
	populateStore(t, moved)

	before, file = visibleState(t, moved), saveSnapshot(t, moved)
	revision := before[len(before)-1]
	require.Contains(t, utl("snapshot", "status", file, "-w", "fields"), revision)
	back := filepath.Join(t.TempDir(), "default.etcd")
	utl("snapshot", "restore", file, "--data-dir", back)
	last, stop := startEtcd(t, server, back)
	defer stop()
	require.Equal(t, before, visibleState(t, last))
	populateStore(t, last)
}

// buildEtcdProgram builds one of etcd's programs, and returns its path.
func buildEtcdProgram(t *testing.T, name string) string {
	file := filepath.Join(t.TempDir(), name)
	ctx, cancel := context.WithTimeout(t.Context(), 2*buildTimeout)
	defer cancel()
	build := exec.CommandContext(ctx, "go", "-C", "../../bench", "build", "-o", file,
		"go.etcd.io/etcd/"+name+"/v3")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	output, err := build.CombinedOutput()
	require.NoError(t, err, string(output))
	return file
}

// startEtcd starts an etcd server, and waits until it responds.
func startEtcd(t *testing.T, server, dir string) (*clientv3.Client, func()) {
	urls := []string{"http://" + testenv.FreeAddress(t), "http://" + testenv.FreeAddress(t)}
	c := exec.CommandContext(t.Context(), server, "--data-dir", dir, "--log-level", "error",
		"--listen-client-urls", urls[0], "--advertise-client-urls", urls[0],
		"--listen-peer-urls", urls[1], "--initial-advertise-peer-urls", urls[1],
		"--initial-cluster", "default="+urls[1])
	require.NoError(t, c.Start())
	client := dialEtcd(t, strings.TrimPrefix(urls[0], "http://"))
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	_, err := client.Get(ctx, "a")
	require.NoError(t, err)
	return client, func() {
		require.NoError(t, c.Process.Signal(os.Interrupt))
		_ = c.Wait() // the signal makes it exit with an error
	}
}

func dialEtcd(t *testing.T, address string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// populateStore fills a store with puts, deletes, transactions, a lease and a compaction.
func populateStore(t *testing.T, client *clientv3.Client) {
	lease, err := client.Grant(t.Context(), 10_000)
	require.NoError(t, err)
	key := func() string { return fmt.Sprint("key ", rand.IntN(40)) }
	for i := range 600 {
		ops := []clientv3.Op{clientv3.OpPut(key(), strings.Repeat("v", rand.IntN(9_000)))}
		switch rand.IntN(6) {
		case 0:
			ops = []clientv3.Op{clientv3.OpDelete("key 1", clientv3.WithPrefix())}
		case 1:
			ops = []clientv3.Op{clientv3.OpPut("a", "1"), clientv3.OpDelete("b"),
				clientv3.OpPut("c", fmt.Sprint(i))}
		case 2:
			ops = []clientv3.Op{clientv3.OpPut(key(), "", clientv3.WithLease(lease.ID))}
		}
		out, err := client.Txn(t.Context()).Then(ops...).Commit()
		require.NoError(t, err)
		if i == 300 {
			_, err = client.Compact(t.Context(), out.Header.Revision-20)
			require.NoError(t, err)
		}
	}
}

// visibleState returns the state that clients can observe: current and past key-value pairs,
// leases, and the revision.
func visibleState(t *testing.T, client *clientv3.Client) (all []string) {
	now, err := client.Get(t.Context(), "", clientv3.WithPrefix())
	require.NoError(t, err)
	for back := range int64(250) {
		past, err := client.Get(t.Context(), "", clientv3.WithPrefix(),
			clientv3.WithRev(now.Header.Revision-back))
		require.NoError(t, err)
		all = append(all, fmt.Sprint(past.Kvs))
	}
	leases, err := client.Leases(t.Context())
	require.NoError(t, err)
	slices.SortFunc(leases.Leases, func(a, b clientv3.LeaseStatus) int {
		return cmp.Compare(a.ID, b.ID)
	})
	for _, l := range leases.Leases {
		term, err := client.TimeToLive(t.Context(), l.ID, clientv3.WithAttachedKeys())
		require.NoError(t, err)
		keys := map[string]bool{} // etcd returns them in arbitrary order
		for _, key := range term.Keys {
			keys[string(key)] = true
		}
		all = append(all, fmt.Sprint(l.ID, term.GrantedTTL, keys))
	}
	return append(all, fmt.Sprint(now.Header.Revision))
}

// saveSnapshot does what `etcdctl snapshot save` does.
func saveSnapshot(t *testing.T, client *clientv3.Client) string {
	answer, err := client.SnapshotWithVersion(t.Context())
	require.NoError(t, err)
	name := filepath.Join(t.TempDir(), "saved.db")
	f, err := os.Create(name)
	require.NoError(t, err)
	_, err = io.Copy(f, answer.Snapshot)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	return name
}
