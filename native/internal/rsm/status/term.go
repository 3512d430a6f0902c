package status

import (
	"fmt"
	"hash/crc32"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// termFile stores the ballot round of a leader that this node has followed without making a promise
// to it. The log has no record of such a round.
const termFile = "TERM"

// term is the number that etcd clients see as the Raft term. It is the ballot round of the newest
// leader that this node has followed, or at startup the round of its last promise. Clients treat a
// node whose term decreases as stale, so a round is reported only once it is durable.
type term struct {
	round   uint64
	started bool

	promised uint64    // the round of a promise that is durable
	next     uint64    // the promised round at the last call of update
	nextAt   paxos.LSN // the promise of next is durable once this log record is
	saved    uint64    // the round last written, or being written, to termFile
}

func termText(round uint64) []byte {
	b := fmt.Appendf(nil, "synod term 1\n%d\n", round)
	return fmt.Appendf(b, "%08x\n", crc32.ChecksumIEEE(b))
}

// update updates the term. The argument leader is the ballot round of the current leader, or 0 if
// none is known.
func (t *term) update(r recording.State, leader uint64, s *storage.Storage) {
	if !t.started {
		t.started, t.round = true, max(r.Promised().Round(), loadTerm(s))
	}
	if r.Durable() >= t.nextAt {
		t.promised, t.next, t.nextAt = t.next, r.Promised().Round(), r.Written()
	}
	switch {
	case leader <= t.round:
	case leader <= t.promised || r.Durable() >= r.Written() && leader <= r.Promised().Round():
		t.round = leader
	case leader > t.saved && leader > r.Promised().Round():
		t.saved = leader
		s.SideFiles.Set(termFile, termText(leader))
		s.SideFiles.Work()
	case leader == t.saved && s.SideFiles.IsDurable(termFile):
		t.round = leader
	}
}

func loadTerm(s *storage.Storage) (round uint64) {
	b, _ := s.Log.ReadFile(termFile) // without the file, the promise is all that is known
	if _, err := fmt.Sscanf(string(b), "synod term 1\n%d", &round); err != nil ||
		string(b) != string(termText(round)) {
		return 0
	}
	return round
}
