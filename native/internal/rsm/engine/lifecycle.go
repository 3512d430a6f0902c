package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/placement"
	"github.com/synodlab/synod/native/internal/rsm/request"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
	"github.com/synodlab/synod/native/internal/rsm/status"
	"github.com/synodlab/synod/native/internal/rsm/storage"
	"github.com/synodlab/synod/native/wire"
)

// Node is one running member of a cluster. Any goroutine may call its methods.
type Node struct {
	cfg   *base.Config
	loop  *loop // other goroutines may use only the parts documented as safe
	inbox *inbox
	logs  *logQueue

	stop    context.CancelFunc
	stopped context.Context // done when the node begins to stop
	done    chan struct{}   // closed when everything has ended
	err     error           // why the node stopped, nil after Close; valid after done
}

// Open opens a node and replays its log into m, which must be in its initial state. The node
// retains cfg, on which Fill must have been called. The caller must call Run next.
func Open(cfg *base.Config, m base.Machine) (*Node, error) {
	if runtime.GOOS == "windows" && cfg.Files == nil {
		return nil, errors.New("node: Windows is not supported: the data directory is not synced " +
			"there, so a power failure could make the node forget a vote")
	}
	cfg.Codec = m
	n := &Node{cfg: cfg, inbox: newInbox(cfg.Env), done: make(chan struct{})}
	n.logs = queueLogs(cfg)
	n.stopped, n.stop = context.WithCancel(context.Background())
	l, err := newLoop(n, m)
	if err != nil {
		return nil, err
	}
	l.clients.OnResumed, l.clients.MemoryBytes = n.inbox.onCallersResumed, cfg.MemoryBytes
	n.loop = l
	l.removals.load()
	if err = l.replayLog(); err == nil {
		l.network, err = cfg.Env.NewNetwork(n.networkConfig())
	}
	if err != nil {
		return nil, errors.Join(err, l.storage.Close())
	}
	l.peers.SetNetwork(l.network)
	l.metrics.SetNetwork(l.network)
	l.addresses.Load()
	l.addresses.UpdateRoster()
	if l.salvage != nil {
		l.fail(l.storage.ResetReplay())
	}
	l.reporter.Refresh(l.machine, base.Closed(l.readiness.Reached()), false)
	if lost := l.peers.Unlocated(); len(lost) > 0 {
		cfg.Logger.Warn("no address is known for some members; waiting for them to connect. "+
			"Add them to the peer list (--peers or Config.Peers)",
			"nodes", strings.Trim(fmt.Sprint(lost), "[]"))
	}
	l.flight = l.events.BeginFlight(l.replica, l.storage)
	return n, nil
}

// Run starts the loop, and begins to dial the peers. It returns at once.
func (n *Node) Run() {
	l := n.loop
	l.timer = n.cfg.Env.AfterFunc(0, n.inbox.onTimer)
	n.logs.setDeferred(true)
	l.peers.Connect()
	n.inbox.open(l.runTurn)
}

