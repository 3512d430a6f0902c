package paxos

import "errors"

// A Role says whether a replica is leading or trying to. A replica acts as acceptor and learner in
// every role.
type Role uint8

// The roles.
const (
	Follower  Role = iota // waits for a leader, and starts an election if it hears none
	Candidate             // runs phase 1
	Leader                // runs phase 2
)

// String returns the role's name in lower case.
func (r Role) String() string {
	names := [...]string{"follower", "candidate", "leader", "?"}
	return names[min(r, 3)]
}

// A Replica is one node of a replicated log. It combines an acceptor, a proposer and a learner over
// one ring buffer of slots, and adds the parts that ensure progress: elections, retransmission and
// catch-up.
//
// A Replica does no I/O. The program that embeds it, called the driver, passes in received messages
// (Receive), completed disk syncs (Persisted), the time (Tick) and commands (Propose). After any
// number of such inputs, the driver calls Drain and carries out the returned Output. The complete
// sequence is:
//
//  1. Call Open.
//  2. For each record in the log, in order, call Replay and Drain, execute Output.Chosen, and call
//     Applied.
//  3. Call Start.
//  4. In a loop, pass in the available inputs and call Drain.
//
// After each Drain in that loop, the driver must:
//
//   - Send the messages in Output.Send. They may be sent immediately, because the replica holds
//     back any message that must wait for the disk.
//   - Append Output.Write to the log. If Output.Sync is set, sync the log and call Persisted.
//   - Execute Output.Chosen and call Applied.
//   - Report the outcomes in Output.Fates, and answer the reads in Output.Reads.
//   - Serve Output.Supply with chosen entries or a snapshot, as [Supply] describes.
//   - Call Tick at Output.WakeAt.
//
// The file core/docs/embedding.md lists all obligations of a driver.
//
// Batching needs no timer: the commands that arrive between two calls to Drain share one record and
// one message to each peer, up to the batch limits. An Output is valid until the next Drain, and
// the replica does not retain arguments after a call returns. A Replica is not safe for concurrent
// use. It is deterministic: the same inputs produce the same output bytes on every machine.
type Replica struct {
	// The fields that every event uses come first, so that they share cache lines.
	now                 Time
	started             bool
	slowPathPending     bool // Drain must also handle elections, reads and catch-up
	ackPending          bool // Drain may have new votes to acknowledge
	isVoter             bool // this incarnation is a voter for some undecided slot
	role                Role
	incarnation         Life    // of this node's disk; a configuration may assign it
	peersToAck          NodeSet // nodes that are waiting for an Accepted reply
	peers               NodeSet // the other voters of the undecided slots
	lastSlotToRepropose Slot    // a leader must fill the slots up to here before it takes commands
	sentChosenPrefix    Slot    // the chosen prefix that the leader last sent to its peers
	deliveredSlot       Slot    // the last slot returned in Output.Chosen
	appliedSlot         Slot
	leaderVotes         announcedLeaderAccepts
	replicaBuffers

	config       Config
	rulesVersion uint8 // the version that config.Rules selects
	clusterID    ClusterID
	incarnations [MaxNodes]Life    // each node's incarnation in the newest configuration
	memberships  membershipHistory // configurations of the slots that are not delivered yet
	elector      elector
	readRounds   readIndexRounds
	lease        leaderLease

	sentAcks              [MaxNodes]ackProgress         // the last acknowledgment to each node
	sentPromises          [MaxNodes]promiseSendProgress // the last promise to each candidate
	peersAwaitingPromise  NodeSet                       // candidates being sent a durable promise
	links                 [MaxNodes]peerLink
	congestedPeers        NodeSet // peers that get no Accepts until their send queue shrinks
	bottleneckPeer        NodeID  // peer whose link limits the commit rate; NoNode if unknown
	maxInflightBytes      int     // limit on undecided bytes, set by that link; 0 means no limit
	catchup               catchupState
	identityRecordPending bool // a Format record with a new incarnation awaits the next Drain
	counters              [numCounters]uint64
	witnessStandby        witnessActivationState
	configTransition      configTransition
}

// An ackProgress identifies the leader that an Accepted reply is for, and records how many slots
// have been acknowledged to it.
type ackProgress struct {
	ballot          Ballot
	peerIncarnation Life
	firstUnacked    Slot // the slots below this one have been acknowledged
}

