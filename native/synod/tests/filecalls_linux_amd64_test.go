package tests

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/rsm"
	"github.com/synodlab/synod/native/synod/internal/admin"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/datadir"
)

// These tests fail each system call of backup, restore and disk verify in turn. Package
// engine/backup does the same on a simulated disk, where it also cuts the power.

// A failedRun is the outcome of a command whose calls were made to fail.
type failedRun struct {
	dir, out string
	code     int
	lasting  bool
}

func (r failedRun) path(name string) string { return filepath.Join(r.dir, name) }

// failEachSystemCall runs a command in copies of a directory, with each fault of the calls for the
// files that match a pattern. Outside `make soak`, it takes a sample.
func failEachSystemCall(t *testing.T, from, files, command string,
	check func(*testing.T, failedRun)) {
	wanted := regexp.MustCompile(files)
	try := func(t *testing.T, fails func(memfs.Call) bool, lasting bool) {
		r := failedRun{dir: t.TempDir(), lasting: lasting}
		require.NoError(t, os.CopyFS(r.dir, os.DirFS(from)))
		r.out, r.code = runTraced(t, r.dir, func(c systemCall) bool {
			return wanted.MatchString(c.File) && fails(c.Call)
		}, strings.Fields(command)...)
		t.Logf("synod %s: exit code %d\n%s", command, r.code, r.out)
		check(t, r)
	}
	var calls []memfs.Call
	try(t, func(c memfs.Call) bool { calls = append(calls, c); return false }, false)
	require.NotEmpty(t, calls)
	for i, f := range memfs.FaultsOf(calls) {
		if i%97 == 20 || os.Getenv("SYNOD_SOAK") != "" {
			t.Run(f.String(), func(t *testing.T) {
				t.Parallel()
				try(t, f.Begin(), f.Lasting)
			})
		}
	}
}

// runInProcess is a faster requireExit for a command of these tests that must succeed.
func runInProcess(t *testing.T, name string, args ...string) string {
	c := datadir.DiskCommand()
	switch name {
	case "backup":
		c = admin.BackupCommand()
	case "restore":
		c = datadir.RestoreCommand()
	}
	var out strings.Builder
	c.SetOut(&out)
	c.SetErr(io.Discard)
	c.SetArgs(args)
	require.NoError(t, c.Execute(), &out)
	return out.String()
}

// requireIntact checks that dir still has all files of the original.
func requireIntact(t *testing.T, original, dir string) {
	require.NoError(t, fs.WalkDir(os.DirFS(original), ".",
		func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				require.True(t, bytes.Equal(testenv.ReadFile(t, filepath.Join(original, name)),
					testenv.ReadFile(t, filepath.Join(dir, name))), name)
			}
			return err
		}))
}

// backupEndpoints starts a store and a group of package rsm.
func backupEndpoints(t *testing.T) (store, group string) {
	c := newProcessCluster(t)
	c.startAll()
	put(t, c.client(1), "key", "value")
	store, _, _ = strings.Cut(c.clientEndpoints(), ",")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	g, err := rsm.Open(rsm.Config{Dir: t.TempDir(), Node: 1, Listener: l,
		Peers: map[int]string{1: l.Addr().String()}}, new(lineMachine))
	require.NoError(t, err)
	t.Cleanup(func() { g.Close() })
	return store, l.Addr().String()
}

func TestBackupKeepsOlderOnesWhicheverCallFails(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	store, group := backupEndpoints(t)
	for _, endpoint := range []string{store, group} {
		toFile := "backup saved --endpoint " + endpoint
		failEachSystemCall(t, t.TempDir(), "", toFile, func(t *testing.T, r failedRun) {
			if r.code != 0 && !strings.Contains(r.out, "another name") {
				runInProcess(t, "backup", r.path("saved"), "--endpoint", endpoint)
			}
			require.NotContains(t, r.out, endpoint, "the node is not to blame")
			runInProcess(t, "disk", "verify", r.path("saved"))
		})
		taken := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(taken, "saved"), []byte("older"), 0o600))
		// A file system without links must not turn a failed lookup into an overwritten file.
		out, code := runTraced(t, taken, func(c systemCall) bool {
			return c.Method == "link" || c.Method == "stat"
		}, strings.Fields(toFile)...)
		require.NotZero(t, code, out)
		require.Equal(t, "older", string(testenv.ReadFile(t, filepath.Join(taken, "saved"))))
	}
	// Only the download differs between the two kinds.
	older, flags := t.TempDir(), "--keep 2 --endpoint "+store
	save := func(t *testing.T, dir string) {
		runInProcess(t, "backup", append(strings.Fields(flags), "--dir", dir)...)
	}
	save(t, older)
	save(t, older)
	failEachSystemCall(t, older, "", "backup --dir . "+flags, func(t *testing.T, r failedRun) {
		held := verifiedBackupNumbers(t, r.dir)
		switch {
		case r.code != 0:
			require.Contains(t, []string{"12", "123"}, held)
		case held != "23":
			require.Equal(t, "123", held)
			require.Contains(t, r.out, syscall.EIO.Error(), "a surplus backup must be explained")
		}
		save(t, r.dir)
		require.Contains(t, []string{"23", "34"}, verifiedBackupNumbers(t, r.dir))
	})
}

