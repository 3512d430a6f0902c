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
func (s *perCommandAcceptor) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		s.boot(in.Disk, out)
	case sim.Durable, sim.Suspect, sim.Trust:
	case sim.Deliver:
		if m := in.Message; m.Seq >= 1 && m.Seq <= maxPaxosInstances {
			s.deliver(m, out)
		}
	case sim.Fired:
		// The answers to the catch-up request were lost, or no other server knew the decisions.
		s.firstUnrequestedInstance = 0
		s.fetchMissingDecisions(out)
	default:
		return "servers in this protocol only answer clients; let a client propose"
	}
	return ""
}

// boot restores the instances from disk and executes the decided commands again.
func (s *perCommandAcceptor) boot(d *sim.Disk, out *sim.Out) {
	s.diskLost = d.Wipes() > 0
	d.Records(func(_ sim.LSN, b []byte) bool {
		s.restoreInstance(b)
		return true
	})
	s.executeDecided(out, false)
}

func (s *perCommandAcceptor) deliver(m *sim.Message, out *sim.Out) {
	d := s.instanceState(m.Seq)
	switch m.Kind {
	case msgInstancePrepare, msgInstanceAccept:
		switch {
		case d.decidedValue != 0:
			// The instance is already decided, so send the decision instead of a vote (E-35).
			s.sendDecision(m.From, m.Seq, out)
		case s.diskLost:
			// This server's promises were lost with its disk, so a vote could break one of them
			// (B-11).
		case m.Kind == msgInstancePrepare:
			s.onPrepare(d, m, out)
		default:
			s.onAccept(d, m, out)
		}
	case msgInstanceChosen:
		s.onChosen(d, m, out)
	case msgCatchUp:
		for i := m.Seq; i < m.Seq+maxCatchUpDecisions && i <= int64(len(s.instances)); i++ {
			if s.instances[i-1].decidedValue != 0 {
				s.sendDecision(m.From, i, out)
			}
		}
	}
	s.fetchMissingDecisions(out)
}

// instanceState returns the state of instance i.
func (s *perCommandAcceptor) instanceState(i int64) *acceptorInstanceState {
	for int64(len(s.instances)) < i {
		s.instances = append(s.instances, acceptorInstanceState{})
	}
	return &s.instances[i-1]
}

// onPrepare promises a ticket (proposal number) if it is higher than all earlier ones. These are
// lines 3 to 6 of Wattenhofer's pseudocode for Paxos.
func (s *perCommandAcceptor) onPrepare(d *acceptorInstanceState, m *sim.Message, out *sim.Out) {
	if m.N <= d.promisedBallot || m.N > maxBallotNumber {
		out.Refuse(m.From, m.N, d.promisedBallot)
		return
	}
	d.promisedBallot = m.N
	s.persistInstance(m.Seq, d, out)
	answer := sim.NewMessage(msgInstancePromise)
	answer.N, answer.Seq = m.N, m.Seq
	if d.acceptedBallot > 0 {
		answer.NA, answer.VA = d.acceptedBallot, d.acceptedValue
	}
	out.Promise(m.N, m.Seq)
	out.Send(m.From, answer)
}

// onAccept stores a command if it carries the ticket (proposal number) that this server promised
// last. These are lines 14 to 18 of Wattenhofer's pseudocode for Paxos.
func (s *perCommandAcceptor) onAccept(d *acceptorInstanceState, m *sim.Message, out *sim.Out) {
	if m.N != d.promisedBallot || m.N < 1 || m.V == 0 {
		out.Refuse(m.From, m.N, d.promisedBallot)
		return
	}
	d.acceptedValue, d.acceptedBallot = m.V, m.N
	s.persistInstance(m.Seq, d, out)
	answer := sim.NewMessage(msgInstanceAccepted)
	answer.N, answer.Seq = m.N, m.Seq
	out.Accept(m.N, m.Seq, m.V)
	out.Send(m.From, answer)
}

// onChosen records the decision of an instance, and executes all commands that this unblocks.
func (s *perCommandAcceptor) onChosen(d *acceptorInstanceState, m *sim.Message, out *sim.Out) {
	if d.decidedValue != 0 {
		// The command's client resends the decision until it gets a reply.
		client, _ := s.runConfig.Command(d.decidedValue)
		if client == m.From && m.Seq <= s.executedCount {
			s.reply(out, d.decidedValue)
		}
		return
	}
	if m.V == 0 {
		return
	}
	d.decidedValue = m.V
	s.persistInstance(m.Seq, d, out)
	out.Chosen(m.Seq, m.V)
	s.executeDecided(out, true)
}

