package paxos

import (
	"bytes"
	"fmt"
	"math/rand"
	"testing"

	"github.com/stretchr/testify/require"
)

const millisecond Time = 1_000_000

func smallLimits() Limits {
	return Limits{Window: 16, EntryBytes: 32, WindowBytes: 512, BatchEntries: 4, BatchBytes: 64}
}

func genesisOf(n int, limits Limits) Genesis {
	g := Genesis{Name: "test", Limits: limits}
	for i := range n {
		g.Founders[i] = DiskID{byte(i + 1)}
	}
	return g
}

// configOf returns the Config of an initial member. It has today's rules, like a real node.
func configOf(n int, id NodeID, limits Limits, seed uint64) Config {
	g := genesisOf(n, limits)
	return Config{Genesis: g, Node: id, Life: 1, Disk: g.Founders[id],
		Seed:     seed*64 + uint64(id) + 1,
		Election: 100 * millisecond, Beat: 10 * millisecond}
}

// A network is a seeded simulation of a cluster. It loses, duplicates, delays and reorders
// messages, and delays disk syncs. It also crashes nodes, which lose unsynced records and restart
// from their logs. Whenever a node executes a slot, the network checks that slots are executed in
// order and that all nodes agree on the entry.
type network struct {
	t               testing.TB
	seed            int64
	rng             *rand.Rand
	now             Time
	limits          Limits
	spec            clusterSpec
	initialSize     int
	nodes           []*simNode
	queue           []simEvent
	log             [][]byte // the agreed log, indexed by slot-1
	acked           map[uint64]Slot
	proposed        map[uint64]bool
	lossPercent     int // percent
	dupPercent      int
	maxLatency      Time                        // maximum message delay
	maxSyncTime     Time                        // maximum duration of a disk sync
	linkRate        uint64                      // bytes per second; 0 is unlimited
	linkBusyUntil   [MaxNodes][MaxNodes]Time    // when each link's send queue will be empty
	reportedQueue   [MaxNodes][MaxNodes]int     // queue lengths last reported to each node
	onSend          func(m *Message)            // called for every message sent
	fifo            bool                        // connections deliver messages in order
	lastArrival     [MaxNodes][MaxNodes][2]Time // arrival time of each connection's last message
	cut             func(from, to NodeID) bool
	sent            map[Kind]int
	seq             uint64
	delay           [MaxNodes]Time // Config.Delay of each node
	oldRules        NodeSet        // nodes that start with rules 0 or 1, as the seed picks
	stalledDisks    NodeSet        // nodes whose disk writes never finish
	clockFaults     bool           // enables clock jumps, pauses and one-way links
	maxCommandBytes int            // maximum command size
	tamper          func(m *Message)
	recording       bool
	chosenConfigs   map[Era]Governed // each chosen configuration, as first reported by any node
	proposedConfigs []Governed       // Era names the configuration that each replaces
	wipedDisks      int              // number of disks wiped
	reads           int              // number of confirmed reads
	leaseReads      int              // number of reads confirmed by a lease
	lease           Time
	events          int // deliveries, syncs and ticks
}

// A clusterSpec describes the cluster that a simulation starts with: the number of members, the
// limits and the quorum sizes. Quorum sizes of 0 mean a majority.
type clusterSpec struct {
	initialSize                 int
	limits                      Limits
	prepareQuorum, acceptQuorum int
}

type simNode struct {
	id             NodeID
	r              *Replica
	up             bool
	log            []Record // the durable records, followed by the unsynced ones
	durableRecords int
	restarts       int // number of restarts
	executed       Slot
	wakeAt         Time
	out            *Output
	arena          []Entry
	transcript     Transcript // inputs since the last start, if recording is on
	outputHash     Player     // hash of the outputs
	disk           DiskID
	header         *Record       // header of the first segment, if older records were deleted
	snap           *Record       // newest snapshot; it represents the agreed log up to its slot
	pendingReads   []pendingRead // reads that are not confirmed yet
	era            Era
	clockOffset    Time // how far the node's clock is ahead of the network's
	pausedUntil    Time // the node is paused until this time
}

