package paxos

// replicaBuffers holds the parts of a replica that own heap memory. Open allocates them, and Reopen
// reuses them.
type replicaBuffers struct {
	log           logRing // the accepted and chosen entries
	acceptor      Acceptor
	proposer      Proposer
	outbox        Outbox
	proposals     pendingCommands
	journal       walBuffer
	out           outputBuffers
	configBuffer  []byte   // the encoded configuration that Reconfigure proposes
	snapshotEntry [1]Entry // backs the record that Checkpoint returns
}

// outboxCapacity is the maximum number of replies that can wait for the disk.
const outboxCapacity = 4 * MaxNodes

// init resets the memory for a replica with configuration c, allocating only the buffers that are
// missing or too small.
func (b *replicaBuffers) init(c *Config, all *membershipHistory) {
	l := &c.Genesis.Limits
	b.log.init(l)
	b.acceptor.init(c.Node, c.Life, &b.log)
	b.proposer.init(c.Node, c.Life, all, l)
	b.outbox.init(outboxCapacity, 0, 0)
	b.proposals.init(l.Window)
	b.journal.init(c, all)
	b.acceptor.journal = &b.journal
	b.out.init(l)

	b.configBuffer = reuseSlice(b.configBuffer, maxConfigBytes)[:0]
	data := reuseSlice(b.snapshotEntry[0].Data, maxConfigHistoryBytes)[:0]
	b.snapshotEntry[0] = Entry{Kind: Configure, Data: data}
}

// reuseSlice returns a slice of length n, using the memory of old if it is large enough. The
// elements are not cleared.
func reuseSlice[T any](old []T, n int) []T {
	if cap(old) < n {
		return make([]T, n)
	}
	return old[:n:n]
}
