package apply

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// maxResponseBytesPerJob is the total size of responses at which a job ends early. Small commands
// can have huge responses, and none of them is handed over or dropped before its job has ended.
const maxResponseBytesPerJob = 4 << 20

// responseBytes returns how much a result counts toward maxResponseBytesPerJob.
func responseBytes(r *base.Result) int {
	if r.Shared != nil {
		return maxResponseBytesPerJob / 16 // its size is unknown, but it is large
	}
	return len(r.Response)
}

// postponeRemainingTasks takes the unexecuted entries of s, and all later tasks, out of the running
// job.
func (q *Queue) postponeRemainingTasks(s *applyTask) {
	if n := len(s.results); n < len(s.entries) {
		// The remaining entries keep the buffer of small commands, so that it is not reused yet.
		q.postponedTasks = append(q.postponedTasks,
			&applyTask{
				firstSlot:  s.firstSlot + paxos.Slot(n),
				entries:    slices.Clone(s.entries[n:]),
				commandBuf: s.commandBuf,
			})
		s.entries = s.entries[:n]
		s.commandBuf = nil
	}
	next := slices.Index(q.runningTasks, s) + 1
	q.postponedTasks = append(q.postponedTasks, q.runningTasks[next:]...)
	q.runningTasks = slices.Delete(q.runningTasks, next, len(q.runningTasks))
}

// requeuePostponedTasks puts the tasks that the finished job left out before all other work.
func (q *Queue) requeuePostponedTasks() {
	q.readyTasks = slices.Insert(q.readyTasks, 0, q.postponedTasks...)
	q.postponedTasks = nil
	q.responseBytes = 0
}
