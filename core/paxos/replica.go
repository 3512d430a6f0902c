package paxos

import "errors"

// A Role is what a replica does about leading. Every role accepts and learns.
type Role uint8

// The roles.
const (
	Follower  Role = iota // waits for a leader, and stands if none is heard
	Candidate             // runs phase 1
	Leader                // runs phase 2
)

// String returns the role's name in lower case.
func (r Role) String() string {
	return [...]string{"follower", "candidate", "leader", "?"}[min(r, 3)]
}

// A Replica is one node of a replicated log: an acceptor, a proposer and a learner over one ring of
// slots, with what keeps them live: elections, repetition, and catching up.
//
// It does no I/O. Its driver hands it what arrived (Step), what became durable (Persisted), the
// time (Tick) and commands (Propose), as much as there is; then calls Drain once, and does what the
// Output says. The driver's whole contract is this:
//
//	Open → for each record of the log, in order: Replay, Drain, execute Output.Chosen, Applied
//	     → Start → for ever: inputs, Drain, then
//	         send Output.Send, at once if it likes: what may not be said yet is not in it;
//	         append Output.Write to the log, make it durable if Output.Sync, call Persisted;
//	         execute Output.Chosen, call Applied; report Output.Fates; answer Output.Reads;
//	         answer Output.Supply from its log, or with a snapshot; call Tick at Output.WakeAt.
//
// What arrived since the last Drain leaves as one message to each peer and one record: that is all
// of the batching, and it needs no timer. Everything in an Output is borrowed until the next Drain,
// and everything handed in until the call returns. A Replica belongs to one goroutine. Equal inputs
// give equal outputs, byte for byte, on every machine.
type Replica struct {
	// What every event looks at lies side by side.
	now         Time
	started     bool
	workPending bool // Drain must also look at elections, reads and catch-up
	ackPending  bool // Drain may have something new to acknowledge
	voter       bool // a configuration of an open slot names this node in this life
	role        Role
	incarnation Life    // of this node's disk; a configuration may give it one
	ackTo       NodeSet // nodes that wait for an Accepted
	peers       NodeSet // the voters of the open slots but this node
	refillTo    Slot    // a leader fills the slots up to here before it takes commands
	announced   Slot    // the chosen prefix that a leader last sent to its peers
	delivered   Slot    // handed out in Output.Chosen
	applied     Slot
	memory

	config       Config
	cluster      ClusterID
	incarnations [MaxNodes]Life // that the newest configuration names, by node
	eras         eras           // that govern the slots which are not executed
	elector      elector
	reader       reader
	lease        lease

	replies        [MaxNodes]reply       // the last Accepted to each node
	promises       [MaxNodes]sentPromise // the last promise to each candidate
	sendingPromise NodeSet               // candidates that get parts of a durable promise
	links          [MaxNodes]link
	congested      NodeSet // peers that get no accepts until their link's queue is shorter
	bottleneck     NodeID  // whose link decides when something is chosen; NoNode if unknown
	budget         int     // bytes that may be open on account of that link; 0: any number
	catchup        catchup
	formatPending  bool // a Format record with a new life waits for the next Drain
	counts         [counters]uint64
	standby        standby
}

// A reply is what an Accepted answers, and how much of it was acknowledged.
type reply struct {
	ballot Ballot
	echo   Life
	from   Slot // slots below it are acknowledged
}

var (
	errStarted  = errors.New("paxos: Replay: after Start")
	errLSN      = errors.New("paxos: Replay: LSN is not above the one before")
	errNoFormat = errors.New("paxos: Replay: the first record is not the only Format record")
	errFormat   = errors.New("paxos: Replay: the log is of another node, life, disk, " +
		"cluster or limits")
	errDrain = errors.New("paxos: Replay: no room for the record; " +
		"Drain and Applied come after each")
)

// Open returns a replica that knows nothing, or says what is wrong with c. It allocates all that
// the replica will use, unless Limits.WindowBytes is large: then room for payloads is added when it
// is needed first. Config.Bytes bounds both, about.
func Open(c *Config) (*Replica, error) {
	r := &Replica{}
	if err := r.Reopen(c); err != nil {
		return nil, err
	}
	return r, nil
}

// Reopen resets r to what Open(c) returns, and reuses its memory; simulations restart nodes
// thousands of times. What r handed out before is invalid afterwards. If c is wrong nothing has
// changed.
func (r *Replica) Reopen(c *Config) error {
	config := *c
	if err := config.check(); err != nil {
		return err
	}
	g := &config.Genesis
	founders, err := g.Members()
	if err != nil {
		return err
	}
	*r = Replica{config: config, incarnation: c.Life, cluster: g.ID(), memory: r.memory}
	r.eras = firstEra(&founders, Slot(g.Limits.Window))
	r.memory.init(&r.config, &r.eras)
	r.log.replaying = true
	r.elector = elector{leader: NoNode, transferTo: NoNode, random: splitMix(c.Seed)}
	r.catchup.from, r.bottleneck = NoNode, NoNode
	r.workPending = true
	r.findVoters()
	return nil
}