var (
	errReplayAfterStart = errors.New("paxos: Replay: called after Start")
	errLSNOutOfOrder    = errors.New(
		"paxos: Replay: LSN is not greater than that of the previous record")
	errNoIdentityRecord = errors.New(
		"paxos: Replay: the log does not begin with a Format record")
	errLogIdentityMismatch = errors.New(
		"paxos: Replay: the log was written with a different node ID, incarnation, disk ID, cluster or limits")
	errOutputNotDrained = errors.New(
		"paxos: Replay: no space for the record; replay the newest snapshot first, and call Drain and Applied after each record")
)

// Open returns a replica with an empty state, or an error if c is invalid. It allocates all the
// memory that the replica will use, except that payload buffers grow on demand if
// Limits.WindowBytes is large. Config.Bytes estimates the total.
func Open(c *Config) (*Replica, error) {
	r := &Replica{}
	if err := r.Reopen(c); err != nil {
		return nil, err
	}
	return r, nil
}

// Reopen resets r to the state that Open(c) returns, reusing r's memory. It is meant for
// simulations, which restart nodes thousands of times. All earlier results of r become invalid. If
// c is invalid, r is unchanged.
func (r *Replica) Reopen(c *Config) error {
	config := *c
	if err := config.validate(); err != nil {
		return err
	}

	g := &config.Genesis
	founders, err := g.Members()
	if err != nil {
		return err
	}

	*r = Replica{
		config:         config,
		rulesVersion:   config.rulesVersion(),
		incarnation:    c.Life,
		clusterID:      g.ID(),
		replicaBuffers: r.replicaBuffers,
	}
	r.memberships = newMembershipHistory(&founders, Slot(g.Limits.Window))
	r.replicaBuffers.init(&r.config, &r.memberships)
	r.log.replaying = true

	r.elector = elector{leader: NoNode, transferTo: NoNode, random: splitMix64(c.Seed)}
	r.catchup.peerAhead = NoNode
	r.bottleneckPeer = NoNode
	r.slowPathPending = true
	r.updateVoters()
	return nil
}

// Start makes the replica begin normal operation. Call it after the last Replay, or directly after
// Open if the log is empty. With an empty log, the replica first writes a Format record.
func (r *Replica) Start(now Time) {
	if r.started {
		return
	}

	r.started = true
	r.log.replaying = false
	r.log.payloadsLocked = true
	r.now = now

	// Restore the promise from the segment header. The record that first stored the promise may
	// have been deleted with an older segment (B-05).
	r.acceptor.promise(r.journal.segmentHeaderPromise, 0)
	r.elector.highestRound = max(r.elector.highestRound, r.acceptor.promised.Round())

	if !r.journal.hasIdentityRecord {
		r.journal.writeIdentityRecord()
	}
	r.writeSnapshotInstallRecord()

	// This node may have granted a lease just before it restarted. To honor that lease, it promises
	// nothing for one full lease period (B-43).
	r.lease.grantedUntil = now + r.config.Lease

	r.resetElectionTimer()
	r.updateMembership()
	if r.peers == 0 {
		r.elector.electionTimeout = 0 // a single node need not wait for another leader
	}
}

// Tick advances the replica's clock to now and runs any timers that are due. You must call it at
// Output.WakeAt, and may call it at any other time. now must never decrease.
func (r *Replica) Tick(now Time) {
	r.now = max(r.now, now)
	if r.started {
		r.slowPathPending = true
		r.tick()
	}
}

// Step processes one received message, which must come from a node of the same cluster (see
// [Replica.Cluster]). The replica drops and counts messages that are misaddressed, stale or
// malformed. Step does not retain m or its entries.
func (r *Replica) Step(now Time, m *Message) {
	if now > r.now {
		r.now = now
	}
	r.step(m)
}

// Receive is like Step, but also reports whether m should be delivered again, because its entries
// did not fit in the window. The window may be full of entries that are chosen by now, perhaps
// through m itself. In that case call Drain, carry out the output, and deliver m once more.
// Ignoring the result is safe, but the sender repeats m only after a heartbeat interval.
func (r *Replica) Receive(now Time, m *Message) (again bool) {
	dropped := r.counters[DropWindow]
	r.Step(now, m)
	return r.counters[DropWindow] != dropped &&
		(r.rulesVersion == 0 || m.Span.Lo <= r.log.chosenPrefix+1+Slot(r.log.limits.Window))
}

