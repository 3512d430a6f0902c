package paxos

import "errors"

// An Outbox holds replies back until the records that they depend on are durable. Otherwise a node
// could crash and forget a promise or vote that another node has already counted (B-01).
//
// Each reply must wait for the highest LSN that it depends on. That record may be older than the
// request: the reply to a repeated request waits for the write that the first request caused.
// Replies are released in the order in which they were added. A crash loses the held replies, which
// is safe because no other node has seen them.
type Outbox struct {
	queue      []outboxMessage
	head       int // position of the oldest message in queue
	count      int // number of messages in queue
	durableLSN LSN
	maxEntries int // capacity of each message, in entries
	maxBytes   int
}

type outboxMessage struct {
	lsn     LSN
	message Message
	entries []Entry
	data    []byte
}

var errInvalidOutboxSize = errors.New(
	"paxos: outbox: messages must be at least 1, and entries and bytes must not be negative")

// NewOutbox returns an outbox for the given number of messages, each with at most the given number
// of entries and payload bytes. It allocates the outbox's memory up front.
func NewOutbox(messages, entries, bytes int) (*Outbox, error) {
	b := &Outbox{}
	if err := b.Renew(messages, entries, bytes); err != nil {
		return nil, err
	}
	return b, nil
}

// Renew resets o to the state that NewOutbox returns, reusing its memory. If Renew returns an
// error, o is unchanged.
func (o *Outbox) Renew(messages, entries, bytes int) error {
	if messages < 1 || entries < 0 || bytes < 0 {
		return errInvalidOutboxSize
	}
	o.init(messages, entries, bytes)
	return nil
}

// init empties the outbox and sets its capacity.
func (o *Outbox) init(messages, entries, bytes int) {
	same := len(o.queue) == messages && o.maxEntries == entries && o.maxBytes == bytes
	*o = Outbox{queue: reuseSlice(o.queue, messages), maxEntries: entries, maxBytes: bytes}
	if same || (entries == 0 && bytes == 0) {
		return
	}

	all := make([]Entry, messages*entries)
	data := make([]byte, messages*bytes)
	for i := range o.queue {
		entriesEnd := (i + 1) * entries
		dataEnd := (i + 1) * bytes
		o.queue[i].entries = all[i*entries : entriesEnd : entriesEnd]
		o.queue[i].data = data[i*bytes : dataEnd : dataEnd]
	}
}

// Hold stores a copy of m, including its entries and payloads, until the record with the given LSN
// is durable. The LSN may be durable already. Hold returns false and stores nothing if there is no
// space, which is harmless because the peer repeats its request.
func (o *Outbox) Hold(m *Message, lsn LSN) bool {
	if o.count == len(o.queue) || len(m.Entries) > o.maxEntries {
		return false
	}

	bytes := 0
	for i := range m.Entries {
		bytes += len(m.Entries[i].Data)
	}
	if bytes > o.maxBytes {
		return false
	}

	h := &o.queue[(o.head+o.count)%len(o.queue)]
	h.lsn = lsn
	h.message = *m
	if len(m.Entries) > 0 {
		n := copy(h.entries, m.Entries)
		h.message.Entries = h.entries[:n]
	}

	at := 0
	for i := range h.message.Entries {
		e := &h.message.Entries[i]
		end := at + copy(h.data[at:], e.Data)
		e.Data = h.data[at:end:end]
		at = end
	}

	o.count++
	return true
}

// Persisted tells the outbox that all records up to and including lsn are durable. A lower LSN than
// before has no effect.
func (o *Outbox) Persisted(lsn LSN) { o.durableLSN = max(o.durableLSN, lsn) }

// Next removes the oldest held message and stores it in out, provided that its record is durable.
// It reports whether it did. The message's entries are valid until the next call to Hold.
func (o *Outbox) Next(out *Message) bool {
	if o.count == 0 || o.queue[o.head].lsn > o.durableLSN {
		return false
	}
	*out = o.queue[o.head].message
	o.head = (o.head + 1) % len(o.queue)
	o.count--
	return true
}

// At returns the i-th held message, where 0 is the oldest. The message is valid until the next call
// to Hold, and must not be modified.
func (o *Outbox) At(i int) *Message { return &o.queue[(o.head+i)%len(o.queue)].message }

// Len returns the number of held messages.
func (o *Outbox) Len() int { return o.count }