// Start begins, after the last Replay or with an empty log: then the first record written is
// Format.
func (r *Replica) Start(now Time) {
	if r.started {
		return
	}
	r.started = true
	r.log.replaying, r.log.locked = false, true
	r.now = now
	r.acceptor.promise(r.journal.floor, 0)
	r.elector.round = max(r.elector.round, r.acceptor.promised.Round())
	if !r.journal.formatted {
		r.journal.writeFormat()
	}
	r.writeInstall()
	r.lease.grantedUntil = now + r.config.Lease // what was granted before is forgotten
	r.awaitLeader()
	r.updateMembership()
	if r.peers == 0 {
		r.elector.electionTimeout = 0 // there is nobody to wait for
	}
}

// Tick sets the time to now, and does what is due. It must be called at Output.WakeAt, may be
// called at any time, and never with less than before.
func (r *Replica) Tick(now Time) {
	r.now = max(r.now, now)
	if r.started {
		r.workPending = true
		r.tick()
	}
}

// Step takes in one message, of whatever content: what is not for this replica, stale or malformed
// is dropped and counted. m, its entries and their data are borrowed until Step returns.
func (r *Replica) Step(now Time, m *Message) {
	if now > r.now {
		r.now = now
	}
	r.step(m)
}

// step takes in m after the checks that hold for every kind: its addressee, the life of its sender,
// and whether that sender may use its ballot (B-21).
func (r *Replica) step(m *Message) {
	switch {
	case !r.started:
		// The log is not read yet: it may hold a promise that an answer would break.
		r.counts[DropEarly]++
	case m.To != r.config.Node || m.From == r.config.Node || m.From >= MaxNodes:
		r.counts[DropAddress]++
	case m.Kind == Fetch:
		r.stepRest(m) // every node that is behind may ask, learners too
	case m.Kind == Chosen && (len(m.Entries) > 0 || m.Ballot == 0):
		// Before the sender's life is judged: what is chosen may come from any node.
		r.onEntries(m)
	case (m.Life == 0 || m.Life != r.incarnations[m.From]) &&
		!r.eras.names(m.From, m.Life, r.log.prefix+1):
		// Its disk is not the one that votes under this number: what it forgot it would promise
		// again (B-11). It may still learn.
		r.counts[DropLife]++
		r.onStranger(m)
	case m.Kind.isAnswer() && m.Echo != r.incarnation:
		// It answers a question of this node before its restart, which counted on other records
		// (B-21).
		r.counts[DropLife]++
	case !m.Kind.isAnswer() && !m.atOwnBallot():
		// Only its owner proposes at a ballot: else one ballot could have two values.
		r.counts[DropOwner]++
	default:
		r.noteHeard(m)
		switch {
		case m.Ballot.Round() > r.elector.round && r.outOfReach(m.From, m.Ballot):
		case m.Kind == Accept:
			r.onAccept(m)
		case m.Kind == Accepted:
			r.onAccepted(m)
		case m.Kind == Chosen:
			r.onChosen(m)
		default:
			r.stepRest(m)
		}
	}
}

// atOwnBallot reports whether m, which is no answer, is at a ballot of its sender. A heartbeat may
// be at another's: it names the leader that the sender follows.
func (m *Message) atOwnBallot() bool {
	return m.Echo == 0 &&
		(m.Kind == Beat || m.Ballot.Node() == m.From && m.Ballot.Life() == m.Life)
}

// stepRest takes in what is not part of phase 2.
func (r *Replica) stepRest(m *Message) {
	r.workPending = true
	switch m.Kind {
	case Beat:
		r.onBeat(m)
	case Prepare:
		r.onPrepare(m)
	case Promise:
		r.onPromise(m)
	case Nack:
		if m.VBallot.Round() <= r.elector.round || !r.outOfReach(m.From, m.VBallot) {
			r.onNack(m)
		}
	case Fetch:
		r.onFetch(m)
	case Read:
		r.onRead(m)
	case ReadOK:
		r.onReadOK(m)
	default:
		r.counts[DropKind]++
	}
}

// Applied tells that the state machine has executed every slot up to to. The window moves with it:
// a leader proposes a slot only when the one α before is chosen and applied here.
func (r *Replica) Applied(to Slot) { r.applied = max(r.applied, min(to, r.delivered)) }

