package node

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/wire"
)

// orderLosingEnv counts the orders to campaign that its node receives, and drops the first ones.
type orderLosingEnv struct {
	base.Env
	drops  int64
	orders atomic.Int64
}

func (e *orderLosingEnv) NewNetwork(c wire.Config) (base.Network, error) {
	receive := c.Receive
	c.Receive = func(from uint8, life uint16, b []byte) {
		if !isOrderToCampaign(b) || e.orders.Add(1) > e.drops {
			receive(from, life, b)
		}
	}
	return e.Env.NewNetwork(c)
}

func isOrderToCampaign(b []byte) bool {
	const campaignNow = 1 << 2 // see peerStatus in package paxos
	f, err := frame.Decode(b)
	if err != nil || f.Kind != frame.Message {
		return false
	}
	var m paxos.Message
	_, err = paxos.DecodeMessage(f.Body, &m, nil)
	return err == nil && m.Kind == paxos.Beat && m.Round&campaignNow != 0
}

// clusterLosingOrders starts a cluster whose node 3 uses env, and never campaigns by itself.
func clusterLosingOrders(t *testing.T, env *orderLosingEnv) *cluster {
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.Beat, cfg.Election = 50*time.Millisecond, 6*time.Second
		if cfg.Node == 3 {
			cfg.Election = timeout
			base.SetOverride(cfg, func(c *base.Config) {
				defaults := *c
				require.NoError(t, defaults.Fill())
				env.Env, c.Env = defaults.Env, env
			})
		}
	})
	c.startAll()
	for _, n := range c.nodes {
		do(t, n, put("a", "1"))
	}
	return c
}

func TestLeadershipTransferSurvivesALostOrder(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, forwarded := range []bool{false, true} {
		env := &orderLosingEnv{drops: 1}
		c := clusterLosingOrders(t, env)
		by := c.leader()
		if forwarded {
			by = 3
		}
		c.changeMembers(by, Change{Op: Lead, Node: 3})
		require.EqualValues(t, 2, env.orders.Load())
	}
}

func TestHopelessLeadershipTransferCausesAtMostTwoElections(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	env := &orderLosingEnv{drops: 100}
	c := clusterLosingOrders(t, env)
	_, err := c.nodes[c.leader()].Change(t.Context(),
		Change{Op: Lead, Node: 3, Wait: 8 * time.Second})
	require.Error(t, err)
	require.LessOrEqual(t, env.orders.Load(), int64(2))
}
