package trace

// This file merges the events of several live nodes into one log.
//
// The events of each node keep their order, and a message is always delivered after it was sent,
// whatever the clocks say. Within these two constraints, events are ordered by timestamp.
//
// Clocks are trusted unless a message appears to arrive before it was sent. In that case the offset
// between the two clocks is estimated as half the difference between the shortest apparent delays
// in the two directions. All nodes that are connected by such comparisons, directly or indirectly,
// are adjusted to the clock of the first of them.
//
// The nodes' streams arrive independently, so an event is held back until no earlier event can
// still arrive.

// streamMerger is the state that a Reader needs to merge the event streams of live nodes.
type streamMerger struct {
	usesWallClock          bool // the input comes from live nodes, with wall-clock times
	queues                 [MaxNodes]nodeEventQueue
	seenMessages           map[uint32]seenMessage // by message id: the send or delivery seen so far
	numMessagesAtLastPrune int                    // size of seenMessages after it was last pruned
	minLinkDelays          []int64                // by sender and receiver: shortest apparent delay
	baseTime               int64                  // the time of the first record
	hasBaseTime            bool
	messageCount           uint32 // number of messages in the log
	eventSampler
}

// nodeEventQueue holds the events of one node that have not been merged yet.
type nodeEventQueue struct {
	pending         []Record
	nextIndex       int   // index of the first unmerged event
	lastSeq         int64 // sequence number of the last event received
	lastEventTime   int64
	lastHeardTime   int64 // when another node last received a message from this one
	clockOffset     int64 // offset to add to the node's clock
	streamStartTime int64 // time of the first event received, if earlier ones were missed
	hasReported     bool
	unresponsive    bool // the node has stopped responding
}

// seenMessage records that a message has been seen. It describes the message's send event or, if
// that has not been seen, its delivery.
type seenMessage struct {
	timestamp    int64
	node         Node
	eventKind    Kind
	keptInLog    bool   // the message is in the log or queued for it
	bothEndsSeen bool   // both the send and the delivery have been seen
	sendRecord   uint32 // 1 + index of its Send record in the log
	idInLog      uint32 // the message's id in the log
}

const (
	unknownDelay = 1 << 62
	// delayDecayShift sets how fast the estimate of the shortest delay adapts: each longer sample
	// moves it by 1/2^delayDecayShift of the difference. Old samples must fade because clocks
	// drift.
	delayDecayShift = 10
	// shortDigestDigits is the number of hex digits of a command's digest that are shown. That is
	// enough to distinguish the commands issued within about a minute.
	shortDigestDigits = 4
)

// Tell adds an event of a live node, as if it had been read from a line of JSON. The node names,
// the message kind and the value are passed as strings rather than in x. If x.Note is set, it must
// be the ID of a text in r.Log.Names.
func (r *Reader) Tell(x Record, node, from, to, message, value string) {
	r.sawFirstEvent = true
	r.usesWallClock = true
	n := r.internNode([]byte(node))
	if n == NoNode {
		return
	}
	r.queueReportedEvent(&jsonEvent{
		seq:            r.queues[n].lastSeq + 1,
		timeMicros:     x.At,
		kind:           x.Kind,
		node:           []byte(node),
		from:           []byte(from),
		to:             []byte(to),
		messageKind:    []byte(message),
		value:          []byte(value),
		messageID:      int64(x.Message),
		ballot:         x.Ballot,
		acceptedBallot: x.VBallot,
		slot:           x.Slot,
		note:           r.Log.Names.Bytes(x.Note),
		fact:           r.Log.Names.factByText[x.Note],
		round:          NoNumber,
		slotCount:      1,
	})
}

// queueReportedEvent queues an event that a live node reported.
func (r *Reader) queueReportedEvent(l *jsonEvent) {
	n := r.internNode(l.node)
	if n == NoNode {
		r.Skipped++
		return
	}

	q := &r.queues[n]
	if !r.Whole && q.hasReported && l.seq <= q.lastSeq && l.timeMicros <= q.lastEventTime {
		return // a duplicate, already received on an earlier connection
	}
	if !r.Whole && !q.hasReported && l.seq > 0 {
		q.streamStartTime = l.timeMicros
	}

	q.hasReported = true
	q.lastSeq = l.seq
	q.lastEventTime = l.timeMicros
	if q.unresponsive {
		q.unresponsive = false
		r.queueInferredCrashOrRestart(n, Restart, Returns, l.timeMicros)
	}

	if l.kind == Deliver {
		r.noteSender(l, n)
	}

	if l.messageID != 0 && (l.kind == Send || l.kind == Deliver) {
		if !r.matchSendAndDelivery(l, n) {
			return
		}
	} else if !r.shouldKeepEvent(l, n) {
		return
	}

	l.value = shortDigest(l.value)
	l.acceptedValue = shortDigest(l.acceptedValue)
	q.pending = append(q.pending, r.recordFromJSON(l))
}

