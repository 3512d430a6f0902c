package fuzz

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSlowDisksAreLimitedOnlyInLargeBusyClusters(t *testing.T) {
	const timeout Millis = 50
	slowest := func(servers, commands int) Millis {
		burst := Step{Text: "C1 sends" + strings.Repeat(" get(k)", commands)}
		plan := &Plan{Servers: servers, Steps: []Step{burst}}
		return (&planGenerator{plan: plan, electionTimeout: timeout}).slowestAffordableSync()
	}
	require.Less(t, slowest(9, 300), 2*timeout)
	require.GreaterOrEqual(t, slowest(9, 100), 4*timeout)
	require.GreaterOrEqual(t, slowest(5, 300), 4*timeout)
}
