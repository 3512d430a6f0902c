package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/placement"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/engine/status"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/wire"
)

// Node is one running member of a cluster. Any goroutine may call its methods.
type Node struct {
	cfg         *base.Config
	loop        *eventLoop // other goroutines may use only the parts documented as safe
	inbox       *inbox
	loggerQueue *loggerQueue

	stop    context.CancelFunc
	stopped context.Context // done when the node begins to stop
	done    chan struct{}   // closed when everything has ended
	err     error           // why the node stopped, nil after Close; valid after done
}

// Open opens a node and replays its log into m, which must be in its initial state. The node
// retains cfg, on which Fill must have been called. The caller must call Run next.
func Open(cfg *base.Config, m base.Machine) (*Node, error) {
	if runtime.GOOS == "windows" && cfg.Files == nil {
		return nil, errors.New(
			"node: Windows is not supported: the data directory is not synced there, so a power failure could make the node forget a vote")
	}

	cfg.Codec = m
	n := &Node{cfg: cfg, inbox: newInbox(cfg.Env), done: make(chan struct{})}
	n.loggerQueue = wrapLoggerWithQueue(cfg)
	n.stopped, n.stop = context.WithCancel(context.Background())

	l, err := newEventLoop(n, m)
	if err != nil {
		return nil, err
	}
	l.clients.OnResumed = n.inbox.onBatchClientsUnblocked
	l.clients.MemoryBytes = cfg.MemoryBytes
	n.loop = l

	l.memberRemovals.load()
	l.storage.LoadRestored()
	if err = l.replayLog(); err == nil {
		l.network, err = cfg.Env.NewNetwork(n.networkConfig())
	}
	if err != nil {
		return nil, errors.Join(err, l.storage.Close())
	}

	l.peers.SetNetwork(l.network)
	l.metrics.SetNetwork(l.network)
	l.addressBook.Load()
	l.addressBook.UpdateRoster()
	if l.salvage != nil {
		l.fail(l.storage.ResetReplay())
	}

	l.statusReporter.Refresh(l.applyQueue, status.Inputs{Ready: base.Closed(l.readiness.Reached())})
	if lost := l.peers.Unlocated(); len(lost) > 0 {
		cfg.Logger.Warn("no address is known for some members; waiting for them to connect. "+
			"Add them to the peer list (--peers or Config.Peers)",
			"nodes", strings.Trim(fmt.Sprint(lost), "[]"))
	}

	l.flightRecorder = l.traceEvents.BeginFlight(l.core, l.storage)
	return n, nil
}

// Run starts the loop, and begins to dial the peers. It returns at once.
func (n *Node) Run() {
	l := n.loop
	l.timer = n.cfg.Env.AfterFunc(0, n.inbox.onTimer)
	n.loggerQueue.setAsync(true)
	l.peers.Connect()
	n.inbox.startEventLoop(l.runTurn)
}

