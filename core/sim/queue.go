package sim

// eventQueue is a 4-ary heap of scheduled events, ordered by time and then by insertion order.
// Canceled items stay in the heap and are recognized by their outdated generation.
type eventQueue struct {
	items          []scheduledEvent
	insertionCount uint64
}

type eventKind uint8

const (
	eventMessageArrival eventKind = iota // targetIndex is the flight
	eventTimerFires                      // targetIndex is a timer of node
	eventDiskSync                        // node syncs up to syncLSN
	eventSuspectPeer                     // node suspects peer targetIndex
	eventTrustPeer                       // node trusts peer targetIndex
	eventSendPings                       // node pings all
)

type scheduledEvent struct {
	dueTime        Micros
	insertionOrder uint64
	generation     uint64
	syncLSN        LSN
	targetIndex    uint32
	node           Node
	kind           eventKind
}

func (e *scheduledEvent) before(y *scheduledEvent) bool {
	return e.dueTime < y.dueTime || (e.dueTime == y.dueTime && e.insertionOrder < y.insertionOrder)
}

// nextInsertionOrder returns the next insertion order number.
func (q *eventQueue) nextInsertionOrder() uint64 {
	q.insertionCount++
	return q.insertionCount
}

func (q *eventQueue) push(it scheduledEvent) {
	it.insertionOrder = q.nextInsertionOrder()
	q.insert(it)
}

// insert is like push, for an item whose order is already set.
func (q *eventQueue) insert(it scheduledEvent) {
	q.items = append(q.items, it)
	i := len(q.items) - 1
	for i > 0 {
		parent := (i - 1) / 4
		if !it.before(&q.items[parent]) {
			break
		}
		q.items[i] = q.items[parent]
		i = parent
	}
	q.items[i] = it
}

// pop removes the first item. The queue must not be empty.
func (q *eventQueue) pop() scheduledEvent {
	first := q.items[0]
	last := q.items[len(q.items)-1]
	q.items = q.items[:len(q.items)-1]
	if len(q.items) > 0 {
		q.siftDown(last)
	}
	return first
}

// replaceFirst replaces the first item in the queue with the given item.
func (q *eventQueue) replaceFirst(it scheduledEvent) { q.siftDown(it) }

// siftDown overwrites the root with the given item and sifts that item down to restore the heap
// order.
func (q *eventQueue) siftDown(it scheduledEvent) {
	i := 0
	n := len(q.items)
	for {
		least := 4*i + 1
		if least >= n {
			break
		}
		for c := least + 1; c < min(4*i+5, n); c++ {
			if q.items[c].before(&q.items[least]) {
				least = c
			}
		}
		if !q.items[least].before(&it) {
			break
		}
		q.items[i] = q.items[least]
		i = least
	}
	q.items[i] = it
}
