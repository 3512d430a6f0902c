package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/core/trace"
)

// releasedFile returns the path of a file that a release wrote. testdata/README.md describes them.
func releasedFile(commit, name string) string { return filepath.Join("testdata", commit, name) }

// releasedReport describes the files of a release as that release did.
type releasedReport struct {
	Revision int64          // of the store in nodes.tar.gz
	Hash     uint32         // of the store at Revision
	Events   map[string]int // the number of events in each recording
}

// releasedCluster returns a cluster, not yet started, on copies of a release's data directories.
func releasedCluster(t *testing.T, commit string) *processCluster {
	c := newProcessCluster(t)
	testenv.Unpack(t, releasedFile(commit, "nodes.tar.gz"), c.dir)
	return c
}

func TestDataDirectoriesOfEarlierReleasesPassVerificationAndAreServed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, "0.2", func(t *testing.T, commit string) {
		c := releasedCluster(t, commit)
		report := testenv.ReadJSON[releasedReport](t, releasedFile(commit, "report.json"))
		for n := 1; n <= clusterSize; n++ {
			out, log, code := run(t, "disk", "verify", c.dataDir(n))
			require.Zero(t, code, out+log)
		}
		c.startAll()
		for n := 1; n <= clusterSize; n++ {
			client := c.client(n)
			var got *clientv3.GetResponse
			retry(t, func(ctx context.Context) (err error) {
				got, err = client.Get(ctx, "", clientv3.WithPrefix())
				return err
			})
			values := map[string]string{}
			for _, kv := range got.Kvs {
				values[string(kv.Key)] = string(kv.Value)
			}
			require.Equal(t, map[string]string{"first": "1", "leased": "2", "last": "3"}, values)
			hash, err := client.HashKV(t.Context(), c.addrs[n-1].client, report.Revision)
			require.NoError(t, err)
			require.Equal(t, report.Hash, hash.Hash, "the hash that the release reported")
			leases, err := client.Leases(t.Context())
			require.NoError(t, err)
			require.Len(t, leases.Leases, 1)
			users, err := client.UserList(t.Context())
			require.NoError(t, err)
			require.Equal(t, []string{"root"}, users.Users)
		}
		put(t, c.client(), "new", "4")
	})
}

func TestRecordingsOfEarlierReleasesHaveAllTheirEvents(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.2", func(t *testing.T, commit string) {
		report := testenv.ReadJSON[releasedReport](t, releasedFile(commit, "report.json"))
		for name, events := range report.Events {
			require.Contains(t, replayOld(t, releasedFile(commit, name)),
				fmt.Sprintf(" %d events, ", events))
		}
	})
}

func TestScenarioAndTraceLinksOfEarlierReleasesStillOpen(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.2", func(t *testing.T, commit string) {
		for l := range strings.FieldsSeq(readDocument(t, releasedFile(commit, "links.txt"))) {
			out, log, code := run(t, "run", l)
			require.Zero(t, code, out+log)
			require.NotContains(t, log, "differs from the one in the link")
		}
		l := readDocument(t, releasedFile(commit, "trace-link.txt"))
		lines, err := link.Decode(strings.Replace(l, "#t=", "#s=", 1))
		require.NoError(t, err)
		r := trace.NewReader()
		r.Take([]byte(lines))
		r.Merge(0)
		require.Zero(t, r.Skipped)
		require.NotEmpty(t, r.Log.Records)
	})
}

func TestPinReleaseWritesScenarioURLFixtures(t *testing.T) {
	commit, links := testenv.Pinning(t), ""
	for _, id := range []string{"K-15", "B-34", "B-44"} {
		// With its hash, the link lets every later release check that it shows the same run.
		var verdict struct {
			TraceHash string `json:"trace_hash"`
		}
		require.NoError(t, json.Unmarshal([]byte(outputOf(t, "", "run", "--json", id)), &verdict))
		l, err := link.Parse(outputOf(t, "", "link", id))
		require.NoError(t, err)
		l.View.Hash = verdict.TraceHash[:8]
		links += l.String() + "\n"
	}
	testenv.WriteFile(t, releasedFile(commit, "links.txt"), []byte(links))
}

