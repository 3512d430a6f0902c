package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func TestScrubberRestsLongerIfAPeerHasACopy(t *testing.T) {
	for name, c := range map[string]struct {
		alone        bool
		singleCopies paxos.Slot
		passesADay   int
	}{
		"with peers":            {passesADay: 4},
		"alone":                 {alone: true, passesADay: 24},
		"with only the witness": {singleCopies: 1, passesADay: 24},
	} {
		cfg := &base.Config{Dir: "unused", Cluster: "test", Node: 1, Codec: testCodec{},
			Files: memfs.New(1 << 20).Mount(), SegmentBytes: 256 << 10,
			Peers: map[paxos.NodeID]string{1: placeholderPeerAddress},
			Limits: paxos.Limits{Window: 64, EntryBytes: 4096, WindowBytes: 64 << 10,
				BatchEntries: 16, BatchBytes: 8 << 10}}
		require.NoError(t, cfg.Fill())
		s, err := Open(base.NewContext(cfg), nil, nil)
		require.NoError(t, err)
		require.NoError(t, s.Log.Replay(nil, nil))
		s.HasOnlyCopy = func() bool { return c.alone }
		s.SingleCopies = func() paxos.Slot { return c.singleCopies }

		var passes []time.Duration
		for now := time.Duration(0); now < 24*time.Hour; now += 5 * time.Second {
			s.loopTurn.Now = paxos.Time(now)
			s.scrubber.startIfDue()
			if s.scrubber.readJob.Running() && s.scrubber.beginsPass {
				passes = append(passes, now)
			}
			require.NoError(t, s.loopTurn.RunStarted())
		}
		require.Len(t, passes, c.passesADay, name)
		require.Equal(t, 10*time.Second, passes[0])
		require.NoError(t, s.Log.Close())
	}
}
