package main

// These are the sizes of copyOnlyCluster's buffers.
const (
	copyOnlyLogSlots  = 1024 // slots in each node's log; a power of two
	copyOnlyInboxSize = 1024 // capacity of each node's message queue; a power of two
	copyOnlyDataBytes = 104  // bytes reserved for the command in a slot, always copied in full
)

// copyOnlyCluster is a baseline that does the least work needed to replicate commands in memory.
// Each node stores a copy of fixed-size slots. The leader sends one message per proposal and
// follower, acknowledgments are cumulative, and the commit index is carried by the next accept
// message. It is not a usable protocol: it has one fixed ballot, and no timers, gaps or recovery.
type copyOnlyCluster struct {
	nodes            []copyOnlyNode
	firstUnackedSlot []uint64 // for each follower, the first slot that it has not acknowledged
	sentCommitIndex  uint64   // the commit index last sent to the followers
	nextEntry        copyOnlyLogEntry
	messageCount     uint64
}

type copyOnlyNode struct {
	log             [copyOnlyLogSlots]copyOnlyLogEntry
	inbox           [copyOnlyInboxSize]copyOnlyMessage
	inboxHead       uint64 // the number of messages taken from inbox
	inboxTail       uint64 // the number of messages added to inbox
	logEnd          uint64 // next slot to store
	appliedCommands uint64
	machineState    [payloadBytes]byte
}

// copyOnlyLogEntry is the 128-byte log entry that every node stores for a command.
type copyOnlyLogEntry struct {
	client, seq, size uint64
	data              [copyOnlyDataBytes]byte
}

// copyOnlyMessage is a 48-byte message. It is either an accept for slots [firstSlot, endSlot) with
// a commit index, an acknowledgment of all slots below endSlot, or a commit index alone (an empty
// range).
type copyOnlyMessage struct {
	from, to, ballot                uint64
	firstSlot, endSlot, commitIndex uint64
}

func newCopyOnlyCluster(size int) *copyOnlyCluster {
	c := &copyOnlyCluster{nodes: make([]copyOnlyNode, size), firstUnackedSlot: make([]uint64, size)}
	c.nextEntry.client = 1
	c.nextEntry.size = payloadBytes
	for i := range payloadBytes {
		c.nextEntry.data[i] = byte(i)
	}
	return c
}

func (c *copyOnlyCluster) propose(commands int) {
	for range commands {
		c.proposeBatch(1)
	}
}

func (c *copyOnlyCluster) proposeBatch(commands int) {
	leader := &c.nodes[0]
	lo := leader.logEnd
	for range commands {
		c.nextEntry.seq++
		leader.log[leader.logEnd%copyOnlyLogSlots] = c.nextEntry
		leader.logEnd++
	}
	c.broadcast(lo, leader.logEnd, leader.appliedCommands)
}

func (c *copyOnlyCluster) broadcast(lo, hi, commit uint64) {
	for i := 1; i < len(c.nodes); i++ {
		c.send(copyOnlyMessage{
			to:          uint64(i),
			ballot:      1,
			firstSlot:   lo,
			endSlot:     hi,
			commitIndex: commit,
		})
	}
	c.sentCommitIndex = commit
}

func (c *copyOnlyCluster) send(m copyOnlyMessage) {
	n := &c.nodes[m.to]
	n.inbox[n.inboxTail%copyOnlyInboxSize] = m
	n.inboxTail++
	c.messageCount++
}

func (c *copyOnlyCluster) step() {
	c.stepLeader()
	for i := 1; i < len(c.nodes); i++ {
		c.stepFollower(i)
	}
}

// stepLeader processes the acknowledgments and applies the slots that a majority has stored. If no
// commands are in flight, it sends the new commit index to the followers in a separate message.
func (c *copyOnlyCluster) stepLeader() {
	leader := &c.nodes[0]
	for ; leader.inboxHead < leader.inboxTail; leader.inboxHead++ {
		m := &leader.inbox[leader.inboxHead%copyOnlyInboxSize]
		c.firstUnackedSlot[m.from] = m.endSlot
	}
	for leader.appliedCommands < leader.logEnd && c.isStoredByMajority(leader.appliedCommands) {
		leader.apply()
	}
	if leader.appliedCommands == leader.logEnd && c.sentCommitIndex < leader.appliedCommands {
		c.broadcast(leader.logEnd, leader.logEnd, leader.appliedCommands)
	}
}

// isStoredByMajority reports whether a majority, including the leader, has stored the slot.
func (c *copyOnlyCluster) isStoredByMajority(slot uint64) bool {
	copies := 1
	for i := 1; i < len(c.nodes); i++ {
		if c.firstUnackedSlot[i] > slot {
			copies++
		}
	}
	return copies > len(c.nodes)/2
}

func (c *copyOnlyCluster) stepFollower(i int) {
	n := &c.nodes[i]
	leader := &c.nodes[0]
	before := n.logEnd
	for ; n.inboxHead < n.inboxTail; n.inboxHead++ {
		m := &n.inbox[n.inboxHead%copyOnlyInboxSize]
		for slot := m.firstSlot; slot < m.endSlot; slot++ {
			n.log[slot%copyOnlyLogSlots] = leader.log[slot%copyOnlyLogSlots]
		}
		n.logEnd = max(n.logEnd, m.endSlot)
		for n.appliedCommands < min(m.commitIndex, n.logEnd) {
			n.apply()
		}
	}
	if n.logEnd > before {
		c.send(copyOnlyMessage{from: uint64(i), ballot: 1, endSlot: n.logEnd})
	}
}

func (n *copyOnlyNode) apply() {
	value := &n.log[n.appliedCommands%copyOnlyLogSlots]
	for i := range n.machineState {
		n.machineState[i] ^= value.data[i]
	}
	n.appliedCommands++
}

func (c *copyOnlyCluster) leaderApplied() uint64 { return c.nodes[0].appliedCommands }

func (c *copyOnlyCluster) appliedByAll() uint64 {
	low := c.nodes[0].appliedCommands
	for i := range c.nodes {
		low = min(low, c.nodes[i].appliedCommands)
	}
	return low
}

func (c *copyOnlyCluster) messagesSent() uint64 { return c.messageCount }
