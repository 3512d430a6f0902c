package status

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
)

// This file collects the conditions that the event loop knows of. Package health decides what
// follows from them.

// replacementNoteTime is how long a leader reports that it has replaced a disk automatically.
const replacementNoteTime = paxos.Time(time.Hour)

// Inputs are the facts that the event loop passes to Refresh.
type Inputs struct {
	Ready, CaughtUp bool       // see request.Readiness
	CaughtUpTo      paxos.Time // see request.Readiness
	LeaderSilent    bool       // no leader has been heard for an election timeout
	Changing        bool       // a membership change is pending
}

// urgentFacts are the facts that the conditions must reflect in the turn in which they change. All
// others may wait for the next Report.
type urgentFacts struct {
	Inputs
	leader                                                 paxos.NodeID
	votes, behind, stuck, stalled, full, removed, diverged bool
}

// updateConditions collects the conditions again. The caller holds the lock.
func (r *Reporter) updateConditions() {
	s := &r.lastStatus
	set := r.collectConditions(s)
	for i := range set {
		set[i] = set[i].At(s.Node, s.Leader != paxos.NoNode)
	}
	s.Conditions, s.Troubles = set, set.Failing(health.Untroubled).Lines()
	r.leadership.barred = set.Fails(health.Leads)
	if r.nextUpdate != nil {
		close(r.nextUpdate)
		r.nextUpdate = nil
	}
}

func (r *Reporter) collectConditions(s *Status) (set health.Set) {
	if s.Removed {
		return health.Set{health.Removed.New()}
	}
	set.AddIf(!s.Ready, health.NotReady)
	set.AddIf(s.Leader == paxos.NoNode, health.NoLeader)
	set.Add(r.votingCondition(), r.replicaSettingCondition(s))
	set.Add(r.storage.Space.Conditions()...)
	set.Add(r.storage.Snapshots.Condition(), r.storage.Exports.Condition(),
		r.storage.Snapshots.First.Condition(), r.storage.Repair.Condition())
	set.Add(r.lagConditions(s)...)
	set.Add(r.peers.WitnessCondition())
	set.AddIf(s.SingleCopies > 0, health.SingleCopy)
	set.AddIf(r.sawContradiction, health.Contradiction)
	set.Add(r.hashChecker.Conditions()...)
	if r.Succession.Replaced() {
		set.Add(r.Succession.Condition())
	} else {
		set.Add(r.Rivals.Conditions(r.connections)...)
	}
	set.Add(r.peerConditions()...)
	set.Add(r.linkConditions(s)...)
	set.Add(r.peerDisksCondition(s))
	set.Add(r.clockConditions()...)
	set.Add(s.Overload.Condition())
	set.AddIf(r.urgentFacts.Changing && s.Leader == s.Node, health.MembershipChanging)
	return set
}

func (r *Reporter) lagConditions(s *Status) (set health.Set) {
	set.AddIf(s.Ready && !r.urgentFacts.CaughtUp, health.Starting)
	set.AddIf(s.Leader != paxos.NoNode && r.replicationLag.isFarBehind(), health.FarBehind)
	// Some commands wait for the disk before they are applied. The machine is not to blame then.
	set.AddIf(s.Stuck && !s.Stalled && !r.storage.Space.Full(), health.MachineStuck)
	set.AddIf(s.Ready && s.Behind && len(set) == 0, health.CatchingUp)
	return set
}

// peerDisksCondition reports a leader whose followers answer its heartbeats, but cannot write. It
// keeps the leadership, while its reads wait for entries that cannot be chosen. Full disks do not
// count, because clients must reach the leader to delete keys.
func (r *Reporter) peerDisksCondition(s *Status) (none health.Condition) {
	if s.Leader != s.Node || !r.core.IsOpen() {
		return none
	}
	members := r.core.Members()
	var failed paxos.NodeSet
	for _, report := range r.peerReports() {
		if report.Conditions.Has(health.DiskUnwritable, health.DiskStalled) {
			failed = failed.With(report.Node)
		}
	}
	silent := s.Links.Silent.Without(s.Node) &^ members.Witnesses() // an idle witness sends nothing
	able := members.Voters() &^ failed &^ silent
	if failed&members.Voters() == 0 || able.Len() >= members.Accept() {
		return none
	}
	return health.ReadsFail.Saying(
		"too few voters can write their logs, so this leader answers no reads or writes").Advising("repair the other nodes")
}

func (r *Reporter) peerConditions() (set health.Set) {
	for _, id := range r.peers.Unlocated() {
		set.Add(health.NoAddress.Saying("no address is known for node %d", id))
	}

	// If the refused nodes are a majority, they may have elected a leader among themselves.
	forgetful := r.roster.VotersWithLostRecords()
	mostForgot := r.roster.LacksMajority()
	set.AddIf(mostForgot, health.MajorityLostRecords)
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if forgetful.Has(id) {
			lost := health.LostRecords.Saying(
				"node %d has lost log records (old copy or bad disk), so it is refused",
				id)
			set.Add(lost.About(id).At(id, !mostForgot && r.core.LiveLeader() != paxos.NoNode))
		}
		if at := r.replacedAt[id]; at != 0 && r.loopTurn.Now-at < replacementNoteTime {
			set.Add(health.DiskReplaced.New().About(id))
		}
	}

	if r.Rivals.Stopped() || r.Succession.Replaced() { // it refuses peers on purpose
		return set
	}

	explained := forgetful | r.Rivals.Nodes() | r.Succession.UnconfirmedReplicas()
	for i := range r.connections {
		// An operator has to fix a refused handshake. A failed dial only means that a peer is down.
		p := &r.connections[i]
		if id := paxos.NodeID(p.Node); p.Refused && !explained.Has(id) && !r.peers.WasRemoved(id) {
			refused := health.PeerRefused.Saying("cannot connect to node %d: %s", p.Node, p.Why)
			refused.From, refused.To = r.cfg.Node, paxos.NodeID(p.Node)
			set.Add(refused)
		}
	}

	return set
}

// NoteReplacement records that this node has proposed to replace a node's disk automatically.
func (r *Reporter) NoteReplacement(id paxos.NodeID) {
	r.replacedAt[id] = r.loopTurn.Now
	r.replacements.Add(1)
}
