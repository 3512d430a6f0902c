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

// This seed has a link of 81 kbit/s. If the witness's replies to repeated Prepare messages filled
// it, its votes would arrive only after the new leader had given up.
func TestRepliesOfAWitnessDoNotFillASlowLink(t *testing.T) {
	require.Nil(t, NewRunner().Run(Draw(1798305223000560, Shape{Witness: true}), false).Failure)
}

// A cluster with a witness never holds a lease, and renewing one would keep the witness busy.
func TestALeaderWithAWitnessDoesNotRenewALease(t *testing.T) {
	require.Nil(t, NewRunner().Run(Draw(1798305505001051, Shape{Witness: true}), false).Failure)
}

// In this seed, a new member has followed a higher ballot than the one that the next leader uses.
func TestANewMemberEndsUpWithALeader(t *testing.T) {
	require.Nil(t, NewRunner().Run(Draw(1798305872000894, Shape{Witness: true}), false).Failure)
}
