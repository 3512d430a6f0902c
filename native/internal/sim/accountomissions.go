package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/timeline"
)

// This file checks that the timeline and the account of all recordings both show each new leader,
// each death, each long pause, each long cut and each early replacement of a silent leader.

// longPause is the length from which a pause must be shown.
const longPause = 1100 * time.Millisecond

// A requiredFault is a fault that the recordings can show.
type requiredFault struct {
	interval
	kind     timeline.Kind
	id, peer paxos.NodeID // the peer is the node that does not hear it, or 0
}

func (v *accountView) checkNothingIsMissing(bands []band) string {
	for _, f := range slices.Concat(v.requiredLeaders(), v.requiredFaults()) {
		if !slices.ContainsFunc(bands, f.isShownBy) {
			return fmt.Sprintf("the timeline omits that node %d is %s %v", f.id, f.kind, f.interval)
		}
		if !slices.ContainsFunc(v.lines, func(line account.Line) bool { return v.isSaidBy(f, line) }) {
			return fmt.Sprintf("the account omits that node %d is %s %v", f.id, f.kind, f.interval)
		}
	}

	for i := 1; i < len(v.reigns); i++ {
		old := v.reigns[i-1]
		if next := v.reigns[i]; v.isReplacedEarly(old, next) && !v.tellsOfReplacement(old.life.id, next.campaignedAt) {
			return fmt.Sprintf("the account omits that the silent node %d is replaced at %v", old.life.id, next.from)
		}
	}
	return ""
}

// tellsOfReplacement reports whether the account says that a leader was replaced, after a silence up to
// about the given time.
func (v *accountView) tellsOfReplacement(id paxos.NodeID, at time.Duration) bool {
	return slices.ContainsFunc(v.lines, func(line account.Line) bool {
		return slices.ContainsFunc(line.Claims, func(c account.Claim) bool {
			return c.Form == account.ReplacesSilent && c.Peers[0] == uint8(id) && (v.timeOf(c.By)-at).Abs() <= v.slack
		})
	})
}

// isReplacedEarly reports whether a running leader was silent for so short a time that only a doubt
// can have started the next election, and all other processes were recorded and undisturbed.
func (v *accountView) isReplacedEarly(old, next *reign) bool {
	const minSilence = 150 * time.Millisecond
	at := next.campaignedAt
	// Two nodes have campaigned at about the same time, so the silence was not that of a leader.
	if old.from > at-minSilence {
		return false
	}

	watch := interval{at - v.world.Plan.Election*3/4, at}
	// A refused connection starts an election too, and the account then reports a loss of contact.
	if slices.ContainsFunc(v.world.links[old.life.id][next.life.id].refusals, watch.overlaps) {
		return false
	}

	return old.to >= at && old.life != next.life && next.life.heardDuring(old.life.id, watch) &&
		!v.heard(0, old.life.id, interval{at - minSilence, at}) && next.from-at < v.slack &&
		all(v.lives, func(l *processLife) bool {
			return l == old.life || !l.overlaps(watch) || v.isUndisturbedVoter(l, interval{watch.from, next.from})
		})
}

func (f requiredFault) isShownBy(b band) bool {
	hasPeer := f.peer == 0 || slices.Contains(b.Peers, uint8(f.peer))
	return b.Kind == f.kind && b.id == f.id && hasPeer &&
		f.overlaps(interval{b.from - b.slack, b.to + b.slack + sharedLineTime})
}

func (v *accountView) isSaidBy(f requiredFault, line account.Line) bool {
	at := v.timeOf(line.At)
	names := func(id paxos.NodeID) bool { return slices.Contains(line.Nodes, uint8(id)) }
	switch f.kind {
	case timeline.Leading:
		return line.Elections > 0 && names(f.id) && f.overlaps(v.around(at))
	case timeline.Unheard:
		// A line names either end of a link, and is dated by the beginning of the whole silence.
		return line.Band == f.kind && !line.EndsBand && (names(f.id) || names(f.peer)) && at <= f.to
	}
	return line.Band == f.kind && !line.EndsBand && names(f.id) && f.overlaps(v.around(at))
}

func (v *accountView) requiredLeaders() (required []requiredFault) {
	var previous *reign
	for _, r := range v.reigns {
		if (previous != nil && r.ballot < previous.ballot) || v.mayLookLate(r) {
			continue // it has won too late to matter
		}
		isChange := previous != nil && previous.life.id != r.life.id
		if isChange && v.leavesEvidence(r) && v.leavesEvidence(previous) {
			required = append(required, requiredFault{r.interval, timeline.Leading, r.life.id, 0})
		}
		previous = r
	}
	return required
}