// noteSender records that node n has heard from the sender of a message.
func (r *Reader) noteSender(l *jsonEvent, n Node) {
	for sender, name := range r.Log.Nodes {
		if q := &r.queues[sender]; name == string(l.from) {
			q.lastHeardTime = max(q.lastHeardTime, l.timeMicros+r.queues[n].clockOffset)
		}
	}
}

// Lose records that a node has stopped responding. If another event arrives from that node, the
// reader records that the node has returned.
//
// The crash gets the time of the node's last sign of life. By the time that an observer misses a
// node, the others may already have replaced it, and the crash must come before its effects.
func (r *Reader) Lose(name string) {
	n := r.internNode([]byte(name))
	if n == NoNode || r.queues[n].unresponsive || r.newestTime() == 0 {
		return
	}

	q := &r.queues[n]
	at := q.lastEventTime
	if !q.hasReported {
		// The node was down before the observer connected, so only the others can date its crash.
		at = max(q.lastHeardTime+1, r.startTime()) - q.clockOffset
	}
	q.unresponsive = true
	r.queueInferredCrashOrRestart(n, Crash, Vanishes, at)
}

// startTime returns the adjusted time from which the events of all reporting nodes are known.
func (r *Reader) startTime() int64 {
	if r.hasBaseTime {
		return r.baseTime
	}

	oldest := r.newestTime()
	allBegun := int64(0)
	for n := range r.Log.Nodes {
		q := &r.queues[n]
		allBegun = max(allBegun, q.streamStartTime+q.clockOffset)
		if q.nextIndex < len(q.pending) {
			oldest = min(oldest, q.pending[q.nextIndex].At+q.clockOffset)
		}
	}
	return max(oldest, allBegun)
}

func (r *Reader) queueInferredCrashOrRestart(n Node, kind Kind, note string, at int64) {
	x := New(kind, n)
	x.At = at
	x.Note = r.Log.Names.Of(note)
	r.queues[n].pending = append(r.queues[n].pending, x)
}

// newestTime returns the adjusted time of the latest event received from any node.
func (r *Reader) newestTime() int64 {
	at := int64(0)
	for n := range r.Log.Nodes {
		if q := &r.queues[n]; q.hasReported {
			at = max(at, q.lastEventTime+q.clockOffset)
		}
	}
	return at
}

// matchSendAndDelivery records the send or the delivery of a message, and reports whether to keep
// the event in the log. The send and the delivery are either both kept or both dropped. Once both
// have been seen, it updates the delay estimate that is used to compare the two nodes' clocks.
func (r *Reader) matchSendAndDelivery(l *jsonEvent, n Node) (keep bool) {
	if r.seenMessages == nil {
		r.seenMessages = make(map[uint32]seenMessage)
		r.minLinkDelays = make([]int64, MaxNodes*MaxNodes)
		for i := range r.minLinkDelays {
			r.minLinkDelays[i] = unknownDelay
		}
	}

	id := uint32(l.messageID)
	other, seen := r.seenMessages[id]
	if !seen || other.eventKind == l.kind {
		keep = (string(l.messageKind) != "beat" || r.Beats) && r.shouldKeepEvent(l, n)
		r.seenMessages[id] = seenMessage{
			timestamp: l.timeMicros,
			node:      n,
			eventKind: l.kind,
			keptInLog: keep,
		}
		return keep
	}

	from := other.node
	to := n
	took := l.timeMicros - other.timestamp
	if l.kind == Send {
		from = n
		to = other.node
		took = other.timestamp - l.timeMicros
	}
	d := &r.minLinkDelays[int(from)*MaxNodes+int(to)]
	if *d == unknownDelay || took < *d {
		*d = took
	} else {
		*d += (took - *d) >> delayDecayShift
	}

	switch {
	case !other.keptInLog:
		delete(r.seenMessages, id)
	case l.kind == Send: // the delivery was seen first, and must be merged after this send
		r.seenMessages[id] = seenMessage{
			timestamp:    l.timeMicros,
			node:         n,
			eventKind:    Send,
			keptInLog:    true,
			bothEndsSeen: true,
		}
	default:
		other.bothEndsSeen = true
		r.seenMessages[id] = other
	}

	return other.keptInLog
}

