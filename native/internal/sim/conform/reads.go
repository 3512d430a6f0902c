package conform

import "github.com/synodlab/synod/core/paxos"

// This file translates reads and leases.

// Read reports that Replica.Read has just taken a read, and has returned round k.
func (m *Monitor) Read(id paxos.DiskID, k uint64) {
	d := m.beginEvent(id, 0)
	if d == nil {
		return
	}
	m.lastReadID++
	d.pendingReads = append(d.pendingReads, m.lastReadID)
	m.checkModelStep(m.beginRead(m.lastReadID, d.replica.Ballot(), round(k)))
}

func (m *Monitor) onReadSent(d *nodeTracker, b ballot, k round) {
	if in := m.repliesByBallot.get(b); in != nil && k > m.asked.get(b) {
		in.readRoundSentAt[k] = d.now
	}
	m.checkModelStep(m.sendReadRound(b, k))
}

// onReadReceived translates the arrival of a Read message. The acceptor decides now, although its
// reply may wait for the disk until after a higher promise. If it has dropped the message, the
// steps are harmless: no leader hears of them, and the grant counts as expired.
func (m *Monitor) onReadReceived(d *nodeTracker, msg *paxos.Message) {
	b := msg.Ballot
	k := round(msg.Round)
	if d.replica.Promised() > b || !m.checkModelStep(m.answerReadRound(d.modelNode, b, k)) ||
		m.lease == 0 {
		return
	}
	m.checkModelStep(m.grantLease(d.modelNode, b))
	if _, granted := d.leaseGrantedAt[b]; !granted {
		d.leaseGrantedAt[b] = d.now - m.lease
	}
	if d.readArrivalTimes.get(b, k) == 0 {
		d.readArrivalTimes.set(b, k, d.now)
	}
}

// onReadOK translates a ReadOK message, from which on the leader may rely on the grant.
func (m *Monitor) onReadOK(d *nodeTracker, b ballot, k round) {
	if m.answered.get(d.modelNode, b) < k {
		// A witness decides and replies in one step.
		m.checkModelStep(m.answerReadRound(d.modelNode, b, k))
	}
	if began, granted := d.leaseGrantedAt[b]; granted {
		d.leaseGrantedAt[b] = max(began, d.readArrivalTimes.get(b, k))
	}
}

// expireLeasesAndJoinBallot takes the action join. A run does not show when a grant expires, so the
// grants in the way expire only now, if the acceptor's clock allows it.
func (m *Monitor) expireLeasesAndJoinBallot(d *nodeTracker, b ballot) bool {
	for g, began := range d.leaseGrantedAt {
		if g < b && m.owner(g) != m.owner(b) && m.expireLease(d.modelNode, g, d.now-began) == nil {
			delete(d.leaseGrantedAt, g)
		}
	}
	return m.checkModelStep(m.answerPrepare(d.modelNode, b))
}

// onLeaderTransfer releases every grant that the model allows d to release.
func (m *Monitor) onLeaderTransfer(d *nodeTracker, b ballot) {
	for g := range d.leaseGrantedAt {
		if m.releaseLease(d.modelNode, g, b) == nil {
			delete(d.leaseGrantedAt, g)
		}
	}
}

// onReadConfirmed translates a result in Output.Reads, which also applies to all earlier rounds.
func (m *Monitor) onReadConfirmed(d *nodeTracker, result paxos.Confirmed) {
	for len(d.pendingReads) > 0 && m.readRound.get(d.pendingReads[0]) <= round(result.Round) &&
		!m.stopped {
		// The driver must drop a read whose lease has run out.
		if result.Refusal == paxos.Taken && d.now < result.Until {
			m.checkModelStep(m.serveRead(d, d.pendingReads[0], result))
		}
		d.pendingReads = d.pendingReads[1:]
	}
}

func (m *Monitor) serveRead(d *nodeTracker, r read, result paxos.Confirmed) error {
	b := m.readBallot.get(r)
	s := result.Index + 1
	in := m.repliesByBallot.get(b)
	answered := d.modelNode.asSet()
	leased := d.modelNode.asSet()
	for n, k := range in.ackedReadRounds {
		if k >= m.readRound.get(r) {
			answered |= n.asSet()
		}
		// The driver may answer the read at any time before result.Until.
		m.leaseGrantAges[n] = result.Until - 1 - in.readRoundSentAt[k]
		if m.leased.get(n, b) && m.leaseIsRunning(m.leaseGrantAges[n]) {
			leased |= n.asSet()
		}
	}
	if result.Until == paxos.Never {
		return m.confirmRead(r, b, result.Index, s, m.configAt(s),
			m.nodesWithNoVoteAbove(b, s, 0), answered)
	}
	return m.readUnderLease(r, b, result.Index, s, m.configAt(s),
		m.nodesWithNoVoteAbove(b, s, 0), leased)
}