// executeDecided executes the decided commands in instance order, up to the first gap. It replies
// to their clients only if answers is true. A restarting server passes false.
func (s *perCommandAcceptor) executeDecided(out *sim.Out, answers bool) {
	for s.executedCount < int64(len(s.instances)) &&
		s.instances[s.executedCount].decidedValue != 0 {
		v := s.instances[s.executedCount].decidedValue
		s.executedCount++
		s.execute(out, v, s.executedCount)
		if answers {
			s.reply(out, v)
		}
	}
}

// sendDecision sends the decision of instance i to a node (E-35).
func (s *perCommandAcceptor) sendDecision(to sim.Node, i int64, out *sim.Out) {
	m := sim.NewMessage(msgInstanceChosen)
	m.V, m.Seq = s.instances[i-1].decidedValue, i
	out.Send(to, m)
}

// fetchMissingDecisions asks the other servers for the decisions that this server has missed. No
// client starts an instance before the previous one is decided. So if this server has heard of an
// instance, all earlier ones must be decided (E-40).
func (s *perCommandAcceptor) fetchMissingDecisions(out *sim.Out) {
	missing := s.executedCount + 1
	if missing >= int64(len(s.instances)) {
		s.firstUnrequestedInstance = 0
		out.Stop(timerInstanceRetry)
		return
	}
	if missing < s.firstUnrequestedInstance {
		return
	}
	s.firstUnrequestedInstance = missing + maxCatchUpDecisions
	m := sim.NewMessage(msgCatchUp)
	m.Seq = missing
	out.Broadcast(s.peers, m)
	out.Set(timerInstanceRetry, s.runConfig.Timeout)
}

// persistInstance writes the complete state of instance i to disk.
func (s *perCommandAcceptor) persistInstance(i int64, d *acceptorInstanceState, out *sim.Out) {
	names := &s.runConfig.Log.Names
	s.encodeBuf = s.encodeBuf[:0]
	for _, x := range [...]int64{i, d.promisedBallot, d.acceptedBallot} {
		s.encodeBuf = appendUint64(s.encodeBuf, uint64(x))
	}
	value := names.Bytes(d.acceptedValue)
	s.encodeBuf = append(append(s.encodeBuf, byte(len(value)), byte(len(value)>>8)), value...)
	out.Write(sim.Stream, append(s.encodeBuf, names.Bytes(d.decidedValue)...))
}

// restoreInstance restores the state of an instance from a disk record.
func (s *perCommandAcceptor) restoreInstance(b []byte) {
	names := &s.runConfig.Log.Names
	d := s.instanceState(int64(getUint64(b)))
	d.promisedBallot, d.acceptedBallot = int64(getUint64(b[8:])), int64(getUint64(b[16:]))
	value := b[26:]
	n := int(b[24]) | int(b[25])<<8
	d.acceptedValue, d.decidedValue = names.OfBytes(value[:n]), names.OfBytes(value[n:])
}

// AppendState implements sim.Process.
func (s *perCommandAcceptor) AppendState(dst []byte) []byte {
	names := &s.runConfig.Log.Names
	dst = appendUint64(append(s.encodeState(dst), '|'), uint64(s.firstUnrequestedInstance))
	if s.diskLost {
		dst = append(dst, '!')
	}
	for i := range s.instances {
		d := &s.instances[i]
		dst = appendUint64(appendUint64(dst, uint64(d.promisedBallot)), uint64(d.acceptedBallot))
		dst = append(append(dst, names.Bytes(d.acceptedValue)...), 0)
		dst = append(append(dst, names.Bytes(d.decidedValue)...), 0)
	}
	return dst
}

// Rows implements sim.Process. It shows the variables of the first instance that has not been
// executed.
func (s *perCommandAcceptor) Rows(cells []sim.Cell) {
	var d acceptorInstanceState
	if s.executedCount < int64(len(s.instances)) {
		d = s.instances[s.executedCount]
	}
	cells[instanceDisplayRowNumber] = sim.NumberCell(s.executedCount + 1)
	cells[instanceDisplayRowPromised] = sim.NumberCell(d.promisedBallot)
	cells[instanceDisplayRowAccepted] = sim.NumberCell(d.acceptedBallot)
	cells[instanceDisplayRowCommand] = sim.ValueCell(d.acceptedValue)
	cells[instanceDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[instanceDisplayRowMachine:])
}
