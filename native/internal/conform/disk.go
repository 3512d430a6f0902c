package conform

import "github.com/synodlab/synod/core/paxos"

// This file translates the events of a disk: writes, syncs and restarts.

// A write is a vote, or a promise if its slot is 0.
type write struct {
	lsn    paxos.LSN
	ballot ballot
	slot   slot
	value  value
}

func (d *disk) addWrite(rec *paxos.Record) {
	switch rec.Kind {
	case paxos.Promised:
		d.writes = append(d.writes, write{lsn: rec.LSN, ballot: rec.Ballot})
	case paxos.Accepted:
		for i := range rec.Entries {
			d.writes = append(d.writes,
				write{rec.LSN, rec.Ballot, rec.Span.Lo + slot(i), valueOf(&rec.Entries[i])})
		}
	}
}

// Persisted reports that a replica has just been told that its records up to lsn are durable.
func (m *Monitor) Persisted(id paxos.DiskID, now paxos.Time, lsn paxos.LSN) {
	d := m.beginEvent(id, now)
	if d == nil {
		return
	}
	for ; len(d.writes) > 0 && d.writes[0].lsn <= lsn; d.writes = d.writes[1:] {
		m.onDurable(d, d.writes[0])
	}
	// For a leader, a sync has the effect of an Accepted message from itself.
	m.followReplica(d, d.node, &paxos.Message{Kind: paxos.Accepted})
}

func (m *Monitor) onDurable(d *disk, w write) {
	switch {
	case w.slot != 0:
		m.touchSlot(d, w.slot)
		m.must(m.accept(d.node, w.ballot, w.slot, w.value))
		if w.ballot == m.leading.get(d.node) {
			m.must(m.acknowledge(d.node, w.ballot, w.slot))
			m.inboxes.get(w.ballot).votes[w.slot] |= d.node.set()
		}
	case d.campaignsAt(w.ballot):
		m.onCampaign(d, w.ballot)
	default:
		m.must(m.promise(d.node, w.ballot))
	}
}

// Replayed reports a record that a replica has replayed before it starts.
func (m *Monitor) Replayed(id paxos.DiskID, rec *paxos.Record) {
	if d := m.beginEvent(id, 0); d != nil && rec.Kind == paxos.Unreadable {
		d.unreadable = append(d.unreadable, *rec)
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
	d.name, d.replica, d.now, d.reads = c.Node, r, 0, nil
	// Some writes may have reached the disk although the replica was never told.
	for _, w := range d.writes {
		if b, _ := d.entryInMemory(w.slot); w.slot != 0 && b == w.ballot {
			m.onDurable(d, w)
		}
	}
	d.writes = nil
	m.must(m.restart(d.node, r.Promised()))
	for s := d.chosenPrefix + 1; s <= r.Prefix() && m.must(m.discard(d.node, s)); s++ {
		m.touchSlot(d, s)
	}
	d.chosenPrefix = r.Prefix()
	m.replayVotes(d)
	m.loadConfigs(d)
}

// replayVotes compares the undecided slots of a restarted replica with the votes that it has cast.
func (m *Monitor) replayVotes(d *disk) {
	lost := map[slot]ballot{}
	for _, rec := range d.unreadable {
		for s := rec.Span.Lo; s < rec.Span.Hi; s++ {
			lost[s] = rec.Ballot
			m.touchSlot(d, s)
		}
	}
	d.unreadable, d.damaged = nil, len(lost) > 0
	for s := d.chosenPrefix + 1; s <= d.highestSlot; s++ {
		if b, v := d.entryInMemory(s); b == 0 && lost[s] != 0 {
			m.must(m.loseVote(d.node, s, lost[s]))
		} else {
			m.must(m.replay(d.node, s, b, v))
		}
	}
}

// entryInMemory returns the entry that the replica has in memory for slot s, or zeros if it has
// none.
func (d *disk) entryInMemory(s slot) (ballot, value) {
	var e paxos.Entry
	if b := d.replica.Accepted(s, &e); b != 0 {
		return b, valueOf(&e)
	}
	return 0, 0
}
