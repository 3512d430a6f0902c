package tests

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/lab"
)

// minRecordedSlots is the number of chosen slots that a recording needs to be useful for the test.
const minRecordedSlots = 30

// replayRecording replays a recording, which may be incomplete. It returns the slot up to which the
// replayed node knows every slot to be chosen, or 0 on an error.
func replayRecording(name string) paxos.Slot {
	f, err := os.Open(name)
	if err != nil {
		return 0
	}
	defer f.Close()
	p, err := lab.PlayBack(f)
	if err != nil || p.Replica() == nil {
		return 0
	}
	return p.Replica().Prefix()
}

// recordCluster runs a cluster with --record, kills and restarts its leader, and returns the
// recordings.
func recordCluster(t *testing.T) (files []string) {
	c := newProcessCluster(t)
	for i := range c.addrs {
		files = append(files, filepath.Join(c.dir, fmt.Sprintf("%d.transcript", i+1)))
		c.start(i+1, "--record", files[i])
	}
	leader := c.leader()
	client := c.client(leader%clusterSize + 1)
	puts := func(count int) {
		for i := range count {
			put(t, client, fmt.Sprint("k", i), strings.Repeat("v", 100*i))
		}
	}
	puts(50)
	c.eventually("the recording to be written, as it is each second", func() bool {
		return replayRecording(files[leader-1]) > minRecordedSlots
	})
	c.kill(leader)
	c.leader()
	puts(20)
	c.start(leader, "--record", files[leader-1])
	files = append(files, files[leader-1]+".2")
	puts(20)
	c.eventually("the other recordings to be written", func() bool {
		return replayRecording(files[len(files)-1]) > minRecordedSlots
	})
	for i := range c.addrs {
		require.NoError(t, c.stop(i+1))
	}
	return files
}

// TestReplayOfARecordedRunIsDeterministic replays the recordings of three real processes, one of
// which was killed and restarted from its log. Each replay must be deterministic, and must make the
// progress that the node made (B-32).
func TestReplayOfARecordedRunIsDeterministic(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	files := recordCluster(t)
	seen := map[string]bool{}
	for _, file := range files {
		first, log, code := run(t, "replay", file)
		require.Zero(t, code, log)
		var hash string
		var events, drains uint64
		_, err := fmt.Sscanf(first, "%s %d events, %d drains", &hash, &events, &drains)
		require.NoError(t, err, first)
		require.Greater(t, drains, uint64(20), first)
		require.NotContains(t, first, "another version")
		seen[hash] = true
		second, _, _ := run(t, "replay", file)
		require.Equal(t, first, second)
		require.Greater(t, replayRecording(file), paxos.Slot(minRecordedSlots))
	}
	require.Len(t, seen, len(files), "every run is another")
}

// TestRecordingFromTheOldestSupportedReleaseIsReplayed replays a recording made by the oldest
// supported release.
func TestRecordingFromTheOldestSupportedReleaseIsReplayed(t *testing.T) {
	t.Parallel()
	packed, err := os.Open("../../node/testdata/released/recording.gz")
	require.NoError(t, err)
	defer packed.Close()
	r, err := gzip.NewReader(packed)
	require.NoError(t, err)
	b, err := io.ReadAll(r)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "recording")
	require.NoError(t, os.WriteFile(file, b, 0o600))
	require.Equal(t, "da0da33837a6ab42 1766 events, 1072 drains", replayOld(t, file))
}

// oneStepRecording returns a recording of one step of a new replica, labeled as made by the given
// program version. "" stands for a version too old to record its name. If diverges is set, the
// recorded output is corrupted.
func oneStepRecording(t *testing.T, program string, diverges bool) *paxos.Excerpt {
	c := paxos.Config{Genesis: paxos.Genesis{Name: "test", Limits: paxos.OneSlot(8)}, Node: 1,
		Disk: paxos.DiskID{1}, Life: 1, Election: 1000, Beat: 100}
	c.Genesis.Founders[1] = c.Disk
	r, err := paxos.Open(&c)
	require.NoError(t, err)
	r.Start(1)
	var x paxos.Excerpt
	if program != "" {
		x.Origin(program)
	}
	x.Resume(r, 1)
	x.Drain(r.Drain())
	if diverges {
		x.Transcript[len(x.Transcript)-1]++
	}
	return &x
}

func TestReplayMismatchIsNotCalledABugIfVersionsDiffer(t *testing.T) {
	t.Parallel()
	const other, blame = "another version", "computed wrongly"
	own := version.Get().Build()
	join := func(a, b *paxos.Excerpt) *paxos.Excerpt {
		a.Transcript = append(a.Transcript, b.Transcript...)
		return a
	}
	refusing := func(x *paxos.Excerpt) *paxos.Excerpt {
		x.Installed(&paxos.Record{Kind: paxos.Promised, LSN: 1, Ballot: paxos.NewBallot(1, 1, 1)})
		return x
	}
	otherBehavior := oneStepRecording(t, own, false)
	otherBehavior.Transcript[5]++
	for name, c := range map[string]struct {
		file  *paxos.Excerpt
		code  int
		words []string
	}{
		"own":            {oneStepRecording(t, own, false), 0, nil},
		"own, diverging": {oneStepRecording(t, own, true), cli.ExitUnmet, []string{blame}},
		"own, refused":   {refusing(oneStepRecording(t, own, false)), cli.ExitBad, nil},
		"named":          {oneStepRecording(t, "v9.9.9", false), 0, []string{other, "v9.9.9"}},
		"named, diverging": {oneStepRecording(t, "v9.9.9", true), cli.ExitUnmet,
			[]string{other, "v9.9.9"}},
		"unnamed": {oneStepRecording(t, "", false), 0, []string{other, "older"}},
		"unnamed, diverging": {oneStepRecording(t, "", true), cli.ExitUnmet,
			[]string{other, "older"}},
		"another behavior": {otherBehavior, 0, []string{other}},
		"upgraded": {join(oneStepRecording(t, "", false), oneStepRecording(t, own, true)),
			cli.ExitUnmet, []string{"Part", other, "older", blame}},
		"downgraded": {join(oneStepRecording(t, own, false), oneStepRecording(t, "", true)),
			cli.ExitUnmet, []string{"Part", other, "older"}},
		"refused, then upgraded": {
			join(refusing(oneStepRecording(t, "", false)), oneStepRecording(t, own, true)),
			cli.ExitUnmet, []string{"cannot follow", "Part", other, "older", blame}},
	} {
		file := filepath.Join(t.TempDir(), "inputs")
		require.NoError(t, os.WriteFile(file, c.file.Transcript, 0o600))
		out, log, code := run(t, "replay", file)
		require.Equal(t, c.code, code, "%s: %s", name, out+log)
		for _, word := range []string{other, blame, "v9.9.9", "older", "Part", "cannot follow"} {
			require.Equal(t, slices.Contains(c.words, word), strings.Contains(out+log, word),
				"%s: %q in %s", name, word, out+log)
		}
	}
}

func TestReplayRefusesAnInvalidRecording(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	empty, garbage := filepath.Join(dir, "empty"), filepath.Join(dir, "garbage")
	require.NoError(t, os.WriteFile(empty, nil, 0o600))
	require.NoError(t, os.WriteFile(garbage, bytes.Repeat([]byte{7, 0, 0, 0, 0}, 100), 0o600))
	for _, file := range []string{empty, garbage, filepath.Join(dir, "missing"), dir} {
		_, log, code := run(t, "replay", file)
		require.Equal(t, cli.ExitBad, code)
		require.NotEmpty(t, log)
	}
}
