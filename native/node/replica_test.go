package node

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
)

// startWithReplica starts a voter and its replica, node 2, and waits until that is recorded.
func startWithReplica(t *testing.T, change func(*Config)) *cluster {
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Replica = cfg.Node == 2
		change(cfg)
	})
	c.startAll()
	c.leader()
	c.peers[2] = testenv.FreeAddress(t)
	c.start(2)
	c.eventually("the replica", func() bool {
		isRecord := func(p Plan) bool { return p.Kind == Replica }
		return slices.ContainsFunc(c.nodes[2].Plans(), isRecord) && c.nodes[2].CaughtUp()
	})
	return c
}

func TestReplicaBlocksNoFeatureLevel(t *testing.T) {
	t.Parallel()
	const next = kv.Level + 1
	c := startWithReplica(t, func(cfg *Config) {
		if !cfg.Replica {
			cfg.maxFeatureLevel = next
		}
	})
	c.stop(2) // a learner would block the level for another minute

	var err error
	c.eventually("a leader", func() bool {
		err = c.nodes[1].engine.UseLevel(t.Context(), next)
		return !errors.Is(err, ErrNoLeader)
	})
	require.NoError(t, err)
}

func TestReplicaWithASmallQuotaStopsOnlyItsOwnClients(t *testing.T) {
	t.Parallel()
	c := startWithReplica(t, func(cfg *Config) {
		if cfg.Replica {
			cfg.QuotaBytes = 1000
		}
	})
	large := put("k", string(make([]byte, 2000)))

	b, err := c.nodes[2].Do(t.Context(), large)
	require.NoError(t, err)
	var refusal kv.Response
	require.NoError(t, kv.DecodeResponse(b, &refusal))
	require.Equal(t, kv.NoSpace, refusal.Code)

	do(t, c.nodes[1], large)
	require.Zero(t, c.nodes[1].Stats().Alarms)
}