// step makes the checks that apply to all messages, and then dispatches m by kind. It checks the
// recipient, the sender's incarnation, and that the sender owns the ballot (B-21).
func (r *Replica) step(m *Message) {
	switch {
	case !r.started:
		// The log has not been fully replayed. It may hold a promise that a reply would break.
		r.counters[DropEarly]++
	case m.To != r.config.Node || m.From == r.config.Node || m.From >= MaxNodes:
		r.counters[DropAddress]++
	case m.Kind == Fetch:
		r.stepSlowPath(m) // any node may fetch chosen entries, including a learner
	case m.Kind == Chosen && (len(m.Entries) > 0 || m.Ballot == 0):
		// Chosen entries never change, so they are accepted from any node, whatever its
		// incarnation.
		r.onFetchedEntries(m)
	case (m.Life == 0 || m.Life != r.incarnations[m.From]) &&
		!r.memberships.hasVoter(m.From, m.Life, r.log.chosenPrefix+1):
		// The sender's disk is not a voter. It may be a wiped disk that has forgotten its promises,
		// so it must not count toward a quorum (B-11). It may still learn.
		r.counters[DropLife]++
		r.onNonMemberMessage(m)
	case m.Kind.isReply() && m.Echo != r.incarnation:
		// The reply is for another incarnation of this node. The request came from a different
		// disk, so the reply does not answer anything that this replica asked (B-21).
		r.counters[DropLife]++
	case !m.Kind.isReply() && !m.senderOwnsBallot():
		// Only the owner of a ballot may use it. Otherwise two nodes could propose different values
		// at the same ballot.
		r.counters[DropOwner]++
	default:
		r.notePeerContact(m)
		if m.Ballot.Round() > r.elector.highestRound && r.ballotJumpsTooFar(m.From, m.Ballot) {
			return
		}

		switch m.Kind {
		case Accept:
			r.onAccept(m)
		case Accepted:
			r.onAccepted(m)
		case Chosen:
			r.onChosen(m)
		case Voted:
			r.onLeaderAcceptsAnnounced(m)
		default:
			r.stepSlowPath(m)
		}
	}
}

// senderOwnsBallot reports whether the request m uses a ballot that its sender owns. Heartbeats are
// exempt, because a follower's heartbeat carries the ballot of its leader.
func (m *Message) senderOwnsBallot() bool {
	owns := m.Ballot.Node() == m.From && m.Ballot.Life() == m.Life
	return m.Echo == 0 && (m.Kind == Beat || owns)
}

// stepSlowPath dispatches the messages that are not part of phase 2.
func (r *Replica) stepSlowPath(m *Message) {
	r.slowPathPending = true
	switch m.Kind {
	case Beat:
		r.onHeartbeat(m)
	case Prepare:
		r.onPrepare(m)
	case Promise:
		r.onPromise(m)
	case Nack:
		if m.VBallot.Round() <= r.elector.highestRound || !r.ballotJumpsTooFar(m.From, m.VBallot) {
			r.onNack(m)
		}
	case Fetch:
		r.onFetch(m)
	case Read:
		r.onRead(m)
	case ReadOK:
		r.onReadOK(m)
	default:
		r.counters[DropKind]++
	}
}

// Applied tells the replica that the state machine has executed every slot up to and including to.
// This lets a leader propose more commands, because it proposes at most Limits.Window slots beyond
// the last applied one.
func (r *Replica) Applied(to Slot) { r.appliedSlot = max(r.appliedSlot, min(to, r.deliveredSlot)) }

// advanceChosenPrefix moves the chosen prefix (the commit index) to p. Every slot up to p must be
// chosen, and stored in the log or in a snapshot. A running replica learns about chosen slots only
// through this function, so it is the one place that enforces this rule:
//
//	A leader's prefix advances only over slots in which its own proposal was chosen. Before the
//	prefix advances over any other slot, the leader steps down.
//
// The rule is needed for three reasons:
//
//   - Followers treat the entries that they accepted from the leader as chosen up to the leader's
//     prefix. That would be wrong in a slot where another value was chosen (B-28, B-56).
//   - The leader has collected promises only in the configurations that it saw take effect, and
//     other slots may hold further configurations (B-57).
//   - The leader's next free slot must stay above the prefix.
func (r *Replica) advanceChosenPrefix(p Slot) {
	if r.role == Leader && p >= r.proposer.firstUnchosen {
		r.stepDown()
	}

	configured := false
	if r.proposals.count > 0 || r.log.lastConfigSlot > r.log.chosenPrefix {
		configured = r.processChosenSlots(p)
	}
	r.log.chosenPrefix = max(r.log.chosenPrefix, p)

	switch r.role {
	case Leader:
		r.proposer.Learned(p)
		r.elector.updateCommitLatency(r.now)
	case Candidate:
		// A candidate has fetched these slots, which says nothing about how long a choice takes.
		r.proposer.Learned(p)
	default:
		r.elector.commitLatency = 0 // the cluster is making progress, so forget earlier delays
	}

	if r.elector.windowFullPeers != 0 {
		r.scheduleAcceptResend(r.elector.windowFullPeers) // they have space for the next slot
	}

	// The members of a new configuration have not granted the lease, and could elect another leader
	// while this one still serves reads (B-43).
	if configured {
		r.lease.expiresAt = 0
	}
	if configured || r.memberships.count > 1 {
		r.updateMembership()
	}

	if r.role == Candidate && r.proposer.phase1Done {
		// The candidate lacked a quorum only in a configuration whose slots are now all chosen, so
		// phase 1 is complete.
		r.becomeLeader()
	}
}