// estimateClockOffsets estimates how far the clock of each node is behind that of the first node.
func (r *Reader) estimateClockOffsets() {
	if r.minLinkDelays == nil {
		return
	}

	nodes := len(r.Log.Nodes)
	var known [MaxNodes]bool
	for range nodes {
		first := -1 // the first node not yet reached, which is the reference for its group
		for n := range nodes {
			if !known[n] && r.queues[n].hasReported && first < 0 {
				first = n
			}
		}
		if first < 0 {
			return
		}

		known[first] = true
		for changed := true; changed; {
			changed = false
			for a := range nodes {
				for b := range nodes {
					there := r.minLinkDelays[a*MaxNodes+b]
					back := r.minLinkDelays[b*MaxNodes+a]
					if !known[a] || known[b] || there == unknownDelay || back == unknownDelay {
						continue
					}
					known[b] = true
					changed = true
					r.queues[b].clockOffset = r.queues[a].clockOffset
					if there < 0 || back < 0 {
						r.queues[b].clockOffset -= (there - back) / 2
					}
				}
			}
		}
	}
}

// Began returns the time at which the log begins, on the clock of the first node.
func (r *Reader) Began() int64 { return r.baseTime }

// reportedTimeWatermark returns the time up to which every responding node has reported its events.
func (r *Reader) reportedTimeWatermark() int64 {
	at := r.newestTime()
	for n := range r.Log.Nodes {
		if q := &r.queues[n]; !q.unresponsive {
			at = min(at, q.lastEventTime+q.clockOffset)
		}
	}
	return at
}

// Merge moves queued events into the log once no earlier event can still arrive. An event is ready
// when every node has reported a later time, or when it is more than lag microseconds older than
// the newest event. If lag is 0, all events are moved.
func (r *Reader) Merge(lag int64) {
	if !r.usesWallClock {
		return
	}

	r.estimateClockOffsets()
	r.pruneSeenMessages()
	until := max(r.reportedTimeWatermark(), r.newestTime()-lag)

	for {
		n := r.nextNodeToMerge()
		if n < 0 {
			return
		}

		q := &r.queues[n]
		x := q.pending[q.nextIndex]
		x.At += q.clockOffset
		if lag > 0 && x.At > until {
			return
		}

		q.nextIndex++
		if q.nextIndex == len(q.pending) {
			q.pending = q.pending[:0]
			q.nextIndex = 0
		}
		r.appendMergedRecord(x)
	}
}

// pruneSeenMessages forgets old messages whose matching send or delivery will never be seen. A
// reader that watches a cluster for days would otherwise accumulate the messages sent to nodes that
// are down.
func (r *Reader) pruneSeenMessages() {
	const few, late = 1 << 12, 60 * microsPerSecond
	if len(r.seenMessages) < max(few, 2*r.numMessagesAtLastPrune) {
		return
	}
	since := r.newestTime() - late
	for id, s := range r.seenMessages {
		// Keep entries still queued for the log.
		if s.timestamp < since && (!s.keptInLog || s.sendRecord > 0) {
			delete(r.seenMessages, id)
		}
	}
	r.numMessagesAtLastPrune = len(r.seenMessages)
}

// nextNodeToMerge returns the node whose next queued event should be merged first, or -1 if no
// event is queued.
func (r *Reader) nextNodeToMerge() int {
	best := -1
	early := int64(0)
	stuck := -1
	stuckAt := int64(0)

	for n := range r.Log.Nodes {
		q := &r.queues[n]
		if q.nextIndex == len(q.pending) {
			continue
		}

		x := &q.pending[q.nextIndex]
		at := x.At + q.clockOffset
		s := r.seenMessages[x.Message]
		if x.Kind == Deliver && s.eventKind == Send && s.keptInLog && s.sendRecord == 0 {
			if stuck < 0 || at < stuckAt {
				stuck = n
				stuckAt = at
			}
		} else if best < 0 || at < early {
			best = n
			early = at
		}
	}

	if best < 0 { // only deliveries that wait for their sends are left, so take the earliest
		return stuck
	}
	return best
}

