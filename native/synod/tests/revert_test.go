package tests

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// revertFixture is a running cluster on which a test makes mistakes.
type revertFixture struct {
	*processCluster
	etcd  *clientv3.Client
	flags []string // how `synod revert` connects
}

func newRevertFixture(t *testing.T, extra ...string) *revertFixture {
	c := newProcessCluster(t, extra...)
	c.startAll()
	var endpoints []string
	for _, a := range c.addrs {
		endpoints = append(endpoints, a.client)
	}
	f := &revertFixture{c, c.client(), []string{"--endpoint", strings.Join(endpoints, ",")}}
	put(t, f.etcd, "/other", "untouched")
	return f
}

func (f *revertFixture) args(args ...string) []string {
	return append(append([]string{"revert", "--prefix", "/app/"}, f.flags...), args...)
}

func (f *revertFixture) revert(code int, args ...string) string {
	f.t.Helper()
	return requireExit(f.t, code, f.args(args...)...)
}

// fill writes keys under /app/, in transactions of 50.
func (f *revertFixture) fill(keys int) {
	for i := 0; i < keys; i += 50 {
		var puts []clientv3.Op
		for j := i; j < min(keys, i+50); j++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/app/%06d", j), fmt.Sprint("old ", j)))
		}
		retry(f.t, func(ctx context.Context) error {
			_, err := f.etcd.Txn(ctx).Then(puts...).Commit()
			return err
		})
	}
}

// deleteAll deletes every key under /app/, and returns the revision that did so.
func (f *revertFixture) deleteAll() string {
	r, err := f.etcd.Delete(f.t.Context(), "/app/", clientv3.WithPrefix())
	require.NoError(f.t, err)
	return fmt.Sprint(r.Header.Revision)
}

func (f *revertFixture) contents() map[string]string {
	var r *clientv3.GetResponse
	retry(f.t, func(ctx context.Context) (err error) {
		r, err = f.etcd.Get(ctx, "/app/", clientv3.WithPrefix())
		return err
	})
	all := map[string]string{}
	for _, pair := range r.Kvs {
		all[string(pair.Key)] = fmt.Sprintf("%s, lease %d", pair.Value, pair.Lease)
	}
	return all
}

func (f *revertFixture) requireContents(want map[string]string) {
	f.t.Helper()
	got := f.contents()
	require.True(f.t, maps.Equal(want, got), "want %d keys, got %d", len(want), len(got))
}

func (f *revertFixture) compact() {
	r, err := f.etcd.Put(f.t.Context(), "/later", "")
	require.NoError(f.t, err)
	_, err = f.etcd.Compact(f.t.Context(), r.Header.Revision)
	require.NoError(f.t, err)
}

// backUp saves a gzipped backup, and returns its name.
func (f *revertFixture) backUp() string {
	file, log, code := run(f.t, append([]string{"backup", "-"}, f.flags...)...)
	require.Zero(f.t, code, log)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := io.WriteString(z, file)
	require.NoError(f.t, err)
	require.NoError(f.t, z.Close())
	name := filepath.Join(f.t.TempDir(), "backup.db.gz")
	require.NoError(f.t, os.WriteFile(name, packed.Bytes(), 0o600))
	return name
}

// keepWriting puts new keys under /app/ until stop is called, which returns them.
func (f *revertFixture) keepWriting(name string) (stop func() map[string]string) {
	written, done := map[string]string{}, make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
			}
			key := fmt.Sprintf("/app/%s/%d", name, len(written))
			if _, err := f.etcd.Put(f.t.Context(), key, "new"); err == nil {
				written[key] = "new, lease 0"
			} else if f.t.Context().Err() != nil {
				return
			}
		}
	})
	return func() map[string]string {
		close(done)
		writer.Wait()
		last := fmt.Sprintf("/app/%s/%d", name, len(written)) // its outcome may be unknown
		put(f.t, f.etcd, last, "new")
		written[last] = "new, lease 0"
		return written
	}
}

