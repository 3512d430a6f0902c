package sim

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight/account"
)

// This file says when each kind of claim in an account is true.

const (
	// sharedLineTime is how far apart the events can be that one line reports of several nodes.
	sharedLineTime = 500 * time.Millisecond
	// unwrittenTime is how much of its recording a killed process can lose.
	unwrittenTime = 500 * time.Millisecond
	// maxHeartbeatGap is the longest gap between two heartbeats that may date an election.
	maxHeartbeatGap = 500 * time.Millisecond
)

func (v *accountView) around(at time.Duration) interval {
	return interval{at - v.slack, at + v.slack + sharedLineTime}
}

func (c claim) isNow(at time.Duration) bool { return c.around(c.at).overlaps(interval{at, at}) }

func (v *accountView) anyLife(id paxos.NodeID, holds func(*processLife) bool) bool {
	return slices.ContainsFunc(v.lives, func(l *processLife) bool { return l.id == id && holds(l) })
}

// heard reports whether a recorded process of one node, or of any node if the receiver is 0, got a
// message from a sender during an interval.
func (v *accountView) heard(receiver, sender paxos.NodeID, during interval) bool {
	return slices.ContainsFunc(v.lives, func(l *processLife) bool {
		written := v.written(l)
		written.from = max(written.from, during.from)
		written.to = min(written.to, during.to)
		return (receiver == 0 || l.id == receiver) && l.heardDuring(sender, written)
	})
}

// everHeard is like heard, but also counts messages that may not have been recorded.
func (v *accountView) everHeard(receiver, sender paxos.NodeID, during interval) bool {
	return slices.ContainsFunc(v.lives, func(l *processLife) bool {
		hasHeard := during.containsAny(l.arrivedAt[sender]) || l.heardDuring(sender, during)
		return (receiver == 0 || l.id == receiver) && hasHeard
	})
}

// isSilent reports whether a receiver hears nothing from a sender for at least a third of a second,
// at about the time of a claim. That is more than the time between two heartbeats.
func (c claim) isSilent(receiver, sender paxos.NodeID) bool {
	const length, step = 330 * time.Millisecond, 10 * time.Millisecond
	during := c.around(c.at)
	for from := during.from - length; from <= during.to; from += step {
		if !c.heard(receiver, sender, interval{from, from + length}) {
			return true
		}
	}
	return false
}

// written returns the time for which the view must have the events of a process. A killed process
// has not written its last events.
func (v *accountView) written(l *processLife) interval {
	if !v.isRecorded(l) || l.lostEvents {
		return interval{foreverDuration, 0}
	}
	return interval{l.recordedFrom, min(l.to, v.world.now) - time.Second}
}

// coversPeriod checks that a recording has begun by the time of a heading, and that the period includes
// the time at which each process wrote its first events.
func (v *accountView) coversPeriod(heading account.Line) bool {
	end := v.timeOf(v.lines[len(v.lines)-1].At)
	hasBegun := slices.ContainsFunc(v.lives, func(l *processLife) bool {
		return v.isRecorded(l) && l.recordedFrom <= v.timeOf(heading.At)+v.slack
	})
	isIncluded := all(v.lives, func(l *processLife) bool {
		w := v.written(l)
		return w.from > w.to || end+v.slack >= w.from
	})
	return hasBegun && isIncluded && end <= v.world.now+v.slack
}

// hasEarlierLine checks that the account of all recordings has a line at the time that is named.
func (c claim) hasEarlierLine() bool {
	return slices.ContainsFunc(c.lines, func(line account.Line) bool { return line.Clock != "" && line.At == c.By })
}

// sharesNoMessage checks that no two of the nodes were in contact for long while both were recorded.
func (c claim) sharesNoMessage() bool {
	return allNodes(c.Nodes, func(a paxos.NodeID) bool {
		return !c.anyLife(a, func(sender *processLife) bool {
			sending := c.written(sender)
			sending.from += time.Second + c.longestDelay(sending)
			return c.heard(c.peer(), a, sending)
		})
	})
}

func (c claim) lacksRecording() bool {
	return allNodes(c.Nodes, func(id paxos.NodeID) bool {
		return c.world.machines[id] != nil && !slices.Contains(c.nodes, id)
	})
}

func (c claim) ranOnOldDisk(l *processLife) bool { return l.disk != c.world.machines[l.id].disk }

func (c claim) namesFirstClock() bool { return c.subject() == c.nodes[0] }

func (c claim) isClockOff() bool {
	ahead := c.skew[c.subject()] - c.skew[c.nodes[0]]
	if c.Form == account.ClockIsBehind {
		ahead = -ahead
	}
	return (ahead - c.Length.Least.Duration()).Abs() <= c.slack
}

func (c claim) startsEmpty(l *processLife) bool    { return c.isNow(l.from) && l.startedEmpty }
func (c claim) startsWithData(l *processLife) bool { return c.isNow(l.from) && !l.startedEmpty }

