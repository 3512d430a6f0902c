package fuzz

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
)

func TestTwoReplicasAndAWitnessAreSafeAndRecover(t *testing.T) {
	testenv.Slow(t)
	r := NewRunner()
	for seed := range uint64(200) {
		o := r.Run(Draw(seed, Shape{Witness: true}), false)
		require.Nil(t, o.Failure, "synod fuzz --witness --seed %d", seed)
	}
}

// The recovery check relies on such a witness while a replica stays down.
func TestUnlimitedWitnessBytesExceedsTheLargestWorkload(t *testing.T) {
	keep, err := strconv.Atoi(unlimitedWitnessBytes)
	require.NoError(t, err)
	const commands = 500 // more than any plan sends
	require.Greater(t, keep, commands*scenario.MaxCommandBytes)
}
