package durable

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/wasm/durable/fields"
)

func TestSummaryReachesAnotherInstanceUnchanged(t *testing.T) {
	sent := summary{
		initial: fields.Digests{"owners": 1, "größe": 0},
		current: fields.Digests{"owners": 1 << 63, "größe": 7},
	}
	require.Equal(t, sent, decodeSummary(sent.encode()))
}
