package protocols

import (
	"bytes"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// boot opens the replica and restores its state from disk.
func (m *multiPaxosServer) boot(d *sim.Disk, now paxos.Time, out *sim.Out) {
	config := paxos.Config{
		Genesis:  m.genesisConfig,
		Node:     paxos.NodeID(m.self),
		Disk:     diskIDForWipeCount(m.self, d.Wipes()),
		Seed:     sim.Own(m.runConfig.Seed, m.self, 1, uint64(d.Last())),
		Election: m.electionTimeout,
		Beat:     m.heartbeatInterval,
		Lease:    m.leaseDuration,
		Drift:    m.maxClockDrift(),
		Contacts: m.possibleMembers &^ m.witnesses,
		Rules:    m.livenessRulesVersion,
	}
	awaitsUpgrade := m.olderServers.Has(config.Node) && d.Last() == 0
	if m.livenessRulesVersion == 0 || awaitsUpgrade {
		config.Rules = paxos.RulesOfRelease03
	}
	if m.delayedServers.Has(config.Node) {
		config.Delay = m.electionDelay
	}
	if m.genesisConfig.Founders[m.self] == config.Disk {
		// This is an initial member with its original disk, so it may vote at once. A node with any
		// other disk must wait until a configuration lists that disk (B-11).
		config.Life = firstIncarnation
	}

	if m.replica == nil {
		m.replica = must(paxos.Open(&config))
	} else {
		mustSucceed(m.replica.Reopen(&config))
	}

	m.diskIDs[m.self] = config.Disk
	if n := m.witnesses.Next(0); n != paxos.NoNode {
		m.diskIDs[n] = m.genesisConfig.Founders[n] // a witness only replies, and announces no disk
	}

	if d.Damaged() {
		m.bootFromDamagedDisk(&config, d, now, out)
		return
	}

	from := m.loadSnapshot(d.Field(diskFieldSnapshot), out)
	d.Records(func(lsn sim.LSN, b []byte) bool {
		var rec paxos.Record
		if _, err := paxos.DecodeRecord(b, &rec, m.decodedEntries[:]); err != nil {
			panic("protocols: cannot decode a record that this run wrote: " + err.Error())
		}
		if rec.LSN > from {
			m.replayRecord(&rec, out)
			m.walRecords = append(m.walRecords, walRecordLocation{lsn, rec.LSN, rec.Span.Hi})
		}
		return true
	})

	m.startReplica(&config, now)
}

// replayRecord passes a record to the replica, and executes the entries that it makes chosen.
func (m *multiPaxosServer) replayRecord(rec *paxos.Record, out *sim.Out) {
	if err := m.replica.Replay(rec); err != nil {
		panic("protocols: cannot replay a record that the replica wrote: " + err.Error())
	}
	m.invariantChecker.Replayed(m.diskIDs[m.self], rec)
	if m.observer != nil {
		observed := *rec // without this copy, every record would escape to the heap
		m.observer.Replayed(m.diskIDs[m.self], &observed)
	}
	m.fetchAndCheckReplicaOutput()
	m.executeChosen(out)
}

// startReplica starts the replica after its log has been replayed.
func (m *multiPaxosServer) startReplica(config *paxos.Config, now paxos.Time) {
	m.replica.Start(now)
	m.startWatchdog()
	if m.pairedServers.Has(config.Node) {
		m.replica.ShareVotes(m.pairedServers)
	}
	m.displayState.leaseGrantedTo = sim.NoNode
	m.displayState.leaseGrantedUntil = now + m.leaseDuration
	m.invariantChecker.Started(config.Disk, m.replica)
	if m.observer != nil {
		m.observer.Started(config, m.replica)
	}
	m.started = true
	m.tracedConfigNumber = m.replica.Era().Era
}

// Inherit implements sim.Heir. It reuses the buffers of a server from an earlier run.
func (m *multiPaxosServer) Inherit(old sim.Process) {
	o, ok := old.(*multiPaxosServer)
	if !ok {
		return
	}
	m.replica = o.replica
	o.replica = nil
	m.walRecords = o.walRecords[:0]
	m.unsyncedRecords = o.unsyncedRecords[:0]
	m.unansweredCommands = o.unansweredCommands[:0]
	m.unproposedCommands = o.unproposedCommands[:0]
	m.unsyncedVotes = o.unsyncedVotes[:0]
	m.chosenEntries = o.chosenEntries[:0]
	m.encodeBuf = o.encodeBuf[:0]
	m.resultByCommand = o.resultByCommand
	clear(m.resultByCommand)
}

// deliver handles one message.
func (m *multiPaxosServer) deliver(in *sim.Input, now paxos.Time, out *sim.Out) {
	if in.Conveyed {
		m.invariantChecker.Isolate()
	}

	switch s := in.Message; s.Kind {
	case msgRequest:
		if m.isRead(s.V) {
			m.beginRead(s.V, m.self, now, out)
		} else {
			m.onRequest(s.V, out)
		}
	case msgReplicaForward:
		if !m.isRead(s.V) {
			m.onForwardedCommand(s.V)
		} else if !m.trySendReadIndex(s, out) {
			m.beginRead(s.V, s.From, now, out)
		}
	case msgReplicaReadIndex:
		m.onReadIndex(s)
	case msgReplicaSnapshot:
		m.onSnapshot(s.Body, out)
	case msgReplicaReconfigure:
		m.reconfigure(m.parseNodes(m.runConfig.Log.Names.Text(s.V)))
	default:
		var msg paxos.Message
		n, err := paxos.DecodeMessage(s.Body, &msg, m.decodedEntries[:])
		if err == nil && len(s.Body)-n == len(paxos.DiskID{}) {
			// Each message ends with its sender's disk ID, because a membership change must specify
			// each member's current disk.
			m.diskIDs[msg.From] = paxos.DiskID(s.Body[n:])
			if m.witnesses.Has(msg.From) {
				m.unreportedWitnessSteps.reportDurableToObserver(m.observer)
				msg.Life = m.incarnationOfWitness(msg.From)
				if msg.Life == 0 {
					return
				}
			}

			if in.Conveyed || m.witnesses.Has(msg.From) {
				m.invariantChecker.Believe(m.diskIDs[msg.From], &msg)
			}
			m.invariantChecker.Received(m.diskIDs[msg.From], &msg)
			if m.leaderWatch != nil && msg.Kind == paxos.Beat {
				m.leaderWatch.watchdog.Heartbeat(&msg)
			}
			m.stepReplicaWithRetry(now, &msg, out)
		}
	}
}

// stepReplicaWithRetry passes a message to the replica, and once more after a drain if the replica
// asks for that. With rules=0, only a server that batches its messages does so.
func (m *multiPaxosServer) stepReplicaWithRetry(now paxos.Time, msg *paxos.Message, out *sim.Out) {
	if m.stepReplica(now, msg) && (m.livenessRulesVersion > 0 || m.maxBatchDelay > 0) {
		m.drainOutput(now, out)
		m.stepReplica(now, msg)
	}
}

// onRequest handles a client's command.
func (m *multiPaxosServer) onRequest(v sim.Value, out *sim.Out) {
	switch {
	case m.hasExecuted(v):
		m.reply(out, v)
	case !slices.Contains(m.unansweredCommands, v):
		m.unansweredCommands = append(m.unansweredCommands, v)
		m.unproposedCommands = append(m.unproposedCommands, v)
	case !slices.Contains(m.unproposedCommands, v):
		// The client asks again: the command may have been lost on its way to the leader.
		m.unproposedCommands = append(m.unproposedCommands, v)
	}
}

// onForwardedCommand handles a command that another server forwarded.
func (m *multiPaxosServer) onForwardedCommand(v sim.Value) {
	// If the leader cannot take the command now, it queues it. Having it forwarded again would only
	// congest the link.
	if !m.propose(v) && m.replica.Role() == paxos.Leader &&
		!slices.Contains(m.unproposedCommands, v) {
		m.unproposedCommands = append(m.unproposedCommands, v)
	}
}

// propose passes a command to the replica. It reports whether the command is now in flight or has
// already been executed.
func (m *multiPaxosServer) propose(v sim.Value) bool {
	if m.hasExecuted(v) {
		return true
	}
	e := m.entryForCommand(v)
	_, r := m.replica.Propose(&e)
	m.invariantChecker.Proposed(m.replica, r)
	return r == paxos.Taken || r == paxos.Duplicate
}

// proposeBatch passes the first waiting commands to the replica in one call, as a real node
// does. It returns how many of them are now proposed or already executed.
func (m *multiPaxosServer) proposeBatch() int {
	entries := m.proposalBuf[:0]
	for _, v := range m.unproposedCommands {
		if len(entries) == m.genesisConfig.Limits.BatchEntries || m.hasExecuted(v) {
			break
		}
		entries = append(entries, m.entryForCommand(v))
	}
	if len(entries) == 0 {
		return 1
	}
	_, taken, r := m.replica.ProposeAll(entries)
	m.invariantChecker.Proposed(m.replica, r)
	if r == paxos.Duplicate {
		taken++
	}
	return taken
}

func (m *multiPaxosServer) entryForCommand(v sim.Value) paxos.Entry {
	client, seq := m.runConfig.Command(v)
	return paxos.Entry{
		Kind:   paxos.Value,
		Client: uint64(client) + 1,
		Seq:    uint64(seq),
		Data:   m.entryData(v),
	}
}

// proposeQueuedCommands proposes the waiting commands in order, or forwards each of them once to
// the leader. A command is sent to a new leader only if the client resends it, because the old
// leader may already have had it chosen.
func (m *multiPaxosServer) proposeQueuedCommands(out *sim.Out) {
	for len(m.unproposedCommands) > 0 {
		v := m.unproposedCommands[0]
		leader := m.replica.Leader()
		done := 1
		switch {
		case leader == paxos.NoNode:
			return
		case leader != paxos.NodeID(m.self):
			if !m.forwardToLeader(v, sim.Node(leader), out) {
				return
			}
		default:
			done = m.proposeBatch()
			if done == 0 {
				return
			}
		}
		m.unproposedCommands = append(m.unproposedCommands[:0], m.unproposedCommands[done:]...)
	}
}

// drainOutput processes the replica's output until there is none left.
func (m *multiPaxosServer) drainOutput(now paxos.Time, out *sim.Out) {
	m.tickIfAsked(tickBeforeDrain, now)
	for {
		if m.leaderWatch != nil {
			m.watchLeader(now, out)
		}
		m.proposeQueuedCommands(out)
		m.retryMemberChange(now, out)
		m.fetchAndCheckReplicaOutput()
		if m.observer != nil {
			m.observer.Drained(m.diskIDs[m.self], now, m.output)
		}
		m.noteLeasesForDisplay(now)
		m.traceRoleChange(out)

		for i := range m.output.Send {
			m.send(out, &m.output.Send[i])
		}
		for i := range m.output.Write {
			m.writeRecord(out, &m.output.Write[i])
		}
		for i := range m.output.Fates {
			m.onProposalOutcome(&m.output.Fates[i])
		}
		for i := range m.output.Reads {
			m.onLeadershipConfirmed(&m.output.Reads[i], now, out)
		}

		m.serveFetches(out)
		chosen := len(m.output.Chosen)
		m.executeChosen(out)
		m.continueRepair(out)
		m.snapshotIfDue(out)

		// Executing slots frees space in the replica's buffer, which may let it produce more
		// output. Stop only if this pass executed nothing.
		if !m.output.More && chosen == 0 {
			break
		}
	}

	m.answerReads(out)
	m.setTimers(now, out)
	m.reportViolation(out)
}

// reportViolation adds a note to the trace if this server has just violated an invariant.
func (m *multiPaxosServer) reportViolation(out *sim.Out) {
	if b := m.invariantChecker.TakeBreach(); b != nil {
		out.BreakInvariant(b.Invariant, b.Problem)
	}
}

// fetchAndCheckReplicaOutput fetches the replica's output, and checks the invariants on it before
// it is used.
func (m *multiPaxosServer) fetchAndCheckReplicaOutput() {
	m.output = m.replica.Drain()
	m.invariantChecker.Drained(m.diskIDs[m.self], m.replica, m.output)
}

// executeChosen executes the chosen slots in the replica's output. A slow server adds them to its
// backlog instead.
func (m *multiPaxosServer) executeChosen(out *sim.Out) {
	late := m.hasApplyDelay()
	for i := range m.output.Chosen {
		slot := m.output.First + paxos.Slot(i)
		e := &m.output.Chosen[i]
		v := m.entryValue(e)
		m.chosenEntries = append(m.chosenEntries, *e)
		if kept := &m.chosenEntries[len(m.chosenEntries)-1]; e.Kind == paxos.Value {
			kept.Data = m.entryData(v)
		} else {
			kept.Data = bytes.Clone(e.Data)
		}
		out.Chosen(int64(slot), v)
		if late {
			m.addToApplyBacklog(unappliedSlot{slot, v, e.Kind == paxos.Value}, out)
		} else if e.Kind == paxos.Value {
			m.commandExecutor.execute(out, v, int64(slot))
			m.replyIfClientWaits(v, out)
		}
	}
	if n := len(m.output.Chosen); n > 0 && !late {
		m.replica.Applied(m.output.First + paxos.Slot(n-1))
	}
}

// replyIfClientWaits answers the client of an executed command, if it asked this server.
func (m *multiPaxosServer) replyIfClientWaits(v sim.Value, out *sim.Out) {
	if at := slices.Index(m.unansweredCommands, v); at >= 0 {
		m.unansweredCommands = slices.Delete(m.unansweredCommands, at, at+1)
		m.reply(out, v)
	}
}

// onProposalOutcome handles the outcome of a command that this server proposed. If the proposal was
// lost, the command is proposed again.
func (m *multiPaxosServer) onProposalOutcome(f *paxos.Fate) {
	if f.Outcome != paxos.Lost {
		return
	}
	for _, v := range m.unansweredCommands {
		client, seq := m.runConfig.Command(v)
		if uint64(client)+1 == f.Client && uint64(seq) == f.Seq {
			m.unproposedCommands = append(m.unproposedCommands, v)
		}
	}
}

// serveFetches answers peers that need entries that are no longer in the replica's memory.
func (m *multiPaxosServer) serveFetches(out *sim.Out) {
	for i := range m.output.Supply {
		s := m.output.Supply[i]
		var answer paxos.Message
		// Send a snapshot if this server's log no longer contains the missing slots (B-33).
		if s.Snapshot || s.Span.Lo <= m.snapshotSlot {
			m.sendSnapshot(sim.Node(s.To), out)
			continue
		}
		if m.replica.Supplied(&s, m.chosenEntriesIn(s.Span), &answer) {
			m.invariantChecker.Sent(m.diskIDs[m.self], &answer)
			m.send(out, &answer)
		}
	}
}

// chosenEntriesIn returns the executed entries from slot span.Lo on, as many as fit in one message.
func (m *multiPaxosServer) chosenEntriesIn(span paxos.Span) []paxos.Entry {
	l := &m.genesisConfig.Limits
	all := m.chosenEntries[span.Lo-m.snapshotSlot-1:]
	all = all[:min(span.Len(), uint64(l.BatchEntries), uint64(len(all)))]
	bytes := 0
	for i := range all {
		bytes += len(all[i].Data)
		if bytes > l.BatchBytes {
			return all[:i]
		}
	}
	return all
}

// traceRoleChange records in the trace when this server starts a round, becomes the leader, steps
// down, or learns of a new configuration.
func (m *multiPaxosServer) traceRoleChange(out *sim.Out) {
	role := m.replica.Role()
	ballot := m.replica.Ballot()
	if role == paxos.Candidate && ballot != m.ballot {
		out.Round(m.ballotNumbering.toNumber(ballot))
	}
	if m.role == paxos.Leader && (role != paxos.Leader || ballot != m.ballot) {
		out.StepDown(m.ballotNumbering.toNumber(m.ballot))
	}
	if role == paxos.Leader && (m.role != paxos.Leader || ballot != m.ballot) {
		out.Lead(m.ballotNumbering.toNumber(ballot))
	}
	m.role = role
	m.ballot = ballot
	if g := m.replica.Era(); g.Era != m.tracedConfigNumber {
		m.tracedConfigNumber = g.Era
		names := m.nodeNames(g.Members.Voters())
		quorum := sim.NoNumber
		if m.acceptQuorum != 0 {
			quorum = int64(g.Members.Accept())
		}
		out.ConfigureQuorum(int64(g.From), int64(g.Era), m.runConfig.Log.Names.Of(names), quorum,
			witnessDiskNumber(&g.Members))
	}
}

// setTimers sets the timer for the replica's next Tick. The timer keeps the run from counting as
// finished only while this server has a pending command or membership change, or knows no leader.
func (m *multiPaxosServer) setTimers(now paxos.Time, out *sim.Out) {
	// The trace names the timer after its purpose: heartbeats on a leader, and the election timeout
	// on any other server.
	timer := uint8(timerElection)
	other := uint8(timerHeartbeat)
	if m.role == paxos.Leader {
		timer, other = other, timer
	}
	out.Stop(other)

	wakeAt := max(m.output.WakeAt, now)
	if w := m.leaderWatch; w != nil {
		wakeAt = min(wakeAt, w.nextCheckAt)
		w.timerDueAt = wakeAt
	}
	if wakeAt == paxos.Never {
		out.Stop(timer)
		return
	}

	after := sim.Micros((wakeAt - now + 999) / 1000)
	wait := sim.Range{Lo: after, Hi: after}
	if len(m.unansweredCommands) == 0 && m.replica.Leader() != paxos.NoNode &&
		m.pendingMemberChange.kind == 0 {
		out.SetIdle(timer, wait)
	} else {
		out.Set(timer, wait)
	}
}

// send sends msg as a simulator message. The body holds the encoded msg, and the other fields
// repeat parts of it for diagrams and for scenarios that select messages.
func (m *multiPaxosServer) send(out *sim.Out, msg *paxos.Message) {
	s := sim.NewMessage(simKindByPaxosKind[msg.Kind])
	s.N = m.ballotNumbering.toNumber(msg.Ballot)
	if msg.Span.Lo > 0 && msg.Kind != paxos.Prepare {
		s.Seq = int64(msg.Span.Lo)
	}

	switch msg.Kind {
	case paxos.Nack:
		s.Max = m.ballotNumbering.toNumber(msg.VBallot)
		out.Refuse(sim.Node(msg.Ballot.Node()), s.N, s.Max)
	case paxos.Voted:
		s.Seq = int64(msg.Span.Hi - 1) // the earlier slots were usually shared before
	case paxos.Promise:
		if len(msg.Entries) > 0 && msg.VBallot != paxos.Certain {
			s.NA = m.ballotNumbering.toNumber(msg.VBallot)
			s.VA = m.entryValue(&msg.Entries[0])
		}
	case paxos.Accept, paxos.Chosen, paxos.Accepted:
		if len(msg.Entries) == 1 {
			s.V = m.entryValue(&msg.Entries[0])
		}
	}

	m.encodeBuf = append(paxos.AppendMessage(m.encodeBuf[:0], msg), m.diskIDs[m.self][:]...)
	s.Body = m.encodeBuf
	out.Send(sim.Node(msg.To), s)
}

var simKindByPaxosKind = [...]uint8{
	paxos.Beat:     msgReplicaHeartbeat,
	paxos.Prepare:  msgReplicaPrepare,
	paxos.Promise:  msgReplicaPromise,
	paxos.Accept:   msgReplicaAccept,
	paxos.Accepted: msgReplicaAccepted,
	paxos.Nack:     msgReplicaNack,
	paxos.Chosen:   msgReplicaChosen,
	paxos.Fetch:    msgReplicaFetchEntries,
	paxos.Read:     msgReplicaConfirmLeader,
	paxos.ReadOK:   msgReplicaLeaderConfirmed,
	paxos.Voted:    msgReplicaVoted,
}

// entryValue returns the value of an entry: a command, or the no-op that fills a gap (B-26).
func (m *multiPaxosServer) entryValue(e *paxos.Entry) sim.Value {
	if e.Kind != paxos.Value {
		return m.runConfig.Log.Names.Of(sim.NoOp)
	}
	return m.runConfig.Log.Names.OfBytes(m.entryText(e))
}

// AppendState implements sim.Process.
func (m *multiPaxosServer) AppendState(dst []byte) []byte {
	dst = m.pendingMemberChange.encodeState(m.replica.AppendState(dst))
	dst = append(dst, m.snapshot.bytes...)
	if m.outputDrainScheduled {
		dst = append(dst, '+')
	}
	if m.leaderWatch != nil {
		dst = m.leaderWatch.encodeState(dst, m.runConfig.Log)
	}
	dst = m.encodePendingReads(m.commandExecutor.encodeState(dst))
	for _, v := range m.unansweredCommands {
		dst = append(append(dst, m.runConfig.Log.Names.Bytes(v)...), '?')
	}
	for _, v := range m.unproposedCommands {
		dst = append(append(dst, m.runConfig.Log.Names.Bytes(v)...), '!')
	}
	return dst
}
