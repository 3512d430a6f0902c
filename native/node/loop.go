package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
	"github.com/synodlab/synod/native/wire"
)

// statusPeriod is how often the node tells how it is.
const statusPeriod = 500 * paxos.Time(time.Millisecond)

// loop is the replica and what its output is handed to. It belongs to the goroutine whose turn it
// is. Requests come in at the top and are answered there; each part knows those below it, and none
// knows the loop.
type loop struct {
	cfg     *Config
	clock   clock
	inbox   *inbox
	replica *recording.Replica // open from genesis on

	// What waits for an answer.
	proposals  *proposals
	reads      *reads
	changes    *changes
	transfers  *transfers
	leases     *leases // what the node itself asks for
	compaction *compaction

	// Where the output of the replica goes.
	journal   *journal
	hold      hold
	snapshots *snapshots
	supplier  *supplier
	fetcher   *snapshot.Fetcher
	machine   *stateMachine
	peers     *peers
	thrift    thrift

	// What the node knows of itself, and tells.
	founding  *founding
	readiness *readiness
	level     *featureLevel
	copies    *copies
	reporter  *reporter
	events    *events
	metrics   *metrics
	room      *diskRoom
	raise     func(kv.Alarms)
	sideFiles *sideFiles
	addresses *addressBook

	background func(func(context.Context)) context.CancelFunc

	turnAt    paxos.Time    // when this turn began
	wakeAt    paxos.Time    // when the replica wants to be told the time
	timeoutAt paxos.Time    // when requests are looked after next
	statusAt  paxos.Time    // when the node tells next how it is
	sent      uint32        // messages, for their numbers
	forwarded *atomic.Int64 // for Node.Settle: commands of peers whose fate is open
	reading   *atomic.Int64 // reads without an answer
	era       paxos.Era     // the newest that was seen
	spare     *batch        // to be filled next
	arena     []paxos.Entry
}

// newLoop opens the data directory, and makes the parts that the loop consists of.
func newLoop(n *Node) (*loop, error) {
	cfg := &n.cfg
	r := recording.New(cfg.Logger)
	l := &loop{cfg: cfg, clock: n.clock, inbox: n.inbox, replica: r, machine: n.machine,
		metrics: n.metrics, forwarded: &n.forwarded, readiness: n.ready, events: newEvents(cfg),
		spare: new(batch), arena: make([]paxos.Entry, 1), wakeAt: paxos.Never, reading: &n.reading}
	l.sent = uint32(random()) // a trace tells its messages from those of the process before
	l.hold.replica = r
	l.journal = newJournal(cfg, r, n.inbox, n.metrics)
	if err := l.journal.open(); err != nil {
		return nil, err
	}
	log := l.journal.log
	l.sideFiles = newSideFiles(log, cfg.Logger)
	l.peers = newPeers(cfg, n.clock, r, n.metrics)
	l.reporter = newReporter(l.peers, log.ID())
	l.founding = &founding{cfg: cfg, replica: r, peers: l.peers, roster: newRoster(cfg, log.ID())}
	l.level = &featureLevel{cfg: cfg, peers: l.peers, roster: l.founding.roster}
	l.addresses = &addressBook{cfg: cfg, log: log, files: l.sideFiles, peers: l.peers,
		reporter: l.reporter, roster: l.founding.roster}
	l.copies = &copies{cfg: cfg, peers: l.peers, readiness: n.ready, raise: n.raiseAlarmSoon,
		process: l.founding.roster.hello.Incarnation}
	l.reporter.copies, l.reporter.roster = l.copies, l.founding.roster
	l.raise, l.background = n.raiseAlarmSoon, n.background
	l.openSnapshots(n, log)

	newClient := func() uint64 { return mint(l.snapshots.highest, cfg.Node) }
	l.reads, l.changes = newReads(l.peers), newChanges(l.peers)
	l.proposals = newProposals(cfg, n.clock, l.reads, &n.pending, newClient)
	l.proposals.room = l.room
	l.changes.planner = &planner{peers: l.peers, machine: l.machine, proposals: l.proposals}
	l.transfers = &transfers{cfg: cfg, replica: r, peers: l.peers}
	l.leases = newLeases(l, n.terms)
	l.compaction = newCompaction(l)
	return l, nil
}