// A pendingRead is an unconfirmed read, with the lowest index that would be correct for it.
type pendingRead struct {
	round    uint64
	minIndex Slot
}

type simEvent struct {
	at       Time
	to       NodeID
	restarts int // for a sync, the node's restart count when it began
	lsn      LSN
	msg      []byte
	snap     *Record // a snapshot to install
}

func newNetwork(t testing.TB, n int, limits Limits, seed int64) *network {
	return newNetworkFromSpec(t, clusterSpec{initialSize: n, limits: limits}, seed)
}

func newNetworkFromSpec(t testing.TB, g clusterSpec, seed int64) *network {
	n := g.initialSize
	w := &network{
		t: t, seed: seed, rng: rand.New(rand.NewSource(seed)), limits: g.limits,
		spec: g, initialSize: n,
		acked: map[uint64]Slot{}, proposed: map[uint64]bool{}, sent: map[Kind]int{},
		maxLatency: millisecond, maxSyncTime: millisecond,
		chosenConfigs: map[Era]Governed{}, maxCommandBytes: 32,
	}
	for i := range n {
		w.start(w.addNode(DiskID{byte(i + 1)}))
	}
	return w
}

// addNode adds a node with an empty disk.
func (w *network) addNode(disk DiskID) *simNode {
	nd := &simNode{id: NodeID(len(w.nodes)), disk: disk,
		arena: make([]Entry, w.limits.BatchEntries)}
	w.nodes = append(w.nodes, nd)
	return nd
}

func (w *network) must(ok bool, what string, args ...any) {
	if !ok {
		w.t.Fatalf("seed %d, %v: %s", w.seed, w.now, fmt.Sprintf(what, args...))
	}
}

func (w *network) start(nd *simNode) {
	c := configOf(w.initialSize, nd.id, w.limits, uint64(w.seed)+uint64(nd.restarts)*7919)
	c.Genesis.Prepare, c.Genesis.Accept = w.spec.prepareQuorum, w.spec.acceptQuorum
	c.Disk = nd.disk
	if c.Disk != c.Genesis.Founders[nd.id] || c.Disk == (DiskID{}) {
		c.Life = 0
	}
	c.Delay, c.Lease = w.delay[nd.id], w.lease
	if w.oldRules.Has(nd.id) {
		c.setRulesVersion(uint8(w.seed>>(1+nd.id%2)) & 1)
	}
	c.Contacts = NodeSet(1<<len(w.nodes) - 1)
	if nd.r == nil {
		nd.r = &Replica{}
	}
	require.NoError(w.t, nd.r.Reopen(&c)) // reuse the memory, to check that no old state survives
	nd.up, nd.executed, nd.pendingReads, nd.era = true, 0, nil, 0
	nd.transcript, nd.outputHash = nil, *NewPlayer(0)
	if w.recording {
		nd.transcript.Open(&c)
	}
	rest := nd.log
	if nd.header != nil {
		w.replay(nd, nd.header)
	} else if len(rest) > 0 {
		w.replay(nd, &rest[0])
		rest = rest[1:]
	}
	if nd.snap != nil {
		w.replay(nd, nd.snap)
	}
	for i := range rest {
		w.replay(nd, &rest[i])
	}
	if w.recording {
		nd.transcript.Start(w.clock(nd))
	}
	nd.r.Start(w.clock(nd))
	w.drain(nd)
}

func (w *network) replay(nd *simNode, rec *Record) {
	if w.recording {
		nd.transcript.Replay(rec)
	}
	err := nd.r.Replay(rec)
	w.must(err == nil, "node %d: replay of %v %d: %v", nd.id, rec.Kind, rec.LSN, err)
	if rec.Kind == Snapshot {
		nd.executed = max(nd.executed, rec.Chosen)
	}
	w.drain(nd)
}

