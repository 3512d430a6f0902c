package engine

import (
	"encoding/hex"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/request"
	"github.com/synodlab/synod/native/internal/rsm/salvage"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
	"github.com/synodlab/synod/native/internal/rsm/status"
	"github.com/synodlab/synod/native/internal/rsm/storage"
	"github.com/synodlab/synod/native/wire"
)

// loop is the replica together with the parts that handle its output. It belongs to the goroutine
// that is taking a turn. The parts do not know the loop.
type loop struct {
	cfg     *base.Config
	turn    *base.Turn
	inbox   *inbox
	replica *recording.Replica // open from genesis on

	machine  *apply.Queue
	storage  *storage.Storage
	supplier *storage.Supplier
	fetcher  *snapshot.Fetcher
	state    base.Machine     // the machine itself, which only jobs may call
	salvage  *salvage.Salvage // nil unless the log lacks data that must come from the peers
	salvaged string           // the failure that the last salvage was for

	peers     *peer.Peers
	roster    *peer.Roster
	founding  *peer.Founding
	level     *peer.FeatureLevel
	copies    *peer.Copies
	addresses *peer.AddressBook
	thrift    peer.Thrift

	clients   request.Clients
	proposals *request.Proposals
	reads     *request.Reads
	changes   *request.Changes
	transfers *request.Transfers
	readiness *request.Readiness

	reporter *status.Reporter
	events   *status.Events
	flight   *status.Flight
	metrics  *status.Metrics
	recorder base.Job // writes the file of Config.Record

	timer     base.Timer
	timerAt   paxos.Time
	wakeAt    paxos.Time   // when the replica wants to be told the time
	timeoutAt paxos.Time   // when the deadlines of requests are checked next
	statusAt  paxos.Time   // when the node reports next
	sent      uint32       // counts messages, for their numbers
	forwarded atomic.Int64 // commands of peers whose outcome is open
	era       paxos.Era    // the newest that was seen
	spare     *batch       // to be filled next
	arena     []paxos.Entry
	backlog   backlog
	removals  removals
	condition

	ending
}

// takeTurn is one turn: it takes all inputs and does what follows from them, without waiting.
func (l *loop) takeTurn() turnResult {
	b := l.inbox.take(l.spare)
	l.spare = b
	// The clock is read after the inputs are taken, so that none of them is newer than the turn.
	l.turn.Begin(l.cfg.Env.Now())
	l.takeRequests(b)
	for _, j := range b.finished {
		l.fail(l.turn.Finish(j))
	}
	if !l.stopping {
		l.fail(l.advance(b))
	}
	if l.stopping {
		l.windDown()
		return turnResult{jobs: l.turn.TakeStarted(), answers: l.clients.TakeAnswers()}
	}
	result := turnResult{jobs: l.turn.TakeStarted(), answers: l.clients.TakeAnswers()}
	l.setTimer(&result.gathering)
	return result
}

func (l *loop) takeRequests(b *batch) {
	l.proposals.Add(b.proposals)
	l.reads.Add(b.reads)
	for _, call := range b.calls {
		call()
	}
}

// advance is the turn of a node that is running.
func (l *loop) advance(b *batch) error {
	now := l.turn.Now
	// Hellos come first. They may found the cluster, and until then the messages that the same
	// peers sent after them would be dropped.
	for i := range b.hellos {
		l.peers.NoteHello(&b.hellos[i])
		l.roster.Meet(&b.hellos[i])
		l.updateExclusion()
		l.statusAt = now // tell the others at once where the node is
		if l.salvage != nil {
			continue // the replica is not open, but the cluster is founded
		}
		if err := l.begin(l.founding.OnHello(&b.hellos[i])); err != nil {
			return err
		}
		l.fetchAtOnce(paxos.NodeID(b.hellos[i].Node))
	}
	if l.replica.IsOpen() {
		l.tendRemovals()
	}
	if l.salvage != nil {
		l.advanceSalvage(b)
	} else if err := l.receive(now, b); err != nil {
		return err
	}
	l.changes.Work(now)
	l.transfers.Work(now)
	if now >= l.timeoutAt {
		l.timeoutAt = now + base.TimeoutPeriod
		l.proposals.CheckTimeouts(now)
		l.reads.CheckTimeouts(now)
	}
	if l.replica.IsOpen() {
		l.workReplica(now)
	} else {
		l.proposals.Give(now) // they may have waited too long for a genesis
	}
	l.startJobs()
	l.reporter.Refresh(l.machine, base.Closed(l.readiness.Reached()), l.readiness.CaughtUp())
	if now >= l.statusAt {
		l.statusAt = now + base.StatusPeriod
		l.report()
	}
	l.peers.Flush(now)
	l.flight.Work()
	_, _, forwarded := l.proposals.Counts()
	l.forwarded.Store(int64(forwarded))
	return nil
}

