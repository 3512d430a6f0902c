package main

// These are the sizes of floorCluster's buffers.
const (
	floorRing     = 1024 // slots in each node's log; a power of two
	floorMailbox  = 1024 // capacity of each node's message queue; a power of two
	floorSlotData = 104  // bytes reserved for the command in a slot, always copied in full
)

// floorCluster is a baseline that does the least work needed to replicate commands in memory. Each
// node stores a copy of fixed-size slots. The leader sends one message per proposal and follower,
// acknowledgments are cumulative, and the commit index is carried by the next accept message. It is
// not a usable protocol: it has one fixed ballot, and no timers, gaps or recovery.
type floorCluster struct {
	nodes      []floorNode
	acked      []uint64 // for each follower, the first slot that it has not acknowledged
	sentCommit uint64   // the commit index last sent to the followers
	next       floorSlot
	messages   uint64
}

type floorNode struct {
	ring    [floorRing]floorSlot
	mail    [floorMailbox]floorMessage
	read    uint64 // the number of messages taken from mail
	written uint64 // the number of messages added to mail
	end     uint64 // next slot to store
	applied uint64
	state   [payloadBytes]byte
}

// floorSlot is the 128-byte log entry that every node stores for a command.
type floorSlot struct {
	client, seq, size uint64
	data              [floorSlotData]byte
}

// floorMessage is a 48-byte message. It is either an accept for slots [lo, hi) with a commit index,
// an acknowledgment of all slots below hi, or a commit index alone (lo == hi).
type floorMessage struct {
	from, to, ballot uint64
	lo, hi, commit   uint64
}

func newFloor(size int) *floorCluster {
	c := &floorCluster{nodes: make([]floorNode, size), acked: make([]uint64, size)}
	c.next.client, c.next.size = 1, payloadBytes
	for i := range payloadBytes {
		c.next.data[i] = byte(i)
	}
	return c
}

func (c *floorCluster) propose(commands int) {
	for range commands {
		c.proposeBatch(1)
	}
}

func (c *floorCluster) proposeBatch(commands int) {
	leader := &c.nodes[0]
	lo := leader.end
	for range commands {
		c.next.seq++
		leader.ring[leader.end%floorRing] = c.next
		leader.end++
	}
	c.broadcast(lo, leader.end, leader.applied)
}

func (c *floorCluster) broadcast(lo, hi, commit uint64) {
	for i := 1; i < len(c.nodes); i++ {
		c.send(floorMessage{to: uint64(i), ballot: 1, lo: lo, hi: hi, commit: commit})
	}
	c.sentCommit = commit
}

func (c *floorCluster) send(m floorMessage) {
	n := &c.nodes[m.to]
	n.mail[n.written%floorMailbox] = m
	n.written++
	c.messages++
}

func (c *floorCluster) step() {
	c.stepLeader()
	for i := 1; i < len(c.nodes); i++ {
		c.stepFollower(i)
	}
}

// stepLeader processes the acknowledgments and applies the slots that a majority has stored. If no
// commands are in flight, it sends the new commit index to the followers in a separate message.
func (c *floorCluster) stepLeader() {
	leader := &c.nodes[0]
	for ; leader.read < leader.written; leader.read++ {
		m := &leader.mail[leader.read%floorMailbox]
		c.acked[m.from] = m.hi
	}
	for leader.applied < leader.end && c.majorityStored(leader.applied) {
		leader.apply()
	}
	if leader.applied == leader.end && c.sentCommit < leader.applied {
		c.broadcast(leader.end, leader.end, leader.applied)
	}
}

// majorityStored reports whether a majority, including the leader, has stored the slot.
func (c *floorCluster) majorityStored(slot uint64) bool {
	copies := 1
	for i := 1; i < len(c.nodes); i++ {
		if c.acked[i] > slot {
			copies++
		}
	}
	return copies > len(c.nodes)/2
}

func (c *floorCluster) stepFollower(i int) {
	n, leader := &c.nodes[i], &c.nodes[0]
	before := n.end
	for ; n.read < n.written; n.read++ {
		m := &n.mail[n.read%floorMailbox]
		for slot := m.lo; slot < m.hi; slot++ {
			n.ring[slot%floorRing] = leader.ring[slot%floorRing]
		}
		n.end = max(n.end, m.hi)
		for n.applied < min(m.commit, n.end) {
			n.apply()
		}
	}
	if n.end > before {
		c.send(floorMessage{from: uint64(i), ballot: 1, hi: n.end})
	}
}

func (n *floorNode) apply() {
	value := &n.ring[n.applied%floorRing]
	for i := range n.state {
		n.state[i] ^= value.data[i]
	}
	n.applied++
}

func (c *floorCluster) leaderApplied() uint64 { return c.nodes[0].applied }

func (c *floorCluster) allApplied() uint64 {
	low := c.nodes[0].applied
	for i := range c.nodes {
		low = min(low, c.nodes[i].applied)
	}
	return low
}

func (c *floorCluster) sent() uint64 { return c.messages }