// drain calls Drain on a node and carries out the output, as a real server would.
func (w *network) drain(nd *simNode) {
	for {
		w.must(nd.r.slowPathPending || !nd.r.hasWorkBesidesPhase2(),
			"node %d has work, but slowPathPending is not set", nd.id)
		w.reportLinks(nd)
		nd.out = nd.r.Drain()
		o := nd.out
		if w.recording {
			nd.transcript.Drain()
			nd.outputHash.buf = o.AppendTo(nd.outputHash.buf[:0])
			nd.outputHash.updateOutputHash()
		}
		for i := range o.Send {
			w.send(&o.Send[i])
		}
		for _, rec := range o.Write {
			w.must(len(nd.log) == 0 || rec.LSN == nd.log[len(nd.log)-1].LSN+1,
				"LSNs are not consecutive")
			rec.Entries = cloneEntries(rec.Entries)
			nd.log = append(nd.log, rec)
		}
		if o.Sync {
			w.pushEvent(simEvent{at: w.now + w.randomDelay(w.maxSyncTime), to: nd.id,
				restarts: nd.restarts, lsn: nd.log[len(nd.log)-1].LSN})
		}
		for i := range o.Chosen {
			w.execute(nd, o.First+Slot(i), &o.Chosen[i])
		}
		if len(o.Chosen) > 0 {
			if w.recording {
				nd.transcript.Applied(nd.executed)
			}
			nd.r.Applied(nd.executed)
		}
		for _, f := range o.Fates {
			w.recordOutcome(nd, f)
		}
		for i := range o.Reads {
			w.completeReads(nd, &o.Reads[i])
		}
		if g := nd.r.Era(); g.Era != nd.era {
			nd.era = g.Era
			if first, known := w.chosenConfigs[g.Era]; known {
				w.must(first == g, "node %d differs about era %d", nd.id, g.Era)
			}
			w.chosenConfigs[g.Era] = g
		}
		for i := range o.Supply {
			w.serveCatchUp(nd, &o.Supply[i])
		}
		nd.wakeAt = o.WakeAt
		if !o.More {
			return
		}
	}
}

func (w *network) execute(nd *simNode, s Slot, e *Entry) {
	w.must(s == nd.executed+1, "node %d executes %d after %d", nd.id, s, nd.executed)
	nd.executed = s
	b := appendEntries(nil, []Entry{*e})
	if int(s) > len(w.log) {
		w.log = append(w.log, b)
	}
	w.must(bytes.Equal(w.log[s-1], b), "node %d differs in slot %d", nd.id, s)
}

// clock returns the time on nd's clock. Clocks may disagree and may jump forward.
func (w *network) clock(nd *simNode) Time { return w.now + nd.clockOffset }

func (w *network) randomDelay(limit Time) Time { return 1 + Time(w.rng.Int63n(int64(limit))) }

func (w *network) send(m *Message) {
	w.sent[m.Kind]++
	if w.cut != nil && w.cut(m.From, m.To) {
		return
	}
	b := AppendMessage(nil, m)
	if w.onSend != nil {
		w.onSend(m)
	}
	for range 2 {
		if w.rng.Intn(100) >= w.lossPercent {
			at := w.transmitEnd(m, len(b)) + w.randomDelay(w.maxLatency)
			if w.fifo {
				last := &w.lastArrival[m.From][m.To][boolToUint64(m.isControl())]
				at = max(at, *last+1)
				*last = at
			}
			w.pushEvent(simEvent{at: at, to: m.To, msg: b})
		}
		if w.rng.Intn(100) >= w.dupPercent {
			return
		}
	}
}

// isControl reports whether m is a small control message, which uses a separate connection.
func (m *Message) isControl() bool { return m.Kind == Beat || m.Kind == Prepare || m.Kind == Nack }

// transmitEnd returns the time at which the link finishes transmitting m. Messages queue up after
// each other, except for control messages.
func (w *network) transmitEnd(m *Message, bytes int) Time {
	if w.linkRate == 0 || m.isControl() {
		return w.now
	}
	busy := &w.linkBusyUntil[m.From][m.To]
	*busy = max(*busy, w.now) + Time(uint64(bytes)*1_000_000_000/w.linkRate)
	return *busy
}

