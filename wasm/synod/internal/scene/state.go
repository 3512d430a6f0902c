package scene

import (
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// none marks a record index, a slot or a time as absent.
const none = -1

// clusterState is the state of the cluster after some number of trace records have been applied.
type clusterState struct {
	nextRecord        int   // the first record that is not applied
	now               int64 // the time that is being shown
	nodes             []nodeState
	inFlight          []inFlightMessage
	members           check.Set
	reconfigCount     int   // the number of changes of members so far
	chosenSlotEnd     int64 // the highest slot that any node knows to be chosen, plus 1
	lastChosenRecord  int   // the first Chosen record for the highest slot that is not a no-op
	caption           captionEvent
	lastNotableRecord int   // in a real cluster, the last record that is worth describing
	brokenRuleRecord  int   // the last Violation record
	leadingBallot     int64 // in a real cluster, the sort key of the highest ballot that has led
}

// captionEvent is the last event that is important enough to be described in the caption.
type captionEvent struct {
	recordIndex          int
	topic                captionKind
	entry, replacedEntry logEntry
}

type captionKind uint8

const (
	captionPlainEvent      captionKind = iota // the record speaks for itself
	captionReproposedEntry                    // a new leader proposes an entry from a promise
	captionReplacedEntry                      // the entry replaces one that the node had accepted
	captionRepairedLog                        // a damaged server has its chosen entries again
)

type nodeRole uint8

const (
	roleFollower nodeRole = iota
	roleCandidate
	roleLeader
)

type electionCause uint8

const (
	electionAfterSilence electionCause = iota // the node's timer ran out
	electionAfterCrash                        // it did not wait, because its leader had crashed
	electionAfterDoubt                        // it gave up on a silent leader before its timer ran out
	electionOnRequest                         // the scenario started it
)

type nodeState struct {
	down, paused       bool
	role               nodeRole
	inferredBallot     int64         // the sort key of the ballot that implied its role, or 0
	ballot             int64         // the highest that it has promised, accepted or started
	ballotOwner        trace.Node    // the node that started that ballot
	promises           check.Set     // for a candidate, the nodes that have promised its ballot
	reproposalEndSlot  int64         // the highest slot that those promises reported, plus 1
	electionCause      electionCause // why it started its last ballot
	suspectsLeader     bool          // it has been told that the owner of its ballot has crashed
	doubtsLeader       bool          // it has given up on its leader, and has not heard one since
	electionTimerStart int64         // when its election timer last started, on its own clock
	cutLinks           check.Set     // the nodes that its messages cannot reach
	clock              nodeClock

	diskWiped   bool  // its disk has been replaced
	diskBlank   bool  // it has made no promise or vote since then
	lostWrites  bool  // its disk may have lost writes that it reported as durable
	diskDamaged bool  // records on its disk may fail their checksums
	hiddenSlot  int64 // a slot whose vote it lost to damage without saying so, or 0

	lastVoteRecord   int // its last Accept record, or none
	recentEntries    [shownLogSlots]logEntry
	logEnd           int64 // the highest slot in recentEntries, plus 1
	executedSlots    int64 // it has all entries up to this slot
	executedCommands trace.History
	sentVotesBallot  int64 // the ballot in which it has sent all its votes, or NoNumber; see votes.go

	lastRequestRecord int // for a client, the record of its last command
	lastReplyRecord   int // for a client, the record of the last reply
	pendingCommands   int // for a client, the number of commands without a reply
	pendingReads      int // how many of those commands are reads
}

func newClusterState(nodes int, members check.Set) clusterState {
	s := clusterState{
		nodes:             make([]nodeState, nodes),
		members:           members,
		lastChosenRecord:  none,
		lastNotableRecord: none,
		brokenRuleRecord:  none,
		caption:           captionEvent{recordIndex: none},
	}
	for i := range s.nodes {
		s.nodes[i] = nodeState{
			ballot:            trace.NoNumber,
			ballotOwner:       trace.NoNode,
			sentVotesBallot:   trace.NoNumber,
			lastVoteRecord:    none,
			lastRequestRecord: none,
			lastReplyRecord:   none,
		}
	}
	return s
}

func (s *clusterState) clone() clusterState {
	c := *s
	c.nodes = slices.Clone(s.nodes)
	c.inFlight = slices.Clone(s.inFlight)
	return c
}

// quorumSize returns the size of a majority of the members.
func (s *clusterState) quorumSize() int { return s.members.Len()/2 + 1 }

// isNodeVisible reports whether Play draws a node. A spare server is hidden until it is started.
func (s *clusterState) isNodeVisible(n trace.Node) bool {
	return s.members.Has(n) || !s.nodes[n].down
}

// setCaption makes the record that is being applied the subject of the caption.
func (s *clusterState) setCaption() { s.caption = captionEvent{recordIndex: s.nextRecord - 1} }

// applyNextRecord applies the next record of the log to s.
func (t *Timeline) applyNextRecord(s *clusterState) {
	i := s.nextRecord
	r := &t.trace.Records[i]
	s.nextRecord++
	if r.Kind == trace.Violation {
		s.brokenRuleRecord = i
	}
	if !t.isValidRecord(r) {
		return
	}

	switch n := &s.nodes[r.Node]; r.Kind {
	case trace.Send, trace.Duplicate:
		t.applySend(s, r)
	case trace.Deliver:
		t.applyMessageDelivery(s, r)
	case trace.Lose:
		t.applyMessageLoss(s, r)
	case trace.Note:
		t.applyAnnotation(s, r)
	case trace.Crash, trace.Restart:
		t.applyCrashOrRestart(s, r)
	case trace.Promise:
		n.diskBlank = false
		n.adoptBallot(r.Ballot, t.ballotOwnerOfRecord(r), r.At)
	case trace.Accept:
		n.diskBlank = false
		n.lastVoteRecord = i
		t.applyAccept(s, r)
	case trace.Chosen:
		if slotOfRecord(r) >= s.chosenSlotEnd {
			s.chosenSlotEnd = slotOfRecord(r) + 1
			if t.kindOfEntry(t.entryWithChosenBallot(s, logEntryFromRecord(r))) != entryKindNoOp {
				s.lastChosenRecord = i
			}
		}
		t.storeEntry(s, n, logEntryFromRecord(r))
	case trace.Execute:
		n.executedCommands = r.State
		t.storeEntry(s, n, logEntryFromRecord(r))
		if c := n.entryAt(slotOfRecord(r)); c != nil {
			c.executed = true
		}
		// A replica executes slots in order, so all earlier slots are chosen. The trace omits those
		// that arrived as no-ops in a snapshot, and those that a busy node left out.
		if t.realCluster || t.paxosReplicas.Has(r.Node) {
			t.markChosenUpTo(s, n, slotOfRecord(r))
		}
	case trace.Lead:
		n.role = roleLeader
		n.ballot = r.Ballot
		n.ballotOwner = r.Node
		n.reproposalEndSlot = max(n.reproposalEndSlot, n.logEnd) // its own promise counts too
		s.setCaption()
	case trace.StepDown:
		// A leader that starts a higher ballot has already become a candidate.
		if n.role == roleLeader {
			n.role = roleFollower
			n.electionTimerStart = n.clock.localTime(r.At)
			s.setCaption()
		}
	case trace.Configure:
		if s.reconfigCount < len(t.memberships) && t.memberships[s.reconfigCount].recordIndex == i {
			s.members = t.memberships[s.reconfigCount].members
			s.reconfigCount++
			s.setCaption()
		}
	case trace.Reply:
		n.lastReplyRecord = i
		_, reads := t.keyReadByCommand(r.Value)
		// Several servers may reply.
		if c, known := t.clientRequests[r.Value]; known && c.firstReplyRecord == i {
			n.pendingCommands--
			if reads {
				n.pendingReads--
			}
		}
		if reads {
			s.setCaption()
		}
	}

	if t.realCluster {
		t.applyRealClusterRecord(s, r)
	}
}

// applyCrashOrRestart applies a Crash or Restart record.
func (t *Timeline) applyCrashOrRestart(s *clusterState, r *trace.Record) {
	n := &s.nodes[r.Node]
	n.down = r.Kind == trace.Crash
	n.paused = false
	n.role = roleFollower
	n.doubtsLeader = false
	n.electionTimerStart = n.clock.localTime(r.At)
	if r.Kind == trace.Restart {
		// Its next promise, vote or heartbeat shows which ballot it follows now.
		n.ballot = trace.NoNumber
		n.ballotOwner = trace.NoNode
		n.executedCommands = 0
		n.suspectsLeader = false
		t.recoverLog(s, n)
	}
	if r.At > 0 { // a crash at time 0 is part of the setup, not news
		s.setCaption()
	}
}

// adoptBallot records that a node takes part in a ballot. If the node is a candidate with a lower
// ballot, it becomes a follower, although the trace does not report that.
func (n *nodeState) adoptBallot(ballot int64, owner trace.Node, at int64) {
	if ballotSortKey(ballot) > ballotSortKey(n.ballot) && n.role == roleCandidate {
		n.role = roleFollower
	}
	if ballotSortKey(ballot) >= ballotSortKey(n.ballot) {
		n.ballot = ballot
		n.ballotOwner = owner
	}
	n.electionTimerStart = n.clock.localTime(at)
	n.suspectsLeader = false
	n.doubtsLeader = false
}

// ballotSortKey returns a number by which ballots are ordered. The trace negates those of real
// nodes.
func ballotSortKey(ballot int64) int64 {
	if _, negated := trace.OwnerOf(ballot); negated {
		return -ballot
	}
	return ballot
}

// becomeCandidate records that the node of r starts the ballot of r.
func (n *nodeState) becomeCandidate(r *trace.Record, timeout int64) {
	switch {
	case r.Line != 0:
		n.electionCause = electionOnRequest
	case n.suspectsLeader && n.electionElapsed(r.At) < timeout:
		n.electionCause = electionAfterCrash
	case n.doubtsLeader && n.electionElapsed(r.At) < timeout:
		n.electionCause = electionAfterDoubt
	default:
		n.electionCause = electionAfterSilence
	}
	n.role = roleCandidate
	n.ballot = r.Ballot
	n.ballotOwner = r.Node
	n.electionTimerStart = n.clock.localTime(r.At)
	n.promises = check.SetOf(r.Node)
	n.reproposalEndSlot = 0
	n.suspectsLeader = false
	n.doubtsLeader = false
}

func (t *Timeline) applyAnnotation(s *clusterState, r *trace.Record) {
	switch n, text := &s.nodes[r.Node], t.trace.Names.Text(r.Note); text {
	case trace.Round:
		n.becomeCandidate(r, t.Timeout)
		// An election that follows a crash or a doubt at once is the more important news.
		if n.electionCause == electionAfterCrash || n.electionCause == electionAfterDoubt {
			s.caption = captionEvent{recordIndex: none}
		}
	case trace.Suspects:
		n.suspectsLeader = n.suspectsLeader || r.To == n.ballotOwner
	case trace.Doubts:
		n.doubtsLeader = true
		n.electionTimerStart = n.clock.localTime(r.At) // as the replica's does
		s.setCaption()
	case trace.Proposes:
		if t.Clients.Has(r.Node) {
			n.lastRequestRecord = s.nextRecord - 1
			n.pendingCommands++
			if _, reads := t.keyReadByCommand(r.Value); reads {
				n.pendingReads++
			}
		}
	case trace.Pauses, trace.Resumes:
		n.paused = text == trace.Pauses
	case trace.Wiped:
		n.recentEntries = [shownLogSlots]logEntry{}
		n.logEnd = 0
		n.executedCommands = 0
		n.executedSlots = 0
		n.diskWiped = true
		n.diskBlank = true
		n.ballot = trace.NoNumber
		n.ballotOwner = trace.NoNode
	case trace.Cuts, trace.Mends:
		n.cutLinks = n.cutLinks.With(r.To)
		if text == trace.Mends {
			n.cutLinks = n.cutLinks.Without(r.To)
		}
		if t.playsInRealTime && s.isNodeVisible(r.From) && s.isNodeVisible(r.To) {
			s.setCaption()
		}
	case trace.Holds, trace.Releases:
		if f := s.findInFlightMessage(r); f != nil {
			f.startPosition = t.messagePosition(f, r.At)
			f.startTime = r.At
			f.isHeldBack = text == trace.Holds
			if f.isHeldBack {
				s.setCaption()
			}
		}
	default:
		t.applyFact(s, n, t.trace.Fact(r), r.At)
	}
}

// applyFact applies a fact about the disk or the clock of node n.
func (t *Timeline) applyFact(s *clusterState, n *nodeState, f trace.Fact, now int64) {
	switch f.Kind {
	case trace.DiskLies, trace.DiskRestored, trace.DiskForgets:
		n.lostWrites = true
	case trace.DiskCorrupts:
		n.diskDamaged = true
	case trace.DiskRepaired:
		n.diskDamaged = false
	case trace.LogRestored:
		t.markChosenUpTo(s, n, min(f.Amount, maxSlot))
	case trace.VoteLost:
		if c := n.entryAt(min(f.Amount, maxSlot)); c != nil {
			*c = lostEntry(c.slot, false)
			n.hiddenSlot = 0
		}
	case trace.ClockRate, trace.ClockJump:
		n.clock.applyDriftOrJump(f, now)
	}
}