// newEventLoop opens the data directory and creates the components of the event loop.
func newEventLoop(n *Node, m base.Machine) (l *eventLoop, err error) {
	cfg, c := n.cfg, base.NewContext(n.cfg)
	l = &eventLoop{
		cfg:         cfg,
		currentTurn: c.Turn,
		core:        c.Core,
		counters:    c.Counters,
		inbox:       n.inbox,
		spareBatch:  new(inputBatch),
		nextTickAt:  paxos.Never,
		entryBuf:    make([]paxos.Entry, max(cfg.Limits.BatchEntries, 1)),
	}
	l.cancel, l.stopped, l.stateMachine = n.stop, n.stopped.Done(), m
	l.onLoopFinished = func(err error) { cfg.Env.Go(func() { n.releaseResources(err) }) }
	l.core.Observer = cfg.Observer
	// keeps message numbers in traces distinct across restarts
	l.messageSeq = l.currentTurn.Random.Uint32()
	l.applyQueue = apply.NewQueue(c, m)
	l.storage, err = storage.Open(c, l.applyQueue, l.stopped)
	if err != nil {
		return nil, err
	}
	id := l.storage.Log.ID()
	incarnation := l.currentTurn.Random.Uint64()
	l.peers = peer.NewPeers(c, paxos.DiskID(id))
	l.roster = peer.NewRoster(cfg, id, incarnation)
	l.bootstrap = peer.NewBootstrap(c, l.peers, l.roster)
	l.featureLevel = peer.NewFeatureLevel(c, l.peers, l.roster)
	l.hashChecker = peer.NewHashChecker(c, l.peers, l.storage, incarnation)
	l.addressBook = peer.NewAddressBook(c, l.peers, l.roster, l.storage)
	l.rivals = peer.NewRivals(c, l.peers, l.roster, l.storage)
	l.succession = peer.NewSuccession(c, l.peers, l.roster)

	l.catchUpSupplier = l.storage.NewSupplier(l.sendOnBulkLane, l.sendCatchUpEntries)
	l.snapshotFetcher = snapshot.NewFetcher(l.storage.Files, l.currentTurn, l.sendOnBulkLane,
		l.installSnapshot)

	l.catchUp = &catchUpBuffer{
		core:           c.Core,
		applyQueue:     l.applyQueue,
		peers:          l.peers,
		entryBuf:       l.entryBuf,
		drainCore:      l.drainCoreOutput,
		nodeOverloaded: l.overloaded,
	}
	l.memberRemovals = &memberRemovalTracker{
		cfg:        cfg,
		loopTurn:   c.Turn,
		core:       c.Core,
		applyQueue: l.applyQueue,
		storage:    l.storage,
		peers:      l.peers,
		roster:     l.roster,
		propose:    func(r member.Removal) { cfg.Env.Go(func() { n.proposeRemoval(r) }) },
		onChange:   func() { l.reportStatusAt = 0 },
	}
	l.lowSpace = newLowSpaceTracker(c, l.peers, l.storage.Space)
	l.leaderOutages = newLeaderOutageTracker(c, l.peers)

	l.quorumPairs = peer.NewPairs(c, l.peers, l.storage.Repair.Active.Load)
	l.reads = request.NewReads(c, l.peers, l.quorumPairs, &l.clients, l.applyQueue)
	l.proposals = request.NewProposals(c, l.peers, l.reads, &l.clients, l.applyQueue, l.storage)
	l.succession.Propose = l.proposals.AddForAnyLeader
	l.memberChanges = request.NewChanges(c, l.peers, l.proposals, &l.clients, l.applyQueue)
	l.leaderPolicy = placement.New(cfg.Node, uint8(cfg.Priority), cfg.Election, cfg.AutoReplace)
	l.memberChanges.OnTransfer = l.onManualTransfer
	l.leaderTransfers = request.NewTransfers(c, l.peers, &l.clients, l.pickNextLeader)
	l.readiness = request.NewReadiness(c, l.reads, l.storage)
	l.recency = request.NewRecency(c, l.reads, l.storage)
	l.firstSnapshot = &firstSnapshot{
		cfg:         cfg,
		core:        c.Core,
		applyQueue:  l.applyQueue,
		storage:     l.storage,
		peers:       l.peers,
		hashChecker: l.hashChecker,
		proposals:   l.proposals,
		loopTurn:    c.Turn,
		settled:     make(chan struct{}),
	}
	_, isUsers := m.(base.UserMachine)
	l.storage.RequiresInitialState = isUsers &&
		(l.applyQueue.Disk == nil || len(cfg.Peers) > 1 || peer.KnowsOthers(cfg, l.storage.Log))

	l.statusReporter = status.NewReporter(c, l.peers, l.hashChecker, l.roster, l.storage)
	l.statusReporter.Priority = l.leaderPolicy.Priority
	l.statusReporter.Rivals = l.rivals
	l.statusReporter.Succession = l.succession
	l.statusReporter.Recency = l.recency
	l.lowSpace.ownHealth = l.statusReporter.HealthReport
	l.traceEvents = status.NewEvents(cfg, l.currentTurn)
	l.metrics = status.NewMetrics(c, l.statusReporter, &l.clients, l.storage)
	l.storage.Journal.OnSync = l.metrics.Synced
	l.storage.HasOnlyCopy = func() bool { return l.isOnlyVoter() && l.peers.Connected() == 0 }
	l.storage.SingleCopies = func() paxos.Slot { return l.peers.SingleCopies() }
	l.applyQueue.OnExecuted = l.onExecuted
	l.applyQueue.OnAdopted = l.onSnapshotRestored
	l.applyQueue.OnCommands = l.proposals.AddInternal
	return l, nil
}