// advancePrefix moves the chosen prefix to p: every slot up to it is chosen, and is in the log or
// in a snapshot. Every way of learning what is chosen ends here, so this is the one place that
// enforces the rule of leadership:
//
//	A leader's prefix passes only slots in which its own proposal was chosen. If it passes any
//	other slot, the leadership ends first.
//
// Everything that a leader knows depends on that rule. Its ballot, sent with its prefix, tells
// followers that their votes at that ballot are chosen (B-28, B-56). Its phase 1 covers only the
// configurations that it saw take effect (B-57), and its next free slot must lie above the prefix.
func (r *Replica) advancePrefix(p Slot) {
	if r.role == Leader && p >= r.proposer.chosen {
		r.stepDown()
	}
	configured := (r.fates.count > 0 || r.log.lastConfig > r.log.prefix) && r.settleSlots(p)
	r.log.prefix = max(r.log.prefix, p)
	if r.role != Follower {
		r.proposer.Learned(p)
		r.elector.noteChosen(r.now)
	} else {
		r.elector.choiceTime = 0 // the cluster works, so earlier delays no longer matter
	}
	if r.elector.crowded != 0 {
		r.resendToCrowded(r.elector.crowded) // they have room for the slot after the new prefix
	}
	if configured {
		r.lease.until = 0
	}
	if configured || r.eras.n > 1 {
		r.updateMembership()
	}
	if r.role == Candidate && r.proposer.ready {
		// The configuration whose quorum was missing governs no open slot any more.
		r.lead()
	}
}

// settleSlots ends the commands of this node in the slots up to p, and applies the configurations
// there. It reports whether one of these took effect.
func (r *Replica) settleSlots(p Slot) (configured bool) {
	for s := r.log.prefix + 1; s <= p; s++ {
		e := r.log.entry(s)
		took := e.Kind == Configure && r.applyConfiguration(s, e)
		configured = configured || took
		if r.fates.count > 0 {
			r.fates.settle(s, e, took)
		}
	}
	return configured
}

// Node returns this node's name.
func (r *Replica) Node() NodeID { return r.config.Node }

// Life returns the life of this node's disk, 0 if it was given none yet.
func (r *Replica) Life() Life { return r.incarnation }

// Cluster returns the identity of the cluster, to be compared in every handshake.
func (r *Replica) Cluster() ClusterID { return r.cluster }

// Members returns the configuration that governs the first open slot.
func (r *Replica) Members() Members { return r.eras.governing(r.log.prefix + 1).Members }

// Era returns the newest configuration that is decided. It may not govern yet.
func (r *Replica) Era() Governed { return r.eras.newest().Governed }

// Votes reports whether a configuration of an open slot names this node in this life. If not, the
// node is a learner: it learns what is chosen, and never promises, accepts or leads.
func (r *Replica) Votes() bool { return r.voter }

// Role returns what the replica does about leading.
func (r *Replica) Role() Role { return r.role }

// Leader returns the leader that this node follows, itself included, or NoNode if it knows of none.
// It is a hint: another node may lead by now.
func (r *Replica) Leader() NodeID { return r.elector.leader }

// Led reports whether the leader that this node follows, or a node that follows one, gave a sign of
// life within Config.Election: if not, there is nobody to send a command to. Like Leader it is a
// hint.
func (r *Replica) Led() bool {
	e := &r.elector
	return r.role == Leader || e.leader != NoNode &&
		(r.now-e.heard <= r.config.Election || r.anyPeerSays(followsLeader))
}

// Ballot returns the ballot of the leader that was heard last, or of the own attempt to lead.
func (r *Replica) Ballot() Ballot { return r.elector.following }

// Promised returns the highest ballot promised. It may not be durable yet.
func (r *Replica) Promised() Ballot { return r.acceptor.promised }

// Prefix returns the chosen prefix: every slot up to it is chosen, and known here.
func (r *Replica) Prefix() Slot { return r.log.prefix }

// AppliedTo returns the last slot that the driver said was executed.
func (r *Replica) AppliedTo() Slot { return r.applied }

// Written returns the LSN of the last record made, Durable that of the last one that is durable.
func (r *Replica) Written() LSN { return r.journal.lsn }

// Durable returns the LSN up to which everything is durable.
func (r *Replica) Durable() LSN { return r.journal.durable }

// Accepted returns the ballot at which slot s is accepted here, Certain if the slot was learnt to
// be chosen, and makes e its entry, borrowed until the next call. It returns 0 if the slot is not
// in memory.
func (r *Replica) Accepted(s Slot, e *Entry) Ballot { return r.acceptor.Accepted(s, e) }
