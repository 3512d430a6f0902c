package apply

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// targetBacklogTime is how much work a leader lets wait for its state machine. A chosen command
	// can no longer be refused, and every read and lease renewal has to wait behind it.
	targetBacklogTime = 50 * paxos.Time(time.Millisecond)
	// minBacklogCommands is the number of commands that may wait for even the slowest machine, and
	// initialBacklogCommands is the number that may wait for a machine whose speed is unknown.
	minBacklogCommands, initialBacklogCommands = 2, 128
)

// Speed measures how long the state machine takes to execute commands.
type Speed struct {
	jobStartedAt    paxos.Time
	runningCommands int // the number of commands in the running job

	// Older jobs count less and less in these two sums.
	totalTime, totalCommands float64
	lastTimePerCommand       float64    // the time per command in the last job
	timeOverheadPerJob       paxos.Time // the duration of the smallest jobs
}

func countCommands(tasks []*applyTask) (count int) {
	for _, s := range tasks {
		for i := range s.entries {
			if s.entries[i].Kind == paxos.Value {
				count++
			}
		}
	}
	return count
}

// beginApplyJob records the start of a job.
func (s *Speed) beginApplyJob(now paxos.Time, commands int) {
	s.jobStartedAt = now
	s.runningCommands = commands
}

// endApplyJob records that the job has finished. It may have left some commands for the next job.
func (s *Speed) endApplyJob(now paxos.Time, commands int) {
	took := now - s.jobStartedAt
	count := float64(commands)
	s.runningCommands = 0
	if count == 0 || took == 0 { // the clock stands still during a replay
		return
	}
	each := float64(took) / count
	counted := each
	if s.totalCommands > 0 {
		// A single slow job may have been a pause of the process, so wait for a second one.
		counted = min(each, 4*max(s.lastTimePerCommand, s.totalTime/s.totalCommands))
	}
	s.totalTime = s.totalTime/2 + counted*count
	s.totalCommands = s.totalCommands/2 + count
	s.lastTimePerCommand = each
	if count <= minBacklogCommands || took < s.timeOverheadPerJob {
		s.timeOverheadPerJob = took
	}
}

// BusyFor returns how long the running job has been executing commands, or 0 if there is none.
func (s *Speed) BusyFor(now paxos.Time) paxos.Time {
	if s.runningCommands == 0 {
		return 0
	}
	return now - s.jobStartedAt
}

// TimeFor estimates how long the machine needs for the given number of unexecuted commands, which
// includes those of the running job.
func (s *Speed) TimeFor(commands int) paxos.Time {
	if s.totalCommands == 0 {
		return 0
	}
	return paxos.Time(float64(commands) * s.totalTime / s.totalCommands)
}

// Backlog returns how many proposed commands may be unexecuted, if choosing a command takes the
// given time. That many keep the machine busy, and more would only wait.
func (s *Speed) Backlog(now, choosing paxos.Time) int {
	if s.totalCommands == 0 {
		return initialBacklogCommands
	}
	// A machine that syncs once for each job needs jobs that are much longer than that sync.
	allowed := max(targetBacklogTime, 2*s.timeOverheadPerJob) + choosing*3/2
	// A job reports only at its end. Assume that it makes progress, so that the next commands are
	// chosen by then.
	allowed += min(now-s.jobStartedAt, s.TimeFor(s.runningCommands))
	return minBacklogCommands + int(min(float64(allowed)*s.totalCommands/s.totalTime, 1<<30))
}
