package protocols

import (
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// multiPaxos is the replica that ships: the code of core/paxos that a node runs, on simulated disks
// and links, with the same state machine above it. Any server takes commands, and one that does not
// lead forwards them. Spares learn, and may join.
//
// Taught by Meling (A-M15; M-55). What breaks it: nothing here should. The scenarios of
// library/pitfalls run it beside each mistake that they show.
var multiPaxos = Protocol{
	Name:  "multi-paxos",
	Title: "Multi-Paxos, the replica that ships",
	Seeds: []string{"A-M15"},
	Options: []Option{
		{Name: "window", Values: []string{"N"},
			Doc: "how many slots may be open, and after how many a change of the members takes " +
				"effect: a power of two; 64 by default"},
		{Name: "snapshot", Values: []string{"never", "N"},
			Doc: "after how many slots a server writes a snapshot and drops its log"},
		{Name: "apply", Values: []string{"at-once", "TIME"},
			Doc: "how long a slow server takes to execute a slot"},
		{Name: "slow", Values: []string{"every-server", "WORD"}, List: true,
			Doc: "the servers to which apply applies"},
		{Name: "batch", Values: []string{"at-once", "TIME"},
			Doc: "how long a server may collect messages before it handles them together"},
		{Name: "witness", Values: []string{"none", "WORD"},
			Doc: "the last of three servers, if it only votes, and only while another is away"},
		{Name: "keep", Values: []string{"N"},
			Doc: "how many bytes of votes the witness keeps; four full windows by default"},
	},
	Kinds: []Kind{requestKind, replyKind,
		{Name: "beat", Words: Words{"beat"}, Fields: []string{"n"}, Beat: true},
		prepareKind, promiseKind, acceptKind, acceptedKind, nackKind, chosenKind,
		{Name: "fetch", Words: Words{"fetch"}, Fields: []string{"seq"}}, forwardKind,
		{Name: "snapshot", Words: Words{"snapshot"}, Fields: []string{"seq"}},
		{Name: "reconfigure", Words: Words{"reconfigure"}, Fields: []string{"v"}}},
	Rows:   []Row{rowPromised, rowBallot, rowLeader, rowLog, rowExec, rowState, rowAnswer},
	Timers: []string{"retry", "election", "beat", "apply", "batch"},
	Fields: []string{"snapshot"},
	Checks: []string{"agree", "chosen-once", "valid", "learn", "stable", "promise", "unique",
		"safe-proposal", "order", "prefix", "once", "reply-durable", "lock", "linearizable",
		"all-execute", "decides", "no-progress", "livelock"},
	Acts:     Executes | Learns | Accepts | Promises | Leads | Rounds,
	To:       "the first server",
	MaxNodes: paxos.MaxNodes,
	Client:   true,
	Judged: func(p *sim.Place, o Options) Judged {
		servers := p.With(sim.Server)
		j := Judged{Acceptors: servers, Quorum: len(servers)/2 + 1, Accept: kindLogAccept + 1,
			AcceptPromises: true}
		if o.Word("witness") != "none" && len(servers) == 3 {
			j.Witnesses = servers[2:]
		}
		return j
	},
	Open: openMultiPaxos,
}

// The message kinds of multi-paxos. Those of core/paxos are in its order.
const (
	kindLogBeat uint8 = iota + kindReply + 1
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
)

const (
	timerElection = iota + timerRetry + 1
	timerBeat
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

// logLimits returns the limits of a cluster in a scenario: small enough for a browser tab with many
// of them. The window has room for sixteen of the largest commands.
func logLimits(window, largest int) paxos.Limits {
	entry := max(maxValueBytes, largest)
	return paxos.Limits{Window: window, EntryBytes: entry, WindowBytes: 16 * entry,
		BatchEntries: min(batchEntries, window), BatchBytes: max(16*maxValueBytes, 4*largest)}
}

// batchEntries is how many entries a message or a record holds at most.
const batchEntries = 16

const (
	defaultWindow = 64
	maxLogWindow  = 1 << 12
)

// multiPaxosRun is what all servers of one run share.
type multiPaxosRun struct {
	servers         []sim.Node
	possibleMembers paxos.NodeSet // servers and spares
	numbers         *numbering
	genesis         paxos.Genesis
	snapshotEvery   paxos.Slot // slots from one snapshot to the next; 0: no snapshots
	applyTime       sim.Micros // how long a slow server takes to execute a slot
	slow            paxos.NodeSet
	witnesses       paxos.NodeSet
	keepBytes       int                  // of a witness
	batchTime       sim.Micros           // how long a server may collect messages before a Drain
	largeData       map[sim.Value][]byte // by command: its entry, if that is longer than the text
}

func openMultiPaxos(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	e := &multiPaxosRun{servers: p.With(sim.Server)}
	if len(e.servers) == 0 {
		return nil, Error("multi-paxos needs servers: servers S1 S2 S3")
	}
	window := defaultWindow
	if text := o.Word("window"); text != "N" {
		window = int(number(text))
	}
	if window < 1 || window > maxLogWindow || window&(window-1) != 0 {
		return nil, Error("window must be a power of two, 1 to " + strconv.Itoa(maxLogWindow))
	}
	if text := o.Word("snapshot"); text != "never" {
		e.snapshotEvery = paxos.Slot(max(number(text), 1))
	}
	if err := e.readSlow(p, o); err != nil {
		return nil, err
	}
	if text := o.Word("batch"); text != "at-once" {
		e.batchTime = parseMicros(text)
	}
	if p.Largest > 0 {
		e.largeData = map[sim.Value][]byte{}
	}
	var err error
	if e.numbers, err = newNumbering(p, "modular"); err != nil {
		return nil, err
	}
	e.numbers.proposers = p.With(sim.Server | sim.Spare)
	if p.Reborn {
		// Nodes lose their disks in this run: each incarnation has numbers of its own.
		e.numbers.wideFrom = 0
	}
	for _, n := range e.numbers.proposers {
		e.possibleMembers = e.possibleMembers.With(paxos.NodeID(n))
	}
	e.genesis = paxos.Genesis{Name: "scenario", Limits: logLimits(window, p.Largest)}
	for _, n := range e.servers {
		e.genesis.Founders[n] = diskOf(n, 0)
	}
	if err := e.readWitness(p, o); err != nil {
		return nil, err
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

// diskOf returns the identity of a node's disk. A disk that was wiped is another one: nobody may
// count on what the first one promised (B-11).
func diskOf(n sim.Node, wiped int) paxos.DiskID {
	return paxos.DiskID{0: byte(n) + 1, 8: byte(wiped), 9: byte(wiped >> 8), 10: byte(wiped >> 16)}
}

// replicaServer is one server: a replica, its driver, and the service above it.
type replicaServer struct {
	*multiPaxosRun
	*service
	self    sim.Node
	replica *paxos.Replica
	output  *paxos.Output
	started bool
	role    paxos.Role
	ballot  paxos.Ballot

	era          paxos.Era                    // newest configuration that the trace was told of
	disks        [paxos.MaxNodes]paxos.DiskID // by node: the disk that it said it has
	change       memberChange                 // that a scenario asked this server for
	snapshotSlot paxos.Slot                   // the log begins above it
	records      []streamRecord               // of the stream, oldest first
	unsynced     []streamRecord               // of these, the ones that are not durable
	newest       storedSnapshot

	clientCommands  []sim.Value      // requests of clients that are not executed here
	waitingCommands []sim.Value      // of these, the ones that are not under way
	unreported      []unreportedVote // promises and votes that are not durable
	chosenEntries   []paxos.Entry    // of the slots above snapshotSlot, for peers that lack them
	backlog         []delayedSlot    // slots that a slow server has not executed
	arena           [batchEntries]paxos.Entry
	buffer          []byte
	logCache        logCache
	links           [paxos.MaxNodes]linkLoad // to other servers, if they have a bandwidth
	drainPending    bool                     // messages wait for a Drain
	drainMatters    bool                     // some of them are more than heartbeats
}

// Step implements sim.Process. It is the driver of the replica: it hands in the event, then calls
// Drain until nothing more is to be done.
func (m *replicaServer) Step(in *sim.Input, out *sim.Out) (refusal string) {
	out.Free()
	now := paxos.Time(in.Now) * 1000
	switch in.Kind {
	case sim.Boot:
		m.boot(in.Disk, now, out)
	case sim.Deliver:
		m.deliver(in.Message, now, out)
	case sim.Fired:
		switch in.Timer {
		case timerApply:
			m.executePostponed(out)
		case timerBatch:
			m.drainPending, m.drainMatters = false, false
			m.drain(now, out)
			return ""
		default:
			m.replica.Tick(now)
		}
	case sim.Durable:
		m.persisted(in.LSN, out)
		m.installIncoming(in.LSN, now, out)
	case sim.Lead:
		if in.N != sim.NoNumber {
			return "a replica numbers its ballots by itself"
		}
		if m.replica.Campaign() != paxos.Taken {
			return "it is no voter"
		}
	case sim.Join, sim.Leave, sim.Members:
		if refusal := m.onChange(in); refusal != "" {
			return refusal
		}
	case sim.Suspect, sim.Trust:
		return "its replicas find out by heartbeats which server leads"
	default:
		return "its servers replicate what clients send"
	}
	if m.batchTime > 0 && in.Kind != sim.Boot {
		m.scheduleDrain(in, out)
	} else {
		m.drain(now, out)
	}
	return ""
}

// scheduleDrain lets messages wait for others that arrive soon. The driver of a real node also
// handles all that are there before it drains.
func (m *replicaServer) scheduleDrain(in *sim.Input, out *sim.Out) {
	// Heartbeats, and the timers that they reset, go on for ever: a run is quiet although they do.
	idle := in.Kind == sim.Deliver && in.Message.Kind == kindLogBeat ||
		in.Kind == sim.Fired && in.Timer != timerApply && len(m.clientCommands) == 0
	switch {
	case !m.drainPending && idle:
		out.SetIdle(timerBatch, sim.Range{Hi: m.batchTime})
	case !m.drainPending || !idle && !m.drainMatters:
		out.Set(timerBatch, sim.Range{Hi: m.batchTime})
	}
	m.drainPending, m.drainMatters = true, m.drainMatters || !idle
}