// verifiedBackupNumbers returns the last digit of each backup's number.
func verifiedBackupNumbers(t *testing.T, dir string) (digits string) {
	files, _ := fs.Glob(os.DirFS(dir), "*.db")
	for _, name := range files {
		runInProcess(t, "disk", "verify", filepath.Join(dir, name))
		digits += strings.Split(name, "-")[1][5:]
	}
	return digits
}

// backupDirs returns directories with the file "saved": a backup of the store, the same gzipped,
// and likewise for a group.
func backupDirs(t *testing.T) (dirs []string) {
	for _, name := range []string{etcdSnapshotPath(t), groupBackup} {
		var packed bytes.Buffer
		whole, z := testenv.ReadFile(t, name), gzip.NewWriter(&packed)
		_, _ = z.Write(whole) // Close returns the error
		require.NoError(t, z.Close())
		for _, content := range [][]byte{whole, packed.Bytes()} {
			dir := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(dir, "saved"), content, 0o600))
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// resumedNumber matches a revision or a slot that a restore has taken from the clock.
var resumedNumber = regexp.MustCompile(`\d{14,}`)

// verifiedState returns what an intact data directory holds, apart from the time of its restore.
func verifiedState(t *testing.T, dir string) string {
	_, state, found := strings.Cut(runInProcess(t, "disk", "verify", dir), "it holds")
	require.True(t, found)
	return resumedNumber.ReplaceAllString(state, "N")
}

func TestRestoreIsWholeOrRepeatableWhicheverCallFails(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	for i, from := range backupDirs(t) {
		whole := t.TempDir()
		runInProcess(t, "restore", filepath.Join(from, "saved"), "--data-dir", whole)
		// The simulated disk covers the other new files, at a tenth of the cost.
		want, files := verifiedState(t, whole), [...]string{
			`^(\.|saved|new|new/(LOCK|next|snap.*))$`, `saved|synod-`,
			`^(\.|saved|new/LOCK)$`, `saved`}[i]
		const command = "restore saved --data-dir new"
		failEachSystemCall(t, from, files, command, func(t *testing.T, r failedRun) {
			requireIntact(t, from, r.dir)
			if r.code != 0 {
				require.Contains(t, r.out, syscall.EIO.Error())
				left, _ := os.ReadDir(r.path("new"))
				if len(left) == 0 || strings.Contains(r.out, backup.ErrFilesRemain.Error()) {
					return // the next attempt begins as the first one did
				}
				runInProcess(t, "restore", r.path("saved"), "--data-dir", r.path("new"))
			}
			require.Equal(t, want, verifiedState(t, r.path("new")))
		})
	}
}

func TestVerifyCondemnsNoGoodBackupWhicheverCallFails(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	for _, from := range backupDirs(t) {
		failEachSystemCall(t, from, "", "disk verify saved", func(t *testing.T, r failedRun) {
			require.NotContains(t, r.out, "not a usable backup")
			if r.code != 0 {
				require.Equal(t, cli.ExitBad, r.code)
				require.Contains(t, r.out, syscall.EIO.Error())
			}
		})
	}
}

const survivorLog = "old/log-00000001"

// survivorValue is longer than a block, and ends with its number.
func survivorValue(n int) []byte { return fmt.Appendf(nil, "%5000s%d", "value-", n) }

// storeSurvivor returns a directory in which "old" belongs to a node that crashed at revision 4.
func storeSurvivor(t *testing.T) string {
	running, dir := t.TempDir(), t.TempDir()
	c := node.Config{Dir: running, Cluster: "synod", Node: 1, SegmentBytes: 128 << 10,
		FlightBytes: -1, Logger: slog.New(slog.DiscardHandler),
		Limits: paxos.Limits{Window: 16, EntryBytes: 8 << 10, WindowBytes: 64 << 10,
			BatchEntries: 4, BatchBytes: 16 << 10}}
	empty, _ := node.NewBuilder().Store(1)
	require.NoError(t, node.Import(t.Context(), c, empty))
	require.NoError(t, os.CopyFS(filepath.Join(dir, "old"), os.DirFS(running)))
	c.Peers = map[paxos.NodeID]string{1: "127.0.0.1:0"}
	n, err := node.Open(c)
	require.NoError(t, err)
	defer n.Close()
	for i := range 3 {
		r := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte{'a' + byte(i)},
			Value: survivorValue(i)}}
		_, err := n.Do(t.Context(), kv.AppendRequest(nil, &r))
		require.NoError(t, err)
	}
	log := testenv.ReadFile(t, filepath.Join(running, filepath.Base(survivorLog)))
	require.NoError(t, os.WriteFile(filepath.Join(dir, survivorLog), log, 0o600))
	return dir
}

