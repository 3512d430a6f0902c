package status

import (
	"encoding/hex"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// Status describes a node and its view of the cluster. The Status type in package node documents
// the fields that the two have in common.
type Status struct {
	Node                     paxos.NodeID
	Cluster                  paxos.ClusterID
	Disk                     disk.ID
	Role                     paxos.Role
	Leader                   paxos.NodeID
	Ballot, Promised         paxos.Ballot
	Chosen, Applied          paxos.Slot
	LogBytes                 int64
	Life                     paxos.Life
	Votes, Ready             bool
	Era                      paxos.Era
	From                     paxos.Slot
	Prepare, Accept          int
	Members                  []peer.Member
	OtherStores, WrongStores paxos.NodeSet
	Troubles                 []string
	Behind, Stalled, Full    bool
	Removed                  bool
	Stuck                    bool // the state machine is seconds behind this node's own log
	Electing                 bool
	// SingleCopies is the number of chosen slots that may exist only on this node's disk, in a
	// cluster of two nodes and a witness.
	SingleCopies paxos.Slot
	Excluded     paxos.NodeSet // removed nodes that are still connected
	Overload     base.Overload
	Term         uint64
	Updated      time.Time
	// Replica is true if this node is a replica. It then has every write that was acknowledged
	// before CompleteAt, unless that is zero.
	Replica    bool
	CompleteAt time.Time
	// Predecessor is the cluster from which this node has taken over, or zero.
	Predecessor paxos.ClusterID

	// Conditions holds only those of the event loop, unless the status comes from Health.
	Conditions  health.Set
	Links       health.Links
	SlowLinks   []health.SlowLink
	PeerReports []health.Report

	// These are from the machine's Summary.
	Hash     uint64
	Unhashed bool
	Level    uint16
	Memo     string
	Revision int64
}

// Founded reports whether the node belongs to a cluster yet.
func (s *Status) Founded() bool { return s.Cluster != (paxos.ClusterID{}) }

// Reporter maintains the Status, and reports it to the logger, the live feed and the peers. Only
// the event loop may use it, except that any goroutine may call Status and LeaderChanges.
type Reporter struct {
	// Priority returns a node's priority as the leader. It must be set.
	Priority func(paxos.NodeID) uint8
	// These must be set too.
	Rivals     *peer.Rivals
	Succession *peer.Succession
	Recency    *request.Recency

	cfg         *base.Config
	loopTurn    *base.Turn
	core        *recording.Core
	counters    *base.Counters
	diskID      paxos.DiskID
	peers       *peer.Peers
	hashChecker *peer.HashChecker
	roster      *peer.Roster
	storage     *storage.Storage

	leaderChanges, replacements atomic.Uint64
	clockTolerance              atomic.Int64 // a time.Duration

	mu         sync.Mutex // held only while these fields are copied or changed
	lastStatus Status
	leadership leadershipNotifier
	nextUpdate chan struct{} // see NextUpdate; nil until somebody asks
	sources    []*Source
	currentAt  time.Time

	newestAtStart, newestLately NewestRevision

	urgentFacts      urgentFacts
	connections      []wire.PeerStatus // as of the last Report
	links            linkTracker
	replacedAt       [paxos.MaxNodes]paxos.Time
	sawContradiction bool

	noVoteReason   string     // the last sentence of votingCondition that was logged
	replicationLag lagTracker // of the log behind the peers' logs
	applyLag       lagTracker // of the state machine behind the log
	currency       currencyTracker
	leaderSeenAt   paxos.Time // when a leader was last known
	raftTerm       emulatedRaftTerm
	leaderLogger   leaderChangeLogger // logs leader changes
}

// NewReporter returns the reporter of a node.
func NewReporter(c base.Context, p *peer.Peers, hashes *peer.HashChecker, roster *peer.Roster,
	s *storage.Storage) *Reporter {
	return &Reporter{
		cfg:            c.Config,
		loopTurn:       c.Turn,
		core:           c.Core,
		counters:       c.Counters,
		diskID:         paxos.DiskID(s.Log.ID()),
		peers:          p,
		hashChecker:    hashes,
		roster:         roster,
		storage:        s,
		replicationLag: lagTracker{electionTimeout: c.Config.Election},
		applyLag:       lagTracker{caughtUp: true},
		lastStatus: Status{
			Node:    c.Config.Node,
			Behind:  true,
			Updated: c.Turn.Wall,
			Disk:    s.Log.ID(),
			Leader:  paxos.NoNode,
		},
	}
}

// Status returns a copy of the status.
func (r *Reporter) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lastStatus
}