// openSnapshots makes the parts that write, fetch and supply snapshots.
func (l *loop) openSnapshots(n *Node, log *disk.Log) {
	files := snapshot.NewFiles(log.Snapshots(), l.cfg.Dir, storeLimits, l.cfg.Logger,
		l.cfg.checkLevel)
	writer := snapshot.NewWriter(files, n.stopped.Done(), func(err error) {
		n.inbox.put(func(b *batch) { b.written, b.unwritten = true, err })
	})
	l.snapshots = &snapshots{cfg: l.cfg, clock: l.clock, replica: l.replica, machine: l.machine,
		journal: l.journal, hold: &l.hold, files: files, writer: writer}
	l.room = &diskRoom{cfg: l.cfg, journal: l.journal, machine: l.machine,
		snapshots: l.snapshots}
	l.snapshots.room, l.reporter.room = l.room, l.room
	files.Spare(l.room.tight.Load)
	l.fetcher = snapshot.NewFetcher(files, n.send, l.reporter.applied, func(s *snapshot.State) {
		n.inbox.put(func(b *batch) { b.fetched = s })
	})
	l.supplier = newSupplier(l.cfg, n.inbox, log.NewReader(), snapshot.NewSupplier(files, n.send))
}

// turn takes in all that waits, and does what follows from it.
func (l *loop) turn() error {
	b := l.inbox.take(l.spare)
	l.spare = b
	if b.err != nil {
		return b.err
	}
	now := l.clock.now()
	l.turnAt = now
	if b.duplicate != "" {
		l.reporter.duplicate, l.statusAt = b.duplicate, 0
	}
	// Hellos come first: they may found the cluster, and what the same peers sent behind them is
	// dropped before that.
	for i := range b.hellos {
		l.peers.noteHello(&b.hellos[i])
		l.founding.roster.meet(&b.hellos[i])
		l.statusAt = l.clock.now() // tell the others where the node is, at once
		if err := l.begin(l.founding.onHello(&b.hellos[i])); err != nil {
			return err
		}
	}
	l.proposals.add(b.proposals)
	l.reads.add(b.reads)
	l.changes.add(b.changes)
	l.transfers.add(b.transfers)
	l.level.answer(b.levels)
	if err := l.receive(now, b); err != nil {
		return err
	}
	l.changes.work(now)
	l.transfers.work(now)
	if l.replica.IsOpen() {
		if err := l.workReplica(now, b); err != nil {
			return err
		}
		l.leases.work(l.clock.now()) // later than what was just executed
		l.compaction.work(now)
	} else {
		l.proposals.give(now) // they may be too old to wait for a genesis
	}
	if now >= l.timeoutAt {
		l.timeoutAt = now + timeoutPeriod
		l.proposals.checkTimeouts(now)
		l.reads.checkTimeouts(now)
	}
	if now >= l.statusAt {
		l.statusAt = now + statusPeriod
		l.report()
		l.thrift.forget()
	}
	l.peers.flush(now)
	l.reporter.refresh(l.machine.stats(), l.readiness.is())
	l.forwarded.Store(int64(len(l.proposals.forwarded)))
	l.replica.Flush()
	l.events.flight.work(now)
	if b.trim {
		l.trim(b)
	}
	return nil
}

// workReplica hands the replica what its own goroutines did, and the time; then it has everything
// done that the replica asks for.
func (l *loop) workReplica(now paxos.Time, b *batch) error {
	if b.written {
		l.snapshots.onWritten(b.unwritten)
	}
	if b.fetched != nil {
		if err := l.install(b.fetched); err != nil {
			return err
		}
	}
	if err := l.snapshots.release(); err != nil {
		return err
	}
	l.snapshots.workRewrites(b)
	if b.durable > l.replica.Durable() {
		l.replica.Persisted(b.durable)
		l.events.durable(b.durable)
	}
	for i := range b.supplied {
		var m paxos.Message
		if s := &b.supplied[i]; l.replica.Supplied(&s.supply, s.entries, &m) {
			l.send(&m)
		}
	}
	if now >= l.wakeAt {
		l.replica.Tick(now)
	}
	if err := l.drainAll(now); err != nil {
		return err
	}
	if err := l.workRoom(now, b.written); err != nil {
		return err
	}
	if l.founding.announce() {
		l.peers.shakeHands()
	}
	if l.readiness.check(l.reads, l.sideFiles) {
		l.statusAt = 0 // the status must not lag behind
	}
	return nil
}

