package engine

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// newClusterPeriod is how long a cluster counts as new, once a node has found it to be new.
const newClusterPeriod = paxos.Time(10 * time.Minute)

// initialLevel raises a new cluster to the highest feature level that all its founders accept, with
// the ordinary command in the log. That cannot be undone, so a node needs one of these proofs that
// its cluster is new:
//
//   - This process created a disk that is among the founders. The cluster cannot be older.
//   - The directory was restored, and has executed nothing since.
//   - The disk is a fresh founder, and finds no writes when it catches up for the first time.
//     This covers a restart between the bootstrap and the command.
//
// A disk that joins later is never a founder, and an upgraded one is never fresh.
type initialLevel struct {
	cfg        *base.Config
	replica    *recording.Replica
	applyQueue *apply.Queue
	storage    *storage.Storage
	roster     *peer.Roster
	proposals  *request.Proposals

	mayBeNew  bool       // this disk is a founder, and has never caught up
	newUntil  paxos.Time // the cluster counts as new until then
	proposeAt paxos.Time // the earliest time for the next attempt; 0 until a leader is known
}

// begin is called when the replica starts. fresh is the result of Readiness.Fresh.
func (l *initialLevel) begin(now paxos.Time, fresh bool) {
	log := l.storage.Log
	if _, ok := l.cfg.Codec.(base.InitialLeveler); !ok ||
		l.storage.Genesis.Founders[l.cfg.Node] != paxos.DiskID(log.ID()) {
		return
	}
	l.mayBeNew = fresh
	// Some earlier releases use a restored directory without removing the marker.
	justRestored := l.storage.Restored && l.replica.Prefix() <= storage.RestoredSlot
	if log.Status().Created || justRestored {
		l.newUntil = now + newClusterPeriod
	} else {
		l.storage.ClearRestored()
	}
}

// onReady is called when the disk has caught up for the first time.
func (l *initialLevel) onReady(now paxos.Time) {
	if state := &l.applyQueue.Summary; l.mayBeNew && state.Revision <= 1 && state.Level == 0 {
		l.newUntil = now + newClusterPeriod
	}
	l.mayBeNew = false
}

// advance proposes the level if that is due. It reports whether the level is about to rise.
func (l *initialLevel) advance(now paxos.Time) (rising bool) {
	if now >= l.newUntil {
		return false
	}

	// A founder that has stopped since its handshake does not delay the level.
	era := l.replica.Era()
	level, known := l.roster.InitialLevel(era.Members.Voters())
	if era.Era != 1 || l.applyQueue.Summary.Level >= level {
		l.mayBeNew = false
		l.newUntil = 0
		l.storage.ClearRestored()
		return false
	}
	if !known || l.replica.LiveLeader() == paxos.NoNode {
		return known
	}

	// One command is enough, so a follower waits for the leader's. It cannot rely on that command,
	// because the leader may run an earlier release.
	pause := 2 * paxos.Time(l.cfg.Beat)
	if l.proposeAt == 0 && l.replica.Role() != paxos.Leader {
		l.proposeAt = now + pause
	}
	if now >= l.proposeAt && l.proposals.InternalIdle() {
		l.proposeAt = now + pause
		l.proposals.AddForAnyLeader(l.cfg.Codec.LevelCommand(level))
	}
	return true
}
