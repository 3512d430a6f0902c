package status

import (
	"fmt"
	"hash/crc32"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// termFile holds the round of a leader that this node has followed without promising it.
const termFile = "TERM"

// term is the number that etcd's clients see as the Raft term. It is the round of the newest leader
// that this node has followed, or of its promise at the start. Clients take a lower term for a
// stale node, so a round counts only when a restart would not forget it.
type term struct {
	round   uint64
	started bool

	promised uint64    // the round of a promise that is durable
	next     uint64    // that of the promise at the last look
	nextAt   paxos.LSN // and the record with which it is durable
	kept     uint64    // the round that the file is to hold
}

func termText(round uint64) []byte {
	b := fmt.Appendf(nil, "synod term 1\n%d\n", round)
	return fmt.Appendf(b, "%08x\n", crc32.ChecksumIEEE(b))
}

// note brings the term up to date. leader is the round of the leader, or 0 if none is known.
func (t *term) note(r recording.State, leader uint64, s *storage.Storage) {
	if !t.started {
		t.started, t.round = true, max(r.Promised().Round(), recallTerm(s))
	}
	if r.Durable() >= t.nextAt {
		t.promised, t.next, t.nextAt = t.next, r.Promised().Round(), r.Written()
	}
	switch {
	case leader <= t.round:
	case leader <= t.promised || r.Durable() >= r.Written() && leader <= r.Promised().Round():
		t.round = leader
	case leader > t.kept && leader > r.Promised().Round():
		t.kept = leader
		s.SideFiles.Keep(termFile, termText(leader))
		s.SideFiles.Work()
	case leader == t.kept && s.SideFiles.Holds(termFile):
		t.round = leader
	}
}

func recallTerm(s *storage.Storage) (round uint64) {
	b, _ := s.Log.ReadFile(termFile) // without the file, the promise is all that is known
	if _, err := fmt.Sscanf(string(b), "synod term 1\n%d", &round); err != nil ||
		string(b) != string(termText(round)) {
		return 0
	}
	return round
}
