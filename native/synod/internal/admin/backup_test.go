package admin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/backupfile"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/snapfile"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// fakeStore is a node that, like a real one, serves a snapshot even if it has no leader.
type fakeStore struct {
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
	cluster    uint64
	revision   int64
	leaderless bool
	file       []byte // by default, a snapshot at revision
}

func snapshotAt(t *testing.T, revision int64) []byte {
	b := node.NewBuilder()
	require.Equal(t, kv.OK, b.Change(kv.Position{Revision: revision}, kv.Event{KV: &kv.KeyValue{
		Key: []byte("k"), Value: []byte("value"), Create: revision, Mod: revision, Version: 1}}))
	store, _ := b.Store(revision)
	file, err := snapfile.New(store)
	require.NoError(t, err)
	var out bytes.Buffer
	_, err = file.WriteTo(&out)
	require.NoError(t, err)
	return out.Bytes()
}

func (s *fakeStore) serve(t *testing.T) string {
	if s.file == nil {
		s.file = snapshotAt(t, s.revision)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server := grpc.NewServer()
	pb.RegisterKVServer(server, s)
	pb.RegisterMaintenanceServer(server, s)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	return l.Addr().String()
}

// backup returns the file that `synod backup` makes of the snapshot.
func (s *fakeStore) backup() []byte {
	database := s.file[:len(s.file)-sha256.Size]
	return withChecksum(slices.Concat(database, backupfile.Label(s.cluster)))
}

func (s *fakeStore) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: s.cluster, Revision: s.revision}
}

func (s *fakeStore) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: s.header()}, nil
}

func (s *fakeStore) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if s.leaderless && !r.Serializable {
		return nil, rpctypes.ErrGRPCNoLeader
	}
	return &pb.RangeResponse{Header: s.header()}, nil
}

func (s *fakeStore) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	// The checksum spans two messages.
	if err := stream.Send(&pb.SnapshotResponse{Blob: s.file[:len(s.file)-7]}); err != nil {
		return err
	}
	return stream.Send(&pb.SnapshotResponse{Blob: s.file[len(s.file)-7:]})
}

func runBackup(args ...string) (string, error) {
	var out bytes.Buffer
	c := BackupCommand()
	c.SilenceUsage = true
	c.SetOut(&out)
	c.SetErr(io.Discard)
	c.SetArgs(args)
	err := c.Execute()
	return out.String(), err
}

func requireExitCode(t *testing.T, want int, args ...string) {
	t.Helper()
	_, err := runBackup(args...)
	var exit *cli.Exit
	require.ErrorAs(t, err, &exit, args)
	require.Equal(t, want, exit.Code, err)
}

// saveIn saves a backup of s in dir, and returns its path.
func saveIn(t *testing.T, dir string, s *fakeStore, flags ...string) string {
	t.Helper()
	out, err := runBackup(append(flags, "--dir", dir, "--endpoint", s.serve(t))...)
	require.NoError(t, err)
	path, _, _ := strings.Cut(out, " holds ")
	return path
}

func requireFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	got, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	require.ElementsMatch(t, want, got)
}

func requireContent(t *testing.T, path string, want []byte) {
	t.Helper()
	got, err := os.ReadFile(path)
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got), path)
}

func TestBackupSkipsEveryNodeThatCannotProvideAGoodOne(t *testing.T) {
	whole := snapshotAt(t, 9)
	damaged := bytes.Replace(whole, []byte("value"), []byte("valve"), 1)
	good := &fakeStore{revision: 9}
	for name, bad := range map[string]*fakeStore{
		"no leader":      {revision: 8, leaderless: true},
		"older snapshot": {revision: 9, file: snapshotAt(t, 8)},
		"truncated":      {revision: 9, file: whole[:len(whole)-4096]},
		"too long":       {revision: 9, file: append(bytes.Clone(whole), whole...)},
		"damaged":        {revision: 9, file: damaged},
		"no database":    {revision: 9, file: withChecksum(make([]byte, 8192))},
	} {
		t.Run(name, func(t *testing.T) {
			dir, endpoint := t.TempDir(), bad.serve(t)
			path := filepath.Join(dir, "backup.db")
			requireExitCode(t, cli.ExitUnmet, path, "--endpoint", endpoint)
			requireFiles(t, dir)
			_, err := runBackup(path, "--endpoint", endpoint+","+good.serve(t))
			require.NoError(t, err)
			requireFiles(t, dir, path)
			requireContent(t, path, good.backup())
		})
	}
}