// undo runs, in a shell, the command that a revert printed.
func (f *revertFixture) undo(output string) {
	f.t.Helper()
	line := regexp.MustCompile(`(?m)^    synod (revert .*)$`).FindStringSubmatch(output)
	require.NotNil(f.t, line, output)
	shell := exec.CommandContext(f.t.Context(), "bash", "-c", `"$0" `+line[1]+" --yes", os.Args[0])
	shell.Env = append(synod(f.t.Context()).Env, "TMPDIR="+f.t.TempDir())
	out, err := shell.CombinedOutput()
	require.NoError(f.t, err, "%s", out)
}

func TestRevertUndoesAMistakeAndNothingElse(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newRevertFixture(t, "--max-txn-ops", "50")
	ctx := t.Context()
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	f.fill(300)
	const hostile = "/app/\x1b[2J\xff\n"
	put(t, f.etcd, hostile, "\x1b]0;title\a")
	for i := range 3 { // together they exceed the size of a request
		put(t, f.etcd, fmt.Sprint("/app/large", i), strings.Repeat("x", 1<<20))
	}
	var leases [2]clientv3.LeaseID
	for i := range leases {
		lease, err := f.etcd.Grant(ctx, 600)
		require.NoError(t, err)
		leases[i] = lease.ID
		ok(f.etcd.Put(ctx, fmt.Sprint("/app/leased", i), "", clientv3.WithLease(lease.ID)))
	}
	want := f.contents()
	mistake := f.deleteAll()
	ok(f.etcd.Revoke(ctx, leases[1]))
	put(t, f.etcd, "/app/000001", "new")
	put(t, f.etcd, "/app/000002", "new")
	ok(f.etcd.Delete(ctx, "/app/000002"))
	after := f.contents()

	require.Regexp(t, `\n`+mistake+` +306 `, f.revert(0))
	preview := f.revert(1, "--revision", mistake)
	require.Contains(t, preview, `"/app/000299" = "old 299"`)
	require.Contains(t, preview, `"/app/\x1b[2J\xff\n" = "\x1b]0;title\a"`)
	require.NotContains(t, preview, "\x1b")
	f.requireContents(after)

	f.kill(1) // the first endpoint
	delete(want, "/app/leased1")
	skipping := maps.Clone(want)
	skipping["/app/000001"] = "new, lease 0"
	delete(skipping, "/app/000002")
	for _, done := range []string{"Reverted: 303 keys", "before the mistake: 303 keys"} {
		out := f.revert(1, "--revision", mistake, "--yes")
		require.Contains(t, out, done)
		for _, key := range []string{"/app/000001", "/app/000002", "/app/leased1"} {
			require.Contains(t, out, key)
		}
		f.requireContents(skipping)
	}
	out := f.revert(1, "--revision", mistake, "--yes", "--overwrite")
	f.requireContents(want)
	f.undo(out)
	f.requireContents(skipping)

	put(t, f.etcd, hostile+"'", "a mistake")
	r, err := f.etcd.Put(ctx, hostile+"'", "another")
	require.NoError(t, err)
	want = f.contents()
	mistake = fmt.Sprint(r.Header.Revision)
	f.undo(f.revert(0, "--prefix", hostile+"'", "--revision", mistake, "--yes"))
	f.requireContents(want)
}

func TestRevertReadsABackupIfTheHistoryIsCompacted(t *testing.T) {
	t.Parallel()
	f := newRevertFixture(t)
	f.fill(200)
	before, want := f.backUp(), f.contents()
	mistake := f.deleteAll()
	after := f.backUp()
	f.compact()
	require.Contains(t, f.revert(1, "--revision", mistake, "--yes"), "--backup")
	require.Regexp(t, `\n`+mistake+` +200 `, f.revert(0, "--backup", after))
	f.revert(2, "--revision", mistake, "--yes", "--backup", etcdSnapshotPath(t))
	f.revert(2, "--revision", mistake, "--yes", "--backup", os.Args[0])

	// No revision lies between this backup and the remaining history.
	out := f.revert(0, "--revision", mistake, "--yes", "--backup", after)
	require.NotContains(t, out, "Warning")
	f.requireContents(want)
	f.undo(out)
	put(t, f.etcd, "/app/000001", "new")
	f.compact()

	require.Contains(t, f.revert(0, "--backup", before), "--revision unknown")
	out = f.revert(1, "--revision", "unknown", "--yes", "--backup", before)
	require.Contains(t, out, "may be older")
	require.Len(t, f.contents(), 1)
	f.revert(1, "--revision", "unknown", "--yes", "--backup", before, "--include-uncertain")
	want["/app/000001"] = "new, lease 0"
	f.requireContents(want)
}

