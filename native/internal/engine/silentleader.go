package engine

import (
	"log/slog"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/notice"
)

// leaderWatch is the loop's state for replacing a leader that has fallen silent. The rule is in
// [paxos.Watchdog].
type leaderWatch struct {
	watchdog    paxos.Watchdog // valid once the core has started
	nextCheckAt paxos.Time

	doubted     paxos.NodeID // a leader that has been silent since the doubt; otherwise 0
	silentSince paxos.Time   // when that leader was last heard
}

// noteLateTimer tells the watchdog by how much this turn has missed the loop's timer.
func (l *eventLoop) noteLateTimer(now paxos.Time) {
	// The work of a startup says nothing about later delays.
	if late := now - max(l.timerAt, l.timerSetAt); late > 0 && l.readiness.CaughtUp() {
		l.leaderWatch.watchdog.Paused(now, late)
	}
}

// watchLeader doubts a leader that has fallen silent while requests wait for it.
func (l *eventLoop) watchLeader(now paxos.Time) {
	w := &l.leaderWatch
	leader := l.core.Leader()
	roundTrip := paxos.Time(0)
	if leader != paxos.NoNode {
		roundTrip = l.peers.Info(leader).RoundTrip
	}

	clientsWait := l.proposals.ClientsWait() || l.reads.ClientsWait()
	doubt, nextCheckAt := w.watchdog.Check(now, clientsWait, roundTrip)
	w.nextCheckAt = nextCheckAt
	if !doubt {
		return
	}

	w.doubted = leader
	w.silentSince = w.watchdog.SilentSince()
	l.cfg.Logger.Info("the leader is silent", "leader", leader, "for", w.silence(now))
	l.traceEvents.LeaderSilent(leader, w.silence(now))
	l.core.Doubt(now)
}

// logEndOfDoubt says what has become of a leader that this node doubted.
func (l *eventLoop) logEndOfDoubt(now paxos.Time) {
	w := &l.leaderWatch
	leader := l.core.Leader()
	if w.doubted == 0 || leader == paxos.NoNode {
		return
	}

	switch {
	case leader != w.doubted:
		notice.Log(l.cfg.Logger, "a silent leader was replaced", slog.Int("old", int(w.doubted)),
			slog.Int("new", int(leader)), slog.Duration("after", w.silence(now)))
	case w.watchdog.SilentSince() != w.silentSince:
		l.cfg.Logger.Info("the silent leader has answered", "leader", leader,
			"after", w.silence(now))
	default:
		return
	}
	w.doubted = 0
}

func (w *leaderWatch) silence(now paxos.Time) time.Duration {
	return time.Duration(now - w.silentSince).Round(time.Millisecond)
}
