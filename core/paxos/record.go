package paxos

import "errors"

// ErrSnapshotNeeded is returned by Replay if the log depends on a snapshot that the replica was not
// given.
var ErrSnapshotNeeded = errors.New(
	"paxos: Replay: the log lacks chosen entries; replay the newest snapshot before it")

var (
	errRecordBallotOrder = errors.New(
		"paxos: record: ballot is 0 or lower than in an earlier record")
	errWrongRecordKind    = errors.New("paxos: record: unexpected record kind")
	errRecordSpanMismatch = errors.New(
		"paxos: record: entries do not match the span or exceed the limits")
	errRecordExceedsLimits = errors.New(
		"paxos: record: entry exceeds the limits or is outside the window")
)

// A Record is one item in a node's append-only log. Records hold everything that a node must
// remember across a restart, and are never modified.
//
//	Kind        Ballot       Span            Entries
//	Format      promised                     one Configure entry: disk identity and [Genesis]
//	Promised    promised
//	Accepted    accepted at  slots accepted  all of Span
//	Chosen                   slots chosen    all of Span, or none
//	Snapshot                 slots covered   one Configure entry: configurations of later slots
//	Unreadable  upper bound  slots accepted  none, because they are lost
//
// The Ballot of a Format record is 0, unless the record is the header of a later log segment (see
// [Replica.Header]). An Accepted record also counts as a promise of its ballot, so a crash can
// never keep the vote and lose the promise (B-06). The field Chosen is the node's chosen prefix
// (its commit index) at the time of writing. Every slot up to that prefix is in this record or an
// earlier one.
//
// Once Drain has returned a slot as chosen, the last Accepted or Chosen record that it has returned
// for the slot holds the chosen entry. This is because ballots never decrease in the log, and every
// ballot after the one that chose a value proposes the same value. The exception is a slot that the
// node learned from a snapshot, for which the log may hold a vote for a value that was not chosen.
// The log records where such a snapshot was installed; see [Record.Mark].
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
// Releases 0.1 and 0.2 write no marks, and read a mark as a record that only states the prefix.
// Their logs do not show where a snapshot was installed, so you must replay those logs with the
// newest snapshot.
func (rec *Record) Mark() (snapshot Slot, ok bool) {
	if rec.Kind != Chosen || rec.Span.Lo == 0 || rec.Span.Lo != rec.Span.Hi {
		return 0, false
	}
	return rec.Span.Lo - 1, true
}
