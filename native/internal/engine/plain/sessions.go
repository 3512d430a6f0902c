package plain

import (
	"cmp"
	"slices"

	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	// maxSessions is how many client ids are remembered. Each process of each node has one.
	maxSessions = 64
	// sessionSeqWindow is how many of a client's most recent sequence numbers are remembered. It
	// exceeds the number of commands that one node may have in flight.
	sessionSeqWindow = 2 * base.PendingCommands
)

// sessionTable remembers which commands were executed, so that none is executed twice (B-31). It
// keeps no results: only the node that took a command from its client needs the result, and that
// node executes the first copy itself.
type sessionTable struct {
	list             []*session
	maxEvictedClient uint64 // the highest client id that was evicted
	lruClock         uint64 // counts the commands
}

type session struct {
	client         uint64
	maxSeq         uint64 // the highest sequence number that was executed
	lastUse        uint64
	executedBitmap [sessionSeqWindow / 8]byte // bit seq % window is set if command seq was executed
}

// A commandDedupStatus says whether a command may be executed.
type commandDedupStatus int

const (
	seqNew       commandDedupStatus = iota // it was never executed, and is now marked as executed
	seqDuplicate                           // it was executed before
	seqEvicted                             // it may have been executed, so it never will be
)

// markExecuted looks up a command, and marks it as executed.
func (t *sessionTable) markExecuted(client, seq uint64) commandDedupStatus {
	var s *session
	if i := slices.IndexFunc(t.list, func(s *session) bool { return s.client == client }); i >= 0 {
		s = t.list[i]
	} else if client <= t.maxEvictedClient {
		return seqEvicted // it may be a late copy from an evicted client (B-36)
	} else {
		s = t.add(client)
	}
	if s.maxSeq >= sessionSeqWindow && seq <= s.maxSeq-sessionSeqWindow {
		return seqEvicted
	}

	t.lruClock++
	s.lastUse = t.lruClock

	// The bitmap is circular. Clear the bits for the new sequence numbers up to seq, because they
	// still hold the values of older numbers.
	for n := range min(seq-min(seq, s.maxSeq), sessionSeqWindow) {
		at, bit := seqBitPosition(seq - n)
		s.executedBitmap[at] &^= bit
	}
	s.maxSeq = max(s.maxSeq, seq)

	at, bit := seqBitPosition(seq)
	if s.executedBitmap[at]&bit != 0 {
		return seqDuplicate
	}
	s.executedBitmap[at] |= bit
	return seqNew
}

func seqBitPosition(seq uint64) (at uint64, bit byte) {
	return seq % sessionSeqWindow / 8, 1 << (seq % 8)
}

// add adds a session. If the table is full, it evicts the one that was used least recently.
func (t *sessionTable) add(client uint64) *session {
	if len(t.list) == maxSessions {
		oldest := slices.MinFunc(t.list, func(a, b *session) int {
			return cmp.Compare(a.lastUse, b.lastUse)
		})
		t.maxEvictedClient = max(t.maxEvictedClient, oldest.client)
		t.list = slices.DeleteFunc(t.list, func(s *session) bool { return s == oldest })
	}
	// The newest process is the most likely to be busy, so put it first for the linear search.
	t.list = slices.Insert(t.list, 0, &session{client: client})
	return t.list[0]
}
