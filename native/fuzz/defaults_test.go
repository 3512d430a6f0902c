package fuzz

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryModeRunsTheReplicaAsANodeDoes(t *testing.T) {
	for seed := range uint64(200) {
		adversary, _ := randomClusterAndStrategy(seed, Shape{Adversary: true})
		plans := []*Plan{Draw(seed, Shape{}), Draw(seed, Shape{Witness: true}), adversary,
			searchPlan(seed)}
		for _, p := range plans {
			require.NotRegexp(t, ` (rules|older|damage|repair|defaults)=`, p.Protocol)
		}
	}
}

func TestPlansWithEarlierRulesHaveNoSuspicions(t *testing.T) {
	for seed := range uint64(50) {
		p := Draw(seed, Shape{Protocol: Shipping + " defaults=0.12"})
		require.NotContains(t, p.Text(), "suspects")
	}
}

func TestSwarmReachesTheWatchdog(t *testing.T) {
	r := NewRunner()
	for seed := range uint64(100) {
		// The swarm has no step that causes a doubt, so each one comes from a watchdog.
		if r.Run(Draw(seed, Shape{}), false).Faults[Doubts] > 0 {
			return
		}
	}
	t.Fatal("no follower has doubted its leader")
}

func TestAdversaryMakesFollowersDoubt(t *testing.T) {
	r := NewRunner()
	for seed := range uint64(100) {
		p, outcome := r.runAdversary(seed, Shape{Adversary: true}, false)
		if outcome.Faults[Doubts] > 0 && strings.Contains(p.Text(), " of silence") {
			return
		}
	}
	t.Fatal("no follower has doubted its leader")
}
