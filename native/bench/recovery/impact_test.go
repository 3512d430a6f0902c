package main

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSlowStartsAreJudgedAgainstEtcd(t *testing.T) {
	failures := map[string]func(*tally){
		"Go client":    func(t *tally) { t.failed++ },
		"plain client": func(t *tally) { t.allEndpoints.failed.Add(1) },
		"plain watch":  func(t *tally) { t.allEndpoints.endedWatches.Add(1) },
	}
	for _, name := range []string{"restart-behind", "restart-cut-off"} {
		row := faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == name })]
		require.True(t, row.impact.goalCompares)
		for client, fail := range failures {
			var synod, etcd tally
			synod.allEndpoints.requests.Add(1000)
			fail(&synod)
			require.False(t, row.impact.goalMet(&synod, &etcd), "%s, %s", name, client)
			fail(&etcd)
			require.True(t, row.impact.goalMet(&synod, &etcd), "%s, %s", name, client)
		}
	}
}
