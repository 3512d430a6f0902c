package scene

import (
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// traceIndex holds what never changes once it is known, and is therefore not saved in checkpoints.
type traceIndex struct {
	ballotOwners         map[int64]check.Set // several only if a protocol shares ballot numbers
	votersByVote         map[vote]check.Set
	voteRecordsBySlot    map[int64][]int         // the Accept records; only for a simulated, recorded run
	decisionsBySlot      map[int64][]chosenValue // by slot; several only if safety is violated
	clientRequests       map[trace.Value]clientRequest
	reconfigLabels       map[reconfigLogEntry]string
	memberships          []membershipChange
	firstConflictingSlot int64 // the first slot that has two decisions, or none

	// These describe the whole trace, so that the picture keeps its layout while it is played.
	hasVotes, hasLogSlots, hasClockFaults, hasElection bool
	longestEntryLabel                                  int
	crashedNodes, restartedNodes                       check.Set
}

type vote struct {
	proposalKey
	value trace.Value
}

// chosenValue is a value that was chosen, or that a node took to be chosen.
type chosenValue struct {
	recordIndex int // the record from which it holds
	value       trace.Value
	ballot      int64 // NoNumber if the trace does not show which ballot chose the value
	proposer    trace.Node
	voters      check.Set
}

// clientRequest is a request of a client.
type clientRequest struct {
	client           trace.Node
	firstReplyRecord int   // the record of the first reply, or none
	slot             int64 // the slot in which it was last executed, or 0
}

// reconfigLogEntry is a log entry that changes the members.
type reconfigLogEntry struct {
	slot    int64
	members check.Set
}

// membershipChange is a configuration after the initial one.
type membershipChange struct {
	recordIndex int // the first Configure record that reports it
	members     check.Set
}

// addRecordToTraceIndex records the facts in r, which is the next record after state s.
func (t *Timeline) addRecordToTraceIndex(s *clusterState, r *trace.Record) {
	// Most records are messages in a ballot that their node already follows.
	isRoutine := r.Type != 0 && r.Ballot == s.nodes[r.Node].ballot
	if !isRoutine && r.Ballot != trace.NoNumber && r.Kind != trace.Configure {
		t.recordBallotOwner(r)
	}

	switch r.Kind {
	case trace.Accept:
		t.hasVotes = true
		v := vote{proposalKey{slotOfRecord(r), r.Ballot}, r.Value}
		t.votersByVote[v] = t.votersByVote[v].With(r.Node)
		if !t.playsInRealTime && !t.realCluster {
			t.voteRecordsBySlot[v.slot] = append(t.voteRecordsBySlot[v.slot], s.nextRecord)
		}
		// The checks mark the vote that completes a quorum, whatever the protocol's quorums are.
		if string(t.trace.Names.Bytes(r.Note)) == "chosen" {
			t.recordChosenValue(v.slot,
				chosenValue{
					s.nextRecord,
					r.Value,
					r.Ballot,
					t.ballotOwnerOfRecord(r),
					t.votersByVote[v],
				})
		}
		t.recordEntryLabel(s, r)
	case trace.Chosen:
		t.indexChosenRecord(s, r)
		t.recordEntryLabel(s, r)
	case trace.Execute:
		if c, known := t.clientRequests[r.Value]; known && c.slot != r.Slot {
			c.slot = r.Slot
			t.clientRequests[r.Value] = c
		}
		t.recordEntryLabel(s, r)
	case trace.Configure:
		t.recordMembershipChange(s, r)
	case trace.Lead, trace.StepDown:
		t.hasElection = true
	case trace.Crash:
		t.crashedNodes = t.crashedNodes.With(r.Node)
	case trace.Restart:
		t.restartedNodes = t.restartedNodes.With(r.Node)
	case trace.Reply:
		if c, known := t.clientRequests[r.Value]; known && c.client == r.Node &&
			c.firstReplyRecord == none {
			c.firstReplyRecord = s.nextRecord
			t.clientRequests[r.Value] = c
		}
	case trace.Note:
		if t.isAnnotationWithText(r, trace.Proposes) && t.Clients.Has(r.Node) {
			t.clientRequests[r.Value] = clientRequest{r.Node, none, 0}
		}
		if kind := t.trace.Fact(r).Kind; kind == trace.ClockRate || kind == trace.ClockJump {
			t.hasClockFaults = true
		}
	case trace.Deliver:
		if t.playsInRealTime && r.Cause > 0 {
			t.setMessageDelay(r.Message, r.At-t.trace.Records[r.Cause-1].At)
		}
	}
}

func (t *Timeline) recordBallotOwner(r *trace.Record) {
	known := t.ballotOwners[r.Ballot]
	if id, named := trace.OwnerOf(r.Ballot); named {
		if known == 0 {
			t.ballotOwners[r.Ballot] = t.parseNodeList(strconv.Itoa(int(id)))
		}
	} else if known == 0 || r.Kind == trace.Lead || t.isAnnotationWithText(r, trace.Round) {
		t.ballotOwners[r.Ballot] = known.With(r.Node) // a ballot first appears where it is started
	}
}

// ballotOwner returns the node that started a ballot, or NoNode unless there is exactly one.
func (t *Timeline) ballotOwner(ballot int64) trace.Node {
	if set := t.ballotOwners[ballot]; set.Len() == 1 {
		return trace.Node(bits.TrailingZeros64(uint64(set)))
	}
	return trace.NoNode
}

// ballotOwnerOfRecord returns the node that started the ballot of r. If several nodes have used
// that number, it is the one that takes part in the event.
func (t *Timeline) ballotOwnerOfRecord(r *trace.Record) trace.Node {
	asker := trace.NoNode
	if r.Cause > 0 && t.trace.Records[r.Cause-1].Ballot == r.Ballot {
		asker = t.trace.Records[r.Cause-1].From
	}
	starters := t.ballotOwners[r.Ballot]
	for _, n := range [...]trace.Node{r.From, r.To, asker, r.Node} {
		if starters.Has(n) {
			return n
		}
	}
	return t.ballotOwner(r.Ballot)
}

// indexChosenRecord handles a node's report that a slot is chosen. It matters if the checks have
// seen no quorum, either because the nodes are real or because the node has counted the wrong
// votes.
func (t *Timeline) indexChosenRecord(s *clusterState, r *trace.Record) {
	if r.Slot <= 0 {
		return
	}
	n := &s.nodes[r.Node]
	d := chosenValue{
		recordIndex: s.nextRecord,
		value:       r.Value,
		ballot:      trace.NoNumber,
		proposer:    trace.NoNode,
	}
	// Only a leader counts votes, and it counts those of its own ballot.
	voters := t.votersByVote[vote{proposalKey{r.Slot, n.ballot}, r.Value}]
	if n.role == roleLeader && voters != 0 {
		d.ballot = n.ballot
		d.proposer = r.Node
		d.voters = voters
	}
	t.recordChosenValue(r.Slot, d)
}

func (t *Timeline) recordChosenValue(slot int64, d chosenValue) {
	if old := t.findChosenValue(slot, d.value, d.recordIndex); old != nil {
		if old.ballot == trace.NoNumber {
			old.ballot = d.ballot
			old.proposer = d.proposer
			old.voters = d.voters
		}
		return
	}
	t.decisionsBySlot[slot] = append(t.decisionsBySlot[slot], d)
	if len(t.decisionsBySlot[slot]) > 1 && t.firstConflictingSlot == none {
		t.firstConflictingSlot = slot
	}
}

// chosenValuesInSlot returns the decisions about a slot before a position.
func (t *Timeline) chosenValuesInSlot(slot int64, position int) []chosenValue {
	all := t.decisionsBySlot[slot]
	for len(all) > 0 && all[len(all)-1].recordIndex >= position {
		all = all[:len(all)-1]
	}
	return all
}

// findChosenValue returns the decision that chose v in a slot before a position, or nil.
func (t *Timeline) findChosenValue(slot int64, v trace.Value, position int) *chosenValue {
	all := t.chosenValuesInSlot(slot, position)
	for i := range all {
		// One real node may report a command as text, and another as a digest.
		if all[i].value == v || t.realCluster {
			return &all[i]
		}
	}
	return nil
}

// recordEntryLabel labels the entry of r if it changes the members, and measures its label.
func (t *Timeline) recordEntryLabel(s *clusterState, r *trace.Record) {
	if r.Slot <= 0 && (r.Kind != trace.Execute || t.hasVotes) {
		return // a single value is not drawn as a log
	}
	t.hasLogSlots = t.hasLogSlots || r.Slot > 0
	c := logEntryFromRecord(r)
	if key := (reconfigLogEntry{c.slot, t.membersInEntry(c)}); key.members != 0 &&
		t.reconfigLabels[key] == "" {
		t.reconfigLabels[key] = t.reconfigLabel(s.members, key.members)
	}
	if !t.playsInRealTime && t.kindOfEntry(c) == "" { // the cells of Play have a fixed width
		t.longestEntryLabel = max(t.longestEntryLabel, utf8.RuneCountInString(t.entryLabel(c)))
	}
}

func (t *Timeline) recordMembershipChange(s *clusterState, r *trace.Record) {
	if len(t.memberships) > 0 {
		// Every node reports each configuration. Protocols order them by number or by slot.
		last := &t.trace.Records[t.memberships[len(t.memberships)-1].recordIndex]
		if r.Ballot <= last.Ballot && r.Slot <= last.Slot {
			return
		}
	}
	t.memberships = append(t.memberships,
		membershipChange{s.nextRecord, t.parseNodeList(t.trace.Names.Text(r.Value))})
}

// parseNodeList returns the nodes that a list names.
func (t *Timeline) parseNodeList(list string) (set check.Set) {
	for _, name := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		if n := slices.Index(t.trace.Nodes, name); n >= 0 {
			set = set.With(trace.Node(n))
		}
	}
	return set
}
