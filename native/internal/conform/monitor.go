// Package conform checks that a simulated run of core/paxos is a run of the proved model,
// core/paxos/paxos.model.
//
// A [Monitor] translates the inputs and outputs of each replica into actions of the model. The
// actions are generated from the model's file, and nothing else changes the model's state. The
// handwritten code only chooses the actions and their parameters. When it has to name a quorum, it
// uses only nodes whose replies have reached the leader.
//
// Promises and votes become steps when they are durable, messages when they are sent, and a
// leader's decisions as soon as the replica's state shows them.
package conform

import (
	"fmt"

	"github.com/synodlab/synod/core/paxos"
)

// A Monitor watches one run of one cluster, from its first start. Its methods identify a replica by
// its disk. The zero value is ready to use.
type Monitor struct {
	model
	disks    []*disk // by node
	current  *disk   // the node whose event is being translated
	inboxes  table1[ballot, *inbox]
	lastRead read
	stopped  bool
	err      error

	governing []paxos.Governed // a buffer for Replica.Governing
}

// A disk holds the facts about one node that are needed to translate its events.
type disk struct {
	node    node
	id      paxos.DiskID
	name    paxos.NodeID
	replica *paxos.Replica // nil for a witness
	now     time

	chosenPrefix slot // the replica's chosen prefix at its previous event
	highestSlot  slot // the highest slot about which the model knows anything at this node
	nextProposal slot
	writes       []write
	unreadable   []paxos.Record // the lost votes of the replay that is in progress
	damaged      bool           // the replica has started with lost votes

	reads        []read                      // the reads that have no result yet
	readArrivals table2[ballot, round, time] // when each Read first arrived
	grants       map[ballot]time             // when the latest grant that was sent began

	leaderVotesEnd table1[ballot, slot] // the end of the leader's votes that have arrived
	vouchedRead    table1[ballot, read] // the latest read for which this node has vouched
}

// Err returns the first step that the model has rejected, or nil.
func (m *Monitor) Err() error { return m.err }

// Stop ends the checks. Call it when a run leaves the model's assumptions.
func (m *Monitor) Stop() { m.stopped = true }

// Steps counts how often each action of the model has happened, by name.
type Steps map[string]int64

// Add adds the counts of another run to s.
func (s Steps) Add(other Steps) {
	for name, n := range other {
		s[name] += n
	}
}

// Steps returns the counts of all actions, including those that have not happened.
func (m *Monitor) Steps() Steps {
	counts := Steps{}
	for i, name := range actionNames {
		counts[name] = m.steps[i]
	}
	return counts
}

// must records the result of an action that the run has taken, and reports whether it was allowed.
func (m *Monitor) must(err error) bool {
	if err != nil && !m.stopped {
		m.err = fmt.Errorf("the model rejects a step of node ID %d: %w", m.current.name, err)
		m.stopped = true
	}
	return !m.stopped
}

func (m *Monitor) disk(id paxos.DiskID) *disk {
	for _, d := range m.disks {
		if d.id == id {
			return d
		}
	}
	d := &disk{node: node(len(m.disks)), id: id, grants: map[ballot]time{}}
	m.disks, m.everyNode = append(m.disks, d), append(m.everyNode, d.node)
	m.stopped = m.stopped || len(m.disks) > maxNodes
	return d
}

// beginEvent begins an event of a node at the given time, which may be 0 if it is unknown. It
// returns nil if the Monitor has stopped.
func (m *Monitor) beginEvent(id paxos.DiskID, now time) *disk {
	if m.stopped {
		return nil
	}
	m.current = m.disk(id)
	m.current.now = max(m.current.now, now)
	return m.current
}

// touchSlot notes that d has state in slot s.
func (m *Monitor) touchSlot(d *disk, s slot) {
	d.highestSlot = max(d.highestSlot, s)
	for slot(len(m.everySlot)) < s {
		m.everySlot = append(m.everySlot, slot(len(m.everySlot))+1)
	}
}

// Stepped reports that a replica has just processed a message from the given disk.
func (m *Monitor) Stepped(id, from paxos.DiskID, now paxos.Time, msg *paxos.Message) {
	d := m.beginEvent(id, now)
	if d == nil {
		return
	}
	sender := m.disk(from).node
	switch {
	case msg.Kind == paxos.Read:
		m.onRead(d, msg)
	case msg.Kind == paxos.Voted:
		d.leaderVotesEnd.set(msg.Ballot, max(d.leaderVotesEnd.get(msg.Ballot), msg.Span.Hi))
	case isHandOver(msg):
		m.onHandOver(d, msg.Ballot)
	case msg.Ballot != 0 && msg.Ballot == m.leading.get(d.node):
		m.onReply(d, sender, msg)
	}
	m.followReplica(d, sender, msg)
}

// Drained reports the output of a started replica.
func (m *Monitor) Drained(id paxos.DiskID, now paxos.Time, o *paxos.Output) {
	d := m.beginEvent(id, now)
	if d == nil {
		return
	}
	m.followReplica(d, d.node, &paxos.Message{})
	for i := range o.Write {
		d.addWrite(&o.Write[i])
	}
	for i := range o.Send {
		m.onSend(d, &o.Send[i])
	}
	for i := range o.Chosen {
		if s := o.First + slot(i); !m.learned.get(s, valueOf(&o.Chosen[i])) {
			m.must(fmt.Errorf("it executes a value in slot %d that no node has learned", s))
		}
	}
	for _, result := range o.Reads {
		m.onConfirmed(d, result)
	}
}

// Witnessed reports one step of a witness, once its writes are durable. votes are the rows that it
// has stored for slots, promised is its promise after the step, and replies are encoded messages.
func (m *Monitor) Witnessed(id paxos.DiskID, votes [][]byte, promised ballot, replies []byte) {
	d := m.beginEvent(id, 0)
	if d == nil {
		return
	}
	entries := make([]paxos.Entry, 1+len(replies)/paxos.EntryHeaderBytes)
	for _, row := range votes {
		var rec paxos.Record
		if _, err := paxos.DecodeRecord(row, &rec, entries); m.must(err) {
			m.onDurable(d, write{0, rec.Ballot, rec.Span.Lo, valueOf(&rec.Entries[0])})
		}
	}
	m.must(m.promise(d.node, promised))
	for len(replies) > 0 {
		var msg paxos.Message
		n, err := paxos.DecodeMessage(replies, &msg, entries)
		if !m.must(err) {
			return
		}
		m.onSend(d, &msg)
		replies = replies[n:]
	}
}
