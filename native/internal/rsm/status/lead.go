package status

import (
	"log/slog"
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/notice"
)

const (
	// leaderPatience is how long nobody may lead before the log warns of it: elections are shorter.
	leaderPatience = 10 * time.Second
	// The log is told of each new leader at once if changes are rare. While nodes take the lead
	// from each other, the pause between two lines grows from the first to the second.
	leadPause, leadPauseMost = 2 * time.Second, time.Minute
)

// lead tells the log who leads. The zero value has told nothing.
type lead struct {
	told     paxos.NodeID  // who led in the last line, 0 before it
	changes  int           // of the leader since then, as far as they were seen
	seen     paxos.NodeID  // who led when it was looked at last
	next     paxos.Time    // when there may be a line again
	pause    time.Duration // after the next line
	since    paxos.Time    // since when no leader is known
	missing  bool          // none is known
	isWarned bool          // and the log was told so
}

// note notes who leads now, or that nobody is known to.
func (l *lead) note(log *slog.Logger, now paxos.Time, leader paxos.NodeID, round uint64) {
	if leader == paxos.NoNode {
		if !l.missing {
			l.missing, l.since = true, now
		}
		if !l.isWarned && now-l.since >= paxos.Time(leaderPatience) {
			l.isWarned = true
			log.Warn("no leader is known: a majority of the voters is down or apart",
				"for", time.Duration(now-l.since).Round(time.Second))
		}
		return
	}
	l.missing = false
	if leader != l.seen {
		l.seen = leader
		l.changes++
	}
	if leader == l.told && !l.isWarned || now < l.next {
		return
	}
	if now-l.next > paxos.Time(leadPauseMost) {
		l.pause = 0
	}
	l.next = now + paxos.Time(l.pause)
	l.pause = min(max(2*l.pause, leadPause), leadPauseMost)
	attrs := []slog.Attr{slog.Uint64("round", round)}
	if l.changes > 1 {
		attrs = append(attrs, slog.Int("changes", l.changes))
	}
	notice.Log(log, "node "+strconv.Itoa(int(leader))+" leads", attrs...)
	l.told, l.changes, l.isWarned = leader, 0, false
}