func TestRevertRefusesTheBackupOfAClusterWithTheSameHistory(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f, twin := newRevertFixture(t), newRevertFixture(t)
	twin.fill(50)
	f.fill(50)
	want, mistake := f.contents(), f.deleteAll()
	unlabeled := saveSnapshot(t, f.client(1))
	f.compact()
	args := []string{"--revision", mistake, "--yes", "--include-uncertain", "--backup"}
	for _, backup := range []string{twin.backUp(), unlabeled} {
		require.Contains(t, f.revert(2, append(args, backup)...), "--trust-backup")
	}
	require.Empty(t, f.contents())
	f.revert(0, append(args, twin.backUp(), "--trust-backup")...)
	f.requireContents(want)
}

func TestRevertThatWouldExceedTheQuotaWritesNothing(t *testing.T) {
	t.Parallel()
	f := newRevertFixture(t, "--quota-backend-bytes", "1500000")
	for i := range 10 {
		put(t, f.etcd, fmt.Sprint("/app/", i), strings.Repeat("x", 100_000))
	}
	want, mistake := f.contents(), f.deleteAll()
	f.compactAsAdvised(f.revert(1, "--revision", mistake, "--yes")) // this frees nothing
	require.Contains(t, f.revert(1, "--revision", mistake, "--yes"), "do not compact yet")
	require.Empty(t, f.contents())

	// Follow the advice. The put also shows that there is no alarm.
	r, err := f.etcd.Put(t.Context(), "/any", "")
	require.NoError(t, err)
	backup := f.backUp()
	_, err = f.client(1).Compact(t.Context(), r.Header.Revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	f.revert(0, "--revision", mistake, "--yes", "--backup", backup)
	f.requireContents(want)
}

// A compaction at the mistake's own revision leaves a version of each deleted key.
func TestRevertFromABackupSaysHowToFreeTheNewestDeletions(t *testing.T) {
	t.Parallel()
	f := newRevertFixture(t, "--quota-backend-bytes", "200000")
	f.fill(1000)
	want, mistake := f.contents(), f.deleteAll()
	backup := f.backUp()
	revision, err := strconv.ParseInt(mistake, 10, 64)
	require.NoError(t, err)
	_, err = f.client(1).Compact(t.Context(), revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)

	advice := f.revert(1, "--revision", mistake, "--yes", "--backup", backup)
	require.Contains(t, advice, "keep "+backup)
	require.Contains(t, advice, "write any key")
	require.NotContains(t, advice, "synod backup")

	r, err := f.etcd.Put(t.Context(), "/any", "")
	require.NoError(t, err)
	_, err = f.client(1).Compact(t.Context(), r.Header.Revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	f.revert(0, "--revision", mistake, "--yes", "--backup", backup)
	f.requireContents(want)
}

// The overhead of small keys and their versions is most of what the quota counts.
func TestRevertOfSmallKeysIsRefusedByTheSizeThatStatusReports(t *testing.T) {
	t.Parallel()
	f := newRevertFixture(t, "--quota-backend-bytes", "200000")
	for range 6 {
		f.fill(300)
	}
	want, mistake := f.contents(), f.deleteAll()
	status, err := f.client(1).Status(t.Context(), f.addrs[0].client)
	require.NoError(t, err)
	require.Greater(t, status.DbSize, status.DbSizeQuota*8/10)
	require.Equal(t, status.DbSize, status.DbSizeInUse)

	advice := f.revert(1, "--revision", mistake, "--yes")
	require.Empty(t, f.contents())
	f.compactAsAdvised(advice)
	f.revert(0, "--revision", mistake, "--yes")
	f.requireContents(want)
}

func TestRevertAndDuRespectTheQuotaOfAnotherVoter(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newRevertFixture(t)
	f.fill(300)
	mistake := f.deleteAll()
	require.NoError(t, f.stop(3))
	f.start(3, "--quota-backend-bytes", "90000")

	f.flags = []string{"--endpoint", f.addrs[0].client}
	require.Contains(t, f.revert(1, "--revision", mistake, "--yes"), "nothing was changed")
	require.Empty(t, f.contents())
	require.Contains(t, requireExit(t, 0, append([]string{"du"}, f.flags...)...), "87.9 KiB")

	require.NoError(t, f.stop(3))
	require.Contains(t, f.revert(0, "--revision", mistake, "--yes"), "node 3 did not answer")
}

func (f *revertFixture) compactAsAdvised(advice string) {
	_, rest, found := strings.Cut(advice, "    synod ")
	require.True(f.t, found, advice)
	command, _, _ := strings.Cut(rest, "\n")
	require.Contains(f.t, command, f.addrs[0].client)
	runLine(f.t, 0, command)
}

func TestRefusedRevertFitsAfterTheAdvisedCompaction(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newRevertFixture(t, "--quota-backend-bytes", "1500000")
	for i := range 14 {
		put(t, f.etcd, fmt.Sprint("/app/", i%3), strings.Repeat("x", 100_000+i))
	}
	want, mistake := f.contents(), f.deleteAll()
	f.compactAsAdvised(f.revert(1, "--revision", mistake, "--yes"))
	f.revert(0, "--revision", mistake, "--yes")
	f.requireContents(want)
}

func TestRevertSurvivesAClosedPipe(t *testing.T) {
	t.Parallel()
	f, dir := newRevertFixture(t), t.TempDir()
	f.fill(300)
	want := f.contents()
	reader, closed, err := os.Pipe()
	require.NoError(t, err)
	defer closed.Close()
	require.NoError(t, reader.Close())
	revertAll := func(log io.Writer) {
		c := synod(t.Context(), f.args("--revision", f.deleteAll(), "--yes")...)
		c.Env, c.Stdout, c.Stderr = append(c.Env, "TMPDIR="+dir), closed, log
		require.Error(t, c.Run())
		require.Equal(t, 2, c.ProcessState.ExitCode())
		f.requireContents(want)
	}
	revertAll(closed)
	saved, _ := filepath.Glob(filepath.Join(dir, "synod-undo-*.txt"))
	require.Len(t, saved, 1)
	f.undo(f.revert(0, "--revision", "@"+saved[0], "--yes"))

	var log bytes.Buffer
	revertAll(&log)
	f.undo(log.String())
	require.Empty(t, f.contents())
}

func TestRevertNeedsOnlyPermissionForItsKeys(t *testing.T) {
	t.Parallel()
	c, ctx := newTLSCluster(t), t.Context()
	for i := range clusterSize {
		c.start(i+1, append(c.tlsFlags(fmt.Sprint("node-", i+1)), "--bcrypt-cost", "4")...)
	}
	c.awaitAllPeers(1)
	f := &revertFixture{c.processCluster, c.client(), []string{"--endpoint", c.addrs[0].client,
		"--cacert", c.file("ca.crt"), "--cert", c.file("client.crt"), "--key", c.file("client.key"),
		"--user", "ann:secret"}}
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	f.fill(20)
	mistake := f.deleteAll()
	backup := f.backUp()
	f.compact()
	ok(f.etcd.UserAdd(ctx, "root", "root"))
	ok(f.etcd.UserGrantRole(ctx, "root", "root"))
	ok(f.etcd.UserAdd(ctx, "ann", "secret"))
	ok(f.etcd.RoleAdd(ctx, "app"))
	ok(f.etcd.RoleGrantPermission(ctx, "app", "/app/", "/app0",
		clientv3.PermissionType(clientv3.PermRead)))
	ok(f.etcd.RoleGrantPermission(ctx, "app", "/app/000002", "/app0",
		clientv3.PermissionType(clientv3.PermWrite)))
	ok(f.etcd.UserGrantRole(ctx, "ann", "app"))
	ok(f.etcd.AuthEnable(ctx))

	require.Contains(t, f.revert(1, "--prefix", ""), "permission denied\na revert needs permission to read all keys")
	out := f.revert(1, "--revision", mistake, "--backup", backup, "--yes")
	require.Contains(t, out, "Reverted: 18 keys")
	require.Contains(t, out, "may not write them: 2 keys")
	require.Contains(t, out, "reverted 18 keys, and skipped 2 (permission denied: 2)\n")
	require.Contains(t, out, "--user ann\n")
	require.NotContains(t, out, "secret")
}

func TestRevertRefusesInvalidFlags(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"--revision=2", "--prefix=a --revision=", "--prefix=a --yes",
		"--prefix=a --revision=3-2", "--prefix=a --revision=unknown", "--prefix=a --backup=.",
		"--prefix=a --revision=@missing", "--prefix=a --user=ann",
		"--prefix=a --revision=2 --list-all"} {
		requireExit(t, 2, strings.Fields("revert --endpoint=unix:"+t.TempDir()+"/none "+args)...)
	}
}

func TestRevertOfManyKeysLosesNoOtherWrite(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	revertUnderLoad(t, 3000)
}

func TestRevertOf100000KeysLosesNoOtherWrite(t *testing.T) {
	testenv.Soak(t)
	revertUnderLoad(t, 100_000)
}

// revertUnderLoad reverts a deletion from the history, undoes that, and reverts it from a backup
// while the node in use fails. Another client writes under the same prefix throughout.
func revertUnderLoad(t *testing.T, keys int) {
	f := newRevertFixture(t)
	f.fill(keys)
	backup, want := f.backUp(), f.contents()
	mistake := f.deleteAll()
	stop := f.keepWriting("first")
	ctx, cancel := context.WithTimeout(t.Context(), 10*waitLimit)
	defer cancel()
	revert := func(args ...string) *exec.Cmd {
		c := synod(ctx, f.args(append(args, "--revision", mistake, "--yes")...)...)
		c.Env = append(c.Env, "TMPDIR="+t.TempDir())
		return c
	}
	out, err := revert().CombinedOutput()
	require.NoError(t, err, "%s", out)
	others := stop()
	maps.Copy(want, others)
	f.requireContents(want)

	stop = f.keepWriting("second")
	f.undo(string(out))
	maps.Copy(others, stop())
	f.requireContents(others)

	f.compact()
	stop = f.keepWriting("third")
	command := revert("--backup", backup, "--include-uncertain")
	var report bytes.Buffer
	command.Stdout = &report
	progress, err := command.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, command.Start())
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		if lines.Text() == "reverting: 10%" {
			f.kill(1)
		}
	}
	assert.NoError(t, command.Wait())
	require.Contains(t, report.String(), fmt.Sprintf("Now as in the backup: %d keys", keys))
	maps.Copy(want, others)
	maps.Copy(want, stop())
	f.requireContents(want)
}

