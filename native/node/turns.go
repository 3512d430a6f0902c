package node

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// run lets turns be taken, and takes those that nobody else does. It returns nil when the node is
// to stop, and an error if it must.
func (l *loop) run(stopped <-chan struct{}) error {
	timer, timerAt := time.NewTimer(0), paxos.Time(0)
	defer timer.Stop()
	failed := make(chan error, 1)
	l.inbox.open(func() (out turnResult) {
		if err := l.turn(); err != nil {
			failed <- err
			return turnResult{last: true}
		}
		if at, now := l.dueAt(), l.clock.now(); at != timerAt || at <= now {
			timerAt = at
			timer.Reset(time.Duration(at - now))
		}
		return turnResult{answers: l.takeAnswers(), gathering: gathering{
			commands: l.proposals.gather.waits, reads: l.reads.gather.waits}}
	})
	for {
		select {
		case <-stopped:
			return nil
		case err := <-failed:
			return err
		case <-l.inbox.wake:
		case <-timer.C:
			l.inbox.add(func(*batch) {})
		}
		l.inbox.work()
	}
}

// dueAt is when a turn is due though nothing arrives.
func (l *loop) dueAt() paxos.Time {
	at := min(l.wakeAt, l.statusAt, l.leases.wakeAt, l.compaction.wakeAt,
		l.proposals.gather.dueAt(), l.reads.gather.dueAt(), l.peers.flushAt)
	if l.proposals.busy() || l.reads.busy() || l.changes.busy() || l.transfers.busy() {
		at = min(at, l.timeoutAt)
	}
	return at
}

// takeAnswers returns what waiters are to be told.
func (l *loop) takeAnswers() *answers {
	commands, reads := l.proposals.answers, l.reads.answers
	l.proposals.answers, l.reads.answers = nil, nil
	if reads == nil {
		return commands
	}
	l.reading.Add(-int64(len(reads.list)))
	if commands != nil {
		reads.list = append(reads.list, commands.list...)
	}
	return reads
}

// turnResult is what a turn leaves to the goroutine that took it.
type turnResult struct {
	answers   *answers
	gathering gathering
	last      bool // the node must stop
}

// open lets turns be taken.
func (in *inbox) open(turn func() turnResult) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.turn = turn
}

// work takes a turn on the caller's goroutine, if one is due and nobody else is at one: to wake
// another goroutine costs more than most turns do.
func (in *inbox) work() {
	in.mu.Lock()
	turn := in.turn
	if turn == nil || in.turning || !in.due {
		in.mu.Unlock()
		return
	}
	in.turning, in.gathering = true, gathering{}
	in.mu.Unlock()

	result := turn()

	in.mu.Lock()
	in.turning, in.gathering = false, result.gathering
	if result.last {
		in.turn = nil
	}
	in.signal() // what came meanwhile is left to the loop: the caller has its own work
	in.room.Broadcast()
	in.mu.Unlock()
	result.answers.give()
}
