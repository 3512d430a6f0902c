package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// The store gets one revision in each minute of running time.
func TestRestartsNeitherPostponeNorHastenCompaction(t *testing.T) {
	const minute = paxos.Time(time.Minute)
	for _, test := range []struct{ keep, uptime int64 }{{60, 2}, {1440, 3}, {1440, 1000},
		{14400, 700}} {
		var ages []revisionAge
		var revision, compacted int64
		for revision < 3*test.keep {
			s := newCompactionSchedule(&Config{KeepFor: time.Duration(test.keep) * time.Minute}, 0)
			s.resume(0, ages, revision)
			for i := range paxos.Time(test.uptime) {
				revision++
				compacted = max(compacted, s.dueRevision(i*minute, revision, i > 0))
				require.LessOrEqual(t, compacted, max(revision-test.keep, 0))
				require.Less(t, revision-compacted, test.keep+test.keep/100+70)
			}
			ages = s.ages(paxos.Time(test.uptime) * minute)
			require.LessOrEqual(t, len(ages), maxSavedAges+3)
		}
	}
}

func TestSavedAgesDoNotApplyToNewRevisionsOrALongerRetention(t *testing.T) {
	for keep, want := range map[time.Duration]int64{time.Hour: 7, 2 * time.Hour: 0} {
		s := newCompactionSchedule(&Config{KeepFor: keep}, 0)
		s.resume(0, []revisionAge{{100, int64(time.Hour)}}, 7)
		require.Equal(t, want, s.dueRevision(1, 200, true))
	}
}

func TestNodeSavesAgesAndTrustsOnlyItsOwnFile(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.KeepFor = time.Hour })
	c.startAll()
	revision := do(t, c.nodes[1], put("k", "v")).Revision
	disk, name := c.nodes[1].engine.Roster().OwnHello().Disk, filepath.Join(c.dir(1), "HISTORY")
	saved := func() []revisionAge {
		b, _ := os.ReadFile(name)
		ages, _ := storage.DecodeFacts[[]revisionAge](disk, b)
		return ages
	}
	c.eventually("the file", func() bool { return len(saved()) > 0 })
	before := saved()[0].Nanos
	c.stop(1)
	require.Greater(t, saved()[0].Nanos, before)

	old := []revisionAge{{revision, int64(time.Hour)}}
	for _, b := range [][]byte{nil, []byte("{"), storage.EncodeFacts([16]byte{1}, old)} {
		require.NoError(t, os.WriteFile(name, b, 0o600))
		c.start(1)
		c.awaitLog(1, "file=HISTORY")
		do(t, c.nodes[1], put("k", "v"))
		require.Less(t, c.nodes[1].Stats().CompactRevision, revision)
		c.stop(1)
	}
	require.NoError(t, os.WriteFile(name, storage.EncodeFacts(disk, old), 0o600))
	c.start(1)
	c.eventually("a compaction", func() bool {
		return c.nodes[1].Stats().CompactRevision == revision
	})
}