// drainAll drains until nothing is left to do but to wait. Requests go in before each drain: to
// apply commands makes room for more.
func (l *loop) drainAll(now paxos.Time) error {
	for {
		l.peers.measureLinks()
		l.proposals.give(now)
		l.reads.give(now)
		applied := l.replica.AppliedTo()
		if err := l.drain(); err != nil {
			return err
		}
		// Only what was executed makes room in the window, and only a round that ended lets the
		// reads go that waited for it.
		commands := l.replica.AppliedTo() != applied && len(l.proposals.queue) > 0
		if reads := l.reads.gather.waits && !l.reads.underWay(); !commands && !reads {
			return nil
		}
	}
}

// drain does all that the replica asks for.
func (l *loop) drain() error {
	for {
		o, held := l.hold.drain()
		// The replica holds back what must not be said before a record is durable. What is in Send
		// may leave before the disk is written, and so travels while it is.
		for i := range o.Send {
			l.send(&o.Send[i])
		}
		l.peers.flush(0)
		if err := l.write(o); err != nil {
			return err
		}
		if !held {
			if err := l.apply(o.First, o.Chosen); err != nil {
				return err
			}
		}
		if err := l.applyHeld(l.replica.Durable()); err != nil {
			return err
		}
		l.proposals.onFates(o.Fates)
		l.checkConfiguration()
		l.changes.onFates(o.Fates)
		l.reads.onRounds(o.Reads)
		l.reads.onExecuted(l.replica.AppliedTo())
		for i := range o.Supply {
			l.supplier.supply(&o.Supply[i], &l.journal.slots, l.peers.tag)
		}
		l.wakeAt = o.WakeAt
		if !o.More && !held {
			l.events.role(l.replica)
			return nil
		}
	}
}

// send queues a message. Beats and elections go in the lane that never waits for data (B-54).
func (l *loop) send(m *paxos.Message) {
	l.hold.limitHeartbeat(m)
	l.sent++
	number := messageNumber(l.cfg.Node, l.sent)
	// Before it leaves, or it may seem to arrive earlier, as if two clocks were apart.
	l.events.message(sendEvent, number, m)
	if m.To == l.peers.witness.node && m.To != 0 {
		l.peers.sendWitness(m)
		return
	}
	lane := wire.Bulk
	if m.Kind == paxos.Beat || m.Kind == paxos.Prepare || m.Kind == paxos.Nack {
		lane = wire.Urgent
	}
	f := frame.AppendMessage(l.peers.buf[:0], l.peers.tag, number, m)
	if l.thrift.delays(l.turnAt, m) {
		l.peers.sendWithNext(m.To, f)
	} else {
		l.peers.send(m.To, lane, f)
	}
}

// messageNumber numbers a message of a node, differently from those of all other nodes.
func messageNumber(from paxos.NodeID, n uint32) uint32 { return uint32(from)<<28 | n&(1<<28-1) }

// write appends the records, and has them synced beside what comes next.
func (l *loop) write(o *paxos.Output) error {
	for i := range o.Write {
		if err := l.journal.write(&o.Write[i]); err != nil {
			return err
		}
		l.events.write(&o.Write[i])
	}
	if o.Sync {
		l.journal.requestSync()
	}
	return nil
}

// apply executes what was chosen, and answers the commands of this node. It ends at a command after
// which this program is too old.
func (l *loop) apply(first paxos.Slot, chosen []paxos.Entry) error {
	if len(chosen) == 0 {
		return nil
	}
	m := l.machine
	m.mu.Lock()
	for i := range chosen {
		e := &chosen[i]
		l.events.chosen(first+paxos.Slot(i), e)
		l.snapshots.highest = max(l.snapshots.highest, e.Client)
		if response := m.apply(e); response != nil {
			l.proposals.onExecuted(frame.ID{Client: e.Client, Seq: e.Seq}, response)
		}
		l.copies.executed(first+paxos.Slot(i), m.store.Hash())
		if level := m.store.Level(); level != l.level.used {
			if err := l.level.follow(level, "the log"); err != nil {
				m.mu.Unlock()
				return err
			}
		}
	}
	m.tell()
	m.mu.Unlock()
	l.replica.Applied(first + paxos.Slot(len(chosen)) - 1)
	l.snapshots.checkpoint()
	return nil
}