// workReplica tells the replica what is durable and what time it is, and does what it asks for.
func (l *loop) workReplica(now paxos.Time) {
	if durable := l.storage.Journal.Durable; durable > l.replica.Durable() {
		l.replica.Persisted(durable)
		l.events.Durable(durable)
	}
	l.feedBacklog(now)
	if now >= l.wakeAt {
		l.replica.Tick(now)
	}
	// Requests go in before each drain, because a drain may let more of them go: chosen entries
	// make space in the window, and a round that ends releases the reads that waited for it.
	for again := true; again; {
		l.peers.MeasureLinks()
		l.proposals.Give(now)
		l.reads.Give(now)
		delivered := l.replica.AppliedTo()
		l.drain()
		queued, _, _ := l.proposals.Counts()
		again = l.replica.AppliedTo() != delivered && queued > 0 || l.reads.Released()
	}
	if l.founding.Announce() {
		l.peers.ShakeHands()
	}
	if l.readiness.Check() {
		l.statusAt = 0
	}
}

// startJobs lets each part start its job.
func (l *loop) startJobs() {
	r := l.replica
	l.supplier.Work(l.peers.Connected)
	l.writeRecording()
	if l.storage.Work(); l.storage.Space.Changed() {
		l.statusAt = 0
	}
	if r.IsOpen() {
		l.fetcher.Work(r.Prefix())
		l.noteService()
		l.machine.Tend(base.View{Now: l.turn.Now, Leader: l.peers.Leader(), Ballot: r.Ballot(),
			Leads: r.Role() == paxos.Leader, Idle: l.proposals.TendedIdle(), Unserved: l.unserved})
	}
}

func (l *loop) writeRecording() {
	write := l.replica.NextWrite(l.turn.Now, l.recorder.Running())
	if write == nil {
		return
	}
	var err error
	l.recorder = base.Job{Kind: base.ExternalJob, Work: func() { err = write() },
		Done: func() error { l.replica.Wrote(err); return nil }}
	l.turn.Start(&l.recorder)
}

// setTimer arranges for a turn when one is due although nothing arrives.
func (l *loop) setTimer(g *gathering) {
	var commandsAt, readsAt paxos.Time
	g.commands, commandsAt = l.proposals.Gathering()
	g.reads, readsAt = l.reads.Gathering()
	at := min(l.wakeAt, l.statusAt, commandsAt, readsAt, l.peers.DueAt())
	if l.replica.IsOpen() {
		at = min(at, l.machine.DueAt())
	}
	if l.proposals.Busy() || l.reads.Busy() || l.changes.Busy() || l.transfers.Busy() {
		at = min(at, l.timeoutAt)
	}
	if now := l.turn.Now; at != l.timerAt || at <= now {
		l.timerAt = at
		l.timer.Reset(time.Duration(at - now))
	}
}

// drain does everything that the replica asks for.
func (l *loop) drain() {
	for more := true; more; {
		var o *paxos.Output
		o, more = l.machine.Drain()
		// The replica holds back whatever must not be said before a record is durable. The messages
		// in Send may leave at once, and travel while the disk writes.
		for i := range o.Send {
			// Near its end, a stream reaches entries that are still in memory. The replica would
			// send all of them again for each confirmation.
			if m := &o.Send[i]; m.Kind != paxos.Chosen || len(m.Entries) == 0 ||
				!l.supplier.Streams(m.To) {
				l.send(m)
			}
		}
		l.peers.Flush(0)
		l.write(o)
		l.proposals.OnFates(o.Fates)
		l.checkConfiguration()
		l.changes.OnFates(o.Fates)
		l.reads.OnRounds(o.Reads)
		l.reads.OnExecuted(l.machine.Applied)
		for i := range o.Supply {
			to := o.Supply[i].To
			l.supplier.Supply(&o.Supply[i], l.peers.Tag,
				storage.Link{Streams: l.peers.Current.Has(to), Patience: l.peers.Patience(to, 0)})
		}
		l.wakeAt = o.WakeAt
	}
	l.events.Role(l.replica)
}

// send queues a message. Heartbeats, elections and fetches use the lane that never waits for data
// (B-54).
func (l *loop) send(m *paxos.Message) {
	if m.Kind == paxos.Chosen && len(m.Entries) > 0 && l.withhold(m) {
		return
	}
	l.machine.LimitHeartbeat(m)
	if m.Kind == paxos.Fetch {
		m.To = l.fetchFrom(m.To)
	}
	l.sent++
	number := frame.MessageNumber(l.cfg.Node, l.sent)
	l.events.Message(trace.Send, number, m)
	if witness, _ := l.peers.Witness(); m.To == witness && m.To != 0 {
		l.peers.SendWitness(m)
		return
	}
	lane := wire.Bulk
	if m.Kind == paxos.Beat || m.Kind == paxos.Prepare || m.Kind == paxos.Nack ||
		m.Kind == paxos.Fetch {
		lane = wire.Urgent
	}
	f := frame.AppendMessage(l.peers.Buf[:0], l.peers.Tag, number, m)
	if l.thrift.Delays(l.turn.Now, m) {
		l.peers.SendWithNext(m.To, f)
	} else {
		l.peers.Send(m.To, lane, f)
	}
}

