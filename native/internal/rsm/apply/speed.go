package apply

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// backlogTime is how much work a leader lets wait for its state machine. A chosen command can
	// no longer be refused, and every read and lease renewal has to wait behind it.
	backlogTime = 50 * paxos.Time(time.Millisecond)
	// minBacklog is the number of commands that may wait for even the slowest machine, and
	// initialBacklog is the number that may wait for a machine whose speed is unknown.
	minBacklog, initialBacklog = 2, 128
)

// Speed measures how long the state machine takes to execute commands.
type Speed struct {
	startedAt paxos.Time
	running   int // the number of commands in the running job

	// Older jobs count less and less in these two sums.
	totalTime, commands float64
	lastCost            float64    // the time per command in the last job
	overhead            paxos.Time // the duration of the smallest jobs
}

func countCommands(steps []*step) (count int) {
	for _, s := range steps {
		for i := range s.entries {
			if s.entries[i].Kind == paxos.Value {
				count++
			}
		}
	}
	return count
}

// begin records the start of a job.
func (s *Speed) begin(now paxos.Time, commands int) { s.startedAt, s.running = now, commands }

// end records that the job has finished. It may have left some commands for the next job.
func (s *Speed) end(now paxos.Time, commands int) {
	took, count := now-s.startedAt, float64(commands)
	if s.running = 0; count == 0 || took == 0 { // the clock stands still during a replay
		return
	}
	each := float64(took) / count
	counted := each
	if s.commands > 0 {
		// A single slow job may have been a pause of the process, so wait for a second one.
		counted = min(each, 4*max(s.lastCost, s.totalTime/s.commands))
	}
	s.totalTime, s.commands, s.lastCost = s.totalTime/2+counted*count, s.commands/2+count, each
	if count <= minBacklog || took < s.overhead {
		s.overhead = took
	}
}

// BusyFor returns how long the running job has been executing commands, or 0 if there is none.
func (s *Speed) BusyFor(now paxos.Time) paxos.Time {
	if s.running == 0 {
		return 0
	}
	return now - s.startedAt
}

// TimeFor estimates how long the machine needs for the given number of unexecuted commands, which
// includes those of the running job.
func (s *Speed) TimeFor(commands int) paxos.Time {
	if s.commands == 0 {
		return 0
	}
	return paxos.Time(float64(commands) * s.totalTime / s.commands)
}

// Backlog returns how many proposed commands may be unexecuted, if choosing a command takes the
// given time. That many keep the machine busy, and more would only wait.
func (s *Speed) Backlog(now, choosing paxos.Time) int {
	if s.commands == 0 {
		return initialBacklog
	}
	// A machine that syncs once for each job needs jobs that are much longer than that sync.
	allowed := max(backlogTime, 2*s.overhead) + choosing*3/2
	// A job reports only at its end. Assume that it makes progress, so that the next commands are
	// chosen by then.
	allowed += min(now-s.startedAt, s.TimeFor(s.running))
	return minBacklog + int(min(float64(allowed)*s.commands/s.totalTime, 1<<30))
}