// stops allows for a process that waits for a stalled disk after it has stopped serving.
func (c claim) stops(l *processLife) bool {
	return l.stopped && l.from <= c.at+c.slack && l.to >= c.at-c.slack &&
		(c.isNow(l.to) || c.isSilent(0, l.id) || l.isPausedDuring(interval{c.at, l.to}))
}

// isKilled checks the time of a death too, unless the process had other reasons to be silent.
func (c claim) isKilled(l *processLife) bool {
	if l.to == foreverDuration || l.from > c.at+c.slack || l.hasRecordedStop() {
		return false
	}
	isExcused := l.lostEvents || l.isPausedDuring(interval{c.at, l.to})
	if c.isNow(l.to) || (isExcused && l.to > c.at) {
		return true
	}

	// On a slow link, a node is still heard after its death. Only the recording of a later process
	// could show that the message was late, and a start that fails leaves none.
	hasRestarted := c.anyLife(l.id, func(next *processLife) bool {
		return c.isRecorded(next) && l.to <= next.from && next.from < c.at
	})
	return l.to < c.at && !hasRestarted && c.everHeard(0, l.id, c.around(c.at))
}

func (c claim) endsUnseen(l *processLife) bool {
	c.slack += unwrittenTime
	latest := c
	latest.at = max(l.to, c.at)
	if c.By != account.Unlimited {
		latest.at = min(latest.at, c.timeOf(c.By))
	}
	return latest.isKilled(l) || c.isKilled(l) ||
		(l.to != foreverDuration && c.at < latest.at && l.isPausedDuring(interval{c.at, latest.at}))
}

func (c claim) haveSaid(nodes []uint8, message string) bool {
	// The recording has escapes for quotation marks and line breaks, so compare only the beginning.
	message, _, _ = strings.Cut(message, `"`)
	message = message[:min(len(message), len("input/output error"))]
	return allNodes(nodes, func(id paxos.NodeID) bool {
		return c.anyLife(id, func(l *processLife) bool {
			return l.overlaps(c.around(c.at)) && bytes.Contains(l.flightEvents, []byte(message))
		})
	})
}

// wasSilent allows for a slow link, which can still carry the messages of a paused or dead node.
func (c claim) wasSilent() bool {
	return allNodes(c.Nodes, func(id paxos.NodeID) bool {
		isActive := c.anyLife(id, func(l *processLife) bool {
			now := interval{c.at - c.slack, c.at + c.slack}
			return l.from <= now.from && now.to <= l.to && !l.isPausedDuring(now)
		})
		return !isActive || c.isSilent(0, id)
	})
}

// isHeardAgain checks that some peer hears a node, although another may still miss it.
func (c claim) isHeardAgain() bool {
	return allNodes(c.Nodes, func(id paxos.NodeID) bool { return c.everHeard(0, id, c.around(c.at)) })
}

// hasShutDown reports whether a node is down at the time of a claim, and has recorded its shutdown.
// To say only that it is not heard would blame the network.
func (c claim) hasShutDown(id paxos.NodeID) bool {
	const heartbeatTime = 200 * time.Millisecond // the last heartbeat dates a silence
	now := c.around(c.at)
	var last *processLife
	for _, l := range c.lives {
		if l.id == id && l.from <= now.to {
			last = l
		}
	}
	return last != nil && c.isRecorded(last) && last.hasRecordedStop() &&
		last.to+c.longestDelay(now) < c.at+heartbeatTime
}

func (c claim) follows(l *processLife) bool {
	return c.isLeading() && l.overlaps(c.around(c.at)) && l.followsDuring(c.peer(), interval{c.at, l.to})
}

func (v *accountView) leadsDuring(id paxos.NodeID, during interval) bool {
	// On a slow link, a leader is still heard after it has stepped down.
	during.from -= v.longestDelay(during)
	return slices.ContainsFunc(v.reigns, func(r *reign) bool {
		return r.life.id == id && r.overlaps(during)
	})
}

func (c claim) isLeading() bool { return c.leadsDuring(c.peer(), c.around(c.at)) }

func (c claim) wasElected() bool { return c.leadsDuring(c.subject(), interval{0, c.at + c.slack}) }

func (c claim) isElected() bool {
	return slices.ContainsFunc(c.reigns, func(r *reign) bool {
		seen := interval{r.from, r.from + c.lateness(r)}
		return r.life.id == c.subject() && seen.overlaps(c.around(c.at))
	})
}

// lateness returns by how much a claim may date an election too late. Without the leader's own event,
// the account has only the first heartbeat that reaches a peer.
func (c claim) lateness(r *reign) time.Duration {
	if c.hasWritten(r) {
		return 0
	}
	return maxHeartbeatGap + c.longestDelay(c.around(c.at))
}

