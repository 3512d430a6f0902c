package tests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/rsm"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// lineMachine is the machine of the test data of package rsm. Its state has one command per line.
type lineMachine struct{ text string }

func (m *lineMachine) Apply(_ uint64, command []byte) []byte {
	m.text += "\n" + string(command)
	return nil
}

func (m *lineMachine) Snapshot() io.WriterTo { return strings.NewReader(m.text) }

func (m *lineMachine) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	m.text = string(b)
	return err
}

// requireExit runs the command, checks its exit code, and returns everything that it printed.
func requireExit(t *testing.T, want int, args ...string) string {
	t.Helper()
	out, log, code := run(t, args...)
	require.Equal(t, want, code, out+log)
	return out + log
}

const groupBackup = "../../rsm/testdata/synodbk1.backup"

func TestBackupNeedsACertificateAndOverwritesNothing(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	dir, address := t.TempDir(), l.Addr().String()
	in := func(name string) string { return filepath.Join(dir, name) }
	requireExit(t, 0, "cert", "cluster", "--cluster", "jobs", "--peers", "1="+address, "--dir", dir)
	requireExit(t, 0, "restore", groupBackup, "--data-dir", in("old"), "--cluster", "jobs")
	g, err := rsm.Open(rsm.Config{Dir: in("old"), Cluster: "jobs", Node: 1, Listener: l,
		Peers: map[int]string{1: address}, CAFile: in("ca.crt"), CertFile: in("node-1.crt"),
		KeyFile: in("node-1.key")}, new(lineMachine))
	require.NoError(t, err)
	defer g.Close()
	require.Contains(t, requireExit(t, 0, "disk", "inspect", in("old")), `cluster "jobs"`)

	save := []string{"backup", in("saved"), "--endpoint", address, "--cacert", in("ca.crt")}
	require.Contains(t, requireExit(t, cli.ExitUnmet, save...), "--cert and --key")
	left, _ := filepath.Glob(in("saved*"))
	require.Empty(t, left)
	save = append(save, "--cert", in("client.crt"), "--key", in("client.key"))
	requireExit(t, 0, save...)
	require.Contains(t, requireExit(t, cli.ExitBad, save...), "already exists")

	requireExit(t, 0, "restore", in("saved"), "--data-dir", in("new"))
	m := new(lineMachine)
	restored, err := rsm.Open(rsm.Config{Dir: in("new"), Cluster: "jobs"}, m)
	require.NoError(t, err)
	require.NoError(t, restored.Close())
	require.Len(t, strings.Fields(m.text), 100)
}

