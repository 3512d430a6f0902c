package protocols_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/protocols"
)

// With the empty Q3 of Karp's slides, node 0 would take its own v_a as the result.
func TestNodeWithAStaleVoteLearnsTheValueThatQ3Carries(t *testing.T) {
	requireClean(t, `protocol paxos numbers=karp
servers 0..2
words karp
schedule by-hand
0 proposes a
deliver Q1 0 -> 1
deliver R1 1 -> 0
1 proposes b
deliver Q1 1 -> 2
deliver R1 2 -> 1
deliver Q2 1 -> 2
deliver R2 2 -> 1
deliver Q3 1 -> 0
expect 0.v_a = a
expect 0.value = b
expect agree
`)
}

func TestEveryNotationShowsTheValueOfAChosenMessage(t *testing.T) {
	for _, p := range protocols.All {
		for _, k := range p.Kinds {
			if k.Name != "chosen" {
				continue
			}
			for i, notation := range protocols.Vocabularies {
				require.Contains(t, k.Label(i), "v", "%s, %s", p.Name, notation)
			}
		}
	}
}
