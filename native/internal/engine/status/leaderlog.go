package status

import (
	"log/slog"
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/notice"
)

const (
	// noLeaderWarnAfter is how long the cluster may be without a leader before a warning is logged.
	// A normal election takes less.
	noLeaderWarnAfter = 10 * time.Second
	// A new leader is normally logged at once. While leadership keeps changing, the pause between
	// two log lines grows from minLeaderLogPause to maxLeaderLogPause.
	minLeaderLogPause, maxLeaderLogPause = 2 * time.Second, time.Minute
)

// leaderChangeLogger logs leader changes, at a limited rate. The zero value is ready to use.
type leaderChangeLogger struct {
	lastLogged      paxos.NodeID  // the leader in the last log line, or 0
	unloggedChanges int           // leader changes seen since that line
	lastSeen        paxos.NodeID  // the leader at the last call of update
	nextLogAt       paxos.Time    // the earliest time for the next line
	backoff         time.Duration // after the next line
	leaderlessSince paxos.Time    // when the leader went missing
	leaderless      bool          // no leader is known
	loggedCause     string        // of the missing leader; "" unless that has been logged
	nextWarningAt   paxos.Time    // the earliest time to log a cause
}

// update records the current leader, which is NoNode if none is known, and logs it if necessary.
// The round is that of the leader's ballot, and whyNone explains a missing leader.
func (l *leaderChangeLogger) update(log *slog.Logger, now paxos.Time, leader paxos.NodeID,
	round uint64, whyNone func() string) {
	if leader == paxos.NoNode {
		l.noteMissingLeader(log, now, whyNone)
		return
	}

	l.leaderless = false
	if leader != l.lastSeen {
		l.lastSeen = leader
		l.unloggedChanges++
	}

	alreadyLogged := leader == l.lastLogged && l.loggedCause == ""
	if alreadyLogged || now < l.nextLogAt {
		return
	}

	if now-l.nextLogAt > paxos.Time(maxLeaderLogPause) {
		l.backoff = 0
	}
	l.nextLogAt = now + paxos.Time(l.backoff)
	l.backoff = min(max(2*l.backoff, minLeaderLogPause), maxLeaderLogPause)

	attrs := []slog.Attr{slog.Uint64("round", round)}
	if l.unloggedChanges > 1 {
		attrs = append(attrs, slog.Int("changes", l.unloggedChanges))
	}
	notice.Log(log, "node "+strconv.Itoa(int(leader))+" leads", attrs...)
	l.lastLogged = leader
	l.unloggedChanges = 0
	l.loggedCause = ""
}

// noteMissingLeader warns if the leader has been missing for long. It warns again if the cause
// changes, as it does when the absent voters return with damaged files.
func (l *leaderChangeLogger) noteMissingLeader(log *slog.Logger, now paxos.Time,
	why func() string) {
	if !l.leaderless {
		l.leaderless = true
		l.leaderlessSince = now
		l.nextWarningAt = now + paxos.Time(noLeaderWarnAfter)
	}
	if now < l.nextWarningAt {
		return
	}

	l.nextWarningAt = now + paxos.Time(noLeaderWarnAfter)
	if cause := why(); cause != l.loggedCause {
		l.loggedCause = cause
		log.Warn("no leader is known: "+cause,
			"for", time.Duration(now-l.leaderlessSince).Round(time.Second))
	}
}