// applyHeld executes the held entries that waited for records up to lsn.
func (l *loop) applyHeld(lsn paxos.LSN) error {
	for _, run := range l.hold.release(lsn) {
		if err := l.apply(run.first, run.entries); err != nil {
			return err
		}
	}
	return nil
}

// install takes over the state that came from a peer, which is durable here by now. Slots that were
// executed meanwhile are not taken back (B-37).
func (l *loop) install(s *snapshot.State) error {
	// The replica takes a snapshot right after a drain only. What is drained may be newer than it.
	if err := l.drain(); err != nil {
		return err
	}
	if s.Slot() <= l.replica.Prefix() {
		return nil
	}
	// The snapshot makes all held entries durable, and their clients still wait for answers.
	if err := l.applyHeld(l.replica.Written()); err != nil {
		return err
	}
	if err := l.replica.Installed(&s.Record); err != nil {
		l.cfg.Logger.Error("a snapshot of a peer does not fit", "err", err)
		return nil
	}
	if err := l.adopt(s); err != nil {
		return err
	}
	l.cfg.Logger.Info("a snapshot was installed", "slot", s.Slot())
	l.events.installed()
	return l.drain()
}

// adopt makes the state of a snapshot that of the store.
func (l *loop) adopt(s *snapshot.State) error {
	l.snapshots.adopt(s)
	l.copies.executed(s.Slot(), s.Store.Hash())
	return l.level.follow(s.Store.Level(), "a snapshot")
}

// checkConfiguration takes note of a new configuration, and of what this node is in it.
func (l *loop) checkConfiguration() {
	if era := l.replica.Era(); era.Era != l.era {
		l.era, l.statusAt = era.Era, 0 // the status must not lag behind
		l.founding.roster.configure(era.Members)
		l.reporter.configure(&era)
		l.events.configured(&era)
		if l.founding.announced {
			l.cfg.Logger.Info("configuration", "era", era.Era, "from slot", era.From,
				"voters", votersText(&era.Members), "quorums", quorumsText(&era.Members))
		}
		for id := range paxos.NodeID(paxos.MaxNodes) {
			l.peers.warnOfDisk(id)
		}
	}
	if l.founding.announced {
		l.reporter.logStanding()
	}
}

// report is what the node does twice a second: it looks at its peers, tells them about itself, and
// shows and counts how it is.
func (l *loop) report() {
	all := l.peers.wire.Status()
	if !l.replica.IsOpen() {
		l.founding.askGenesis()
	}
	l.peers.update(all)
	l.copies.tell(all)
	if l.replica.IsOpen() {
		l.reportRoom()
		l.updateWitness()
	}
	logBytes := int64(l.journal.log.Status().Files) * l.cfg.SegmentBytes
	l.addresses.keep(l.reporter.report(all, logBytes))
	l.events.health(l.replica, all, l.reporter.last.Troubles)
	l.metrics.copy(l.replica, len(l.proposals.queue), len(l.proposals.own))
}

// writePrefix makes the chosen prefix durable when the node stops, so that it starts with all that
// it has executed.
func (l *loop) writePrefix() error {
	if !l.replica.IsOpen() {
		return nil
	}
	l.replica.WritePrefix()
	if err := l.write(l.replica.Drain()); err != nil {
		return err
	}
	// A full disk is no failure here: entries that must survive a restart were held until then.
	if _, err := l.journal.log.Sync(); !errors.Is(err, disk.ErrNoRoom) {
		return err
	}
	return nil
}

// stop answers all requests when the node stops, those too that came since the last turn.
func (l *loop) stop() {
	l.addresses.keepLast()
	last := l.inbox.take(l.spare)
	l.proposals.add(last.proposals)
	l.changes.add(last.changes)
	l.reads.add(last.reads)
	l.changes.stop()
	l.reads.stop()
	l.proposals.stop()
	l.peers.flush(paxos.Never)
	l.takeAnswers().tell()
}
