package tests

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// etcdSnapshotPath returns the path of a snapshot saved by etcd: revision 12, compacted at 6, five
// keys.
func etcdSnapshotPath(t *testing.T) string {
	f, err := os.Open("../../snapfile/testdata/etcd-3.6.db.gz")
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	b, err := io.ReadAll(z)
	require.NoError(t, err)
	name := filepath.Join(t.TempDir(), "etcd.db")
	require.NoError(t, os.WriteFile(name, b, 0o600))
	return name
}

// readFromDir opens a data directory as a single-node cluster, and reads a key.
func readFromDir(t *testing.T, dir, cluster string, id paxos.NodeID, key string) kv.Response {
	n, err := node.Open(node.Config{Dir: dir, Cluster: cluster, Node: id,
		Peers: map[paxos.NodeID]string{id: "127.0.0.1:2380"}}) // nobody dials it
	require.NoError(t, err)
	defer n.Close()
	r := kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte(key)}}
	answer, err := n.Read(t.Context(), kv.AppendRequest(nil, &r))
	require.NoError(t, err)
	var out kv.Response
	require.NoError(t, kv.DecodeResponse(answer, &out))
	return out
}

func TestClusterIsRestoredFromASnapshotOrOneSurvivingDisk(t *testing.T) {
	t.Parallel()
	file, dir := etcdSnapshotPath(t), filepath.Join(t.TempDir(), "new", "data")
	out, log, code := run(t, "restore", file, "--data-dir", dir, "--node", "3",
		"--cluster", "moved", "--bump-revision", "0")
	require.Zero(t, code, log)
	require.NotContains(t, log, "\r", "nothing is drawn into a file")
	require.Contains(t, out, "revision 12: keys 5, ")
	require.Contains(t, out, "users 1, roles 1")
	require.Contains(t, out, "synod serve --data-dir "+dir+" --node 3 --cluster moved\n")
	got := readFromDir(t, dir, "moved", 3, "a")
	require.EqualValues(t, 12, got.Revision)
	require.Equal(t, "4", string(got.KVs[0].Value))

	_, log, code = run(t, "restore", file, "--data-dir", dir)
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "is not empty")

	// A restore from that node's disk creates another cluster, but only after confirmation.
	next := t.TempDir()
	survivor := []string{"restore", "--survivor", dir, "--data-dir", next}
	out, log, code = run(t, survivor...)
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, out, `disk of node 3 of cluster "moved"`)
	require.Contains(t, out, "CAN LACK ACKNOWLEDGED WRITES")
	require.Contains(t, log, "add --accept-loss 12 ")
	_, log, code = run(t, append(survivor, "--accept-loss", "11")...)
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "this disk holds revision 12")
	files, err := os.ReadDir(next)
	require.NoError(t, err)
	require.Empty(t, files)
	_, log, code = run(t, append(survivor, "--accept-loss", "12", "--cluster", "again")...)
	require.Zero(t, code, log)
	again := readFromDir(t, next, "again", 3, "a")
	require.Equal(t, got.KVs, again.KVs)
	require.Greater(t, again.Revision, int64(1_000_000_000), "no client sees one twice")
}

func TestEveryRestoreResumesAboveTheLastAndCompacts(t *testing.T) {
	t.Parallel()
	file := etcdSnapshotPath(t)
	var dir string
	var highest int64
	restore := func(args ...string) {
		t.Helper()
		dir = t.TempDir()
		out := requireExit(t, 0, append([]string{"restore", "--data-dir", dir}, args...)...)
		got := readFromDir(t, dir, "synod", 1, "a")
		require.Equal(t, "4", string(got.KVs[0].Value))
		require.Greater(t, got.Revision, highest+100)
		require.Less(t, got.Revision, int64(1e14), "Lua writes only 14 digits")
		require.Contains(t, out, fmt.Sprint("compacted at ", got.Revision))
		require.Contains(t, out, "one machine only")
		highest = got.Revision
	}

	restore(file)
	restore(file, "--bump-revision", "1000000000", "--mark-compacted")
	restore("--survivor", dir, "--accept-loss", fmt.Sprint(highest))
	restore(file, "--bump-revision", "5")

	// These data are so recent that the minimum exceeds the clock.
	last := highest
	recent := []string{"--survivor", dir, "--accept-loss", fmt.Sprint(last),
		"--bump-revision", "1000000000"}
	restore(recent...)
	require.GreaterOrEqual(t, highest, last+1_000_000_000)
	restore(recent...)
}

func TestRestoreRefusesInvalidInputWithAReason(t *testing.T) {
	t.Parallel()
	file, dir := etcdSnapshotPath(t), filepath.Join(t.TempDir(), "data")
	b, err := os.ReadFile(file)
	require.NoError(t, err)
	cut, text := file+".cut", file+".txt"
	require.NoError(t, os.WriteFile(cut, b[:len(b)-32], 0o600))
	require.NoError(t, os.WriteFile(text, bytes.Repeat([]byte("text"), 200), 0o600))
	for want, args := range map[string][]string{
		"specify one snapshot file": {"--data-dir", dir},
		"not both":                  {file, "--data-dir", dir, "--survivor", "x"},
		"--data-dir is missing":     {file},
		"--node 16":                 {file, "--data-dir", dir, "--node", "16"},
		"must be from 0 to":         {file, "--data-dir", dir, "--bump-revision", "4503599627370497"},
		"--mark-compacted=false":    {file, "--data-dir", dir, "--mark-compacted=false"},
		"--mark-compacted=true": {file, "--data-dir", dir, "--mark-compacted",
			"--bump-revision", "0"},
		"does not include this node, 2": {file, "--data-dir", dir, "--node", "2", "--peers",
			"1=127.0.0.1:2380"},
		"--accept-loss requires":       {file, "--data-dir", dir, "--accept-loss", "5"},
		"no such file":                 {file + "x", "--data-dir", dir},
		"not a regular file":           {filepath.Dir(file), "--data-dir", dir},
		"with --skip-hash-check":       {cut, "--data-dir", dir},
		"not a bbolt database":         {text, "--data-dir", dir, "--skip-hash-check"},
		filepath.Dir(file) + " is not": {"--survivor", filepath.Dir(file), "--data-dir", dir},
		"--skip-hash-check applies only": {"--survivor", dir, "--data-dir", dir,
			"--skip-hash-check"},
	} {
		root := app.Command()
		root.SetArgs(append([]string{"restore"}, args...))
		err := root.Execute()
		require.ErrorContains(t, err, want)
		ended := (*cli.Exit)(nil)
		require.ErrorAs(t, err, &ended)
		require.Equal(t, cli.ExitBad, ended.Code, want)
		require.NoDirExists(t, dir)
	}
}

// TestRestoredDirectoryStoresPeerAddresses does not start the node, because it would dial
// the made-up peer addresses.
func TestRestoredDirectoryStoresPeerAddresses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	root := app.Command()
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetArgs([]string{"restore", etcdSnapshotPath(t), "--data-dir", dir, "--node", "3",
		"--peers", "1=10.0.0.1:2380,3=10.0.0.3:2380"})
	require.NoError(t, root.Execute())
	require.Contains(t, out.String(), "synod member add 1 --wait 10m\n")
	peers, join := node.KeptPeers(dir)
	require.Equal(t, map[paxos.NodeID]string{1: "10.0.0.1:2380", 3: "10.0.0.3:2380"}, peers)
	require.False(t, join)
}