func withChecksum(b []byte) []byte {
	sum := sha256.Sum256(b)
	return append(b, sum[:]...)
}

func TestBackupRefusesASnapshotOnAnotherConnectionThanTheRead(t *testing.T) {
	endpoint := (&fakeStore{revision: 9}).serve(t)
	var conns [2]*grpc.ClientConn
	for i := range conns {
		var err error
		conns[i], err = new(remote.Flags).Connect(endpoint)
		require.NoError(t, err)
		defer conns[i].Close()
	}
	var p peer.Peer
	_, err := pb.NewKVClient(conns[0]).Range(t.Context(), &pb.RangeRequest{}, grpc.Peer(&p))
	require.NoError(t, err)
	require.NoError(t, receiveSnapshot(t.Context(), conns[0], p.LocalAddr, 1, io.Discard))
	err = receiveSnapshot(t.Context(), conns[1], p.LocalAddr, 1, io.Discard)
	require.ErrorIs(t, err, errMayBeStale)
}

func TestAllowStalePrefersAnUpToDateNodeAndThenTheHighestRevision(t *testing.T) {
	low := &fakeStore{revision: 5, leaderless: true}
	high := &fakeStore{revision: 7, leaderless: true}
	stale, current := low.serve(t)+","+high.serve(t), &fakeStore{revision: 9}
	out, err := runBackup("-", "--allow-stale", "--endpoint", stale)
	require.NoError(t, err)
	require.True(t, out == string(high.backup()))
	out, err = runBackup("-", "--allow-stale", "--endpoint", stale+","+current.serve(t))
	require.NoError(t, err)
	require.True(t, out == string(current.backup()))
}

func TestBackupToStandardOutputFailsRatherThanAppendASecondOne(t *testing.T) {
	cut := &fakeStore{revision: 9, file: snapshotAt(t, 9)[:5000]}
	requireExitCode(t, cli.ExitUnmet, "-", "--endpoint",
		cut.serve(t)+","+(&fakeStore{revision: 9}).serve(t))
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestFullDiskIsNotBlamedOnTheNodes(t *testing.T) {
	f := backupFlags{connection: connectionTo((&fakeStore{revision: 9}).serve(t))}
	_, err := f.download(t.Context(), io.Discard, &backupOutput{writer: fullDisk{}})
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.ErrorContains(t, explainFullDisk(cli.Failed(err)), "--keep")
}

func TestEndpointsOfDifferentClustersAreRefused(t *testing.T) {
	dir := t.TempDir()
	for _, leaderless := range []bool{false, true} {
		ours := &fakeStore{cluster: 1, revision: 5, leaderless: leaderless}
		other := &fakeStore{cluster: 2, revision: 9, leaderless: leaderless}
		_, err := runBackup("--dir", dir, "--allow-stale", "--endpoint",
			ours.serve(t)+","+other.serve(t))
		require.ErrorIs(t, err, errMixedClusters)

		// An endpoint that answers only after the comparison is refused too.
		f := backupFlags{connection: connectionTo(other.serve(t)), first: &backupInfo{cluster: 1}}
		_, err = f.download(t.Context(), io.Discard, &backupOutput{writer: io.Discard})
		require.ErrorIs(t, err, errMixedClusters)
	}
	requireFiles(t, dir)
}

func TestKeepPreservesTheBackupsFromBeforeARollback(t *testing.T) {
	for _, keep := range []int{1, 2, 3} {
		dir := t.TempDir()
		var all []string
		for _, revision := range []int64{12, 2, 2, 14, 15, 16, 17, 18} {
			all = append(all, saveIn(t, dir, &fakeStore{cluster: 1, revision: revision},
				"--keep", strconv.Itoa(keep)))
		}
		requireFiles(t, dir, slices.Concat(all[:2], all[len(all)-keep:])...)
	}
}

func TestDamagedFileWithTheNewNameIsReplaced(t *testing.T) {
	d := mustOpenBackupDir(t, t.TempDir())
	path := publishIn(t, d, "data")
	require.NoError(t, os.Truncate(path, 0))
	require.Equal(t, path, publishIn(t, d, "data"))
	requireContent(t, path, []byte("data"))
}

func TestFileOnTheCommandLineOverridesTheEnvironment(t *testing.T) {
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "one.db")
	t.Setenv("SYNOD_DIR", dir)
	t.Setenv("SYNOD_KEEP", "2")
	c := cli.Configurable(BackupCommand())
	c.SetOut(io.Discard)
	c.SetErr(io.Discard)
	c.SetArgs([]string{path, "--endpoint", (&fakeStore{revision: 9}).serve(t)})
	require.NoError(t, c.Execute())
	require.FileExists(t, path)
	requireFiles(t, dir)
}