func (n *Node) networkConfig() wire.Config {
	l := n.loop
	in := n.inbox
	return wire.Config{
		Hello:      l.roster.BeginHandshake,
		Judge:      l.roster.CheckPeer,
		Admit:      l.roster.Admit,
		Prefers:    l.roster.Prefers,
		OnPing:     n.cfg.OnPing,
		Timeout:    n.cfg.LinkTimeout(),
		OnHello:    in.onHello,
		Receive:    in.addFrame,
		OnFrame:    in.onFrame,
		OnStopped:  in.onPeerStopped,
		TLS:        n.cfg.PeerTLS,
		PlainToo:   n.cfg.PlainPeers,
		Logger:     n.cfg.Logger,
		ListenAddr: n.cfg.PeerListenAddr,
		OnRival: func(h wire.Hello) {
			if l.roster.NoteRival(h) {
				in.queueCall(func() {}) // the turn calls Rivals.Work and Succession.Work
			}
		},
		OnDuplicate: func(why string) {
			l.storage.Duplicated.Store(true)
			in.queueCall(func() {
				l.peers.SetDuplicate(why)
				l.reportStatusAt = 0
			})
		},
	}
}

// replayLog replays the log, which restores the core's promises and votes and executes the
// chosen commands again. If the log is empty, the node begins to bootstrap or join a cluster.
func (l *eventLoop) replayLog() error {
	if err := l.core.RecordTo(l.cfg.Record); err != nil {
		return err
	}

	failure := l.storage.Replay(paxos.Forever)
	l.currentTurn.Begin(l.cfg.Env.Now()) // the replay may have taken long
	lost := l.storage.LostVotes
	if lost != nil && l.isOnlyVoter() {
		failure = lost // the write may have been acknowledged, and has no other copy
	}

	if err := l.storage.Repair.AfterReplay(failure); err != nil {
		return errors.Join(failure, err)
	}
	if failure != nil {
		if err := l.beginLogSalvage(failure); err != nil {
			return l.cfg.WithDir(l.storage.WithAdvice(err))
		}
		return l.storage.AdmitMachine(false) // a salvage ends with a checkpoint
	}

	if err := l.storage.AdmitMachine(l.core.IsOpen() && l.hasNoPeers()); err != nil {
		return err
	}
	l.roster.SetWriters(l.storage.BeginWriting(l.roster.OwnHello().Incarnation))
	l.hashChecker.FinishReplay()

	founded := l.core.IsOpen()
	if !founded {
		if err := peer.CheckFounders(l.cfg, l.storage.Log); err != nil {
			return err
		}
		if m, ok := l.stateMachine.(base.UserMachine); ok && (len(l.cfg.Peers) > 1 || l.cfg.Join) {
			m.RememberOrigin() // the peers' commands may arrive before the first snapshot
			if !l.cfg.Join {
				l.hashChecker.Results.InitialDigest = m.InitialDigest()
			}
		}
	}
	if err := l.readiness.Load(!founded); err != nil {
		return err
	}

	if founded {
		l.bootstrap.Begin(l.storage.Genesis)
		l.bootstrap.Resume()
		l.startCore()
		return nil
	}

	own := l.roster.OwnHello()
	genesis := l.bootstrap.OnHello(&own)
	if genesis != nil { // no peer had to agree
		if err := storage.BeginProbation(l.storage.Log); err != nil {
			return err
		}
	}
	return l.openNewCore(genesis)
}

