package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/timeline"
)

// This file checks that each band of a timeline is true, and that the account's lines agree with the
// bands. accountomissions.go checks that none is missing.

const (
	// sampleStep is the time between the moments at which a long band is checked.
	sampleStep = 250 * time.Millisecond
	// reconnectTime is how long the links of a node can take to work again.
	reconnectTime = 3 * time.Second
)

// A band is a band of the timeline, in the run's time. As a claim, it is about its beginning.
type band struct {
	claim
	account.Band
	interval
	id    paxos.NodeID
	lasts bool // it reaches the end of the timeline
}

func (v *accountView) newBand(b account.Band, end account.Time) band {
	during := interval{v.timeOf(b.From), v.timeOf(b.To)}
	return band{
		claim:    claim{accountView: *v, at: during.from},
		Band:     b,
		interval: during,
		id:       paxos.NodeID(b.Node),
		lasts:    b.To >= end,
	}
}

func (b band) String() string {
	return fmt.Sprintf("lane %d is %s %v %s%v", b.id, b.Kind, b.interval, b.Condition, b.Peers)
}

// inner returns the part of a band that is true however wrong its ends are. It may be empty.
func (b band) inner() interval { return interval{b.from + b.slack, b.to - b.slack} }

// holdsThroughout reports whether a condition holds at all sampled moments of an interval.
func (i interval) holdsThroughout(holds func(at time.Duration) bool) bool {
	for at := i.from; at <= i.to; at += sampleStep {
		if !holds(at) {
			return false
		}
	}
	return true
}

func (b band) isTrue() bool {
	switch {
	case b.Condition != "":
		isOwnReport := b.id != 0 && !b.IsHearsay
		return !isOwnReport || b.anyLife(b.id, func(l *processLife) bool { return l.overlaps(b.around(b.from)) })
	case b.Kind == timeline.Leading:
		return b.inner().holdsThroughout(func(at time.Duration) bool { return b.leadsDuring(b.id, b.around(at)) }) &&
			b.leadsDuring(b.id, interval{b.from - b.slack, b.to + b.slack})
	case b.Kind == timeline.Down:
		return b.anyLife(b.id, b.endsAtBeginning) && b.staysDown()
	case b.Kind == timeline.Paused:
		return b.anyLife(b.id, b.isPaused)
	case b.IsReplaced:
		return b.isSilentLeader(b.id, b.interval)
	case b.Kind == timeline.Unheard:
		return allNodes(b.Peers, b.isUnheardBy)
	case b.Kind == timeline.NoLeader:
		return b.isOutage()
	case b.Kind == timeline.NoQuorum:
		return b.isOutage() && b.lacksQuorum()
	case b.Kind == timeline.Slow:
		return b.hasSlowCommand()
	case b.Kind == timeline.Unknown && b.id == 0:
		return b.inner().holdsThroughout(func(at time.Duration) bool { return !b.hasEvidentLeader(at) })
	case b.Kind == timeline.Unknown:
		return !b.anyLife(b.id, b.isRecordedThroughout)
	}
	return false
}

func (b band) endsAtBeginning(l *processLife) bool {
	c := b.claim
	c.slack += unwrittenTime
	// Such a band begins at the latest moment at which the process can have ended.
	hasEndedEarlier := b.MayBeLonger && l.to <= b.from+c.slack
	mayLookEnded := b.MayBeLonger && l.to != foreverDuration && l.isPausedDuring(interval{b.from, l.to})
	return c.stops(l) || c.isKilled(l) || hasEndedEarlier || mayLookEnded
}

// staysDown checks that no recorded process starts during a band, and that one runs after it.
func (b band) staysDown() bool {
	startsWithin := b.anyLife(b.id, func(l *processLife) bool {
		return b.isRecorded(l) && b.inner().from < l.from && l.from < b.inner().to
	})
	returns := b.anyLife(b.id, func(l *processLife) bool { return l.overlaps(b.around(b.to)) })
	return !startsWithin && (b.lasts || returns || b.everHeard(0, b.id, b.around(b.to)))
}

// isPaused allows for pauses that follow each other too closely for a heartbeat.
func (b band) isPaused(l *processLife) bool {
	// A single node records only every half second.
	b.slack += 500 * time.Millisecond
	isPausedAround := func(at time.Duration) bool { return l.isPausedDuring(b.around(at)) }
	ends := slices.ContainsFunc(l.pauses, func(p interval) bool {
		return b.around(b.to).overlaps(interval{p.to, p.to})
	})
	return isPausedAround(b.from) && b.inner().holdsThroughout(isPausedAround) && (ends || b.lasts)
}

func (b band) isUnheardBy(peer paxos.NodeID) bool {
	isListening := b.anyLife(peer, func(l *processLife) bool { return l.overlaps(b.around(b.from)) })
	// A node that was short of space passes older messages to its replica again.
	hasNewMessage := b.heard(peer, b.id, b.inner()) && b.anyLife(peer, func(l *processLife) bool {
		return b.inner().containsAny(l.arrivedAt[b.id])
	})
	return isListening && b.isSilent(peer, b.id) && !hasNewMessage && !b.hasShutDown(b.id)
}