func TestInvalidBackupFlagsAreRefused(t *testing.T) {
	dir, endpoint := t.TempDir(), (&fakeStore{revision: 9}).serve(t)
	file := filepath.Join(dir, "file")
	for _, args := range [][]string{{}, {dir}, {file, "--dir", dir}, {file, "--keep", "1"},
		{"--dir", dir, "--keep", "-1"}, {"--dir", file}, {file, "--endpoint", "nonsense"},
		{file, "--timeout", "0s"}} {
		requireExitCode(t, cli.ExitBad, append([]string{"--endpoint", endpoint}, args...)...)
	}
	requireFiles(t, dir)
}

func TestKeepDeletesOnlyItsOwnOlderBackupsOfTheSameCluster(t *testing.T) {
	dir := t.TempDir()
	at := func(revision int64) *fakeStore { return &fakeStore{cluster: 1, revision: revision} }
	renamed, replaced, copied := saveIn(t, dir, at(2)), saveIn(t, dir, at(3)), saveIn(t, dir, at(4))
	kept := []string{renamed + ".keep", replaced, strings.Replace(copied, "000003", "000000", 1),
		saveIn(t, dir, &fakeStore{cluster: 2, revision: 2}),
		saveIn(t, dir, &fakeStore{cluster: 1, revision: 4, leaderless: true}, "--allow-stale",
			"--keep", "1")}
	require.NoError(t, os.Rename(renamed, kept[0]))
	require.NoError(t, os.WriteFile(replaced, snapshotAt(t, 77), 0o600))
	require.NoError(t, os.Link(copied, kept[2]))
	requireFiles(t, dir, append(kept, copied)...)

	var latest []string
	for revision := range int64(4) {
		latest = append(latest, saveIn(t, dir, at(5+revision), "--keep", "2"))
	}
	kept = append(kept, latest[2:]...)
	requireFiles(t, dir, kept...)

	// Neither a failed run nor a new, empty cluster deletes any of them.
	broken := &fakeStore{cluster: 1, revision: 9, file: make([]byte, 100)}
	requireExitCode(t, cli.ExitUnmet, "--dir", dir, "--keep", "1", "--endpoint", broken.serve(t))
	saveIn(t, dir, &fakeStore{cluster: 3, revision: 1}, "--keep", "1")
	requireFiles(t, dir, append(kept, saveIn(t, dir, &fakeStore{cluster: 3, revision: 1},
		"--keep", "1"))...)
}

// publishIn does the last steps of a run that opened d earlier.
func publishIn(t *testing.T, d *backupDir, content string) string {
	part, err := d.createPart(io.Discard)
	require.NoError(t, err)
	defer os.Remove(part.Name())
	_, err = part.WriteString(content)
	require.NoError(t, errors.Join(err, part.Close()))
	path, err := d.publish(part.Name(), &backupInfo{cluster: 1, revision: 5})
	require.NoError(t, err)
	return path
}

func mustOpenBackupDir(t *testing.T, dir string) *backupDir {
	d, err := openBackupDir(dir)
	require.NoError(t, err)
	return d
}

