package rsm

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
)

const changedReplay = "differ after a restart"

func (r memCluster) requireRefusedReplay(node int) {
	g, ctx := r.groups[node], r.t.Context()
	_, err := g.Do(ctx, []byte("0"))
	for _, err := range []error{err, g.Read(ctx, nil), g.ReadStale(ctx, nil), g.Snapshot(ctx),
		g.Backup(ctx, io.Discard)} {
		require.ErrorIs(r.t, err, base.ErrReplayChanged)
	}
	r.awaitTrouble(node, changedReplay)
}

func TestChangedReplayIsRefusedUntilTheRollback(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 1)
		r.run(wallet{version: version}, 1)
		r.do(1, "70")
		for range 2 {
			if r.run(wallet{version: version, fee: 5}, 1); version > 0 {
				r.requireRefusedReplay(1)
				continue
			}
			r.awaitTrouble(1, changedReplay)
			r.awaitServing(1)
		}
		r.run(wallet{version: version}, 1)
		require.Equal(t, "70", r.do(1, "0"))
		require.NotContains(t, r.healthMessages(1), changedReplay)
	})
}

func TestChangedReplayIsFoundAfterACrash(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{version: 1}, 1)
	r.do(1, "70")
	r.eventually(func() bool {
		b, _ := r.disks[1].Copy().Mount().ReadFile(peer.ResultsFile)
		return bytes.Contains(b, fmt.Appendf(nil, `"slot":%d,`, r.groups[1].Status().Applied))
	})
	r.crash(1)
	r.run(wallet{version: 1, fee: 5}, 1)
	r.requireRefusedReplay(1)
}

func TestNodeWithoutAUsableDigestServes(t *testing.T) {
	t.Parallel()
	for _, content := range [][]byte{nil, []byte("{")} {
		r := newMemCluster(t, 1)
		r.run(wallet{version: 1}, 1)
		r.do(1, "70")
		r.stop(1)
		r.disks[1].Replace(peer.ResultsFile, content)
		r.run(wallet{version: 1, fee: 5}, 1)
		require.Equal(t, "60", r.do(1, "0"))
	}
}

func TestFaultyDeployToAMajorityLeavesTheRightNodeInService(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	r.run(wallet{version: 1}, 1, 2, 3)
	r.do(1, "0")
	r.awaitSnapshot(1, 2, 3)
	r.do(1, "70")
	r.awaitServing(1, 2, 3)
	for node := 1; node <= 2; node++ {
		r.run(wallet{version: 1, fee: 5}, node)
		r.requireRefusedReplay(node)
		status, _ := r.health(node)
		require.Equal(t, http.StatusServiceUnavailable, status)
		r.awaitTrouble(3, fmt.Sprint("nodes ", node, " and 3 differ"))
	}
	for range 6 { // enough for a snapshot, which would make the wrong state permanent
		require.Equal(t, "70", r.do(3, paddedNumber(0)))
	}
	for node := 1; node <= 2; node++ {
		r.requireRefusedReplay(node)
		require.NotContains(t, r.healthMessages(node), "empty its data directory")
		r.run(wallet{version: 1}, node)
		require.NoError(t, r.groups[node].ReadStale(t.Context(), nil))
		r.awaitServing(node)
		require.Equal(t, "70", r.do(node, "0"))
	}
}