func (c claim) takesOver() bool {
	return slices.ContainsFunc(c.reigns, func(r *reign) bool {
		next := slices.IndexFunc(c.reigns, func(other *reign) bool {
			return other.life.id == c.subject() && other.ballot > r.ballot
		})
		return r.life.id == c.peer() && r.successor == c.subject() && r.to <= c.at+c.slack &&
			next >= 0 && c.reigns[next].overlaps(c.around(c.at))
	})
}

func (c claim) replacesSilent() bool {
	end := c.timeOf(c.By)
	return c.isSilentLeader(c.peer(), interval{end - c.Length.Least.Duration(), end})
}

// isSilentLeader reports whether a node leads when a silence begins, no recorded node hears it until
// the end, and another node then wins an election. The nodes measure such a silence themselves, so
// only the comparison of their clocks may be wrong.
func (v *accountView) isSilentLeader(id paxos.NodeID, silence interval) bool {
	margin := 5*time.Millisecond + v.world.Plan.LinkTime + v.longestDelay(silence)
	isReplaced := slices.ContainsFunc(v.reigns, func(r *reign) bool {
		return r.life.id != id && interval{r.campaignedAt, r.from}.overlaps(v.around(silence.to))
	})
	// A replica measures no silence, and a backlog of entries may still be reaching it.
	isHeard := slices.ContainsFunc(v.lives, func(l *processLife) bool {
		return l.id != v.world.replicas.node &&
			v.heard(l.id, id, interval{silence.from + margin, silence.to - margin})
	})
	return isReplaced && v.leadsDuring(id, v.around(silence.from)) && !isHeard
}

// hadNoLeader checks that no write has succeeded during an outage. It also checks that the outage is
// not too short: some leader must have run before it.
func (c claim) hadNoLeader() bool {
	certain := interval{c.at - c.Length.Least.Duration() + c.slack, c.at - c.slack}
	for _, r := range c.reigns {
		endsOutage := c.Form == account.EndsOutage && r.life.id == c.subject()
		if endsOutage && r.from < c.at && c.at-r.from < c.lateness(r) {
			certain.to = min(certain.to, r.from-c.slack)
		}
	}
	if isTooLong := c.madeProgressWithin(certain); isTooLong || c.Length.Most == account.Unlimited {
		return !isTooLong
	}

	began := c.at - c.Length.Most.Duration() // at the earliest
	before := interval{began - 2*c.slack - c.longestDelay(c.around(began)), began + c.slack}
	return slices.ContainsFunc(c.reigns, func(r *reign) bool {
		isFrozen := slices.ContainsFunc(r.life.pauses, func(p interval) bool {
			return p.from < before.from && p.to > before.to
		})
		return r.overlaps(before) && !isFrozen
	})
}

// hasNoLeader checks that no leader has chosen a slot just now, and then gone on leading.
func (c claim) hasNoLeader() bool {
	goesOn := slices.ContainsFunc(c.reigns, func(r *reign) bool {
		later := interval{c.at - c.slack, c.at + c.slack}
		return r.from < later.from && r.to > later.to && !r.life.isPausedDuring(later)
	})
	return !goesOn || !c.madeProgressWithin(interval{c.at - c.slack/2, c.at - c.slack/4})
}

// showsNoLeader checks that no recorded leader has reached a quorum until the end.
func (c claim) showsNoLeader() bool {
	return !c.hasEvidentLeader(c.at-c.slack-sampleStep) || slices.ContainsFunc(c.reigns, func(r *reign) bool {
		return c.isNow(r.to)
	})
}

// anyChange reports whether a process has learned of a change of the configuration at the time of
// the claim, for which a condition holds.
func (c claim) anyChange(holds func(old, now *paxos.Members) bool) bool {
	byEra := map[paxos.Era]*paxos.Members{}
	for _, l := range c.lives {
		for i := range l.configs {
			byEra[l.configs[i].Era] = &l.configs[i].Members
		}
	}

	return slices.ContainsFunc(c.lives, func(l *processLife) bool {
		return slices.ContainsFunc(l.configs, func(learned learnedConfig) bool {
			old := byEra[learned.Era-1]
			return c.isNow(learned.at) && old != nil && holds(old, &learned.Members)
		})
	})
}

func (c claim) changesVote() bool {
	id := c.subject()
	return c.anyChange(func(old, now *paxos.Members) bool {
		had := old.Voters().Has(id)
		has := now.Voters().Has(id)
		switch c.Form {
		case account.BecomesVoter:
			return !had && has
		case account.LosesVote:
			return had && !has
		}
		return had && has && old.Life(id) != now.Life(id)
	})
}

func (c claim) areVoters() bool {
	return c.anyChange(func(_, now *paxos.Members) bool {
		return now.Voters().Len() == len(c.Nodes) && allNodes(c.Nodes, now.Voters().Has)
	})
}

func (c claim) keepsVoters() bool {
	return c.anyChange(func(old, now *paxos.Members) bool {
		return old.Voters() == now.Voters() && now.Accept() == c.Quorum
	})
}
