package protocols

import "github.com/synodlab/synod/core/sim"

// perCommandAcceptor is a server that acts as the Paxos acceptor for all instances. It writes a
// disk record for each promise, each stored command and each decision.
type perCommandAcceptor struct {
	*commandExecutor
	peers                    []sim.Node
	instances                []acceptorInstanceState // by number, from 1
	executedCount            int64                   // number of instances executed, all in order
	firstUnrequestedInstance int64                   // lower ones were requested from peers
	diskLost                 bool                    // promises are lost, so it only learns (B-11)
	encodeBuf                []byte
}

// acceptorInstanceState is a server's acceptor state for one Paxos instance. Wattenhofer's lecture
// notes call the first three fields T_max, T_store and C.
type acceptorInstanceState struct {
	promisedBallot int64     // highest ticket (proposal number) promised
	acceptedBallot int64     // ticket under which value was stored; 0 if nothing is stored
	acceptedValue  sim.Value // the stored command
	decidedValue   sim.Value // 0 if the decision is unknown
}

// Step implements sim.Process.
func (a *perCommandAcceptor) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		a.boot(in.Disk, out)
	case sim.Durable, sim.Suspect, sim.Trust:
	case sim.Deliver:
		if m := in.Message; m.Seq >= 1 && m.Seq <= maxPaxosInstances {
			a.deliver(m, out)
		}
	case sim.Fired:
		// The answers to the catch-up request were lost, or no other server knew the decisions.
		a.firstUnrequestedInstance = 0
		a.fetchMissingDecisions(out)
	default:
		return "servers in this protocol only answer clients; let a client propose"
	}
	return ""
}

// boot restores the instances from disk and executes the decided commands again.
func (a *perCommandAcceptor) boot(d *sim.Disk, out *sim.Out) {
	a.diskLost = d.Wipes() > 0
	d.Records(func(_ sim.LSN, b []byte) bool {
		a.restoreInstance(b)
		return true
	})
	a.executeDecided(out, false)
}

func (a *perCommandAcceptor) deliver(m *sim.Message, out *sim.Out) {
	d := a.instanceState(m.Seq)
	switch m.Kind {
	case msgInstancePrepare, msgInstanceAccept:
		switch {
		case d.decidedValue != 0:
			// The instance is already decided, so send the decision instead of a vote (E-35).
			a.sendDecision(m.From, m.Seq, out)
		case a.diskLost:
			// This server's promises were lost with its disk, so a vote could break one of them
			// (B-11).
		case m.Kind == msgInstancePrepare:
			a.onPrepare(d, m, out)
		default:
			a.onAccept(d, m, out)
		}
	case msgInstanceChosen:
		a.onChosen(d, m, out)
	case msgCatchUp:
		for i := m.Seq; i < m.Seq+maxCatchUpDecisions && i <= int64(len(a.instances)); i++ {
			if a.instances[i-1].decidedValue != 0 {
				a.sendDecision(m.From, i, out)
			}
		}
	}

	a.fetchMissingDecisions(out)
}

// instanceState returns the state of instance i.
func (a *perCommandAcceptor) instanceState(i int64) *acceptorInstanceState {
	for int64(len(a.instances)) < i {
		a.instances = append(a.instances, acceptorInstanceState{})
	}
	return &a.instances[i-1]
}

// onPrepare promises a ticket (proposal number) if it is higher than all earlier ones. These are
// lines 3 to 6 of Wattenhofer's pseudocode for Paxos.
func (a *perCommandAcceptor) onPrepare(d *acceptorInstanceState, m *sim.Message, out *sim.Out) {
	if m.N <= d.promisedBallot || m.N > maxBallotNumber {
		out.Refuse(m.From, m.N, d.promisedBallot)
		return
	}
	d.promisedBallot = m.N
	a.persistInstance(m.Seq, d, out)
	answer := sim.NewMessage(msgInstancePromise)
	answer.N = m.N
	answer.Seq = m.Seq
	if d.acceptedBallot > 0 {
		answer.NA = d.acceptedBallot
		answer.VA = d.acceptedValue
	}
	out.Promise(m.N, m.Seq)
	out.Send(m.From, answer)
}

// onAccept stores a command if it carries the ticket (proposal number) that this server promised
// last. These are lines 14 to 18 of Wattenhofer's pseudocode for Paxos.
func (a *perCommandAcceptor) onAccept(d *acceptorInstanceState, m *sim.Message, out *sim.Out) {
	if m.N != d.promisedBallot || m.N < 1 || m.V == 0 {
		out.Refuse(m.From, m.N, d.promisedBallot)
		return
	}
	d.acceptedValue = m.V
	d.acceptedBallot = m.N
	a.persistInstance(m.Seq, d, out)
	answer := sim.NewMessage(msgInstanceAccepted)
	answer.N = m.N
	answer.Seq = m.Seq
	out.Accept(m.N, m.Seq, m.V)
	out.Send(m.From, answer)
}