// LeaderChanges returns the number of leader changes that this node has seen.
func (r *Reporter) LeaderChanges() uint64 { return r.leaderChanges.Load() }

// Configure notes the newest configuration.
func (r *Reporter) Configure(era *paxos.Governed) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.lastStatus
	s.Era = era.Era
	s.From = era.From
	s.Prepare = era.Members.Prepare()
	s.Accept = era.Members.Accept()
}

// Refresh updates the frequently changing fields of the status. It is called once per turn.
func (r *Reporter) Refresh(machine *apply.Queue, in Inputs) {
	r.mu.Lock()
	defer r.mu.Unlock()

	s := &r.lastStatus
	state := &machine.Summary
	s.Hash = state.Hash
	s.Level = state.Level
	s.Memo = state.Memo
	s.Revision = state.Revision
	s.Unhashed = state.Unhashed

	space := r.storage.Space
	s.Removed = r.peers.Removed()
	s.Applied = machine.Applied
	s.Ready = in.Ready && !s.Removed
	s.Updated = r.loopTurn.Wall
	// Full stays false while the whole cluster refuses writes for lack of space. Otherwise every
	// node would report itself unhealthy, and clients could reach none of them to delete keys.
	s.Stalled, s.Full = space.Stalled(), space.Full() && !space.RefusesWrites()

	if p := r.core; p.IsOpen() {
		s.Cluster = p.Cluster()
		s.Predecessor = r.Succession.Predecessor()
		leader := r.core.LiveLeader()
		if leader != s.Leader && leader != paxos.NoNode {
			r.leaderChanges.Add(1)
		}
		s.Role = p.Role()
		s.Replica = r.cfg.Replica && r.peers.IsReplica(s.Node)
		s.CompleteAt = r.Recency.CompleteAt()
		s.Leader = leader
		s.Ballot, s.Promised = p.Ballot(), p.Promised()
		s.Chosen, s.Life, s.Votes = p.Prefix(), p.Life(), p.Votes()
		in.Changing = in.Changing || s.From > s.Chosen+1

		var round uint64
		if leader != paxos.NoNode {
			round = s.Ballot.Round()
			r.leaderSeenAt = r.loopTurn.Now
		}
		s.Electing = leader == paxos.NoNode && r.expectsLeaderSoon()
		r.raftTerm.update(p, round, r.storage)
		s.Term = r.raftTerm.reportedRound

		r.replicationLag.update(r.loopTurn.Now, p.Prefix(), r.peers.LongestPrefix(), in.CaughtUp)
		r.replicationLag.countLag(r.loopTurn.Now, leader != paxos.NoNode)
		r.applyLag.update(r.loopTurn.Now, machine.Applied, p.Prefix(), true)
		r.updateCurrency(s)
		r.noteCatchUp(s.Revision, in)
	}

	s.Stuck = !r.applyLag.caughtUp
	s.Behind = !r.replicationLag.caughtUp || s.Stuck
	if facts := (urgentFacts{
		in, s.Leader, s.Votes, s.Behind, s.Stuck, s.Stalled, s.Full,
		s.Removed, r.hashChecker.CheckState() != nil,
	}); facts != r.urgentFacts {
		r.urgentFacts = facts
		r.updateConditions()
	}

	r.leadership.update(s)
}

// expectsLeaderSoon reports whether this node has only just lost its leader and is not cut off, as
// during a hand-over.
func (r *Reporter) expectsLeaderSoon() bool {
	if r.leaderSeenAt == 0 || r.loopTurn.Now-r.leaderSeenAt > paxos.Time(r.cfg.Election) {
		return false
	}
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if _, heard := r.core.Heard(id); heard && id != r.cfg.Node {
			return true
		}
	}
	return false
}