// isOutage checks that no write has succeeded during a band.
func (b band) isOutage() bool {
	certain := b.inner()
	for _, r := range b.reigns {
		if r.from < b.to && b.to-r.from < b.lateness(r) {
			certain.to = min(certain.to, r.from)
		}
	}
	return b.MayBeShorter || !b.madeProgressWithin(certain)
}

// lacksQuorum checks the middle of even a short band, such as an election.
func (b band) lacksQuorum() bool {
	return b.MayBeShorter || (b.lacksQuorumAt((b.from+b.to)/2) && b.inner().holdsThroughout(b.lacksQuorumAt))
}

func (v *accountView) lacksQuorumAt(at time.Duration) bool {
	lives := slices.DeleteFunc(slices.Clone(v.lives), func(l *processLife) bool { return v.mayLookDead(l, at) })
	return !slices.ContainsFunc(lives, func(l *processLife) bool { return v.reachesQuorum(l, lives, at) })
}

// reachesQuorum reports whether a voter is in steady contact with a quorum of the given processes
// around a moment.
func (v *accountView) reachesQuorum(l *processLife, among []*processLife, at time.Duration) bool {
	during := interval{at - v.slack, at + v.slack}
	config := v.steadyConfig(during)
	// Voters cannot form a quorum of a configuration that only a node out of their reach has learned.
	if config == nil || !config.Members.Voters().Has(l.id) || !l.hasLearned(config.Era, during.to) {
		return false
	}

	members := &config.Members
	contacts := 1
	for _, peer := range among {
		if peer.id != l.id && members.Voters().Has(peer.id) &&
			l.hearsSteadily(peer.id, during) && peer.hearsSteadily(l.id, during) {
			contacts++
		}
	}
	return contacts > 1 && contacts >= members.Accept()
}

// mayLookDead reports whether a stalled disk has ended a process's recording by the given time. If
// the recorded nodes are then cut off from it, it looks the same as a dead process.
func (v *accountView) mayLookDead(l *processLife, at time.Duration) bool {
	isLost := v.isRecorded(l) && l.lostEvents && at > l.recordedUntil
	return isLost && !v.heard(0, l.id, interval{at, l.to})
}

// steadyConfig returns the newest configuration that any node knows during an interval. It returns
// nil if the configuration changes in that time.
func (v *accountView) steadyConfig(during interval) *learnedConfig {
	var newest *learnedConfig
	for _, l := range v.lives {
		for i := range l.configs {
			learned := &l.configs[i]
			isNewer := newest == nil || learned.Era > newest.Era ||
				(learned.Era == newest.Era && learned.at < newest.at)
			if learned.at <= during.to && isNewer {
				newest = learned
			}
		}
	}
	if newest == nil || newest.at >= during.from {
		return nil
	}
	return newest
}

// hasLearned reports whether a process knows the configuration of an era by the given time.
func (l *processLife) hasLearned(era paxos.Era, by time.Duration) bool {
	return slices.ContainsFunc(l.configs, func(c learnedConfig) bool { return c.Era == era && c.at <= by })
}

// hearsSteadily reports whether a process never misses a peer for long during an interval.
func (l *processLife) hearsSteadily(peer paxos.NodeID, during interval) bool {
	return during.holdsThroughout(func(at time.Duration) bool {
		return l.heardDuring(peer, interval{at - sampleStep/2, at + sampleStep/2})
	})
}

// hasEvidentLeader reports whether the view has the recording of a leader that reaches a quorum.
func (v *accountView) hasEvidentLeader(at time.Duration) bool {
	return slices.ContainsFunc(v.reigns, func(r *reign) bool {
		during := interval{at - v.slack, at + v.slack}
		isReplaced := slices.ContainsFunc(v.reigns, func(next *reign) bool {
			return next.ballot > r.ballot && next.from <= during.to
		})
		// A killed process that was idle can lack its last minute.
		isRecorded := v.hasWritten(r) && r.life.to == foreverDuration && r.life.stalledUntil == 0 &&
			r.life.recordedUntil >= during.to
		return isRecorded && !isReplaced && r.from < during.from && r.to > during.to &&
			v.reachesQuorum(r.life, v.lives, at)
	})
}

// isRecordedThroughout reports whether a band lies between the recorded events of a process. Only a
// stalled disk makes a recorder drop events.
func (b band) isRecordedThroughout(l *processLife) bool {
	isBetweenEvents := l.recordedFrom+b.slack < b.from && b.to+b.slack < l.recordedUntil
	return b.isRecorded(l) && l.stalledUntil == 0 && isBetweenEvents
}

