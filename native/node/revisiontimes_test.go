package node

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/status"
	"github.com/synodlab/synod/native/internal/revtime"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func periodOf(marks revtime.Marks, now time.Time, revision int64) revtime.Period {
	answer := revtime.Answer{Marks: marks, UnixMilli: now.UnixMilli()}
	source := revtime.Source{Answer: answer, Asked: now, Answered: now}
	return revtime.NewClock(source, func() []revtime.Source { return nil }).At(revision)
}

func TestNodeKnowsWhenItsRevisionsWereWritten(t *testing.T) {
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		written := map[int64]time.Time{}
		for i := range 40 {
			written[do(t, n.Node, put("k", fmt.Sprint(i))).Revision] = time.Now()
			time.Sleep(time.Duration(i*i) * 10 * time.Millisecond)
		}
		marks, now := n.RevisionTimes()
		for revision, at := range written {
			p := periodOf(marks, now, revision)
			require.WithinRange(t, at, p.Earliest, p.Latest)
			require.LessOrEqual(t, p.Latest.Sub(p.Earliest), 8*time.Second)
		}

		var writes atomic.Int64
		n.disk.FailCalls(func(c memfs.Call) bool {
			if strings.HasPrefix(c.File, datafile.Times) {
				writes.Add(1)
			}
			return false
		})
		time.Sleep(5 * time.Minute)
		require.Zero(t, writes.Load(), "an idle node writes nothing")
		do(t, n.Node, put("k", "last"))
		time.Sleep(time.Second)
		require.Positive(t, writes.Load())
	})
}

func TestTimesStayTrueWhenTheClockJumps(t *testing.T) {
	start := time.Unix(1_800_000_000, 0)
	const second = paxos.Time(time.Second)
	for _, jump := range []time.Duration{-time.Hour, time.Hour} {
		var times revisionTimes
		times.resume(revtime.Marks{{Revision: 1, Seen: 1000, Newest: 1050},
			{Revision: 2, Seen: 1055}, {Revision: 3, Seen: 1099}}, 3)
		for i := range paxos.Time(20) { // revision 3+i is written in second i
			wall := start.Add(time.Duration(i * second))
			if i >= 10 {
				wall = wall.Add(jump)
			}
			times.setClock(i*second, wall)
			times.add(i*second, status.NewestRevision{Revision: 3 + int64(i), At: i * second, Known: true})
		}

		now := start.Add(jump + time.Minute)
		before := periodOf(times.marks, now, 8)
		for _, reading := range []time.Duration{0, jump} {
			require.WithinRange(t, start.Add(5*time.Second+reading), before.Earliest, before.Latest)
		}
		require.Equal(t, start.Add(16*time.Second+jump), periodOf(times.marks, now, 18).Latest)
		require.Equal(t, revtime.Period{Earliest: time.Unix(1050, 0), Latest: time.Unix(1055, 0)},
			periodOf(times.marks, now, 2), "an earlier process did not use this clock")
	}
}
