package conform

import "github.com/synodlab/synod/core/paxos"

// This file translates the events of a disk: writes, syncs and restarts.

// A pendingWrite is a vote, or a promise if its slot is 0.
type pendingWrite struct {
	lsn    paxos.LSN
	ballot ballot
	slot   slot
	value  value
}

func (t *nodeTracker) addPendingWrite(rec *paxos.Record) {
	switch rec.Kind {
	case paxos.Promised:
		t.pendingWrites = append(t.pendingWrites, pendingWrite{lsn: rec.LSN, ballot: rec.Ballot})
	case paxos.Accepted:
		for i := range rec.Entries {
			t.pendingWrites = append(t.pendingWrites,
				pendingWrite{
					rec.LSN,
					rec.Ballot,
					rec.Span.Lo + slot(i),
					hashEntry(&rec.Entries[i]),
				})
		}
	}
}

// Persisted reports that a replica has just been told that its records up to lsn are durable.
func (m *Monitor) Persisted(id paxos.DiskID, now paxos.Time, lsn paxos.LSN) {
	d := m.beginEvent(id, now)
	if d == nil {
		return
	}
	for len(d.pendingWrites) > 0 && d.pendingWrites[0].lsn <= lsn {
		m.onWriteDurable(d, d.pendingWrites[0])
		d.pendingWrites = d.pendingWrites[1:]
	}
	// For a leader, a sync has the effect of an Accepted message from itself.
	m.trackReplicaProgress(d, d.modelNode, &paxos.Message{Kind: paxos.Accepted})
}

func (m *Monitor) onWriteDurable(d *nodeTracker, w pendingWrite) {
	switch {
	case w.slot != 0:
		m.raiseHighestSlot(d, w.slot)
		m.checkModelStep(m.accept(d.modelNode, w.ballot, w.slot, w.value))
		if w.ballot == m.leading.get(d.modelNode) {
			m.checkModelStep(m.acknowledgeVote(d.modelNode, w.ballot, w.slot))
			m.repliesByBallot.get(w.ballot).votersBySlot[w.slot] |= d.modelNode.asSet()
		}
	case d.leadsOrCampaignsAt(w.ballot):
		m.onCampaign(d, w.ballot)
	default:
		m.checkModelStep(m.promise(d.modelNode, w.ballot))
	}
}

// Replayed reports a record that a replica has replayed before it starts.
func (m *Monitor) Replayed(id paxos.DiskID, rec *paxos.Record) {
	d := m.beginEvent(id, 0)
	if d == nil {
		return
	}
	d.replaying = true
	if rec.Kind == paxos.Unreadable {
		d.unreadableVotes = append(d.unreadableVotes, *rec)
	}
}

// Started reports that r, which was opened with c, has replayed its log and started.
func (m *Monitor) Started(c *paxos.Config, r *paxos.Replica) {
	d := m.beginEvent(c.Disk, 0)
	if d == nil {
		return
	}
	if m.window == 0 {
		m.initCluster(c)
	}

	d.nodeID = c.Node
	d.replica = r
	d.now = 0
	d.pendingReads = nil
	d.replaying = false
	m.diskInUse[c.Node] = d

	// Some writes may have reached the disk although the replica was never told.
	for _, w := range d.pendingWrites {
		if b, _ := d.acceptedEntryInMemory(w.slot); w.slot != 0 && b == w.ballot {
			m.onWriteDurable(d, w)
		}
	}
	d.pendingWrites = nil

	m.checkModelStep(m.restart(d.modelNode, r.Promised()))
	for s := d.chosenPrefix + 1; s <= r.Prefix(); s++ {
		if !m.checkModelStep(m.discardChosenVote(d.modelNode, s)) {
			break
		}
		m.raiseHighestSlot(d, s)
	}
	d.chosenPrefix = r.Prefix()

	m.checkVotesAfterRestart(d)
	m.checkLoadedConfigs(d)
}

// checkVotesAfterRestart compares the undecided slots of a restarted replica with the votes that it
// has cast.
func (m *Monitor) checkVotesAfterRestart(d *nodeTracker) {
	lost := map[slot]ballot{}
	for _, rec := range d.unreadableVotes {
		for s := rec.Span.Lo; s < rec.Span.Hi; s++ {
			lost[s] = rec.Ballot
			m.raiseHighestSlot(d, s)
		}
	}
	d.unreadableVotes = nil
	d.hasLostVotes = len(lost) > 0
	for s := d.chosenPrefix + 1; s <= d.highestSlot; s++ {
		if b, v := d.acceptedEntryInMemory(s); b == 0 && lost[s] != 0 {
			m.checkModelStep(m.loseVote(d.modelNode, s, lost[s]))
		} else {
			m.checkModelStep(m.replayVote(d.modelNode, s, b, v))
		}
	}
}

// acceptedEntryInMemory returns the entry that the replica has in memory for slot s, or zeros if it
// has none.
func (t *nodeTracker) acceptedEntryInMemory(s slot) (ballot, value) {
	var e paxos.Entry
	if b := t.replica.Accepted(s, &e); b != 0 {
		return b, hashEntry(&e)
	}
	return 0, 0
}