// shutdownState is the shutdown state of the event loop. The loop keeps running until its last
// background job has finished.
type shutdownState struct {
	stopping         bool
	err              error // why the node is stopping; nil after Close
	requestsAnswered bool  // all requests have been answered
	loopFinished     bool

	cancel         func() // closes stopped
	stopped        <-chan struct{}
	onLoopFinished func(error) // is called once, when no background job is left
}

// fail stops the node if err is not nil.
func (l *eventLoop) fail(err error) {
	if err != nil && l.err == nil {
		l.cfg.Logger.Error("the node is stopping", "err", err)
		l.stopping = true
		l.err = err
	}
}

// advanceShutdown runs one iteration of the event loop for a node that is stopping.
func (l *eventLoop) advanceShutdown() {
	if !l.requestsAnswered {
		l.requestsAnswered = true
		l.failPendingRequests()
	}
	// Write the remaining records. It is harmless if the disk is too full for them, because every
	// entry that must survive a restart was made durable before it was executed.
	if l.err == nil {
		l.storage.Journal.Work()
	}
	l.storage.SideFiles.Work()
	l.flightRecorder.Work()
	if l.currentTurn.Idle() {
		l.loopFinished = true
		l.onLoopFinished(l.err)
	}
}

// failPendingRequests ends all requests when the node stops, including those that are still in the
// inbox.
func (l *eventLoop) failPendingRequests() {
	l.inbox.close()
	l.cancel()
	l.timer.Stop()
	l.applyQueue.Stop()

	last := l.inbox.takeBatch(new(inputBatch))
	l.takeRequests(last)
	for _, j := range last.finishedJobs {
		l.fail(l.currentTurn.Finish(j))
	}

	l.memberChanges.Stop()
	l.reads.Stop()
	l.proposals.Stop()
	l.peers.Flush(paxos.Never)
	l.peers.CloseWitness()
	l.addressBook.SaveFinal()
	l.storage.SideFiles.Retry()

	// Record on disk which slots are chosen, so that the next start executes everything that this
	// process has executed.
	if l.err == nil && l.core.IsOpen() {
		l.core.WritePrefix()
		l.queueRecords(l.core.Drain())
		l.storage.Journal.Retry()
		l.hashChecker.SaveResults(l.applyQueue.Applied, l.applyQueue.Summary.Level)
	}

	l.traceEvents.Stopped(l.err)
}

// releaseResources releases the node's resources after the event loop has ended.
func (n *Node) releaseResources(err error) {
	l := n.loop
	l.snapshotFetcher.Close()
	if l.salvage != nil {
		l.salvage.Close()
	}
	if l.flightRecorder != nil {
		l.flightRecorder.Store.Close()
	}
	l.network.Close()
	n.err = errors.Join(err, l.storage.Close())
	n.loggerQueue.setAsync(false)
	n.cfg.Env.Close()
	close(n.done)
}

// Close stops the node and returns when it has stopped. It returns the error that had stopped the
// node before, if there was one.
func (n *Node) Close() error {
	n.inbox.queueCall(func() { n.loop.storage.BeforeStop(func() { n.loop.stopping = true }) })
	if err := n.cfg.Env.Wait(context.Background(), n.done, nil, 0); err != nil {
		return err
	}
	return n.err
}

// AwaitRestartable returns nil when the node's log has failed, but closing the node and opening it
// again is likely to help, and loses nothing. The caller must then do that promptly. It waits for
// at least the given time. Only one goroutine may call it.
func (n *Node) AwaitRestartable(ctx context.Context, atLeast time.Duration) error {
	ready := make(chan struct{})
	n.inbox.queueCall(func() { n.loop.storage.WhenRestartable(atLeast, func() { close(ready) }) })
	return n.Wait(ctx, ready, 0)
}

// Duplicated reports whether the node has withdrawn, because another process uses a copy of its
// directory.
func (n *Node) Duplicated() bool { return n.loop.storage.Duplicated.Load() }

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
