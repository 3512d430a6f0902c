package protocols_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/protocols"
)

func TestOnlyTwoProtocolsAreLabeledAsTheProductionCore(t *testing.T) {
	names := map[string][]string{}
	for _, p := range protocols.All {
		label, _ := p.Code(nil)
		names[label] = append(names[label], p.Name)
	}
	require.Equal(t, []string{"paxos", "multi-paxos"}, names["production core"])
	require.Len(t, names["teaching model"], len(protocols.All)-2)
}

func TestCodeNamesOlderElectionRules(t *testing.T) {
	explain := func(o protocols.Options) string {
		_, explanation := protocols.Find("multi-paxos").Code(o)
		return explanation
	}
	require.NotContains(t, explain(nil), "older")
	require.NotContains(t, explain(nil), "damaged")
	require.Contains(t, explain(protocols.Options{"rules": {"0"}}), "0.3")
	require.Contains(t, explain(protocols.Options{"defaults": {"0.12"}}), "0.3")
	require.Contains(t, explain(protocols.Options{"damage": {"stop"}}), "stays down")
	require.Contains(t, explain(protocols.Options{"rules": {"1"}}), "0.4")
	require.Contains(t, explain(protocols.Options{"rules": {"2"}, "older": {"S1"}}), "0.3")
	require.NotContains(t, explain(protocols.Options{"rules": {"2"}, "older": {"none"}}), "older")
}

func TestCodeDoesNotClaimThatANodeRunsTheLearner(t *testing.T) {
	_, explanation := protocols.Find("paxos").Code(nil)
	claim, exception, _ := strings.Cut(explanation, ". ")
	require.NotContains(t, claim, "learner")
	require.Contains(t, exception, "learner")
}
