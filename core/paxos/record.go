package paxos

import "errors"

// ErrSnapshotNeeded is returned by Replay if the log depends on a snapshot that the replica was not
// given.
var ErrSnapshotNeeded = errors.New("paxos: Replay: the log lacks chosen entries; " +
	"replay the newest snapshot before it")

var (
	errRecordOrder = errors.New("paxos: record: its ballot is 0 or below one written before it")
	errRecordKind  = errors.New("paxos: record: of a kind that has no place here")
	errRecordSpan  = errors.New("paxos: record: its span does not hold exactly its entries")
	errRecordSlot  = errors.New("paxos: record: an entry exceeds the limits or its slot the window")
)

// A Record is one entry in a node's append-only stream of writes. Everything that a node must
// remember is in these, and nothing is ever changed in place.
//
//	Kind      Ballot       Span            Entries
//	Format    promised                     one Configure entry: identity and genesis
//	Promised  promised
//	Accepted  accepted at  slots accepted  all of Span
//	Chosen                 slots chosen    all of Span, or none
//	Snapshot               slots held      one Configure entry: what governs after them
//
// The Ballot of a Format record is 0 but where it begins a later segment (see Replica.Header).
// An Accepted record carries its ballot and implies the promise: there is no instant at which one
// is durable and the other is not (B-06 of library/pitfalls). Chosen is the chosen prefix that the
// node knew when it wrote the record; every slot up to it is in this record or before it.
//
// For a slot that is chosen, the last record that names it holds the chosen entry: ballots only
// rise in the stream, and every ballot above the choosing one carries the same value. The exception
// is a slot that the node learned from a snapshot, for which the log may hold a vote that lost. A
// mark in the log says so: see [Record.Mark].
type Record struct {
	Kind    Kind
	LSN     LSN
	Ballot  Ballot
	Span    Span
	Chosen  Slot
	Entries []Entry
}

// Mark reports whether rec is a mark: a Chosen record with the empty span [n+1, n+1). A mark with
// n > 0 records that the snapshot of slot n was installed, so that the log cannot be replayed past
// it without that snapshot or a later one. A mark with n = 0 only states the chosen prefix.
//
// Versions that wrote no marks read one as a record that states the prefix. Their logs do not show
// where a snapshot was installed, so you must replay those with the newest snapshot.
func (rec *Record) Mark() (snapshot Slot, ok bool) {
	if rec.Kind != Chosen || rec.Span.Lo == 0 || rec.Span.Lo != rec.Span.Hi {
		return 0, false
	}
	return rec.Span.Lo - 1, true
}
