package fuzz

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTwoMachinesAndAWitnessAreSafeAndRecover(t *testing.T) {
	r := NewRunner()
	for seed := range uint64(200) {
		o := r.Run(Draw(seed, Shape{Witness: true}), false)
		require.Nil(t, o.Failure, "synod fuzz --witness --seed %d", seed)
	}
}

func TestSeedsWithRareWitnessCasesPass(t *testing.T) {
	for name, seed := range map[string]uint64{
		"replies to repeated Prepares fill a slow link":    1798305223000560,
		"a leader renews a lease that it cannot get":       1798305505001051,
		"a new member follows a ballot above its leader's": 1798305872000894,
		"retransmitted Accepts fill a slow link":           1798311629004498,
		"a candidate fetches an entry":                     1798311629006378,
		"a client repeats a command that was decided":      1798312687042210,
		"a client sends a read after the last fault":       1798312687009144,
		"a paused witness crashes after several syncs":     1798312687031920,
		"a witness crashes between two replies":            1798313727035562,
		"both replicas fetch from the witness":             1798312687032442,
		"a full peer does not vote in the first open slot": 1798312687056252,
		"large commands exceed the storage of the witness": 1798312687064516,
	} {
		assert.Nil(t, NewRunner().Run(Draw(seed, Shape{Witness: true}), false).Failure, name)
	}
}
