package engine

import (
	"encoding/hex"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/placement"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/internal/engine/salvage"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/engine/status"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// eventLoop is the event loop: the core together with the components that handle its output.
// Only the goroutine that is running the current iteration may use it. The components do not refer
// back to the loop.
type eventLoop struct {
	cfg         *base.Config
	currentTurn *base.Turn
	core        *recording.Core // open once the cluster's initial configuration is known
	counters    *base.Counters
	inbox       *inbox
	network     base.Network

	applyQueue      *apply.Queue
	storage         *storage.Storage
	catchUpSupplier *storage.Supplier
	snapshotFetcher *snapshot.Fetcher
	stateMachine    base.Machine     // only background jobs may call it
	salvage         *salvage.Salvage // nil unless lost log data is being fetched from peers
	salvageCause    string           // the replay error that caused the last such recovery

	peers        *peer.Peers
	roster       *peer.Roster
	bootstrap    *peer.Bootstrap
	featureLevel *peer.FeatureLevel
	hashChecker  *peer.HashChecker
	addressBook  *peer.AddressBook
	rivals       *peer.Rivals
	succession   *peer.Succession
	coalescer    peer.Coalescer
	repeats      peer.RepeatFilter
	fetches      peer.FetchFilter
	quorumPairs  *peer.Pairs
	leaderPolicy *placement.Policy
	linkJitter   [paxos.MaxNodes]placement.JitterMeter

	catchUp        *catchUpBuffer
	baseLevelRise  baseLevelRise
	firstSnapshot  *firstSnapshot
	memberRemovals *memberRemovalTracker
	lowSpace       *lowSpaceTracker
	leaderOutages  *leaderOutageTracker
	leaderWatch    leaderWatch
	oldVotes       oldVoteFinder

	clients         request.Clients
	proposals       *request.Proposals
	reads           *request.Reads
	memberChanges   *request.Changes
	leaderTransfers *request.Transfers
	readiness       *request.Readiness
	recency         *request.Recency

	statusReporter    *status.Reporter
	traceEvents       *status.Events
	flightRecorder    *status.Flight
	metrics           *status.Metrics
	writeRecordingJob base.Job // writes the file of Config.Record

	timer                base.Timer
	leaderSeenAt         paxos.Time // when a leader was last known, or else when the core started
	timerAt              paxos.Time
	timerSetAt           paxos.Time   // when the last turn began, before which the timer cannot be late
	nextTickAt           paxos.Time   // when the core needs its next Tick
	checkTimeoutsAt      paxos.Time   // when the deadlines of requests are checked next
	reportStatusAt       paxos.Time   // when reportStatus runs next
	messageSeq           uint32       // the sequence number of the last message sent
	numCommandsFromPeers atomic.Int64 // unfinished commands forwarded by peers
	configNumber         paxos.Era    // the newest configuration seen; paxos calls it an era
	spareBatch           *inputBatch  // an empty batch for the inbox to fill next
	entryBuf             []paxos.Entry
	greeter              greeter

	shutdownState
}

func (l *eventLoop) sharedDependencies() base.Context {
	return base.Context{
		Config:   l.cfg,
		Turn:     l.currentTurn,
		Core:     l.core,
		Counters: l.counters,
	}
}

// runTurn runs one iteration of the event loop. It takes all inputs from the inbox and processes
// them without blocking.
func (l *eventLoop) runTurn() loopTurnResult {
	b := l.inbox.takeBatch(l.spareBatch)
	l.spareBatch = b
	if l.loopFinished { // another goroutine is closing the components
		return loopTurnResult{}
	}

	// Read the clock after taking the inputs, so that no input is newer than this iteration's time.
	l.currentTurn.Begin(l.cfg.Env.Now())
	if !l.stopping { // a node that is stopping has no timer
		l.traceEvents.BeginTurn()
	}
	l.takeRequests(b)
	for _, j := range b.finishedJobs {
		l.fail(l.currentTurn.Finish(j))
	}
	if !l.stopping {
		l.fail(l.processInputs(b))
	}

	// A request may have been admitted before this node learned of a take-over, and executed after
	// the record of it. The old cluster must not acknowledge such a request.
	if l.succession.Replaced() {
		l.clients.WithholdResults(errReplacedMeanwhile)
	}

	if l.stopping {
		l.advanceShutdown()
		return loopTurnResult{
			jobsToStart:   l.currentTurn.TakeStarted(),
			clientAnswers: l.clients.TakeAnswers(),
		}
	}

	result := loopTurnResult{
		jobsToStart:   l.currentTurn.TakeStarted(),
		clientAnswers: l.clients.TakeAnswers(),
	}
	l.setTimer(&result.delayedRequestKinds)
	return result
}

func (l *eventLoop) takeRequests(b *inputBatch) {
	l.proposals.Add(b.proposals)
	l.reads.Add(b.reads)
	for _, call := range b.callbacks {
		call()
	}
}

// processInputs runs one iteration of the event loop for a node that is not stopping.
func (l *eventLoop) processInputs(b *inputBatch) error {
	now := l.currentTurn.Now
	l.noteLateTimer(now)

	// This comes first, so that no request is answered after an executed stop has gone unnoticed.
	if l.core.IsOpen() && l.succession.Work(l.applyQueue.Summary.Memo, l.readiness.CaughtUp()) {
		l.reportStatusAt = 0
	}

	// Process handshakes before messages. A handshake may complete the bootstrap, and any message
	// that is processed before the bootstrap is dropped.
	for i := range b.handshakes {
		l.peers.NoteHello(&b.handshakes[i])
		l.repeats.Reset(paxos.NodeID(b.handshakes[i].Node))
		l.catchUpSupplier.OnReconnect(paxos.NodeID(b.handshakes[i].Node))
		l.proposals.OnReconnect(paxos.NodeID(b.handshakes[i].Node))
		l.reads.OnReconnect(paxos.NodeID(b.handshakes[i].Node))
		l.roster.OnHello(&b.handshakes[i])
		l.greeter.noteHandshake(&b.handshakes[i])
		l.rivals.OnHello(paxos.NodeID(b.handshakes[i].Node))
		l.succession.OnHello(&b.handshakes[i])
		l.hashChecker.Results.OnHello(paxos.NodeID(b.handshakes[i].Node),
			b.handshakes[i].Incarnation)
		l.leaderPolicy.OnHello(now, paxos.NodeID(b.handshakes[i].Node), b.handshakes[i].Incarnation)
		l.memberRemovals.updateClusterExclusions()
		l.reportStatusAt = now // share the node's address with the other peers at once
		l.flightRecorder.NoteActivity()

		if l.salvage != nil {
			continue // the core is not open, but the cluster is already bootstrapped
		}
		if err := l.openNewCore(l.bootstrap.OnHello(&b.handshakes[i])); err != nil {
			return err
		}
	}
	if l.salvage == nil && l.bootstrap.Announced() {
		if m, ok := l.catchUp.makeStartupFetchRequest(b); ok {
			l.send(&m)
		}
	}

	if l.core.IsOpen() {
		l.memberRemovals.proposeNextRemoval()
	}
	if l.salvage != nil {
		l.advanceLogSalvage(b)
	} else if err := l.receiveFrames(now, b); err != nil {
		return err
	}

	l.memberChanges.Work(now)
	l.leaderTransfers.Work(now)
	if now >= l.checkTimeoutsAt {
		l.checkTimeoutsAt = now + base.TimeoutPeriod
		l.proposals.CheckTimeouts(now)
		l.reads.CheckTimeouts(now)
	}

	if l.core.IsOpen() {
		l.driveCore(now)
		l.greetNewPeers()
		if l.rivals.Work(l.readiness.CaughtUp()) {
			l.reportStatusAt = 0
		}
	}
	l.startBackgroundJobs()

	l.statusReporter.Refresh(l.applyQueue, status.Inputs{
		Ready:        base.Closed(l.readiness.Reached()),
		CaughtUp:     l.readiness.CaughtUp(),
		CaughtUpTo:   l.readiness.CaughtUpTo(),
		LeaderSilent: l.leaderOutages.leaderSilent,
		Changing:     l.memberChanges.Busy(),
	})
	if now >= l.reportStatusAt {
		l.reportStatusAt = now + base.StatusPeriod
		l.reportStatus()
	} else if l.hashChecker.Results.Due() {
		l.hashChecker.SendResults()
	}

	l.peers.Flush(now)
	l.flightRecorder.Work()
	_, _, forwarded := l.proposals.Counts()
	l.numCommandsFromPeers.Store(int64(forwarded))
	return nil
}

// driveCore tells the core how much of the log is durable and what time it is, and gives it
// the pending requests. It then processes the core's output.
func (l *eventLoop) driveCore(now paxos.Time) {
	if durable := l.storage.Journal.Durable; durable > l.core.Durable() {
		l.core.Persisted(durable)
		l.traceEvents.Durable(durable)
	}

	l.quorumPairs.Share()
	l.catchUp.deliverToCore(now)
	if now >= l.nextTickAt {
		l.core.Tick(now)
	}
	l.watchLeader(now)
	levelRises := l.raiseToBaseLevel(now)

	l.lowSpace.updateWriteRefusal()
	l.recency.Work()

	// Processing the output may unblock more requests, so repeat while it does. Newly chosen slots
	// let the leader propose more commands, and a confirmed batch of reads lets the next batch
	// start.
	for again := true; again; {
		l.peers.MeasureLinks()
		l.proposals.Dispatch(now)
		l.reads.Dispatch(now)
		delivered := l.core.AppliedTo()
		l.drainCoreOutput()
		queued, _, _ := l.proposals.Counts()
		retries := l.proposals.FollowLeader()
		again = (l.core.AppliedTo() != delivered && queued > 0) || l.reads.Released() || retries
	}

	l.logEndOfDoubt(now)
	if l.bootstrap.Announce() {
		l.peers.ForgetStrangers()
		l.peers.Reconnect()
	}

	lacksState := l.firstSnapshot.advance(now)
	// A node catches up only at the base level, so that its first client does not wait for that.
	if !levelRises && !lacksState && l.readiness.Check(now) {
		l.reportStatusAt = 0
	}
}

// startBackgroundJobs lets each component start its background job.
func (l *eventLoop) startBackgroundJobs() {
	r := l.core
	l.catchUpSupplier.Diverged = l.hashChecker.MayBeWrong() && !l.firstSnapshot.isInitialState()
	l.catchUpSupplier.Work(l.peers.Connected)
	l.startRecordingWrite()

	l.storage.Snapshots.StateIsWrong = l.hashChecker.RollbackNeedsLog()
	l.storage.Work()
	if l.storage.Space.Changed() {
		l.reportStatusAt = 0
	}

	if r.IsOpen() {
		l.snapshotFetcher.Work(r.Prefix())

		leader := r.LiveLeader()
		leads := r.Role() == paxos.Leader
		if leader != paxos.NoNode {
			l.leaderSeenAt = l.currentTurn.Now
		}
		// The machine sees a stop as an outage, so it neither expires leases nor compacts history.
		if l.stoppedByRival() {
			leader = paxos.NoNode
			leads = false
		}
		if l.leaderOutages.updateLeaderlessTime(leader, r.Ballot()) {
			l.reportStatusAt = 0
		}

		l.applyQueue.Work(base.View{
			Now:           l.currentTurn.Now,
			Leader:        leader,
			Ballot:        r.Ballot(),
			Leads:         leads,
			Idle:          l.proposals.InternalIdle(),
			Downtime:      l.leaderOutages.downtime,
			OutagePending: l.leaderOutages.outage.pending,
		})
	}
}

func (l *eventLoop) startRecordingWrite() {
	write := l.core.NextWrite(l.currentTurn.Now, l.writeRecordingJob.Running())
	if write == nil {
		return
	}
	var err error
	l.writeRecordingJob = base.Job{
		Kind: base.ExternalJob,
		Work: func() { err = write() },
		Done: func() error { l.core.Wrote(err); return nil },
	}
	l.currentTurn.Start(&l.writeRecordingJob)
}

// setTimer sets the timer for the next time that the event loop must run even without input.
func (l *eventLoop) setTimer(g *batchingDelayFlags) {
	var commandsAt, readsAt paxos.Time
	g.commands, commandsAt = l.proposals.Batching()
	g.reads, readsAt = l.reads.Batching()
	at := min(l.nextTickAt, l.reportStatusAt, commandsAt, readsAt, l.peers.DueAt(),
		l.storage.Summarizer.DueAt())
	if l.core.IsOpen() {
		at = min(at, l.applyQueue.DueAt(), l.leaderWatch.nextCheckAt)
	}
	hasRequests := l.proposals.Busy() || l.reads.Busy() || l.memberChanges.Busy() ||
		l.leaderTransfers.Busy()
	if hasRequests {
		at = min(at, l.checkTimeoutsAt)
	}
	l.timerSetAt = l.currentTurn.Now
	if now := l.currentTurn.Now; at != l.timerAt || at <= now {
		l.timerAt = at
		l.timer.Reset(time.Duration(at - now))
	}
}

// drainCoreOutput processes the core's output until there is none left.
func (l *eventLoop) drainCoreOutput() {
	for more := true; more; {
		var o *paxos.Output
		o, more = l.applyQueue.Drain()
		// The core itself withholds messages that depend on a record that is not durable yet.
		// The messages in Send can therefore go out immediately, in parallel with the disk write.
		for i := range o.Send {
			if m := &o.Send[i]; m.Kind != paxos.Chosen || len(m.Entries) == 0 {
				l.send(m)
			} else {
				l.sendChosenEntries(m)
			}
		}

		l.peers.Flush(0)
		l.queueRecords(o)
		l.proposals.OnOutcomes(o.Fates)
		l.applyNewConfiguration()
		l.memberChanges.OnOutcomes(o.Fates)
		l.memberChanges.OnSettled(o.Settled)
		l.reads.OnRounds(o.Reads)
		l.reads.OnExecuted(l.applyQueue.Applied)

		for i := range o.Supply {
			l.supply(&o.Supply[i])
		}
		l.nextTickAt = o.WakeAt
	}

	l.traceEvents.Role(l.core)
}

// queueRecords queues the records in the core's output for the next write to the log.
func (l *eventLoop) queueRecords(o *paxos.Output) {
	for i := range o.Write {
		l.storage.Journal.Add(&o.Write[i])
		l.traceEvents.Write(&o.Write[i])
	}
}

// onExecuted handles the results of entries that the state machine has executed, and answers this
// node's own commands.
func (l *eventLoop) onExecuted(first paxos.Slot, entries []paxos.Entry, results []base.Result) {
	for i := range entries {
		e := &entries[i]
		slot := first + paxos.Slot(i)
		l.traceEvents.Chosen(slot, e)
		l.hashChecker.Results.Executed(slot, results[i].Digest)
		if results[i].Accepted {
			l.hashChecker.Accepted(slot)
			l.reportStatusAt = 0
		}
		if !results[i].Unhashed {
			l.hashChecker.Executed(slot, results[i].Hash)
		}
		if e.Kind == paxos.Value {
			l.proposals.OnExecuted(e, &results[i])
		}
	}
	l.featureLevel.Follow(results[len(results)-1].Level, "the log")
}

func (l *eventLoop) onSnapshotRestored(slot paxos.Slot, state *base.Summary) {
	l.hashChecker.Restored(slot, state)
	l.featureLevel.Follow(state.Level, "a snapshot")
}

// installSnapshot installs a peer's snapshot, whose file is already durable here. It ignores the
// snapshot if this node has meanwhile learned all chosen slots that the snapshot covers (B-37).
func (l *eventLoop) installSnapshot(s *snapshot.State) error {
	if l.stopping {
		return nil
	}
	// The core accepts a snapshot only right after its output has been processed. That output
	// may include more chosen slots, so compare the slots afterwards.
	l.drainCoreOutput()
	if s.Slot() <= l.core.Prefix() {
		return nil
	}
	if err := l.core.Installed(&s.Record); err != nil {
		l.cfg.Logger.Error("cannot install a peer's snapshot", "err", err)
		return nil
	}
	l.applyQueue.Adopt(s)
	l.leaderOutages.invalidateSoftState()
	l.cfg.Logger.Info("a snapshot was installed", "slot", s.Slot())
	l.traceEvents.Note("installs a snapshot")
	l.drainCoreOutput()
	return nil
}

// openNewCore opens and starts a new core in the cluster whose initial configuration is g. It
// does nothing if g is nil.
func (l *eventLoop) openNewCore(g *paxos.Genesis) error {
	if g == nil {
		return nil
	}
	if err := l.storage.OpenCore(g); err != nil {
		return err
	}
	l.startCore()
	id := g.ID()
	l.cfg.Logger.Info("the cluster is bootstrapped", "cluster", hex.EncodeToString(id[:]))
	return nil
}

// startCore starts the core, which is either new or has been restored from the log.
func (l *eventLoop) startCore() {
	l.bootstrap.Begin(l.storage.Genesis)
	l.core.Start(l.currentTurn.Now)
	l.leaderSeenAt = l.currentTurn.Now
	l.rivals.Load()
	l.succession.Load(l.storage, l.applyQueue.Summary.Memo)
	l.recency.Load()
	l.proposals.NewClient()
	l.storage.ClearRestored()
	l.firstSnapshot.begin()
	l.nextTickAt = l.currentTurn.Now
	l.leaderWatch = leaderWatch{watchdog: l.core.NewWatchdog()}
	l.leaderOutages.startMeasuring(l.leaderWatch.watchdog.LongestTimeout())
	l.applyNewConfiguration()
	l.memberRemovals.refreshMemberPlans()
}

// applyNewConfiguration passes a new configuration to the components, and logs any change in
// whether this node votes.
func (l *eventLoop) applyNewConfiguration() {
	if era := l.core.Era(); era.Era != l.configNumber {
		l.configNumber = era.Era
		l.reportStatusAt = 0 // update the status at once
		l.roster.Configure(era.Members)
		l.storage.Files.SetOwner(l.storage.Files.Owner().WithMembers(&era.Members))
		l.statusReporter.Configure(&era)
		l.memberRemovals.onNewConfiguration(era.Members, l.readiness.CaughtUp())
		l.traceEvents.Configured(&era)
		if l.bootstrap.Announced() {
			l.cfg.Logger.Info("configuration", "era", era.Era, "from slot", era.From, "voters",
				status.VotersText(&era.Members), "quorums", status.QuorumsText(&era.Members))
		}
		for id := range paxos.NodeID(paxos.MaxNodes) {
			l.peers.WarnOfDisk(id)
		}
	}
	if l.bootstrap.Announced() {
		l.statusReporter.LogVoterStatus()
	}
}

// reportStatus runs twice a second. It checks the peers, sends them this node's state, and updates
// the status and the metrics.
func (l *eventLoop) reportStatus() {
	all := l.network.Status()
	if l.salvage != nil {
		if l.salvage.Restores() {
			l.lowSpace.sendCondition(frame.Restores)
		}
		l.statusReporter.Report(all) // the members are unknown, so do not save their addresses
		l.recordConditions()
		return
	}

	if !l.core.IsOpen() {
		l.bootstrap.AskGenesis()
	}

	l.peers.Update(all)
	l.quorumPairs.NotePings(all)
	l.addressBook.UpdateRoster()
	l.hashChecker.SendHash(all, l.storage.Summarizer.Recorded)
	if l.core.IsOpen() {
		l.hashChecker.SaveResults(l.storage.Summarizer.Chosen(), l.applyQueue.Summary.Level)
		l.lowSpace.broadcastSpaceStatus(all, l.leaderOutages.softStateRequestFlag())
		l.storage.Snapshots.NoteConnections(l.peers.Connected())
		l.storage.Snapshots.Replicas = l.peers.Replicas()
		l.considerHandover(all)
		l.memberRemovals.sendRemovalNotices()
		l.requestNoops()
		l.peers.UpdateWitness(l.applyQueue.Summary.Memo, l.storage.Genesis, l.receiveFromWitness)
	}

	s := l.statusReporter.Report(all)
	l.addressBook.Save(s.Members)
	l.bootstrap.ReportMembership(s.Members)
	l.traceEvents.RecordContacts(l.core, all)
	l.recordConditions()

	queued, open, _ := l.proposals.Counts()
	l.metrics.Copy(queued, open, &l.leaderWatch.watchdog)
	l.coalescer.Reset()
	l.storage.SideFiles.Work()
}

// recordConditions gives the flight recorder the same conditions that `synod status` would get.
func (l *eventLoop) recordConditions() {
	l.traceEvents.RecordConditions(l.statusReporter.Health(l.currentTurn.Wall).Conditions)
}

func (l *eventLoop) receiveFromWitness(from paxos.NodeID, life paxos.Life, f []byte) {
	l.inbox.addFrame(uint8(from), uint16(life), f)
	l.inbox.wakeLoop()
}
