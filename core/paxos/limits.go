package paxos

import "errors"

// Limits are the size limits of a cluster, which are fixed at bootstrap. They must be the same on
// all nodes, because every node must be able to store any value that another node has accepted.
//
// On a 32-bit platform, limits are also invalid if a replica could need 2 GiB or more with them
// (see [Config.Bytes]). A WindowBytes of 128 MiB fits, and one of 256 MiB does not.
type Limits struct {
	// Window is the maximum number of undecided slots, also called α. It must be a power of two.
	Window int
	// EntryBytes is the maximum size of a command's Data. Configuration entries may exceed it.
	EntryBytes int
	// WindowBytes limits the total size of the commands in undecided slots. It must be at least 2 ×
	// EntryBytes.
	WindowBytes int
	// BatchEntries and BatchBytes limit the size of one message or record. BatchBytes must be at
	// least EntryBytes. A configuration entry that exceeds BatchBytes is sent and written on its
	// own.
	BatchEntries int
	BatchBytes   int
}

// OneSlot returns the limits of single-decree Paxos: one slot, with values up to entryBytes.
func OneSlot(entryBytes int) Limits {
	n := max(entryBytes, 1)
	return Limits{Window: 1, EntryBytes: n, WindowBytes: 2 * n, BatchEntries: 1, BatchBytes: n}
}

const (
	maxWindowSlots = 1 << 20
	maxWindowBytes = 1 << 30
	maxInt         = int64(^uint(0) >> 1)
)

var (
	errInvalidWindowSize = errors.New(
		"paxos: limits: Window must be a power of two between 1 and 2^20")
	errInvalidEntryLimit  = errors.New("paxos: limits: EntryBytes must be at least 1")
	errInvalidWindowBytes = errors.New("paxos: limits: WindowBytes must be between 2 x EntryBytes and 2^30")
	errInvalidBatchLimits = errors.New(
		"paxos: limits: BatchEntries must be between 1 and Window, and BatchBytes must be between EntryBytes and WindowBytes")
	errLimitsOverflow = errors.New(
		"paxos: limits: a replica could need 2 GiB or more, which is too much for a 32-bit platform; lower WindowBytes or Window, or raise BatchEntries")
)

// MessageBytes returns the maximum size of an encoded message.
func (l *Limits) MessageBytes() int {
	n := l.BatchEntries*EntryHeaderBytes + l.BatchBytes
	return MessageHeaderBytes + max(n, EntryHeaderBytes+maxConfigBytes)
}

// RecordBytes returns the maximum size of an encoded record.
func (l *Limits) RecordBytes() int {
	n := l.BatchEntries*EntryHeaderBytes + l.BatchBytes
	metadata := max(maxNodeIdentityBytes, maxConfigHistoryBytes)
	return RecordHeaderBytes + max(n, EntryHeaderBytes+metadata)
}

func (l *Limits) validate() error {
	switch {
	case l.Window < 1 || l.Window > maxWindowSlots || l.Window&(l.Window-1) != 0:
		return errInvalidWindowSize
	case l.EntryBytes < 1:
		return errInvalidEntryLimit
	case l.WindowBytes/2 < l.EntryBytes || l.WindowBytes > maxWindowBytes:
		return errInvalidWindowBytes
	case l.BatchEntries < 1 || l.BatchEntries > l.Window:
		return errInvalidBatchLimits
	case l.BatchBytes < l.EntryBytes || l.BatchBytes > l.WindowBytes:
		return errInvalidBatchLimits
	// Every size that is derived from the limits is below this total, so none of them overflows
	// if the total fits in an int.
	case l.replicaBytes() > maxInt:
		return errLimitsOverflow
	}
	return nil
}

// replicaBytes estimates the memory of a replica whose payload buffers have their full size.
func (l *Limits) replicaBytes() int64 {
	// The terms are the bytes per slot for: its metadata in two ring buffers, two entries in the
	// output, and a pending command with its hash table entries and its outcome.
	const perSlot = 64 + 64 + 48*2 + 24 + 8 + 24
	const fixed = 64 << 10
	return fixed +
		int64(l.Window)*perSlot +
		logRingBytes(l) + logRingBytes(phase1BufferLimits(l)) +
		int64(maxBufferedWALRecords(l))*(2*72+MaxNodes*88) + // records and their messages
		maxNonWALBatchesPerDrain*int64(l.BatchEntries)*48 // further batches
}

// maxPayload returns the maximum Data size of any entry, whether command or configuration.
func (l *Limits) maxPayload() int { return max(l.EntryBytes, maxConfigBytes) }

// validEntry reports whether e is a valid entry: its kind is known, it is not too large, and if it
// is a Noop, it has no identity or data.
func (l *Limits) validEntry(e *Entry) bool {
	switch e.Kind {
	case Noop:
		return e.Client == 0 && e.Seq == 0 && len(e.Data) == 0
	// A configuration may exceed EntryBytes. Otherwise a cluster with a small limit could never
	// change its membership.
	case Configure:
		return len(e.Data) <= l.maxPayload()
	}
	return e.Kind.isEntry() && len(e.Data) <= l.EntryBytes
}

// hasValidEntryPerSlot reports whether m has exactly one entry for each slot in m.Span, and the
// entries are within the limits.
func (l *Limits) hasValidEntryPerSlot(m *Message) bool {
	return m.Span.Lo != 0 && m.Span.Hi >= m.Span.Lo && m.Span.Len() == uint64(len(m.Entries)) &&
		l.validBatch(m.Entries)
}

// validBatch reports whether the entries are valid and fit in one batch. A single valid entry
// always fits.
func (l *Limits) validBatch(entries []Entry) bool {
	if len(entries) > l.BatchEntries {
		return false
	}

	bytes := 0
	for i := range entries {
		if !l.validEntry(&entries[i]) {
			return false
		}
		bytes += len(entries[i].Data)
	}
	return bytes <= l.BatchBytes || len(entries) == 1
}

// totalPayloadBytes returns the total payload size of entries.
func totalPayloadBytes(entries []Entry) (bytes int) {
	for i := range entries {
		bytes += len(entries[i].Data)
	}
	return bytes
}