func TestPinReleaseWritesDataDirectoryAndRecordingFixtures(t *testing.T) {
	commit := testenv.Pinning(t)
	// Unlike the test binary, this program knows its commit, and names it in its recordings.
	program := os.Getenv("SYNOD_COMMAND")
	newCluster := func() *processCluster {
		c := newProcessCluster(t, "--snapshot-mib", "1", "--flight-mib", "1",
			"--max-request-bytes", "4MiB")
		c.programs = [clusterSize]string{program, program, program}
		return c
	}
	report := releasedReport{Events: map[string]int{}}
	for name, file := range recordIncident(t, newCluster(), commit) {
		var hash string
		var events int
		out := outputOf(t, program, "replay", file)
		_, err := fmt.Sscanf(out, "%s %d events", &hash, &events)
		require.NoError(t, err)
		report.Events[name] = events
		testenv.WriteFile(t, releasedFile(commit, name), testenv.ReadFile(t, file))
	}
	c := newCluster()
	report.Revision, report.Hash = fillAndKill(t, c)
	testenv.Pack(t, releasedFile(commit, "nodes.tar.gz"), c.dir)
	testenv.WriteJSON(t, releasedFile(commit, "report.json"), report)
	// The test that pins the damaged node has run, because its file comes first.
	testenv.WriteJSON(t, releasedFile(commit, "replays.json"), replayAll(t, commit))
}

// recordIncident kills and restarts the leader of a new cluster, and pins the link to the trace. It
// returns the paths of that node's recordings, by the names under which they are pinned.
func recordIncident(t *testing.T, c *processCluster, commit string) map[string]string {
	recording := func(n int) string { return filepath.Join(c.dir, fmt.Sprint("recording", n)) }
	for n := 1; n <= clusterSize; n++ {
		c.start(n, "--record", recording(n))
	}
	put(t, c.client(), "before", "1")
	leader := c.leader()
	c.eventually("the recording to be flushed", func() bool {
		return len(testenv.ReadFile(t, recording(leader))) > 4000
	})
	c.kill(leader)
	c.start(leader)
	put(t, c.client(leader), "after", "2")
	for n := 1; n <= clusterSize; n++ {
		require.NoError(t, c.stop(n))
	}
	r, _ := runTrace(t, 0, c.dataDir(1), c.dataDir(2), c.dataDir(3))
	testenv.WriteFile(t, releasedFile(commit, "trace-link.txt"), []byte(r.Link+"\n"))
	return map[string]string{
		"recording": recording(leader), "incident.inputs": r.Nodes[leader-1].Inputs,
	}
}

// fillAndKill writes the data that the tests expect to a new cluster, and kills its nodes. It
// returns the revision and the hash of the store.
func fillAndKill(t *testing.T, c *processCluster) (revision int64, hash uint32) {
	c.startAll()
	client, ctx := c.client(1), t.Context()
	put(t, client, "first", "1")
	lease, err := client.Grant(ctx, 1_000_000)
	require.NoError(t, err)
	_, err = client.Put(ctx, "leased", "2", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	_, err = client.UserAdd(ctx, "root", "password")
	require.NoError(t, err)
	// These writes need feature level 4, and fill more than one segment of the log.
	for range 6 {
		put(t, client, "large", strings.Repeat("v", 1800<<10))
		deleted, err := client.Delete(ctx, "large")
		require.NoError(t, err)
		_, err = client.Compact(ctx, deleted.Header.Revision, clientv3.WithCompactPhysical())
		require.NoError(t, err)
	}
	// Node 3 loses its disk, so it installs a snapshot and votes in a new configuration.
	c.member(1, "lead", "1")
	c.kill(3)
	require.NoError(t, os.RemoveAll(c.dataDir(3)))
	c.start(3)
	c.member(1, "replace", "3", "--wait", waitLimit.String())
	put(t, c.client(3), "first", "1") // returns once node 3 has caught up
	c.eventually("node 3 to write its flight recorder files", func() bool {
		inputs, _ := filepath.Glob(filepath.Join(c.dataDir(3), "flight-*.inputs"))
		return len(inputs) > 0
	})
	last, err := client.Put(ctx, "last", "3")
	require.NoError(t, err)
	hashed, err := client.HashKV(ctx, c.addrs[0].client, last.Header.Revision)
	require.NoError(t, err)
	for n := 1; n <= clusterSize; n++ {
		c.kill(n)
	}
	return last.Header.Revision, hashed.Hash
}