// newLoop opens the data directory and creates the components of the event loop.
func newLoop(n *Node, m base.Machine) (l *loop, err error) {
	cfg, c := n.cfg, base.NewContext(n.cfg)
	l = &loop{cfg: cfg, turn: c.Turn, replica: c.Replica, counters: c.Counters, inbox: n.inbox,
		spareBatch: new(batch), wakeAt: paxos.Never,
		arena: make([]paxos.Entry, max(cfg.Limits.BatchEntries, 1))}
	l.cancel, l.stopped, l.state = n.stop, n.stopped.Done(), m
	l.finish = func(err error) { cfg.Env.Go(func() { n.finish(err) }) }
	l.replica.Observer = cfg.Observer
	// keeps message numbers in traces distinct across restarts
	l.messageSeq = l.turn.Random.Uint32()
	l.machine = apply.NewQueue(c, m)
	l.storage, err = storage.Open(c, l.machine, l.stopped)
	if err != nil {
		return nil, err
	}
	id, incarnation := l.storage.Log.ID(), l.turn.Random.Uint64()
	l.peers = peer.NewPeers(c, paxos.DiskID(id))
	l.roster = peer.NewRoster(cfg, id, incarnation)
	l.bootstrap = peer.NewBootstrap(c, l.peers, l.roster)
	l.level = peer.NewFeatureLevel(c, l.peers, l.roster)
	l.hashChecker = peer.NewHashChecker(c, l.peers, incarnation)
	l.addresses = peer.NewAddressBook(c, l.peers, l.roster, l.storage)

	l.supplier = l.storage.NewSupplier(l.sendBulk, l.onSupplied)
	l.fetcher = snapshot.NewFetcher(l.storage.Files, l.turn, l.sendBulk, l.installSnapshot)

	l.backlog = &backlog{replica: c.Replica, machine: l.machine, peers: l.peers, arena: l.arena,
		drain: l.drain, overloaded: l.overloaded}
	l.removals = &removals{cfg: cfg, turn: c.Turn, replica: c.Replica, machine: l.machine,
		storage: l.storage, peers: l.peers, roster: l.roster, level: l.level,
		record:   func(r member.Removal) { cfg.Env.Go(func() { n.recordRemoval(r) }) },
		onChange: func() { l.statusAt = 0 }}
	l.condition = newDiskCondition(c, l.peers, l.storage.Space)
	l.outages = newOutages(c, l.peers)

	l.pairs = peer.NewPairs(c, l.peers, l.storage.Repair.Active.Load)
	l.reads = request.NewReads(c, l.peers, l.pairs, &l.clients, l.machine)
	l.proposals = request.NewProposals(c, l.peers, l.reads, &l.clients, l.machine, l.storage)
	l.changes = request.NewChanges(c, l.peers, l.proposals, &l.clients, l.machine)
	l.placement = placement.New(cfg.Node, uint8(cfg.Priority), cfg.Election)
	l.changes.OnTransfer = l.onAppointed
	l.transfers = request.NewTransfers(c, l.peers, &l.clients, l.successor)
	l.readiness = request.NewReadiness(c, l.reads, l.storage)

	l.reporter = status.NewReporter(c, l.peers, l.hashChecker, l.roster, l.storage)
	l.reporter.Priority = l.placement.Priority
	l.events = status.NewEvents(cfg, l.turn)
	l.metrics = status.NewMetrics(c, l.reporter, &l.clients, l.storage)
	l.storage.Journal.OnSync = l.metrics.Synced
	l.machine.OnExecuted, l.machine.OnAdopted = l.onExecuted, l.onAdopted
	l.machine.OnCommands = l.proposals.AddInternal
	return l, nil
}

func (n *Node) networkConfig() wire.Config {
	l, in := n.loop, n.inbox
	return wire.Config{
		Hello: l.roster.OwnHello, Judge: l.roster.CheckPeer, Admit: l.roster.Admit,
		Prefers: l.roster.Prefers, OnPing: n.cfg.OnPing, Timeout: n.cfg.LinkTimeout(),
		OnHello: in.onHello, Receive: in.receive, OnFrame: in.onFrame,
		TLS: n.cfg.PeerTLS, PlainToo: n.cfg.PlainPeers, Logger: n.cfg.Logger,
		OnDuplicate: func(why string) {
			in.call(func() {
				l.peers.SetDuplicate(why)
				l.statusAt = 0
			})
		},
	}
}

