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
//
// A run does not show when the grant of a read lease ends, so the monitor ends it whenever the
// model allows that. Native nodes use no read leases.
package conform

import (
	"fmt"

	"github.com/synodlab/synod/core/paxos"
)

// A Monitor watches one run of one cluster, from its first start. Its methods identify a replica by
// its disk. The zero value is ready to use.
type Monitor struct {
	model
	trackers        []*nodeTracker // by node
	currentNode     *nodeTracker   // the node whose event is being translated
	repliesByBallot table1[ballot, *ballotReplies]
	diskInUse       [paxos.MaxNodes]*nodeTracker // the disk with which each replica last started
	lastReadID      read
	stopped         bool
	err             error

	configBuf []paxos.Governed // a buffer for Replica.Governing
}

// A nodeTracker holds the facts about one node that are needed to translate its events.
type nodeTracker struct {
	modelNode node
	diskID    paxos.DiskID
	nodeID    paxos.NodeID
	replica   *paxos.Replica // nil for a witness
	now       time

	chosenPrefix     slot // the replica's chosen prefix at its previous event
	highestSlot      slot // the highest slot about which the model knows anything at this node
	nextProposalSlot slot
	pendingWrites    []pendingWrite
	unreadableVotes  []paxos.Record // the lost votes of the replay that is in progress
	replaying        bool           // the replica has begun a replay, and has not started yet
	firstKeptSlot    slot           // a witness has deleted its votes below this slot
	hasLostVotes     bool           // the replica has started with lost votes

	pendingReads     []read                      // the reads that have no result yet
	readArrivalTimes table2[ballot, round, time] // when each Read first arrived
	leaseGrantedAt   map[ballot]time             // when the latest grant that was sent began

	leaderVotesEndSlot table1[ballot, slot] // the end of the leader's votes that have arrived
	lastFollowerRead   table1[ballot, read] // the latest read for which this node has vouched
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

// checkModelStep records the result of an action that the run has taken, and reports whether it
// was allowed.
func (m *Monitor) checkModelStep(err error) bool {
	if err != nil && !m.stopped {
		m.err = fmt.Errorf("the model rejects a step of node ID %d: %w", m.currentNode.nodeID, err)
		m.stopped = true
	}
	return !m.stopped
}

func (m *Monitor) nodeTrackerForDisk(id paxos.DiskID) *nodeTracker {
	for _, d := range m.trackers {
		if d.diskID == id {
			return d
		}
	}
	d := &nodeTracker{
		modelNode:      node(len(m.trackers)),
		diskID:         id,
		leaseGrantedAt: map[ballot]time{},
	}
	m.trackers = append(m.trackers, d)
	m.everyNode = append(m.everyNode, d.modelNode)
	m.stopped = m.stopped || len(m.trackers) > maxNodes
	return d
}

// beginEvent begins an event of a node at the given time, which may be 0 if it is unknown. It
// returns nil if the Monitor has stopped.
func (m *Monitor) beginEvent(id paxos.DiskID, now time) *nodeTracker {
	if m.stopped {
		return nil
	}
	m.currentNode = m.nodeTrackerForDisk(id)
	m.currentNode.now = max(m.currentNode.now, now)
	return m.currentNode
}

// raiseHighestSlot notes that d has state in slot s.
func (m *Monitor) raiseHighestSlot(d *nodeTracker, s slot) {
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
	sender := m.nodeTrackerForDisk(from).modelNode
	switch {
	case msg.Kind == paxos.Read:
		m.onReadReceived(d, msg)
	case msg.Kind == paxos.Voted:
		d.leaderVotesEndSlot.set(msg.Ballot, max(d.leaderVotesEndSlot.get(msg.Ballot), msg.Span.Hi))
	case isLeaderTransfer(msg):
		m.onLeaderTransfer(d, msg.Ballot)
	case msg.Ballot != 0 && msg.Ballot == m.leading.get(d.modelNode):
		m.onReplyToLeader(d, sender, msg)
	}
	m.trackReplicaProgress(d, sender, msg)
}

// Drained reports the output of a started replica.
func (m *Monitor) Drained(id paxos.DiskID, now paxos.Time, o *paxos.Output) {
	d := m.beginEvent(id, now)
	if d == nil {
		return
	}
	m.trackReplicaProgress(d, d.modelNode, &paxos.Message{})
	for i := range o.Write {
		d.addPendingWrite(&o.Write[i])
	}
	for i := range o.Send {
		m.onSend(d, &o.Send[i])
	}
	for i := range o.Chosen {
		if s := o.First + slot(i); !m.learned.get(s, hashEntry(&o.Chosen[i])) {
			m.checkModelStep(
				fmt.Errorf("it executes a value in slot %d that no node has learned", s))
		}
	}
	for _, result := range o.Reads {
		m.onReadConfirmed(d, result)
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
		if _, err := paxos.DecodeRecord(row, &rec, entries); m.checkModelStep(err) {
			m.onWriteDurable(d,
				pendingWrite{0, rec.Ballot, rec.Span.Lo, hashEntry(&rec.Entries[0])})
		}
	}
	m.checkModelStep(m.promise(d.modelNode, promised))
	for len(replies) > 0 {
		var msg paxos.Message
		n, err := paxos.DecodeMessage(replies, &msg, entries)
		if !m.checkModelStep(err) {
			return
		}
		m.onSend(d, &msg)
		m.noteWitnessReply(d, &msg)
		replies = replies[n:]
	}
}