func TestRevertWarnsOfWhatThePrefixMisses(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newRevertFixture(t)
	f.fill(3)
	r, err := f.etcd.Delete(t.Context(), "/", clientv3.WithPrefix())
	require.NoError(t, err)
	warnings := func(args ...string) string {
		_, log, code := run(t, f.args(append(args, "--yes", "--include-uncertain", "--revision",
			fmt.Sprint(r.Header.Revision))...)...)
		require.Zero(t, code, log)
		return log
	}
	require.Regexp(t, `(?s)deleted 4 keys.*nothing to revert`, warnings("--prefix", "/apq/"))
	backup := f.backUp()
	f.compact()
	require.Regexp(t, `deleted 1 key .*"/other"`, warnings("--backup", backup))
	require.Len(t, f.contents(), 3)
}

func TestRevertReadsLongKeysFromABackup(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newRevertFixture(t)
	long := strings.Repeat("k", 40_000)
	put(t, f.etcd, long, "outside")
	put(t, f.etcd, "/app/"+long, "inside")
	want, backup := f.contents(), f.backUp()
	for _, prefix := range []string{"/app/", "/app/" + long} {
		mistake := f.deleteAll()
		f.compact()
		f.revert(0, "--prefix", prefix, "--revision", mistake, "--backup", backup,
			"--include-uncertain", "--yes")
		f.requireContents(want)
	}
}
