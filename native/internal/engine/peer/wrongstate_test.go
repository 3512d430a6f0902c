package peer

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

func TestPeerThatReportsAChangedReplayOutvotesNobody(t *testing.T) {
	p := newTestPeers()
	k := &HashChecker{cfg: p.cfg, core: p.core, peers: p,
		voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	k.Executed(5, 1)
	for id := paxos.NodeID(2); id <= 3; id++ {
		k.OnStateReport(id, &frame.StateReport{Process: 7, Slot: 5, Hash: 2})
	}
	require.True(t, k.Wrong().Has(1))

	k.OnStateReport(3, &frame.StateReport{Process: 7, Hash: frame.SuspectHash})
	require.Zero(t, k.Wrong())
}

func TestStoredVerdictOfVersion2KeepsItsMeaning(t *testing.T) {
	const stored = `{"version":2,"slot":9,"majority":12,"confirmed":true,` +
		`"result":{"slot":5,"digest":7,"chosen":10}}`
	for digest, replaced := range map[uint32]bool{7: false, 8: true} {
		var v verdict
		require.NoError(t, json.Unmarshal([]byte(stored), &v.verdictFileContent))
		results := newTestResults(1)
		results.Executed(5, digest)
		v.onExecuted(5, results)
		v.onRestored(10)
		require.Equal(t, replaced, v.resultReplaced)
		v.onRestored(11)
		require.True(t, v.resultReplaced)
	}
}