// reportLinks tells the replica of nd how many bytes are queued on each of its outgoing links.
func (w *network) reportLinks(nd *simNode) {
	for n := range w.nodes {
		queued := int(uint64(max(w.linkBusyUntil[nd.id][n]-w.now, 0)) * w.linkRate / 1_000_000_000)
		if reported := &w.reportedQueue[nd.id][n]; queued != *reported {
			*reported = queued
			if w.recording {
				nd.transcript.Carries(NodeID(n), w.linkRate, queued)
			}
			nd.r.Carries(NodeID(n), w.linkRate, queued)
		}
	}
}

// pushEvent adds an event to the queue, which is a binary heap ordered by time.
func (w *network) pushEvent(e simEvent) {
	q := append(w.queue, e)
	for i := len(q) - 1; i > 0 && q[i].at < q[(i-1)/2].at; i = (i - 1) / 2 {
		q[i], q[(i-1)/2] = q[(i-1)/2], q[i]
	}
	w.queue = q
}

func (w *network) popEvent() simEvent {
	q := w.queue
	top, last := q[0], len(q)-1
	q[0] = q[last]
	q = q[:last]
	for i := 0; ; {
		c := 2*i + 1
		if c+1 < last && q[c+1].at < q[c].at {
			c++
		}
		if c >= last || q[i].at <= q[c].at {
			break
		}
		q[i], q[c] = q[c], q[i]
		i = c
	}
	w.queue = q
	return top
}

// step runs the next event or tick. It returns false if there is none before end.
func (w *network) step(end Time) bool {
	var tick *simNode
	at := end
	for _, nd := range w.nodes {
		if !nd.up {
			continue
		}
		if due := max(nd.wakeAt-nd.clockOffset, nd.pausedUntil); due < at {
			tick, at = nd, due
		}
	}
	if len(w.queue) > 0 && w.queue[0].at < at {
		w.events++
		w.handleEvent(w.popEvent())
		return true
	}
	w.now = max(w.now, at)
	if tick == nil {
		return false
	}
	w.events++
	if w.recording {
		tick.transcript.Tick(w.clock(tick))
	}
	tick.r.Tick(w.clock(tick))
	w.drain(tick)
	return true
}

func (w *network) handleEvent(e simEvent) {
	w.now = max(w.now, e.at)
	nd := w.nodes[e.to]
	e.at = nd.pausedUntil
	if e.at > w.now {
		w.pushEvent(e)
		return
	}
	if e.snap != nil && nd.up {
		w.installSnapshot(nd, e.snap)
		return
	}
	if !nd.up || e.snap != nil || (e.msg == nil && e.restarts != nd.restarts) {
		return
	}
	if e.msg == nil && w.stalledDisks.Has(nd.id) {
		e.at = w.now + millisecond
		w.pushEvent(e)
		return
	}
	if e.msg == nil {
		for nd.durableRecords < len(nd.log) && nd.log[nd.durableRecords].LSN <= e.lsn {
			nd.durableRecords++
		}
		if w.recording {
			nd.transcript.Persisted(e.lsn)
		}
		nd.r.Persisted(e.lsn)
	} else {
		var m Message
		_, err := DecodeMessage(e.msg, &m, nd.arena)
		w.must(err == nil, "decoding a message: %v", err)
		if w.tamper != nil {
			w.tamper(&m)
		}
		if w.recording {
			nd.transcript.Step(w.clock(nd), &m)
		}
		nd.r.Step(w.clock(nd), &m)
	}
	if w.rng.Intn(4) > 0 { // sometimes let more inputs arrive before the next Drain
		w.drain(nd)
	} else {
		nd.wakeAt = w.clock(nd)
	}
}

func (w *network) run(d Time) {
	for end := w.now + d; w.step(end); {
	}
}

func (w *network) leader() *simNode {
	var lead *simNode
	for _, nd := range w.nodes {
		if nd.up && nd.r.Role() == Leader && (lead == nil || nd.r.Ballot() > lead.r.Ballot()) {
			lead = nd
		}
	}
	return lead
}
