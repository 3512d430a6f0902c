package fuzz

import (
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
