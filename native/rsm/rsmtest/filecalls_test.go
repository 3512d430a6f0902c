package rsmtest_test

import (
	"testing"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim/calltest"
	"github.com/synodlab/synod/native/rsm/rsmtest"
)

// failFileCalls leaves out the directories that differ only in their logs, which the store covers.
func failFileCalls(t *testing.T, activities string, choose calltest.Selection) {
	scenarios := `^(single|single-snapshots|snapshots|sender)/` + activities
	t.Run("in memory", func(t *testing.T) {
		open := func(string) (*tally, error) { return tallyWithBug("")(), nil }
		calltest.Run(t, rsmtest.Scripted(open, randomCommand), scenarios, choose)
	})
	t.Run("on disk", func(t *testing.T) {
		calltest.Run(t, rsmtest.Scripted(diskTallyWithBug(""), randomCommand, (*diskTally).state),
			scenarios, choose)
	})
}

func TestSampleOfFailedFileCallsLosesNothing(t *testing.T) {
	testenv.Slow(t)
	failFileCalls(t, "(repair-own|install)", calltest.Sample)
}

func TestEveryFailedFileCallLosesNothing(t *testing.T) {
	testenv.Soak(t)
	failFileCalls(t, "", calltest.All)
}
