package status

import (
	"fmt"
	"hash/crc32"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// emulatedRaftTerm is the number that etcd clients see as the Raft term. It is the ballot round of
// the newest leader that this node has followed, or at startup the round of its last promise.
// Clients treat a node whose term decreases as stale, so a round is reported only once it is
// durable.
type emulatedRaftTerm struct {
	reportedRound uint64
	loaded        bool

	durableRound uint64    // the round of a promise that is durable
	pendingRound uint64    // the promised round at the last call of update
	pendingLSN   paxos.LSN // the promise of pendingRound is durable once this log record is
	savedRound   uint64    // the round last written, or being written, to datafile.Term
}

func encodeRaftTermFile(round uint64) []byte {
	b := fmt.Appendf(nil, "synod term 1\n%d\n", round)
	return fmt.Appendf(b, "%08x\n", crc32.ChecksumIEEE(b))
}

// update updates the term. The argument leader is the ballot round of the current leader, or 0 if
// none is known.
func (t *emulatedRaftTerm) update(r recording.State, leader uint64, s *storage.Storage) {
	if !t.loaded {
		t.loaded, t.reportedRound = true, max(r.Promised().Round(), loadRaftTerm(s))
	}
	if r.Durable() >= t.pendingLSN {
		t.durableRound = t.pendingRound
		t.pendingRound = r.Promised().Round()
		t.pendingLSN = r.Written()
	}
	durablyPromised := r.Durable() >= r.Written() && leader <= r.Promised().Round()
	switch {
	case leader <= t.reportedRound:
	case leader <= t.durableRound || durablyPromised:
		t.reportedRound = leader
	case leader > t.savedRound && leader > r.Promised().Round():
		t.savedRound = leader
		s.SideFiles.Set(datafile.Term, encodeRaftTermFile(leader))
		s.SideFiles.Work()
	case leader == t.savedRound && s.SideFiles.IsDurable(datafile.Term):
		t.reportedRound = leader
	}
}

func loadRaftTerm(s *storage.Storage) (round uint64) {
	b, _ := s.SideFiles.Load(datafile.Term) // without the file, the promise is all that is known
	if _, err := fmt.Sscanf(string(b), "synod term 1\n%d", &round); err != nil ||
		string(b) != string(encodeRaftTermFile(round)) {
		return 0
	}
	return round
}
