package account

import (
	"slices"

	"github.com/synodlab/synod/native/internal/flight/events"
)

// An ending says what is known about the end of a process.
type ending uint8

const (
	// unknownEnding is that of a process that still runs, or that may have outlived its recording.
	unknownEnding ending = iota
	stopped              // it has recorded its shutdown
	witnessed            // its recording ends, and a peer stopped hearing it at that time
	unwitnessed          // its recording ends, and the next process has started
	endedOrCopied        // its recording ends, and nothing shows what came next
	frozen               // it has fallen silent and records nothing, but still holds its directory
	superseded           // it has outlived its recording, but another process has started since
	killed               // its parent has seen a signal end it
	exited               // its parent has seen it exit, although it has recorded no shutdown
)

const (
	// maxUnwritten is how much of its recording a killed process can lose, with a margin for a slow
	// disk. A node that was heard later than that has outlived its recording.
	maxUnwritten = 2 * events.Second
	// maxFetchDelay is how much later than another the recording of a busy node may be fetched.
	maxFetchDelay = 10 * events.Second
	// markLateness is how much longer than events.MarkInterval the next mark can take.
	markLateness = events.Second
	// messageNumbers is the value at which message numbers wrap around.
	messageNumbers = 1 << 28
	// maxUnrecorded is how many messages can lie between two that are recorded, because a busy node
	// records only a sample.
	maxUnrecorded = 1 << 17
)

// explainEndings works out how and when each process has ended, and thus when each node was absent.
func (h *History) explainEndings() {
	for _, n := range h.nodes {
		n.absent = append(n.absent, n.pauses...)
		for i, p := range n.processes {
			next := forever
			if i+1 < len(n.processes) {
				next = n.processes[i+1].start
			}
			h.explainEnding(n, p, next)
		}
		n.absent = unite(n.absent)
		n.covered = unite(append(n.covered, n.absent...))
	}
}

// explainEnding classifies the end of a process. The node's next recorded process starts at the time
// next.
func (h *History) explainEnding(n *node, p *process, next Time) {
	if exit, isSeen := n.exitOf(p, next); isSeen && p.ending != stopped {
		h.explainExit(n, p, exit, next)
		return
	}

	// The recording may be an old copy, and the node may have run again since.
	isFromAnother := func(e *events.Event) bool {
		return isSendUnrecorded(e) && !p.mayHaveSent(e) && !h.isFromEarlierProcess(e, n, p)
	}
	afterwards := span{p.last, next}
	if p.ending == stopped {
		afterwards.from += h.patience // its last messages may still be in flight
	}
	back := min(next, h.firstHeard(n.Node, afterwards, isFromAnother))

	p.returnsAt = back
	p.lastSign = p.last
	p.endsAt = p.last
	p.endsBy = p.last
	if p.ending == stopped {
		n.absent = append(n.absent, span{p.last, back})
		return
	}

	latest := p.latestEnd()
	p.lastSign = h.lastSignOfLife(n, p, back)
	p.endsAt = p.lastSign
	margin := maxUnwritten
	// The peers go on hearing a running node until their own recordings are fetched.
	if back == forever && !n.Dead {
		margin = maxFetchDelay
	}
	hasOutlivedRecording := p.endsAt > latest+margin || (p.lastSend == nil && back < next)
	if hasOutlivedRecording {
		if next != forever {
			p.ending = superseded
			p.returnsAt = next
		}
		return
	}

	// The recordings of running nodes are not fetched at exactly the same moment.
	endsWithTrace := back == forever && h.period.to-p.endsAt < maxUnwritten
	isWitnessed := h.isEndWitnessed(n, p, back) || len(p.events) == 0
	switch {
	case back == forever && !n.Dead:
		if isWitnessed && !endsWithTrace {
			p.ending = frozen
		}
	case isWitnessed:
		p.ending = witnessed
	case back != forever:
		p.ending = unwitnessed
	case p.endsIdle && h.isHeardToTheEnd(p):
		// The files of an idle node end in a mark anyway, so nothing suggests that it has died.
	default:
		p.ending = endedOrCopied
	}

	p.endsBy = p.endsAt
	if !isWitnessed && p.ending != unknownEnding {
		p.endsBy = min(max(latest, p.endsAt), back)
	}

	n.covered = append(n.covered, span{p.last, p.endsAt + 1})
	switch {
	case p.ending != unknownEnding && p.ending != endedOrCopied:
		n.absent = append(n.absent, span{p.endsBy, back})
	case endsWithTrace || back == forever && n.wasCompleteWhenRequested(p):
		n.covered = append(n.covered, span{p.last, forever})
	}
}

// wasCompleteWhenRequested reports whether a running process has recorded up to the moment at which
// its parent asked for the recordings. A node that answers late only makes the trace longer.
func (n *node) wasCompleteWhenRequested(p *process) bool {
	return !n.Dead && n.Observed.Until != 0 && n.Observed.Until-n.Ahead-p.last < maxUnwritten
}

// isHeardToTheEnd reports whether the recording of a running node ends before it could have missed
// even one heartbeat of a process.
func (h *History) isHeardToTheEnd(p *process) bool {
	hasRunningNode := slices.ContainsFunc(h.nodes, func(n *node) bool { return !n.Dead })
	return hasRunningNode && h.period.to-p.endsAt < h.patience/2
}

// isKnownToEnd reports whether a process has certainly stopped or died.
func (p *process) isKnownToEnd() bool {
	return p.ending == stopped || p.ending == witnessed || p.ending == unwitnessed ||
		p.isSeenToExit()
}

