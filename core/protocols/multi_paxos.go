package protocols

import (
	"github.com/synodlab/synod/core/invariant"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// multiPaxos runs the production replica of core/paxos, the same code as in a real node, on
// simulated disks and links. Any server accepts commands, and followers forward them to the leader.
// Spare servers are not members at first; they learn the log and may join the cluster.
//
// No scenario should make this protocol fail, unless a disk loses durable writes, a clock drifts
// too far under a lease, or reads=local bypasses the replica. The scenarios in library/pitfalls run
// it for comparison with each mistake that they show. It is the last protocol in Meling's slides on
// Paxos (algorithm A-M15, scenario M-55).
var multiPaxos = Protocol{
	Name:    "multi-paxos",
	Title:   "Multi-Paxos, the production replica",
	Seeds:   []string{"A-M15"},
	Options: multiPaxosOptions,
	Kinds: []Kind{requestKind, replyKind,
		{Name: "beat", Words: Words{"beat"}, Fields: []string{"n"}, Beat: true},
		prepareKind, promiseKind, acceptKind, acceptedKind, nackKind, chosenKind,
		{Name: "fetch", Words: Words{"fetch"}, Fields: []string{"seq"}}, forwardKind,
		{Name: "snapshot", Words: Words{"snapshot"}, Fields: []string{"seq"}},
		{Name: "reconfigure", Words: Words{"reconfigure"}, Fields: []string{"v"}},
		{Name: "read", Words: Words{"read"}, Fields: []string{"n"}, Beat: true},
		{Name: "readok", Words: Words{"readok"}, Fields: []string{"n"}, Beat: true},
		{Name: "index", Words: Words{"index"}, Fields: []string{"v", "seq"}},
		{Name: "voted", Words: Words{"voted"}, Fields: []string{"n", "seq"}}},
	Rows:   []Row{rowPromised, rowBallot, rowLeader, rowLog, rowExec, rowState, rowAnswer},
	Timers: []string{"retry", "election", "beat", "apply", "batch"},
	Fields: []string{"snapshot"},
	Checks: []string{"agree", "chosen-once", "valid", "learn", "stable", "promise", "unique",
		"safe-proposal", "order", "prefix", "once", "reply-durable", "lock", "linearizable",
		"invariants", "all-execute", "decides", "no-progress", "livelock"},
	Acts:     Executes | Learns | Accepts | Promises | Leads | Rounds,
	To:       "the first server",
	MaxNodes: paxos.MaxNodes,
	Client:   true,
	Judged: func(p *sim.Place, o Options) Judged {
		servers := p.With(sim.Server)
		j := Judged{Acceptors: servers, Accept: kindLogAccept + 1, AcceptPromises: true,
			Quorum: numberOr(o, "accept-quorum", len(servers)/2+1)}
		if o.Word("witness") != "none" && len(servers) == 3 {
			j.Witnesses = servers[2:]
		}
		return j
	},
	Open: openMultiPaxos,
}

// The message kinds of multi-paxos. Those that come from core/paxos are in the same order as there.
const (
	kindLogHeartbeat uint8 = iota + kindReply + 1
	kindLogPrepare
	kindLogPromise
	kindLogAccept
	kindLogAccepted
	kindLogNack
	kindLogChosen
	kindLogFetch
	kindLogForward
	kindLogSnapshot
	kindLogReconfigure
	kindLogRead
	kindLogReadOK
	kindLogIndex
	kindLogVoted
)

const (
	timerElection = iota + timerRetry + 1
	timerHeartbeat
	timerApply
	timerBatch
)

const (
	rowLogPromised = iota
	rowLogBallot
	rowLogLeader
	rowLogLog
	rowLogExecuted
	rowLogState
	rowLogAnswer
	rowLogMachine
)

// multiPaxosRun holds the state that all servers of one run share.
type multiPaxosRun struct {
	servers                    []sim.Node
	possibleMembers            paxos.NodeSet // servers and spares
	numbers                    *numbering
	genesis                    paxos.Genesis
	electionTimeout, heartbeat paxos.Time
	lease                      paxos.Time // 0: there are no leases
	rules                      uint8      // see paxos.Config.Rules
	readsSkipLog               bool
	readsLocally               bool
	hidesState                 bool               // the reply to a read holds only the value
	acceptQuorum               int                // 0: a majority
	invariants                 *invariant.Checker // not part of any server's state
	snapshotEvery              paxos.Slot         // slots between snapshots; 0: no snapshots
	applyTime                  sim.Micros         // how long a slow server takes to execute a slot
	slowServers                paxos.NodeSet
	witnesses                  paxos.NodeSet
	pairedServers              paxos.NodeSet
	witnessBytes               int        // how many bytes of votes a witness keeps
	batchTime                  sim.Micros // how long a server may collect messages into one batch
	// padded entry data of each command that is declared larger than its text
	largeData map[sim.Value][]byte

	observer     observer // nil outside the fuzzer
	witnessSteps witnessSteps
}

func openMultiPaxos(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	e := &multiPaxosRun{servers: p.With(sim.Server)}
	if len(e.servers) == 0 {
		return nil, Error("multi-paxos needs servers: servers S1 S2 S3")
	}
	limits, err := logLimits(p, o)
	if err != nil {
		return nil, err
	}
	if err := e.readTiming(p, o); err != nil {
		return nil, err
	}
	e.rules = uint8(numberOr(o, "rules", 0))
	e.readsSkipLog = o.Word("reads") != "log" && p.Machine.Name == "kv"
	e.readsLocally, e.hidesState = o.Word("reads") == "local", o.Word("replies") == "value"
	if text := o.Word("snapshot"); text != "never" {
		e.snapshotEvery = paxos.Slot(max(parseNumber(text), 1))
	}
	if err := e.readSlowServers(p, o); err != nil {
		return nil, err
	}
	if err := e.readPairs(p, o); err != nil {
		return nil, err
	}
	if text := o.Word("batch"); text != "at-once" {
		e.batchTime = parseMicros(text)
	}
	if p.Largest > 0 {
		e.largeData = map[sim.Value][]byte{}
	}
	if e.numbers, err = newNumbering(p, "modular"); err != nil {
		return nil, err
	}
	e.numbers.proposers = p.With(sim.Server | sim.Spare)
	if p.Reborn {
		// A node may restart with a wiped disk in this run, so give each incarnation of a node its
		// own proposal numbers from the first round on.
		e.numbers.perIncarnationFrom = 0
	}
	for _, n := range e.numbers.proposers {
		e.possibleMembers = e.possibleMembers.With(paxos.NodeID(n))
	}
	e.genesis = paxos.Genesis{Name: "scenario", Limits: limits}
	for _, n := range e.servers {
		e.genesis.Founders[n] = diskIDOf(n, 0)
	}
	if err := e.readWitness(p, o); err != nil {
		return nil, err
	}
	if err := e.readQuorums(o); err != nil {
		return nil, err
	}
	e.invariants = invariant.New(&e.genesis)
	if p.Forgets {
		// Disable the invariant checks, because no replica can satisfy them on a disk that loses
		// durable records.
		e.invariants = &invariant.Checker{}
	} else if p.Observer != nil {
		e.observer = p.Observer.(observer)
	}
	return func(n sim.Node) sim.Process {
		if e.witnesses.Has(paxos.NodeID(n)) {
			return &witnessServer{server: replicaServer{multiPaxosRun: e, self: n,
				service: newService(p, n)}}
		}
		if p.Roles[n]&(sim.Server|sim.Spare) == 0 {
			return &tableClient{newClient(p, e.servers[:1]), rowLogAnswer}
		}
		return &replicaServer{multiPaxosRun: e, self: n, service: newService(p, n)}
	}, nil
}

// diskIDOf returns the ID of a node's disk after the given number of wipes. A wiped disk gets a new
// ID, because no node may rely on the promises that the old disk held (B-11).
func diskIDOf(n sim.Node, wiped int) paxos.DiskID {
	return paxos.DiskID{0: byte(n) + 1, 8: byte(wiped), 9: byte(wiped >> 8), 10: byte(wiped >> 16)}
}

// replicaServer is one server: a paxos.Replica, the code that drives it, and the state machine.
type replicaServer struct {
	*multiPaxosRun
	*service
	self    sim.Node
	replica *paxos.Replica
	output  *paxos.Output
	started bool
	role    paxos.Role
	ballot  paxos.Ballot

	era           paxos.Era                    // newest configuration recorded in the trace
	diskIDs       [paxos.MaxNodes]paxos.DiskID // by node: the disk ID that it last reported
	pendingChange memberChange                 // membership change that the scenario requested
	snapshotSlot  paxos.Slot                   // the log starts after this slot
	records       []streamRecord               // log records on disk, oldest first
	unsynced      []streamRecord               // records that are not durable yet
	snapshot      storedSnapshot

	clientCommands  []sim.Value // client requests that this server has not executed
	waitingCommands []sim.Value // the client commands that are not yet proposed
	reads           []pendingRead
	unreportedVotes []unreportedVote // promises and votes that are not durable
	chosenEntries   []paxos.Entry    // entries after snapshotSlot, for lagging peers
	backlog         []delayedSlot    // slots that a slow server has not executed
	arena           [batchEntries]paxos.Entry
	proposals       [batchEntries]paxos.Entry
	buffer          []byte
	logCache        logCache
	observed        observedOutput
	links           [paxos.MaxNodes]linkLoad // by peer; used only if the link has limited bandwidth
	// the replica has input whose output is not processed yet
	drainPending bool
	drainHasWork bool // some of that input is more than idle traffic
}

// Step implements sim.Process. It passes the event to the replica, and then processes the replica's
// output until there is none left.
func (m *replicaServer) Step(in *sim.Input, out *sim.Out) (refusal string) {
	out.Free()
	now := paxos.Time(in.Now) * 1000
	switch in.Kind {
	case sim.Boot:
		m.boot(in.Disk, now, out)
	case sim.Deliver:
		m.deliver(in, now, out)
	case sim.Fired:
		switch in.Timer {
		case timerApply:
			m.executePostponed(out)
		case timerBatch:
			m.drainPending, m.drainHasWork = false, false
			m.drain(now, out)
			return ""
		default:
			m.replica.Tick(now)
		}
	case sim.Durable:
		m.onDurable(in.LSN, now, out)
		m.installIncoming(in.LSN, now, out)
	case sim.Lead:
		if in.N != sim.NoNumber {
			return "a replica chooses its own ballot numbers"
		}
		switch m.replica.Campaign() {
		case paxos.NotLeader:
			return "the node is not a voter"
		case paxos.Electing:
			return "the node must wait for a lease to expire"
		}
	case sim.Transfer:
		switch m.replica.Transfer(paxos.NodeID(in.Peers[0])) {
		case paxos.NotLeader, paxos.Electing:
			return "the node is not the leader"
		case paxos.Malformed:
			return "the successor must be a voter that the leader has heard from recently, and " +
				"not a witness"
		}
	case sim.Join, sim.Leave, sim.Members:
		if refusal := m.onChange(in); refusal != "" {
			return refusal
		}
	case sim.Suspect, sim.Trust:
		return "replicas in this protocol detect the leader by its heartbeats"
	default:
		return "servers in this protocol only replicate commands from clients"
	}
	if m.batchTime > 0 && in.Kind != sim.Boot {
		m.scheduleDrain(in, out)
	} else {
		m.drain(now, out)
	}
	return ""
}

// isIdleTraffic reports whether an idle cluster keeps sending this kind of message. That is true
// of heartbeats, and of the messages with which a leader confirms its leadership to renew its
// lease.
func isIdleTraffic(kind uint8) bool {
	return kind == kindLogHeartbeat || kind == kindLogRead || kind == kindLogReadOK
}

// scheduleDrain sets a timer for processing the replica's output later, so that messages that
// arrive close together form one batch. A real node likewise handles all queued messages before it
// processes the output.
func (m *replicaServer) scheduleDrain(in *sim.Input, out *sim.Out) {
	// Heartbeats and their timers never stop. If the batch holds nothing else, use an idle timer,
	// which does not keep the run from counting as finished (see World.Quiet).
	idle := in.Kind == sim.Deliver && isIdleTraffic(in.Message.Kind) ||
		in.Kind == sim.Fired && in.Timer != timerApply && len(m.clientCommands) == 0
	switch {
	case !m.drainPending && idle:
		out.SetIdle(timerBatch, sim.Range{Hi: m.batchTime})
	case !m.drainPending || !idle && !m.drainHasWork:
		out.Set(timerBatch, sim.Range{Hi: m.batchTime})
	}
	m.drainPending, m.drainHasWork = true, m.drainHasWork || !idle
}
