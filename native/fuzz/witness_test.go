package fuzz

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTwoMachinesAndAWitnessAreSafeAndRecover(t *testing.T) {
	r := NewRunner()
	for seed := range uint64(200) {
		o := r.Run(Draw(seed, Shape{Witness: true}), false)
		require.Nil(t, o.Failure, "synod fuzz --witness --seed %d", seed)
	}
}