// processChosenSlots processes the newly chosen slots up to p. It applies the configurations in
// them, and records the outcomes of this node's commands. It reports whether any configuration took
// effect.
func (r *Replica) processChosenSlots(p Slot) (configured bool) {
	for s := r.log.chosenPrefix + 1; s <= p; s++ {
		e := r.log.entry(s)
		took := e.Kind == Configure && r.applyConfiguration(s, e)
		configured = configured || took
		if r.proposals.count > 0 {
			r.proposals.finishChosenSlot(s, e, took)
		}
	}
	return configured
}

// Node returns this node's ID.
func (r *Replica) Node() NodeID { return r.config.Node }

// Life returns the incarnation of this node's disk, or 0 if none has been assigned yet.
func (r *Replica) Life() Life { return r.incarnation }

// Cluster returns the ID of the cluster. Messages and snapshots do not contain it, and the replica
// would execute the entries of any cluster. Peers must therefore compare it, either in the
// handshake of every connection, or with every message and snapshot.
func (r *Replica) Cluster() ClusterID { return r.clusterID }

// Members returns the configuration that governs the first undecided slot.
func (r *Replica) Members() Members { return r.memberships.forSlot(r.log.chosenPrefix + 1).Members }

// Era returns the newest chosen configuration, which may not be in effect yet.
func (r *Replica) Era() Governed { return r.memberships.newest().Governed }

// Votes reports whether this incarnation of the node is a voter in the configuration of any
// undecided slot. If not, the node is a learner: it receives chosen entries, but never promises,
// accepts or leads.
func (r *Replica) Votes() bool { return r.isVoter }

// Role returns the replica's current role.
func (r *Replica) Role() Role { return r.role }

// Leader returns the current leader, which may be this node, or NoNode if no leader is known. The
// result is only a hint, because another node may have taken over.
func (r *Replica) Leader() NodeID { return r.elector.leader }

// Led reports whether the cluster appears to have a leader: this node is the leader, or it has
// heard from its leader or from a follower of a leader within Config.Election. If not, there is no
// node to forward a command to. Like Leader, it is only a hint.
func (r *Replica) Led() bool {
	if r.role == Leader {
		return true
	}
	e := &r.elector
	hearsLeader := r.now-e.leaderHeardAt <= r.config.Election
	return e.leader != NoNode && (hearsLeader || r.anyPeerHasStatus(statusHasLeader))
}

// Ballot returns the ballot of the most recent leader or candidate that this node knows of, which
// may be its own.
func (r *Replica) Ballot() Ballot { return r.elector.leaderBallot }

// Promised returns the highest ballot that this node has promised. The promise may not be durable
// yet.
func (r *Replica) Promised() Ballot {
	return max(r.acceptor.promised, r.journal.segmentHeaderPromise)
}

// Prefix returns the chosen prefix, which corresponds to Raft's commit index. Every slot up to it
// is chosen and known to this node.
func (r *Replica) Prefix() Slot { return r.log.chosenPrefix }

// AppliedTo returns the last slot that was reported as executed with Applied.
func (r *Replica) AppliedTo() Slot { return r.appliedSlot }

// Written returns the LSN of the newest record, which may not be durable yet.
func (r *Replica) Written() LSN { return r.journal.lsn }

// Durable returns the LSN up to which all records are durable.
func (r *Replica) Durable() LSN { return r.journal.durableLSN }

// Accepted returns the ballot at which this node accepted slot s, and stores the entry in e. The
// entry's Data is valid until the next call. The ballot is Certain if the node received the entry
// as already chosen, and 0 if the slot is not in memory.
func (r *Replica) Accepted(s Slot, e *Entry) Ballot { return r.acceptor.Accepted(s, e) }
