package conform

import "github.com/synodlab/synod/core/paxos"

// This file translates reads and leases.

// Read reports that Replica.Read has just taken a read, and has returned round k.
func (m *Monitor) Read(id paxos.DiskID, k uint64) {
	d := m.beginEvent(id, 0)
	if d == nil {
		return
	}
	m.lastRead++
	d.reads = append(d.reads, m.lastRead)
	m.must(m.beginRead(m.lastRead, d.replica.Ballot(), round(k)))
}

func (m *Monitor) onReadSent(d *disk, b ballot, k round) {
	if in := m.inboxes.get(b); in != nil && k > m.asked.get(b) {
		in.roundSentAt[k] = d.now
	}
	m.must(m.ask(b, k))
}

// onRead translates the arrival of a Read message. The acceptor decides now, although its reply may
// wait for the disk until after a higher promise. If it has dropped the message, the steps are
// harmless: no leader hears of them, and the grant counts as expired.
func (m *Monitor) onRead(d *disk, msg *paxos.Message) {
	b, k := msg.Ballot, round(msg.Round)
	if d.replica.Promised() > b || !m.must(m.answer(d.node, b, k)) || m.lease == 0 {
		return
	}
	m.must(m.grantLease(d.node, b))
	if _, granted := d.grants[b]; !granted {
		d.grants[b] = d.now - m.lease
	}
	if d.readArrivals.get(b, k) == 0 {
		d.readArrivals.set(b, k, d.now)
	}
}

// onReadOK translates a ReadOK message, from which on the leader may rely on the grant.
func (m *Monitor) onReadOK(d *disk, b ballot, k round) {
	if m.answered.get(d.node, b) < k {
		m.must(m.answer(d.node, b, k)) // a witness decides and replies in one step
	}
	if began, granted := d.grants[b]; granted {
		d.grants[b] = max(began, d.readArrivals.get(b, k))
	}
}

// joinBallot takes the action join. A run does not show when a grant expires, so the grants in the
// way expire only now, if the acceptor's clock allows it.
func (m *Monitor) joinBallot(d *disk, b ballot) bool {
	for g, began := range d.grants {
		if g < b && m.owner(g) != m.owner(b) && m.expire(d.node, g, d.now-began) == nil {
			delete(d.grants, g)
		}
	}
	return m.must(m.join(d.node, b))
}

// onHandOver releases every grant that the model allows d to release.
func (m *Monitor) onHandOver(d *disk, b ballot) {
	for g := range d.grants {
		if m.release(d.node, g, b) == nil {
			delete(d.grants, g)
		}
	}
}

// onConfirmed translates a result in Output.Reads, which also applies to all earlier rounds.
func (m *Monitor) onConfirmed(d *disk, result paxos.Confirmed) {
	for len(d.reads) > 0 && m.readRound.get(d.reads[0]) <= round(result.Round) && !m.stopped {
		// The driver must drop a read whose lease has run out.
		if result.Refusal == paxos.Taken && d.now < result.Until {
			m.must(m.serveRead(d, d.reads[0], result))
		}
		d.reads = d.reads[1:]
	}
}

func (m *Monitor) serveRead(d *disk, r read, result paxos.Confirmed) error {
	b, s := m.readBallot.get(r), result.Index+1
	in, answered, leased := m.inboxes.get(b), d.node.set(), d.node.set()
	for n, k := range in.answers {
		if k >= m.readRound.get(r) {
			answered |= n.set()
		}
		// The driver may answer the read at any time before result.Until.
		m.grantAges[n] = result.Until - 1 - in.roundSentAt[k]
		if m.leased.get(n, b) && m.leaseIsRunning(m.grantAges[n]) {
			leased |= n.set()
		}
	}
	if result.Until == paxos.Never {
		return m.confirm(r, b, result.Index, s, m.configAt(s), m.reportedAtMost(b, s, 0), answered)
	}
	return m.readUnderLease(r, b, result.Index, s, m.configAt(s), m.reportedAtMost(b, s, 0), leased)
}