// sendBulk sends a frame from any goroutine. A peer that does not get it asks again.
func (l *loop) sendBulk(to paxos.NodeID, f []byte) {
	_ = l.peers.Network.Send(uint8(to), wire.Bulk, f)
}

// write queues the records for the journal's next job.
func (l *loop) write(o *paxos.Output) {
	for i := range o.Write {
		l.storage.Journal.Add(&o.Write[i])
		l.events.Write(&o.Write[i])
	}
}

// onExecuted takes in the results of the apply job, and answers the commands of this node.
func (l *loop) onExecuted(first paxos.Slot, entries []paxos.Entry, results []base.Result) {
	for i := range entries {
		e, slot := &entries[i], first+paxos.Slot(i)
		l.events.Chosen(slot, e)
		l.copies.Executed(slot, results[i].Hash)
		if e.Kind == paxos.Value {
			l.proposals.OnExecuted(e, &results[i])
		}
	}
	l.level.Follow(results[len(results)-1].Level, "the log")
}

func (l *loop) onAdopted(slot paxos.Slot, state *base.Summary) {
	l.copies.Executed(slot, state.Hash)
	l.level.Follow(state.Level, "a snapshot")
}

// onSupplied sends a peer the entries that were read for it.
func (l *loop) onSupplied(s *paxos.Supply, entries []paxos.Entry) {
	var m paxos.Message
	if !l.stopping && l.replica.Supplied(s, entries, &m) {
		l.send(&m)
	}
}

// install takes over a peer's snapshot, which is durable here by now. Slots that were chosen
// meanwhile are not taken back (B-37).
func (l *loop) install(s *snapshot.State) error {
	if l.stopping {
		return nil
	}
	// The replica takes a snapshot only right after a drain, which may deliver newer slots.
	if l.drain(); s.Slot() <= l.replica.Prefix() {
		return nil
	}
	if err := l.replica.Installed(&s.Record); err != nil {
		l.cfg.Logger.Error("a snapshot of a peer does not fit", "err", err)
		return nil
	}
	l.machine.Adopt(s)
	l.hasNote = false
	l.cfg.Logger.Info("a snapshot was installed", "slot", s.Slot())
	l.events.Note("installs a snapshot")
	l.drain()
	return nil
}

// begin takes part in the cluster of a genesis from its first record on. Nil means none is known.
func (l *loop) begin(g *paxos.Genesis) error {
	if g == nil {
		return nil
	}
	if err := l.storage.OpenReplica(g); err != nil {
		return err
	}
	l.start()
	id := g.ID()
	l.cfg.Logger.Info("the cluster is founded", "cluster", hex.EncodeToString(id[:]))
	return nil
}

// start starts the replica, with the contents of the log or with nothing.
func (l *loop) start() {
	l.founding.Begin(l.storage.Genesis)
	l.replica.Start(l.turn.Now)
	l.proposals.NewClient()
	l.wakeAt, l.servedAt = l.turn.Now, l.turn.Now
	l.checkConfiguration()
	l.followMemo()
}

// checkConfiguration takes note of a new configuration, and of this node's part in it.
func (l *loop) checkConfiguration() {
	if era := l.replica.Era(); era.Era != l.era {
		l.era, l.statusAt = era.Era, 0 // the status must not lag behind
		l.roster.Configure(era.Members)
		l.reporter.Configure(&era)
		l.noteMembers(era.Members)
		l.events.Configured(&era)
		if l.founding.Announced() {
			l.cfg.Logger.Info("configuration", "era", era.Era, "from slot", era.From, "voters",
				status.VotersText(&era.Members), "quorums", status.QuorumsText(&era.Members))
		}
		for id := range paxos.NodeID(paxos.MaxNodes) {
			l.peers.WarnOfDisk(id)
		}
	}
	if l.founding.Announced() {
		l.reporter.LogStanding()
	}
}

// report runs twice a second. The node looks at its peers, tells them about itself, and updates its
// status and metrics.
func (l *loop) report() {
	all := l.peers.Network.Status()
	if l.salvage != nil {
		l.reporter.Report(all) // the members are not known, so no address is dropped or kept
		return
	}
	if !l.replica.IsOpen() {
		l.founding.AskGenesis()
	}
	l.peers.Update(all)
	l.roster.NoteAddresses(l.peers.Known)
	l.copies.Tell(all)
	if l.replica.IsOpen() {
		l.shareCondition(all)
		l.tellExcluded()
		l.fillForRepair()
		l.peers.UpdateWitness(l.machine.Summary.Memo, l.storage.Genesis, l.receiveFromWitness)
	}
	s := l.reporter.Report(all)
	l.addresses.Keep(s.Members)
	l.events.Health(l.replica, all, s.Troubles)
	queued, open, _ := l.proposals.Counts()
	l.metrics.Copy(queued, open)
	l.thrift.Forget()
	l.storage.SideFiles.Work()
}

func (l *loop) receiveFromWitness(from paxos.NodeID, life paxos.Life, f []byte) {
	l.inbox.receive(uint8(from), uint16(life), f)
	l.inbox.wake()
}