func TestKeepIgnoresAClockThatGoesBackward(t *testing.T) {
	dir := t.TempDir()
	var all []string
	for years := range 4 {
		d := mustOpenBackupDir(t, dir)
		d.started = d.started.AddDate(-years, 0, 0)
		all = append(all, publishIn(t, d, "data"))
		require.NoError(t, d.prune(io.Discard, all[years], 2))
	}
	requireFiles(t, dir, all[2:]...)
}

func TestSimultaneousRunsLeaveABackup(t *testing.T) {
	for _, second := range []string{"same", "different"} {
		dir := t.TempDir()
		a := mustOpenBackupDir(t, dir)
		b := *a
		paths := []string{publishIn(t, a, "same"), publishIn(t, &b, second)}
		var runs sync.WaitGroup
		for _, path := range paths {
			runs.Go(func() { assert.NoError(t, a.prune(io.Discard, path, 1)) })
		}
		runs.Wait()
		requireFiles(t, dir, slices.Max(paths))
	}
}

func TestSlowRunDoesNotDeleteALaterBackup(t *testing.T) {
	dir := t.TempDir()
	slow := mustOpenBackupDir(t, dir)
	publishIn(t, mustOpenBackupDir(t, dir), "first")
	later := publishIn(t, mustOpenBackupDir(t, dir), "later")
	require.NoError(t, slow.prune(io.Discard, publishIn(t, slow, "slow"), 1))
	require.FileExists(t, later)
}

func TestOnlyAbandonedPartsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	var parts []string
	for range 2 {
		part, err := mustOpenBackupDir(t, dir).createPart(io.Discard)
		require.NoError(t, err)
		require.NoError(t, part.Close())
		parts = append(parts, part.Name())
	}
	abandoned, running := parts[0], parts[1]
	similar := filepath.Join(dir, "synod-MINE-0123456789abcdef.part")
	require.NoError(t, os.WriteFile(similar, nil, 0o600))
	for _, path := range []string{abandoned, similar} {
		require.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(-2*abandonedPartAge)))
	}
	requireFiles(t, dir, running, similar, saveIn(t, dir, &fakeStore{revision: 2}))
}

func TestBackupReportsTheSizeOfOtherClustersBackups(t *testing.T) {
	dir, earlier := t.TempDir(), &fakeStore{cluster: 1, revision: 9}
	first, second := saveIn(t, dir, earlier), saveIn(t, dir, earlier)
	out, err := runBackup("--dir", dir, "--keep", "1", "--endpoint",
		(&fakeStore{cluster: 2, revision: 9}).serve(t))
	require.NoError(t, err)
	require.Contains(t, out, cli.FormatBytes(2*int64(len(earlier.backup()))))
	require.Contains(t, out, "reach back to")
	own, _, _ := strings.Cut(out, " holds ")
	requireFiles(t, dir, first, second, own)
}

func connectionTo(endpoint string) remote.Flags {
	return remote.Flags{Endpoints: remote.EndpointList{List: []string{endpoint}}}
}

func TestBackupToAStalledPipeEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	reader, writer := io.Pipe()
	defer reader.Close()
	go func() {
		_, _ = reader.Read(make([]byte, 1)) // the rest of this write stalls
		cancel()
	}()

	c := BackupCommand()
	c.SilenceUsage = true
	c.SetOut(writer)
	c.SetErr(io.Discard)
	c.SetArgs([]string{"-", "--endpoint", (&fakeStore{revision: 9}).serve(t)})
	require.ErrorIs(t, c.ExecuteContext(ctx), context.Canceled)
}

func TestBackupRefusesANameThatTheNodeBesideItWouldDelete(t *testing.T) {
	dir := t.TempDir()
	part, err := createPartFor(filepath.Join(dir, "next"))
	require.NoError(t, err, "no node uses the directory")
	require.NoError(t, part.Close())

	require.NoError(t, os.WriteFile(filepath.Join(dir, "DISK"), nil, 0o600))
	_, err = createPartFor(filepath.Join(dir, "next"))
	require.ErrorContains(t, err, "choose another name")
}
