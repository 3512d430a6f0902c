package node

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// requireRefused checks that a lost snapshot prevents the node from serving, and that verifying or
// restoring its directory reports the loss.
func requireRefused(t *testing.T, cfg Config, keys int64) {
	t.Helper()
	d := examineReadOnly(t, cfg.Dir, true)
	require.False(t, d.Starts)
	require.False(t, d.Differs)
	require.NotEmpty(t, d.Damage)

	s, err := ReadSurvivor(cfg.Dir, nil)
	require.NoError(t, err)
	require.NotEmpty(t, s.Damage)
	require.Equal(t, keys, s.Store.Stats().Keys)

	// no peer can supply the snapshot
	cfg.Peers = map[paxos.NodeID]string{1: cfg.Peers[1], 9: testenv.FreeAddress(t)}
	requireSalvaging(t, cfg)
}

func TestVotesSupersededByASnapshotAreNeverExecuted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	c.fill(c.leader(), 0, 1)
	c.awaitSameState()
	for id := range c.nodes {
		c.stop(id)
	}
	// Node 1 has accepted writes that no other node heard of.
	appendRecords(t, c.dir(1), func(p paxos.Slot, promised paxos.Ballot) (all []paxos.Record) {
		for s := p + 1; s <= p+40; s++ {
			all = append(all, voteRecord(promised, s, p))
		}
		return all
	})
	others := []paxos.NodeID{2, 3}
	c.start(others...)
	c.fill(2, 1, 5)
	c.awaitSameState()
	for _, id := range others {
		c.defragment(id)
	}
	for _, id := range others { // after a restart they supply these slots only as a snapshot
		c.stop(id)
	}
	c.start(2, 3, 1)
	c.awaitLog(1, "a snapshot was installed")
	want := do(t, c.nodes[1], put("after", "v")).Revision
	c.stop(1)

	d := examineReadOnly(t, c.dir(1), true)
	require.Empty(t, d.Damage)
	require.GreaterOrEqual(t, d.State.Revision, want)
	installed := c.snapshotFiles(1)[0]
	damageFile(t, installed)
	requireRefused(t, c.config(1), 1)
	require.NoError(t, os.Remove(installed))
	requireRefused(t, c.config(1), 1)
	c.start(1)
	c.awaitLog(1, "the damaged file has been replaced")
	c.awaitSameState()
}

// voteRecord returns the log record of a put that was accepted in slot s.
func voteRecord(b paxos.Ballot, s, chosen paxos.Slot) paxos.Record {
	return paxos.Record{Kind: paxos.Accepted, Ballot: b, Span: paxos.Span{Lo: s, Hi: s + 1},
		Chosen: chosen, Entries: []paxos.Entry{{Kind: paxos.Value, Client: 1 << 62, Seq: uint64(s),
			Data: put(fmt.Sprint("vote/", s), "v")}}}
}

// appendRecords appends records to the log of a stopped node, and returns the LSN of the first one.
// The callback records creates them from the log's last chosen slot and its promised ballot.
func appendRecords(t *testing.T, dir string,
	records func(paxos.Slot, paxos.Ballot) []paxos.Record) uint64 {
	d, err := storage.OpenStopped(base.Config{Dir: dir}, newReplayStateMachine())
	require.NoError(t, err)
	require.NoError(t, d.Replay(paxos.Forever))
	log := d.Log
	first := log.Status().Durable + 1
	for i, rec := range records(d.Core.Prefix(), d.Core.Promised()) {
		rec.LSN = paxos.LSN(first) + paxos.LSN(i)
		_, err := log.Append(paxos.AppendRecord(nil, &rec))
		require.NoError(t, err)
	}
	_, err = log.Sync()
	require.NoError(t, err)
	require.NoError(t, log.Close())
	return first
}

func TestSnapshotInstallsAreInferredInOldLogsThatDoNotRecordThem(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	c.leader()
	for id := range c.nodes {
		c.stop(id)
	}
	own, peer := paxos.NewBallot(100, 1, 1), paxos.NewBallot(100, 1, 2)
	later := paxos.NewBallot(101, 1, 3)
	for name, tc := range map[string]struct {
		voted, next paxos.Ballot // ballots of two votes, and of the record that marks them chosen
		damaged     paxos.Slot   // a damaged snapshot's slot minus the last chosen slot, or 0
		restarted   bool         // the node restarted between the votes and that record
		marked      bool         // the log is from a release that records snapshot installations
		starts      bool
	}{
		"new leader, damaged snapshot":       {voted: peer, next: later, damaged: 2},
		"new leader, damaged later snapshot": {voted: peer, next: later, damaged: 9},
		"own votes, restart, no snapshot":    {voted: own, next: later, restarted: true},
		"same leader, damaged snapshot":      {voted: peer, next: peer, damaged: 2, starts: true},
		"own votes, no snapshot":             {voted: own, next: later, starts: true},
		"restart, no snapshot": {
			voted: peer, next: later, restarted: true, starts: true},
		"marked log, new leader, damaged snapshot": {
			voted: peer, next: later, damaged: 2, marked: true, starts: true},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := c.config(1)
			cfg.Dir = t.TempDir()
			require.NoError(t, os.CopyFS(cfg.Dir, os.DirFS(c.dir(1))))
			var prefix paxos.Slot
			first := appendRecords(t, cfg.Dir, func(p paxos.Slot, _ paxos.Ballot) []paxos.Record {
				prefix = p
				return []paxos.Record{voteRecord(tc.voted, p+1, p), voteRecord(tc.voted, p+2, p),
					voteRecord(tc.next, p+3, p+2)}
			})
			if !tc.marked {
				type writer struct {
					Process uint64 `json:"process"`
					After   uint64 `json:"after"`
				}
				all := []writer{{Process: 1}}
				if tc.restarted {
					all = append(all, writer{Process: 2, After: first + 1})
				}
				b, err := json.Marshal(map[string]any{"version": 1, "writers": all,
					"sum": storage.Checksum(all)})
				require.NoError(t, err)
				name := filepath.Join(cfg.Dir, datafile.Writers)
				require.NoError(t, os.WriteFile(name, b, 0o600))
			}
			if tc.damaged != 0 {
				name := filepath.Join(cfg.Dir, disk.SnapshotName(uint64(prefix+tc.damaged)))
				require.NoError(t, os.WriteFile(name, nil, 0o600))
			}
			if !tc.starts {
				requireRefused(t, cfg, 0)
				return
			}
			require.True(t, examineReadOnly(t, cfg.Dir, true).Starts)
			n, err := Open(cfg)
			require.NoError(t, err)
			require.EqualValues(t, 2, n.Status().Store.Keys)
			require.NoError(t, n.Close())
		})
	}
}
