package rsm

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
)

func TestWrongNodeReturnsTheResultsOfASoundPeer(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 3)
		r.foundWallets(version)
		r.run(wallet{version: version, fee: 5}, 1, 2)
		require.Equal(t, "71", r.do(1, "1"))
		require.Equal(t, "72", r.do(2, "1"))

		r.stop(3)
		r.eventually(func() bool { return r.groups[1].engine.SoundPeers() == 0 })
		_, err := r.groups[1].Do(t.Context(), []byte("1"))
		require.ErrorIs(t, err, base.ErrReplayChanged)
	})
}

func TestWrongNodeCopiesASoundBackupAndNamesASoundReader(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	r.foundWallets(0)
	// Node 2 goes first. Node 1 would otherwise take it for sound until its next report.
	r.run(wallet{fee: 5}, 2, 1)
	require.Equal(t, "70", r.do(1, "0"))
	balanceIn := func(file string) string {
		in, err := backup.NewReader(strings.NewReader(file))
		require.NoError(t, err)
		state, err := io.ReadAll(in)
		require.NoError(t, err)
		return string(state[len(state)-2:])
	}

	var file strings.Builder
	require.NoError(t, r.groups[1].Backup(t.Context(), &file))
	require.Equal(t, "70", balanceIn(file.String()))

	address := "http://" + r.peers[1] + backup.Path
	status, body := get(t, http.DefaultClient, address+"?"+backup.ForwardQuery)
	require.Equal(t, http.StatusOK, status, body)
	require.Equal(t, "70", balanceIn(body))
	status, _ = get(t, http.DefaultClient, address)
	require.Equal(t, http.StatusServiceUnavailable, status)
	_, body = get(t, http.DefaultClient, address+"?"+backup.StaleQuery)
	require.NotEqual(t, "70", balanceIn(body))

	err := r.groups[1].Read(t.Context(), nil)
	require.ErrorIs(t, err, base.ErrReplayChanged)
	require.ErrorContains(t, err, "node 3 at "+r.peers[3])
}

func TestOutvotedNodeForwardsOverTLSAndReportsAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	r, settings := newMemCluster(t, 3), newCustomTLS(t)
	listeners := map[int]net.Listener{}
	for node := range r.peers {
		listeners[node] = freeListener(t) // the certificate is valid only for its host
		r.peers[node] = listeners[node].Addr().String()
	}
	slow, cancel := context.WithCancel(t.Context())
	defer cancel()
	for i, stamp := range []string{"", "", "wrong"} {
		m := &stampingMachine{stamp: stamp}
		m.beforeApply = func(command string) {
			if command == "slow" {
				cancel()
				<-t.Context().Done()
			}
		}
		config, cfg := r.config(i+1, r.disks[i+1].Mount())
		config.TLS = settings
		config.Listener = listeners[i+1]
		g, err := openGroup(config, cfg, m)
		require.NoError(t, err)
		r.groups[i+1] = g
	}
	r.do(1, "first")
	r.awaitVerdict(3)
	require.Equal(t, "2", r.do(3, "second"))
	require.NoError(t, r.groups[3].Backup(t.Context(), io.Discard))

	_, err := r.groups[3].Do(slow, []byte("slow"))
	require.ErrorIs(t, err, ErrUnknownOutcome)
	require.ErrorIs(t, err, context.Canceled)
}

func TestCommandOfAnotherGroupIsNotExecuted(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 2)
	r.run(wallet{}, 1, 2)
	r.do(1, "70")
	request, err := http.NewRequest("POST", "http://"+r.peers[1]+forwardPath, strings.NewReader("1"))
	require.NoError(t, err)
	request.Header.Set(groupHeader, strings.Repeat("0", 32))
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusConflict, response.StatusCode)
	require.Equal(t, "70", r.do(1, "0"))
}