// onChosen records the decision of an instance, and executes all commands that this unblocks.
func (a *perCommandAcceptor) onChosen(d *acceptorInstanceState, m *sim.Message, out *sim.Out) {
	if d.decidedValue != 0 {
		// The command's client resends the decision until it gets a reply.
		client, _ := a.runConfig.Command(d.decidedValue)
		if client == m.From && m.Seq <= a.executedCount {
			a.reply(out, d.decidedValue)
		}
		return
	}
	if m.V == 0 {
		return
	}
	d.decidedValue = m.V
	a.persistInstance(m.Seq, d, out)
	out.Chosen(m.Seq, m.V)
	a.executeDecided(out, true)
}

// executeDecided executes the decided commands in instance order, up to the first gap. It replies
// to their clients only if answers is true. A restarting server passes false.
func (a *perCommandAcceptor) executeDecided(out *sim.Out, answers bool) {
	for a.executedCount < int64(len(a.instances)) &&
		a.instances[a.executedCount].decidedValue != 0 {
		v := a.instances[a.executedCount].decidedValue
		a.executedCount++
		a.execute(out, v, a.executedCount)
		if answers {
			a.reply(out, v)
		}
	}
}

// sendDecision sends the decision of instance i to a node (E-35).
func (a *perCommandAcceptor) sendDecision(to sim.Node, i int64, out *sim.Out) {
	m := sim.NewMessage(msgInstanceChosen)
	m.V = a.instances[i-1].decidedValue
	m.Seq = i
	out.Send(to, m)
}

// fetchMissingDecisions asks the other servers for the decisions that this server has missed. No
// client starts an instance before the previous one is decided. So if this server has heard of an
// instance, all earlier ones must be decided (E-40).
func (a *perCommandAcceptor) fetchMissingDecisions(out *sim.Out) {
	missing := a.executedCount + 1
	if missing >= int64(len(a.instances)) {
		a.firstUnrequestedInstance = 0
		out.Stop(timerInstanceRetry)
		return
	}
	if missing < a.firstUnrequestedInstance {
		return
	}
	a.firstUnrequestedInstance = missing + maxCatchUpDecisions
	m := sim.NewMessage(msgCatchUp)
	m.Seq = missing
	out.Broadcast(a.peers, m)
	out.Set(timerInstanceRetry, a.runConfig.Timeout)
}

// persistInstance writes the complete state of instance i to disk.
func (a *perCommandAcceptor) persistInstance(i int64, d *acceptorInstanceState, out *sim.Out) {
	names := &a.runConfig.Log.Names
	a.encodeBuf = a.encodeBuf[:0]
	for _, x := range [...]int64{i, d.promisedBallot, d.acceptedBallot} {
		a.encodeBuf = appendUint64(a.encodeBuf, uint64(x))
	}
	value := names.Bytes(d.acceptedValue)
	a.encodeBuf = append(append(a.encodeBuf, byte(len(value)), byte(len(value)>>8)), value...)
	out.Write(sim.Stream, append(a.encodeBuf, names.Bytes(d.decidedValue)...))
}

// restoreInstance restores the state of an instance from a disk record.
func (a *perCommandAcceptor) restoreInstance(b []byte) {
	names := &a.runConfig.Log.Names
	d := a.instanceState(int64(getUint64(b)))
	d.promisedBallot = int64(getUint64(b[8:]))
	d.acceptedBallot = int64(getUint64(b[16:]))
	value := b[26:]
	n := int(b[24]) | int(b[25])<<8
	d.acceptedValue = names.OfBytes(value[:n])
	d.decidedValue = names.OfBytes(value[n:])
}

// AppendState implements sim.Process.
func (a *perCommandAcceptor) AppendState(dst []byte) []byte {
	names := &a.runConfig.Log.Names
	dst = appendUint64(append(a.encodeState(dst), '|'), uint64(a.firstUnrequestedInstance))
	if a.diskLost {
		dst = append(dst, '!')
	}
	for i := range a.instances {
		d := &a.instances[i]
		dst = appendUint64(appendUint64(dst, uint64(d.promisedBallot)), uint64(d.acceptedBallot))
		dst = append(append(dst, names.Bytes(d.acceptedValue)...), 0)
		dst = append(append(dst, names.Bytes(d.decidedValue)...), 0)
	}
	return dst
}

// Rows implements sim.Process. It shows the variables of the first instance that has not been
// executed.
func (a *perCommandAcceptor) Rows(cells []sim.Cell) {
	var d acceptorInstanceState
	if a.executedCount < int64(len(a.instances)) {
		d = a.instances[a.executedCount]
	}
	cells[instanceDisplayRowNumber] = sim.NumberCell(a.executedCount + 1)
	cells[instanceDisplayRowPromised] = sim.NumberCell(d.promisedBallot)
	cells[instanceDisplayRowAccepted] = sim.NumberCell(d.acceptedBallot)
	cells[instanceDisplayRowCommand] = sim.ValueCell(d.acceptedValue)
	cells[instanceDisplayRowHistory] = sim.HistoryCell(a.history)
	a.machine.fillDisplayRows(cells[instanceDisplayRowMachine:])
}
