package node

import "github.com/synodlab/synod/core/kv"

// These limit the events that are read while the store is locked. More events are read from a copy
// of the store, whose cost is then small in comparison.
const (
	maxBufferedEvents     = 1024
	maxBufferedEventBytes = 1 << 20
)

// eventBuffer holds the latest events of a store in memory that is reused, so that a subscriber
// adds no garbage to a write.
type eventBuffer struct {
	events    []kv.Event
	keyValues []kv.KeyValue // the events point to these
}

// fillFromStore fills the empty buffer with the events after a revision, and reports whether they
// all fit.
func (b *eventBuffer) fillFromStore(store *kv.Store, after int64) (fit bool) {
	if store.Stats().Revision-after > maxBufferedEvents {
		return false
	}
	fit = true
	bytes := 0
	store.Changes(after, func(deleted bool, pair, prev kv.KeyValue) bool {
		e := kv.Event{Delete: deleted, KV: b.addKeyValue(pair)}
		if prev.Key != nil {
			e.Prev = b.addKeyValue(prev)
		}
		b.events = append(b.events, e)
		bytes = bytes + e.Bytes()
		fit = len(b.events) <= maxBufferedEvents && bytes <= maxBufferedEventBytes
		return fit
	})
	return fit
}

func (b *eventBuffer) addKeyValue(pair kv.KeyValue) *kv.KeyValue {
	b.keyValues = append(b.keyValues, pair)
	return &b.keyValues[len(b.keyValues)-1]
}

// reset empties the buffer, and lets go of the keys and values so that a compaction can free them.
func (b *eventBuffer) reset() {
	clear(b.events)
	clear(b.keyValues)
	b.events = b.events[:0]
	b.keyValues = b.keyValues[:0]
}