// hasKnownLastMoment reports whether nothing shows that a process has run after its endsAt.
func (p *process) hasKnownLastMoment() bool {
	return p.ending != unknownEnding && p.ending != superseded
}

// latestEnd returns the time by which a process would have recorded another event.
func (p *process) latestEnd() Time {
	switch {
	case len(p.events) == 0:
		return p.last
	case p.endsIdle:
		return p.last + events.TimeOf(events.MarkInterval) + markLateness
	case p.lastSend == nil || p.last-p.lastSend.At > p.patience/2:
		return forever // a node without peers, or without a core, sends no heartbeats
	case p.hearsNobodyAt(p.last):
		return forever
	}
	return p.last
}

// mayHaveSent reports whether a message that the process has not recorded can be one of its own. A
// process numbers its messages in order, from a random number.
func (p *process) mayHaveSent(e *events.Event) bool {
	if p.lastSend == nil {
		return false
	}

	ahead := int64(maxUnrecorded)
	// An idle node may have recorded no message for days, but it sends under 1,000 a second.
	if p.endsIdle && e.At < p.latestEnd()+maxUnwritten {
		ahead += int64(max(e.At-p.lastSend.At, 0) / events.Millisecond)
	}
	return isNumberedNear(e, p.lastSend, ahead)
}

// isNumberedNear reports whether the number of e is close to that of other. It may be lower by up to
// maxUnrecorded, or higher by less than ahead.
func isNumberedNear(e, other *events.Event, ahead int64) bool {
	return int64((e.ID-other.ID+maxUnrecorded)%messageNumbers) < maxUnrecorded+ahead
}

// isFromEarlierProcess reports whether a message is probably from a predecessor of a process. A slow
// link can deliver it long after a restart.
func (h *History) isFromEarlierProcess(e *events.Event, n *node, p *process) bool {
	if p.mayHaveSent(e) {
		return false
	}
	earlier := n.processes[:slices.Index(n.processes, p)]
	if slices.ContainsFunc(earlier, func(old *process) bool { return old.mayHaveSent(e) }) {
		return true
	}

	// Unless the numbers of p are known, a wrong clock could make its messages look like older ones.
	if p.lastSend == nil {
		return false
	}

	// A predecessor may have recorded none of its messages, but its peers know their numbers too.
	return slices.ContainsFunc(h.nodes, func(observer *node) bool {
		heard := observer.deliveriesDuring(n.Node, span{0, p.start})
		return len(heard) > 0 && isNumberedNear(e, heard[len(heard)-1], maxUnrecorded)
	})
}

func isSendUnrecorded(e *events.Event) bool { return e.Delay == 0 }

func anyMessage(*events.Event) bool { return true }

// firstHeard returns when any node first received a message from a peer during a span, or forever.
func (h *History) firstHeard(peer uint8, s span, counts func(*events.Event) bool) Time {
	first := forever
	for _, observer := range h.nodes {
		for _, e := range observer.deliveriesDuring(peer, s) {
			if counts(e) {
				first = min(first, e.At)
				break
			}
		}
	}
	return first
}

// lastHeard returns when any node last received a message from a peer before the given time, or 0.
func (h *History) lastHeard(peer uint8, before Time) (last Time) {
	for _, observer := range h.nodes {
		if all := observer.deliveriesDuring(peer, span{0, before}); len(all) > 0 {
			last = max(last, all[len(all)-1].At)
		}
	}
	return last
}

// lastSignOfLife returns the last time at which a process is known to have run, from its own
// recording or from a message. Another process of the node is running at the time next.
func (h *History) lastSignOfLife(n *node, p *process, next Time) Time {
	alive := p.last
	for _, observer := range h.nodes {
		// The last message that both ends have recorded shows how slow the link was.
		var delay Time
		for _, e := range observer.deliveriesDuring(n.Node, span{p.last - maxUnwritten, next}) {
			if !isSendUnrecorded(e) {
				delay = Time(e.Delay-1) * events.Millisecond
				continue
			}
			if !observer.mayHaveWaited(e) && !h.isFromEarlierProcess(e, n, p) {
				alive = max(alive, e.At-delay-observer.stallBefore(e))
			}
		}
	}

	// A slow peer can read the last message after another has seen the connection close.
	for _, observer := range h.nodes {
		for _, e := range eventsWithin(observer.suspects[n.Node], span{max(p.last+1, alive-h.patience), alive + 1}) {
			if observer.Value(e) == events.ConnectionClosed {
				alive = min(alive, e.At-1)
			}
		}
	}
	return alive
}

// isEndWitnessed reports whether some peer heard a process until its last sign of life, and kept
// listening for long enough to miss it, or until the node's next process started.
func (h *History) isEndWitnessed(n *node, p *process, next Time) bool {
	if p.lastSend == nil {
		return false
	}
	alive := p.endsAt
	for _, observer := range h.nodes {
		listening := span{alive, min(alive+h.patience, next)}
		// A node whose connections are refused gives up on its leader at once.
		if next == forever && n.Dead && !observer.Dead {
			listening.to = min(listening.to, observer.firstPromiseAfter(alive))
		}

		heard := observer.deliveriesDuring(n.Node, span{alive - h.patience/2, listening.to})
		isAwake := len(observer.pauses.overlapping(listening)) == 0
		if len(heard) > 0 && isAwake && observer.watched.includes(listening) {
			return true
		}
	}
	return false
}