// replayLog replays the log, which restores the replica's promises and votes and executes the
// chosen commands again. If the log is empty, the node begins to bootstrap or join a cluster.
func (l *loop) replayLog() error {
	if err := l.replica.RecordTo(l.cfg.Record); err != nil {
		return err
	}
	failure := l.storage.Replay(paxos.Forever)
	l.turn.Begin(l.cfg.Env.Now()) // the replay may have taken long
	lost := l.storage.LostVotes
	if lost != nil && l.onlyVoter() {
		failure = lost // the write may have been acknowledged, and has no other copy
	}
	if err := l.storage.Repair.AfterReplay(failure); err != nil {
		return errors.Join(failure, err)
	}
	if failure != nil {
		return l.cfg.WithDir(l.beginSalvage(failure))
	}
	if err := l.storage.AdmitMachine(l.replica.IsOpen() && l.hasNoPeers()); err != nil {
		return err
	}
	l.roster.SetWriters(l.storage.BeginWriting(l.roster.OwnHello().Incarnation))
	founded := l.replica.IsOpen()
	if !founded {
		if err := peer.CheckFounders(l.cfg, l.storage.Log); err != nil {
			return err
		}
	}
	if err := l.readiness.Load(!founded); err != nil {
		return err
	}
	if founded {
		l.bootstrap.Begin(l.storage.Genesis)
		l.bootstrap.Resume()
		l.startReplica()
		return nil
	}
	own := l.roster.OwnHello()
	return l.openNewReplica(l.bootstrap.OnHello(&own))
}

// shutdownState is the shutdown state of the event loop. The loop keeps running until its last
// background job has finished.
type shutdownState struct {
	stopping bool
	err      error // why the node is stopping; nil after Close
	answered bool  // all requests have been answered
	finished bool

	cancel  func() // closes stopped
	stopped <-chan struct{}
	finish  func(error) // is called once, when no background job is left
}

// fail stops the node if err is not nil.
func (l *loop) fail(err error) {
	if err != nil && l.err == nil {
		l.cfg.Logger.Error("the node is stopping", "err", err)
		l.stopping, l.err = true, err
	}
}

// advanceShutdown runs one iteration of the event loop for a node that is stopping.
func (l *loop) advanceShutdown() {
	if !l.answered {
		l.answered = true
		l.answerAll()
	}
	// Write the remaining records. It is harmless if the disk is too full for them, because every
	// entry that must survive a restart was made durable before it was executed.
	if l.err == nil {
		l.storage.Journal.Work()
	}
	l.storage.SideFiles.Work()
	l.flight.Work()
	if l.turn.Idle() {
		l.finished = true
		l.finish(l.err)
	}
}

// answerAll ends all requests when the node stops, including those that are still in the inbox.
func (l *loop) answerAll() {
	l.inbox.close()
	l.cancel()
	l.timer.Stop()
	l.machine.Stop()
	last := l.inbox.take(new(batch))
	l.takeRequests(last)
	for _, j := range last.finished {
		l.fail(l.turn.Finish(j))
	}
	l.changes.Stop()
	l.reads.Stop()
	l.proposals.Stop()
	l.peers.Flush(paxos.Never)
	l.peers.CloseWitness()
	l.addresses.SaveFinal()
	// Record on disk which slots are chosen, so that the next start executes everything that this
	// process has executed.
	if l.err == nil && l.replica.IsOpen() {
		l.replica.WritePrefix()
		l.queueRecords(l.replica.Drain())
		l.storage.Journal.Retry()
	}
	l.events.Stopped(l.err)
}

// finish releases the node's resources after the event loop has ended.
func (n *Node) finish(err error) {
	l := n.loop
	l.fetcher.Close()
	if l.salvage != nil {
		l.salvage.Close()
	}
	if l.flight != nil {
		l.flight.Store.Close()
	}
	l.network.Close()
	n.err = errors.Join(err, l.storage.Close())
	n.logs.setDeferred(false)
	n.cfg.Env.Close()
	close(n.done)
}

// Close stops the node and returns when it has stopped. It returns the error that had stopped the
// node before, if there was one.
func (n *Node) Close() error {
	n.inbox.call(func() { n.loop.storage.BeforeStop(func() { n.loop.stopping = true }) })
	if err := n.cfg.Env.Wait(context.Background(), n.done, nil, 0); err != nil {
		return err
	}
	return n.err
}

// Done returns a channel that is closed when the node has stopped.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err returns why the node has stopped. It is nil after Close, and while the node runs.
func (n *Node) Err() error {
	if base.Closed(n.done) {
		return n.err
	}
	return nil
}

// Context returns a context that is done as soon as the node begins to stop.
func (n *Node) Context() context.Context { return n.stopped }
