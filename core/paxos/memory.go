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
func (m *replicaBuffers) init(c *Config, all *membershipHistory) {
	l := &c.Genesis.Limits
	m.log.init(l)
	m.acceptor.init(c.Node, c.Life, &m.log)
	m.proposer.init(c.Node, c.Life, all, l)
	m.outbox.init(outboxCapacity, 0, 0)
	m.proposals.init(l.Window)
	m.journal.init(c, all)
	m.acceptor.journal = &m.journal
	m.out.init(l)
	m.configBuffer = reuseSlice(m.configBuffer, maxConfigBytes)[:0]
	data := reuseSlice(m.snapshotEntry[0].Data, maxConfigHistoryBytes)[:0]
	m.snapshotEntry[0] = Entry{Kind: Configure, Data: data}
}

// reuseSlice returns a slice of length n, using the memory of old if it is large enough. The
// elements are not cleared.
func reuseSlice[T any](old []T, n int) []T {
	if cap(old) < n {
		return make([]T, n)
	}
	return old[:n:n]
}
