package apply

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
)

// maxResponseBytes is the total size of responses at which a job ends early. Small commands can
// have huge responses, and none of them is handed over or dropped before its job has ended.
const maxResponseBytes = 4 << 20

// postponeAfter takes the unexecuted entries of s, and all later steps, out of the running job.
func (q *Queue) postponeAfter(s *step) {
	if n := len(s.results); n < len(s.entries) {
		// The remaining entries keep the memory of the commands, so that it is not reused yet.
		q.postponed = append(q.postponed, &step{first: s.first + paxos.Slot(n),
			entries: slices.Clone(s.entries[n:]), data: s.data})
		s.entries, s.data = s.entries[:n], nil
	}
	next := slices.Index(q.running, s) + 1
	q.postponed = append(q.postponed, q.running[next:]...)
	q.running = slices.Delete(q.running, next, len(q.running))
}

// requeuePostponed puts the steps that the finished job left out before all other work.
func (q *Queue) requeuePostponed() {
	q.ready = slices.Insert(q.ready, 0, q.postponed...)
	q.postponed, q.responseBytes = nil, 0
}
