package peer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

func TestNodeWithARecordJoinsButNeverBecomesAFounder(t *testing.T) {
	own, lost := paxos.DiskID{1}, paxos.DiskID{9}
	for name, c := range map[string]struct {
		missingData string
		founder     paxos.DiskID // the disk of node 1 in the genesis
		accepted    bool
	}{
		"a founder that missed the bootstrap": {"", own, true},
		"a replaced disk":                     {"mount it", lost, true},
		"a restored cluster":                  {"mount it", paxos.DiskID{}, true},
		"an empty cluster":                    {"mount it", own, false},
	} {
		peers := newTestPeers()
		peers.ownDiskID, peers.cfg.MissingData = own, c.missingData
		peers.cfg.Cluster = "test"
		peers.cfg.Limits = paxos.Limits{Window: 64, EntryBytes: 4096, WindowBytes: 64 << 10,
			BatchEntries: 16, BatchBytes: 8 << 10}
		g := paxos.Genesis{Name: peers.cfg.Cluster, Limits: peers.cfg.Limits, Prepare: 2, Accept: 2}
		g.Founders[3] = paxos.DiskID{3}
		g.Founders[1], g.Founders[2] = c.founder, paxos.DiskID{2}
		in, err := frame.Decode(frame.AppendGenesis(nil, frame.TagOf(g.ID()), &g))
		require.NoError(t, err)
		bootstrap := NewBootstrap(base.Context{Config: peers.cfg, Core: peers.core,
			Counters: new(base.Counters)}, peers, nil)
		require.Equal(t, c.accepted, bootstrap.OnGenesis(&in) != nil, name)
	}
}
