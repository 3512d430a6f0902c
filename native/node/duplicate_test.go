package node

import (
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/wire"
)

func TestNodeClonedFromARunningMemberStaysInactive(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	c.leader()
	do(t, c.nodes[1], put("a", "1"))
	c.stop(2)
	copied := t.TempDir()
	require.NoError(t, os.CopyFS(copied, os.DirFS(c.dir(2))))
	c.start(2)
	c.eventually("node 2 to be back", func() bool {
		peers := c.nodes[1].engine.Network().Status()
		return peers[0].Up && c.nodes[2].Status().Leader != paxos.NoNode
	})

	cfg := c.config(2)
	cfg.Dir, cfg.Peers = copied, maps.Clone(c.peers)
	cfg.Peers[2] = testenv.FreeAddress(t)
	twin, err := Open(cfg)
	require.NoError(t, err)
	defer twin.Close()
	c.eventually("the second process to say why it takes no part", func() bool {
		return strings.HasPrefix(strings.Join(twin.Status().Troubles, " "), "inactive: ")
	})
	c.eventually("it to be alone", func() bool { return twin.Status().Leader == paxos.NoNode })
	c.eventually("a peer to log the refusal", func() bool {
		return strings.Contains(c.logs[1].String()+c.logs[3].String(), "another process with the disk of")
	})

	c.stop(3) // the quorum now needs the vote of the first process
	do(t, c.nodes[1], put("a", "2"))
}

func TestWithdrawnCloneIsNotRestartableAfterAWriteError(t *testing.T) {
	t.Parallel()
	d := memfs.New(64 << 20)
	c := startSingleNodeOn(t, func() disk.FS { return d.Mount() })
	c.fill(1, 0, 1)
	d.FailChanges(0, math.MaxInt)
	c.writeUntilTheLogFails()

	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn, err := wire.Accept(w, r, wire.AcceptOptions{}); err == nil {
			_, _, _ = conn.Read(nil)
			conn.Close(wire.CodeDuplicate, "another process has this disk")
		}
	}))
	defer peer.Close()
	n := c.nodes[1]
	require.NoError(t, n.engine.Network().Connect(2, peer.URL))
	c.eventually("the withdrawal", n.engine.Duplicated)

	d.FailChanges(0, 0)
	require.False(t, c.restartableWithin(time.Second))
	c.eventually("the advice", func() bool {
		return strings.Contains(strings.Join(n.Status().Troubles, " "), "do not restart it")
	})
	c.stopUnwritable(1)
}
