package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

// listsWitnessDisk adds a configuration of all three servers that governs from a slot on.
func (r *checkedTrace) listsWitnessDisk(slot int64, disk uint32) *checkedTrace {
	rec := trace.New(trace.Configure, s1)
	rec.Slot = slot
	rec.Value = r.intern("S1 S2 S3")
	rec.WitnessDisk = disk
	return r.add(rec)
}

func TestWitnessCountsOnlyInSlotsThatListItsDisk(t *testing.T) {
	for wipes := range uint32(3) {
		r := newTrace(t)
		config := judgeConfig(&r.log)
		config.Witnesses = SetOf(s3)
		r.judge.Reset(config)
		for range wipes {
			r.note(s3, trace.Wiped, "")
		}
		r.listsWitnessDisk(10, 0).listsWitnessDisk(20, 1).listsWitnessDisk(30, 2)

		for slot, listed := range map[int64]uint32{1: 0, 10: 0, 19: 0, 20: 1, 29: 1, 30: 2} {
			r.acceptsIn(slot, s1, 1, "red").acceptsIn(slot, s3, 1, "red")
			_, chosen := r.chosenAt("red", slot)
			require.Equal(t, listed == wipes, chosen, "slot %d after %d wipes", slot, wipes)
		}
	}
}