func TestBackupsOfAGroupAreKeptInADirectory(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	dir, address := t.TempDir(), l.Addr().String()
	g, err := rsm.Open(rsm.Config{Dir: t.TempDir(), Cluster: "jobs", Node: 1, Listener: l,
		Peers: map[int]string{1: address}}, new(lineMachine))
	require.NoError(t, err)
	defer g.Close()
	endpoints := "unix:" + filepath.Join(dir, "missing") + "," + address
	for range 3 {
		requireExit(t, 0, "backup", "--dir", dir, "--keep", "2", "--endpoint", endpoints)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	require.Len(t, files, 2)
	require.Contains(t, files[0], "synod-000002-")
	requireExit(t, 0, "restore", files[1], "--data-dir", t.TempDir())
}

func TestGroupWithoutAQuorumIsBackedUpOnlyWithAllowStale(t *testing.T) {
	t.Parallel()
	dir, peers := t.TempDir(), map[int]string{}
	var listeners [3]net.Listener
	var groups [3]*rsm.Group
	var err error
	for n := 1; n <= 2; n++ {
		listeners[n], err = net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		peers[n] = listeners[n].Addr().String()
	}
	for n := 1; n <= 2; n++ {
		groups[n], err = rsm.Open(rsm.Config{Dir: filepath.Join(dir, fmt.Sprint(n)), Node: n,
			Peers: peers, Listener: listeners[n]}, new(lineMachine))
		require.NoError(t, err)
		defer groups[n].Close()
	}
	retry(t, func(ctx context.Context) error {
		_, err := groups[1].Do(ctx, []byte("only-copy"))
		return errors.Join(err, groups[1].Read(ctx, func() {}))
	})
	require.NoError(t, groups[2].Close())
	saved := filepath.Join(dir, "saved")
	require.Contains(t, requireExit(t, cli.ExitUnmet, "backup", saved, "--endpoint", peers[1]),
		"--allow-stale")
	requireExit(t, 0, "backup", saved, "--endpoint", peers[1], "--allow-stale")
	require.Contains(t, string(testenv.ReadFile(t, saved)), "only-copy")
}

// A faultyLineMachine changes each command, and shows that in its result.
type faultyLineMachine struct{ lineMachine }

func (m *faultyLineMachine) Apply(slot uint64, _ []byte) []byte {
	m.lineMachine.Apply(slot, []byte("wrong-line"))
	return []byte("wrong")
}

func TestWrongNodeGivesItsOwnBackupOnlyWithAllowStale(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	dir, peers, listeners := t.TempDir(), map[int]string{}, map[int]net.Listener{}
	machines := map[int]rsm.Machine{1: new(lineMachine), 2: new(lineMachine), 3: new(faultyLineMachine)}
	for n := range machines {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		listeners[n] = l
		peers[n] = l.Addr().String()
	}
	groups := map[int]*rsm.Group{}
	for n, m := range machines {
		g, err := rsm.Open(rsm.Config{Dir: filepath.Join(dir, fmt.Sprint(n)), Node: n,
			Peers: peers, Listener: listeners[n]}, m)
		require.NoError(t, err)
		defer g.Close()
		groups[n] = g
	}
	retry(t, func(ctx context.Context) error {
		if _, err := groups[1].Do(ctx, []byte("right-line")); err != nil {
			return err
		}
		if err := groups[3].Read(ctx, nil); !strings.Contains(fmt.Sprint(err), "state is sound") {
			return errors.New("node 3 knows no sound peer yet")
		}
		return nil
	})

	sound, own := filepath.Join(dir, "sound"), filepath.Join(dir, "own")
	requireExit(t, 0, "backup", sound, "--endpoint", peers[3])
	require.Contains(t, string(testenv.ReadFile(t, sound)), "right-line")
	requireExit(t, 0, "backup", own, "--endpoint", peers[3], "--allow-stale")
	require.Contains(t, string(testenv.ReadFile(t, own)), "wrong-line")
}

func TestRestoreExplainsWhyAStateMachineBackupIsInvalid(t *testing.T) {
	t.Parallel()
	whole := string(testenv.ReadFile(t, groupBackup))
	file, dir := filepath.Join(t.TempDir(), "file"), filepath.Join(t.TempDir(), "data")
	for cause, content := range map[string]string{
		"truncated": whole[:len(whole)-20],
		"damaged":   strings.Replace(whole, "command-50", "command-51", 1),
		"synodbk2":  "synodbk2" + whole[8:],
	} {
		testenv.WriteFile(t, file, []byte(content))
		require.Contains(t, requireExit(t, cli.ExitBad, "restore", file, "--data-dir", dir), cause)
		require.NoDirExists(t, dir)
	}
	require.Contains(t, requireExit(t, cli.ExitBad, "restore", groupBackup, "--data-dir", dir,
		"--window", "64"), "--window")

	testenv.WriteFile(t, filepath.Join(dir, "RESTORING"), nil)
	require.Contains(t, requireExit(t, cli.ExitBad, "disk", "verify", dir), "interrupted")
	requireExit(t, 0, "restore", groupBackup, "--data-dir", dir)
	requireExit(t, 0, "disk", "verify", dir)
}

func TestRepeatedRestoreKeepsItsInputInTheDataDirectory(t *testing.T) {
	t.Parallel()
	content := testenv.ReadFile(t, groupBackup)
	for name, code := range map[string]int{
		"snapshot":     0,
		"snapshot.new": cli.ExitBad,
		"LOCK":         cli.ExitBad,
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, name)
		testenv.WriteFile(t, file, content)
		testenv.WriteFile(t, filepath.Join(dir, "RESTORING"), nil)

		requireExit(t, code, "restore", file, "--data-dir", dir)
		require.Equal(t, content, testenv.ReadFile(t, file), name)
		require.Contains(t, requireExit(t, cli.ExitBad, "restore", "--survivor", dir, "--data-dir", dir),
			"choose a new directory")
	}
}

func TestDiskVerifyChecksAnRSMDataDirectoryOfAnOlderRelease(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, "0.3", func(t *testing.T, commit string) {
		all := t.TempDir()
		testenv.Unpack(t, "../../rsm/testdata/"+commit+"-nodes.tar.gz", all)
		dir := filepath.Join(all, "2")
		var d node.Directory
		printed := requireExit(t, 0, "disk", "verify", "--json", dir)
		require.NoError(t, json.Unmarshal([]byte(printed), &d))
		require.Equal(t, []int{1, 2, 3}, d.State.Voters)
		require.GreaterOrEqual(t, int(d.State.Chosen)+d.State.Accepted, 100)

		snapshots, _ := filepath.Glob(filepath.Join(dir, "snap-*"))
		require.NoError(t, os.Truncate(snapshots[0], 100))
		require.Contains(t, requireExit(t, cli.ExitUnmet, "disk", "verify", dir),
			"DAMAGED: "+filepath.Base(snapshots[0]))
	})
}