func (v *accountView) requiredFaults() (required []requiredFault) {
	for _, l := range v.lives {
		if !v.isRecorded(l) {
			continue
		}

		// The recording of an idle or frozen process ends long before the process does.
		if v.isDeathEvident(l) {
			until := l.to
			if next := v.nextRecordedLife(l); next != nil {
				until = next.from
			}
			required = append(required, requiredFault{interval{l.recordedUntil, until}, timeline.Down, l.id, 0})
		}

		for _, pause := range l.pauses {
			isWritten := !l.lostEvents && min(l.to, v.world.now)-pause.to > time.Second
			if isWritten && pause.to-pause.from > longPause && pause.from > l.recordedFrom {
				required = append(required, requiredFault{pause, timeline.Paused, l.id, 0})
			}
		}

		for _, sender := range v.lives {
			for _, cut := range v.longCuts(sender, l) {
				required = append(required, requiredFault{cut, timeline.Unheard, sender.id, l.id})
			}
		}
	}
	return required
}

func (v *accountView) nextRecordedLife(l *processLife) *processLife {
	for _, next := range v.lives {
		if next != l && next.id == l.id && next.from >= l.to && v.isRecorded(next) {
			return next
		}
	}
	return nil
}

// isDeathEvident reports whether a recorded process has ended, and the recordings can tell that from
// a copy of its files. That takes its own shutdown, its next start, or a peer that has missed it.
func (v *accountView) isDeathEvident(l *processLife) bool {
	switch {
	case l.to == foreverDuration:
		return false
	case l.hasRecordedStop():
		return true
	case l.lostEvents:
		return false // the node looks as if it had outlived its recording
	case v.nextRecordedLife(l) != nil:
		return true
	}

	runsAgain := v.anyLife(l.id, func(next *processLife) bool { return next != l && next.from >= l.to })
	watch := interval{l.to - time.Second, l.to + time.Second}
	return !runsAgain && !l.isPausedDuring(watch) && slices.ContainsFunc(v.lives, func(peer *processLife) bool {
		isListening := v.written(peer).from < watch.from && v.written(peer).to > watch.to &&
			!peer.isPausedDuring(watch) && peer.stalledUntil == 0
		hasHeardIt := peer.hearsSteadily(l.id, interval{watch.from, l.to - sampleStep})
		return isListening && hasHeardIt && v.longestDelay(watch) == 0
	})
}

// longCuts returns the times in which a sender keeps sending heartbeats to a receiver, and none of
// its messages arrives for two and a half election timeouts. Both must have been undisturbed for a while.
func (v *accountView) longCuts(sender, receiver *processLife) (cuts []interval) {
	length := max(5*v.world.Plan.Election/2, 2*time.Second)
	arrivals := receiver.arrivedAt[sender.id]
	for i, last := range arrivals {
		cut := interval{last, last + length}
		if i+1 < len(arrivals) && arrivals[i+1] <= cut.to {
			continue
		}

		watch := interval{cut.from - reconnectTime - v.slack, cut.to + v.slack}
		keepsSending := cut.holdsThroughout(func(at time.Duration) bool {
			return interval{at, at + sampleStep}.containsAny(sender.beatsTo[receiver.id])
		})
		// A message that arrives before the replica has started is not recorded.
		wasHeard := receiver.heardDuring(sender.id, interval{receiver.from, last})
		if wasHeard && keepsSending && v.isUndisturbedVoter(sender, watch) && v.isUndisturbedVoter(receiver, watch) {
			cuts = append(cuts, cut)
		}
	}
	return cuts
}

// isUndisturbedVoter reports whether a process is recorded during an interval, is never paused in it,
// and has a vote that no other process knows to be lost.
func (v *accountView) isUndisturbedVoter(l *processLife, during interval) bool {
	hasPredecessor := v.anyLife(l.id, func(other *processLife) bool { return other.from < l.from })
	if !hasPredecessor {
		during.from = max(during.from, l.from) // it has no links to restore
	}

	losesVote := slices.ContainsFunc(v.lives, func(other *processLife) bool {
		return slices.ContainsFunc(other.configs, func(learned learnedConfig) bool {
			return learned.at <= during.to && !learned.Members.Voters().Has(l.id)
		})
	})
	written := v.written(l)
	return written.from <= during.from && during.to <= written.to && during.to <= l.recordedUntil &&
		!l.isPausedDuring(during) && !losesVote && l.lackedVoteAt <= during.from
}
