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

// leaderLogger logs leader changes, at a limited rate. The zero value is ready to use.
type leaderLogger struct {
	lastLogged   paxos.NodeID  // the leader in the last log line, or 0
	changes      int           // leader changes seen since that line
	lastSeen     paxos.NodeID  // the leader at the last call of update
	nextLogAt    paxos.Time    // the earliest time for the next line
	pause        time.Duration // after the next line
	missingSince paxos.Time    // when the leader went missing
	missing      bool          // no leader is known
	isWarned     bool          // the missing leader has been logged
}

// update records the current leader, which is NoNode if none is known, and logs it if necessary.
func (l *leaderLogger) update(log *slog.Logger, now paxos.Time, leader paxos.NodeID, round uint64) {
	if leader == paxos.NoNode {
		if !l.missing {
			l.missing, l.missingSince = true, now
		}
		if !l.isWarned && now-l.missingSince >= paxos.Time(noLeaderWarnAfter) {
			l.isWarned = true
			log.Warn("no leader is known: a majority of the voters is down or unreachable",
				"for", time.Duration(now-l.missingSince).Round(time.Second))
		}
		return
	}
	l.missing = false
	if leader != l.lastSeen {
		l.lastSeen = leader
		l.changes++
	}
	if leader == l.lastLogged && !l.isWarned || now < l.nextLogAt {
		return
	}
	if now-l.nextLogAt > paxos.Time(maxLeaderLogPause) {
		l.pause = 0
	}
	l.nextLogAt = now + paxos.Time(l.pause)
	l.pause = min(max(2*l.pause, minLeaderLogPause), maxLeaderLogPause)
	attrs := []slog.Attr{slog.Uint64("round", round)}
	if l.changes > 1 {
		attrs = append(attrs, slog.Int("changes", l.changes))
	}
	notice.Log(log, "node "+strconv.Itoa(int(leader))+" leads", attrs...)
	l.lastLogged, l.changes, l.isWarned = leader, 0, false
}