func TestSurvivorLosesDataOnlyToLastingErrorsWhicheverCallFails(t *testing.T) {
	testenv.NoRace(t)
	t.Parallel()
	from := storeSurvivor(t)
	// The preview does all the reading, and the writing is that of any restore.
	const command = "restore --survivor old --data-dir new"
	failEachSystemCall(t, from, "^old", command, func(t *testing.T, r failedRun) {
		requireIntact(t, from, r.dir)
		switch {
		case strings.Contains(r.out, "revision 4: keys 3"):
		case strings.Contains(r.out, "--accept-loss"):
			require.True(t, r.lasting, "a transient error has cost data")
			require.Contains(t, r.out, "THIS DISK IS DAMAGED")
		default:
			require.Contains(t, r.out, syscall.EIO.Error())
		}
	})
}

// groupSurvivor is like storeSurvivor, for a stopped node of package rsm.
func groupSurvivor(t *testing.T) string {
	dir := t.TempDir()
	old := filepath.Join(dir, "old")
	runInProcess(t, "restore", groupBackup, "--data-dir", old, "--cluster", "jobs")
	g, err := rsm.Open(rsm.Config{Dir: old, Cluster: "jobs"}, new(lineMachine))
	require.NoError(t, err)
	defer g.Close()
	for i := range 3 {
		_, err := g.Do(t.Context(), survivorValue(i))
		require.NoError(t, err)
	}
	return dir
}

func TestUnreadableEndOfTheLogIsReportedAndRescued(t *testing.T) {
	testenv.Slow(t)
	store := storeSurvivor(t)
	for _, dir := range []string{store, groupSurvivor(t)} {
		log := testenv.ReadFile(t, filepath.Join(dir, survivorLog))
		last := uint64(bytes.LastIndex(log, []byte("value-2"))) &^ 4095
		for _, badBlocks := range []uint64{1, 8, 0} { // 0 means that the file cannot be opened
			fails := func(c systemCall) bool {
				hitsBlock := c.to > last && c.from < last+4096*badBlocks
				return c.File == survivorLog && (badBlocks == 0 || hitsBlock)
			}
			out, code := runTraced(t, dir, fails, "disk", "verify", "old")
			t.Log(out)
			require.Equal(t, cli.ExitUnmet, code)
			require.NotContains(t, out, "never acknowledged")
			require.Equal(t, badBlocks != 1, strings.Contains(out, "cannot start"))

			restored := t.TempDir()
			args := []string{"restore", "--survivor", "old", "--data-dir", restored}
			out, _ = runTraced(t, dir, fails, args...)
			require.Contains(t, out, "THIS DISK IS DAMAGED")
			require.NotContains(t, out, "start those nodes")
			accept := strings.Fields(regexp.MustCompile(`--accept-loss \d+`).FindString(out))
			out, code = runTraced(t, dir, fails, slices.Concat(args, accept)...)
			t.Log(out)
			require.Zero(t, code)
			values := 2 * int(min(badBlocks, 1))
			if dir == store {
				require.Contains(t, verifiedState(t, restored), fmt.Sprint("keys ", values))
				continue
			}
			m := new(lineMachine)
			g, err := rsm.Open(rsm.Config{Dir: restored, Cluster: "jobs"}, m)
			require.NoError(t, err)
			require.NoError(t, g.Close())
			require.Len(t, strings.Fields(m.text), 100+values)
		}
	}
}

func TestVerifyDoesNotTakeATransientErrorForDamage(t *testing.T) {
	t.Parallel()
	failed := false
	out, code := runTraced(t, storeSurvivor(t), func(c systemCall) bool {
		fails := !failed && c.Method == "pread" && strings.HasPrefix(c.File, "old/snap-")
		failed = failed || fails
		return fails
	}, "disk", "verify", "old")
	require.Equal(t, cli.ExitBad, code, out)
	require.NotContains(t, out, "DAMAGED")
}