// hasSlowCommand checks that the votes, a disk or a state machine have taken long during a band.
func (b band) hasSlowCommand() bool {
	const slow = 250 * time.Millisecond
	during := interval{b.from - b.slack, b.to + b.slack}

	var voting, executing time.Duration
	for slot := range min(len(b.proposedAt), len(b.chosenAt)) {
		if wait := (interval{b.proposedAt[slot], b.chosenAt[slot]}); wait.overlaps(during) {
			voting = max(voting, wait.to-wait.from)
		}
	}
	for _, job := range b.slowJobs {
		if job.overlaps(during) {
			executing += job.to - job.from
		}
	}
	return voting+executing >= max(slow, b.Typical.Duration()-b.slack)
}

// checkBands returns the first problem of the timeline, or "".
func (v *accountView) checkBands(bands []band) string {
	for _, b := range bands {
		if !b.isTrue() {
			return "the band is false: " + b.String()
		}
	}

	// A line of the account that announces a band, or its end, is as true as that band.
	for _, line := range v.lines {
		isDrawn := line.Band == "" || line.Band == timeline.Down || v.isDrawn(line, bands)
		if !isDrawn {
			return "no band shows the line: " + line.Clock + " " + line.Text
		}
	}
	for _, b := range bands {
		if !v.isAnnounced(b) {
			return "no line announces the band: " + b.String()
		}
	}
	return v.checkPlainBars(bands)
}

// isAnnounced reports whether the account has a line for a band of a fault.
func (v *accountView) isAnnounced(b band) bool {
	if b.IsReplaced {
		return v.tellsOfReplacement(b.id, b.to)
	}
	kinds := []timeline.Kind{timeline.Down, timeline.Paused, timeline.Unheard, timeline.NoQuorum, timeline.Slow}
	return !slices.Contains(kinds, b.Kind) || slices.ContainsFunc(v.lines, func(line account.Line) bool {
		// A line may be much earlier, because it gives the earliest time of a death, or of a silence that
		// another peer has noticed first.
		isInTime := v.timeOf(line.At) <= b.around(b.to).to
		isAboutIt := b.id == 0 || slices.ContainsFunc(line.Nodes, b.involves)
		return line.Band == b.Kind && !line.EndsBand && isInTime && isAboutIt
	})
}

func (v *accountView) isDrawn(line account.Line, bands []band) bool {
	at := v.timeOf(line.At)
	concerns := func(id uint8) bool {
		return slices.ContainsFunc(bands, func(b band) bool {
			if b.Kind != line.Band || !b.involves(id) {
				return false
			}
			// Peers miss a node, and hear it again, at somewhat different times.
			if b.Kind == timeline.Unheard && !line.EndsBand {
				return b.overlaps(interval{at - reconnectTime, foreverDuration})
			}
			if b.Kind == timeline.Unheard {
				return b.to <= at+reconnectTime && (!b.lasts || b.to <= at+v.slack)
			}
			// A loss of the quorum is listed after all of its causes.
			if b.Kind == timeline.NoQuorum {
				return v.around(at).overlaps(b.interval)
			}
			if line.EndsBand {
				return v.around(at).overlaps(interval{b.to, b.to})
			}
			return v.around(at).overlaps(interval{b.from, b.from})
		})
	}
	if len(line.Nodes) == 0 {
		return concerns(0)
	}
	return all(line.Nodes, concerns)
}

func (b band) involves(id uint8) bool { return b.Node == id || slices.Contains(b.Peers, id) }

// checkPlainBars checks the time without a band, which says that the cluster had a leader, or that a
// node was recorded and running.
func (v *accountView) checkPlainBars(bands []band) string {
	lanes := slices.Concat([]paxos.NodeID{0}, v.nodes)
	for _, b := range bands {
		lanes = append(lanes, b.id)
	}
	slices.Sort(lanes)

	period := interval{v.timeOf(v.lines[0].At), v.timeOf(v.lines[len(v.lines)-1].At)}
	for _, id := range slices.Compact(lanes) {
		for at := period.from + v.slack; at < period.to-v.slack; at += sampleStep {
			hasBand := slices.ContainsFunc(bands, func(b band) bool {
				return b.id == id && b.hidesPlainBar() && b.overlaps(v.around(at))
			})
			if !hasBand && !v.isPlain(id, at) {
				return fmt.Sprintf("lane %d has no band at %v", id, at)
			}
		}
	}
	return ""
}

func (b band) hidesPlainBar() bool {
	kinds := []timeline.Kind{timeline.Unknown, timeline.Down, timeline.Paused, timeline.NoLeader, timeline.NoQuorum}
	return b.Condition == "" && slices.Contains(kinds, b.Kind)
}

func (v *accountView) isPlain(lane paxos.NodeID, at time.Duration) bool {
	if lane == 0 {
		return slices.ContainsFunc(v.reigns, func(r *reign) bool { return v.leadsDuring(r.life.id, v.around(at)) })
	}
	// The peers' recordings prolong a process a little, even beyond its death if a link is slow.
	recently := interval{at - 2*time.Second - v.longestDelay(v.around(at)), v.around(at).to}
	return v.anyLife(lane, func(l *processLife) bool { return v.isRecorded(l) && l.overlaps(recently) })
}
