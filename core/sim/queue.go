package sim

// eventQueue is a 4-ary heap of scheduled events, ordered by time and then by insertion order.
// Canceled items stay in the heap and are recognized by their outdated generation.
type eventQueue struct {
	items []queueItem
	order uint64
}

type itemKind uint8

const (
	itemArrival itemKind = iota // a: index of the flight
	itemTimer                   // node, a: timer
	itemSync                    // node, lsn
	itemDetect                  // node suspects peer a
	itemTrust                   // node trusts peer a
	itemPing                    // node pings all
)

type queueItem struct {
	at    Micros
	order uint64
	gen   uint64
	lsn   LSN
	arg   uint32
	node  Node
	kind  itemKind
}

func (x *queueItem) before(y *queueItem) bool {
	return x.at < y.at || x.at == y.at && x.order < y.order
}

// nextOrder returns the next insertion order number.
func (q *eventQueue) nextOrder() uint64 {
	q.order++
	return q.order
}

func (q *eventQueue) push(it queueItem) {
	it.order = q.nextOrder()
	q.insert(it)
}

// insert is like push, for an item whose order is already set.
func (q *eventQueue) insert(it queueItem) {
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
func (q *eventQueue) pop() queueItem {
	first := q.items[0]
	last := q.items[len(q.items)-1]
	q.items = q.items[:len(q.items)-1]
	if len(q.items) > 0 {
		q.siftDown(last)
	}
	return first
}

// replace replaces the first item in the queue with the given item.
func (q *eventQueue) replace(it queueItem) { q.siftDown(it) }

// siftDown overwrites the root with the given item and sifts that item down to restore the heap
// order.
func (q *eventQueue) siftDown(it queueItem) {
	i, n := 0, len(q.items)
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