// Report updates the members and conditions in the status, and returns the new status. It also
// reports the node's state to the logger, the live feed and the peers.
func (r *Reporter) Report(all []wire.PeerStatus) *Status {
	members := r.peers.Members(all)
	for i := range members {
		members[i].Priority = int(r.Priority(members[i].Node))
	}

	if !r.sawContradiction && r.core.IsOpen() && r.core.Counter(paxos.Contradictions) > 0 {
		r.sawContradiction = true
		r.cfg.Logger.Error(health.Contradiction.New().String())
	}

	r.connections = all
	overload := r.counters.Refusals.Report(r.loopTurn.Now, r.cfg.Logger)

	r.mu.Lock()
	r.lastStatus.Members = members
	r.lastStatus.Overload = overload
	r.lastStatus.Links = r.surveyLinks(all, members)
	r.lastStatus.PeerReports = r.peerReports()
	r.lastStatus.SlowLinks = r.surveySlowLinks(all)
	r.lastStatus.LogBytes = r.storage.Journal.Bytes()
	r.lastStatus.OtherStores = r.hashChecker.Differing()
	r.lastStatus.WrongStores = r.hashChecker.Wrong()
	r.lastStatus.SingleCopies = r.unreplicatedSlotCount()
	r.lastStatus.Excluded = r.peers.Excluded() & r.peers.Connected()
	r.updateConditions()
	r.leadership.update(&r.lastStatus)
	s := r.lastStatus
	r.mu.Unlock()

	if r.core.IsOpen() {
		r.leaderLogger.update(r.cfg.Logger, r.loopTurn.Now, r.core.LiveLeader(),
			liveLeaderBallot(r.core).Round(), func() string { return s.Observed().WhyNoLeader() })
	}

	r.peers.Announce(all, members)
	if r.cfg.Feed != nil {
		_ = r.cfg.Feed.Publish(s.appendJSONLine(nil)) // a line is never empty or too long
	}
	return &s
}

// liveLeaderBallot returns the ballot of the current leader, or 0 if none is known. It can be higher
// than the core's promise, because a node follows a leader whose election it has missed.
func liveLeaderBallot(r *recording.Core) paxos.Ballot {
	if r.LiveLeader() == paxos.NoNode {
		return 0
	}
	return r.Ballot()
}

func (r *Reporter) unreplicatedSlotCount() paxos.Slot {
	if !r.core.IsOpen() {
		return 0
	}
	return r.peers.SingleCopies()
}

// appendJSONLine appends the status as one line of the live feed, without the newline.
func (s *Status) appendJSONLine(dst []byte) []byte {
	dst = append(dst, `{"status":{"node":`...)
	dst = strconv.AppendUint(dst, uint64(s.Node), 10)
	dst = trace.AppendString(append(dst, `,"role":`...), s.Role.String())
	if s.Leader != paxos.NoNode {
		dst = strconv.AppendUint(append(dst, `,"leader":`...), uint64(s.Leader), 10)
	}
	dst = trace.AppendString(append(dst, `,"ballot":`...), BallotText(s.Ballot))
	dst = strconv.AppendUint(append(dst, `,"chosen":`...), uint64(s.Chosen), 10)
	dst = strconv.AppendUint(append(dst, `,"applied":`...), uint64(s.Applied), 10)
	dst = strconv.AppendInt(append(dst, `,"revision":`...), s.Revision, 10)
	if !s.Ready {
		dst = append(dst, `,"ready":false`...)
	}
	if s.Founded() {
		dst = trace.AppendString(append(dst, `,"cluster":`...), hex.EncodeToString(s.Cluster[:]))
	}
	return append(dst, "}}"...)
}

// AppendJSON appends the JSON object that a status line of the live feed has under "status".
func (s *Status) AppendJSON(dst []byte) []byte {
	line := s.appendJSONLine(nil)
	const before = len(`{"status":`)
	return append(dst, line[before:len(line)-1]...)
}

// BallotText formats a ballot as round.incarnation.node.
func BallotText(b paxos.Ballot) string {
	if b == 0 {
		return "0"
	}
	return strconv.FormatUint(b.Round(), 10) + "." + strconv.Itoa(int(b.Life())) + "." +
		strconv.Itoa(int(b.Node()))
}