// appendMergedRecord appends x to the log, with its time made relative to the first record.
func (r *Reader) appendMergedRecord(x Record) {
	if last := len(r.Log.Records); last == maxRecords {
		r.Skipped++
		return
	}

	if !r.hasBaseTime {
		for n := range r.Log.Nodes { // start only when every node's stream has begun
			if q := &r.queues[n]; x.At < q.streamStartTime+q.clockOffset {
				return
			}
		}
		r.hasBaseTime = true
		r.baseTime = x.At
	}

	x.At = min(max(x.At-r.baseTime, 0), minWallClockMicros-1)
	if n := len(r.Log.Records); n > 0 {
		last := &r.Log.Records[n-1]
		x.At = max(x.At, last.At)
		// A node executes a value as soon as it learns it. Give both events the same time, so that
		// a diagram shows one label for them.
		if x.Kind == Execute && last.Kind == Chosen && last.Node == x.Node && last.Slot == x.Slot {
			x.At = last.At
		}
	}

	r.recordSamplingIntervalChange(x.At)
	switch x.Kind {
	case Send:
		if s, ok := r.seenMessages[x.Message]; ok {
			gone := x.To < MaxNodes && r.queues[x.To].unresponsive
			if !s.bothEndsSeen && !gone && r.announcedInterval > 1 {
				// Its delivery was dropped by sampling.
				delete(r.seenMessages, x.Message)
				return
			}

			id := x.Message
			r.messageCount++
			x.Message = r.messageCount
			s.idInLog = r.messageCount
			s.sendRecord = uint32(r.appendRecord(x)) + 1
			r.seenMessages[id] = s

			if gone && !s.bothEndsSeen {
				x.Kind = Lose
				x.Node = x.To
				x.Cause = s.sendRecord
				r.appendRecord(x)
			}
			return
		}
	case Deliver:
		if s := r.seenMessages[x.Message]; s.eventKind == Send {
			delete(r.seenMessages, x.Message)
			x.Cause = s.sendRecord
			x.Message = s.idInLog
		} else if r.announcedInterval > 1 { // its send was dropped by sampling
			return
		} else {
			r.messageCount++
			x.Message = r.messageCount
		}
	}

	r.appendRecord(x)
}

// Forget drops all records except those of the most recent period, whose length is span
// microseconds. It returns how many records it dropped. The remaining records move to a new r.Log,
// in which records, texts and histories are renumbered but times are unchanged.
func (r *Reader) Forget(span int64) int {
	old := r.Log
	since := r.newestTime() - span
	first := len(old.Records)
	for first > 0 && old.Records[first-1].At >= since-r.baseTime {
		first--
	}

	for id, s := range r.seenMessages {
		if s.timestamp < since || (0 < s.sendRecord && s.sendRecord <= uint32(first)) {
			delete(r.seenMessages, id)
		} else if s.sendRecord > 0 {
			s.sendRecord -= uint32(first)
			r.seenMessages[id] = s
		}
	}

	if first == 0 {
		return 0
	}

	r.Log = &Log{Nodes: old.Nodes, Kinds: old.Kinds}
	r.historyByText = nil
	r.nodeStates.carryOverToTruncatedLog(old, r.Log, first)
	r.Initial = len(r.Log.Changes)
	for _, x := range old.Records[first:] {
		r.reinternRecord(old, &x)
		x.Cause -= min(x.Cause, uint32(first))
		r.appendRecord(x)
	}

	for n := range r.queues {
		for i := range r.queues[n].pending {
			r.reinternRecord(old, &r.queues[n].pending[i])
		}
	}

	return first
}

// reinternRecord renumbers the texts and the state of x from the old log to r.Log.
func (r *Reader) reinternRecord(old *Log, x *Record) {
	if fact := old.Fact(x); fact.Kind != NoFact {
		r.Log.Names.OfFact(fact)
	}
	for _, v := range [...]*Value{&x.Value, &x.VValue, &x.Note} {
		*v = r.Log.Names.OfBytes(old.Names.Bytes(*v))
	}
	x.State = r.internCommandHistory([]byte(old.StateText(x.State)))
}

// shortDigest abbreviates a command that a node reported as a digest and a length, such as
// 8f1c2b3a4d5e6f70/12, instead of its contents. It returns any other text unchanged.
func shortDigest(text []byte) []byte {
	i := 0
	for i < len(text) && (isDigit(text[i]) || ('a' <= text[i] && text[i] <= 'f')) {
		i++
	}
	if i <= shortDigestDigits || i == len(text) || text[i] != '/' ||
		parseInteger(text[i+1:], -1) < 0 {
		return text
	}
	return text[:shortDigestDigits]
}
