package protocols

import "github.com/synodlab/synod/core/sim"

// instanceServer is a server that acts as the Paxos acceptor for all instances. It writes a disk
// record for each promise, each stored command and each decision.
type instanceServer struct {
	*service
	others    []sim.Node
	instances []instanceState // by number, from 1
	executed  int64           // number of instances executed, all in order
	fetchedTo int64           // instances below this one have been requested from the others
	diskLost  bool            // its promises were lost with its disk, so it only learns (B-11)
	buffer    []byte
}

// instanceState is a server's acceptor state for one Paxos instance. Wattenhofer's lecture notes
// call the first three fields T_max, T_store and C.
type instanceState struct {
	maxTicket    int64     // highest ticket (proposal number) promised
	storedTicket int64     // ticket under which value was stored; 0 if nothing is stored
	value        sim.Value // the stored command
	decided      sim.Value // 0 if the decision is unknown
}

// Step implements sim.Process.
func (s *instanceServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		s.boot(in.Disk, out)
	case sim.Durable, sim.Suspect, sim.Trust:
	case sim.Deliver:
		if m := in.Message; m.Seq >= 1 && m.Seq <= maxInstances {
			s.deliver(m, out)
		}
	case sim.Fired:
		// The answers to the catch-up request were lost, or no other server knew the decisions.
		s.fetchedTo = 0
		s.fetchMissing(out)
	default:
		return "servers in this protocol only answer clients; let a client propose"
	}
	return ""
}

// boot restores the instances from disk and executes the decided commands again.
func (s *instanceServer) boot(d *sim.Disk, out *sim.Out) {
	s.diskLost = d.Wipes() > 0
	d.Records(func(_ sim.LSN, b []byte) bool {
		s.readRecord(b)
		return true
	})
	s.executeDecided(out, false)
}

func (s *instanceServer) deliver(m *sim.Message, out *sim.Out) {
	d := s.instance(m.Seq)
	switch m.Kind {
	case kindInstanceAsk, kindInstancePropose:
		switch {
		case d.decided != 0:
			// The instance is already decided, so send the decision instead of a vote (E-35).
			s.sendDecision(m.From, m.Seq, out)
		case s.diskLost:
			// This server's promises were lost with its disk, so a vote could break one of them
			// (B-11).
		case m.Kind == kindInstanceAsk:
			s.onAsk(d, m, out)
		default:
			s.onPropose(d, m, out)
		}
	case kindInstanceExecute:
		s.onExecute(d, m, out)
	case kindCatchUp:
		for i := m.Seq; i < m.Seq+maxCatchUpDecisions && i <= int64(len(s.instances)); i++ {
			if s.instances[i-1].decided != 0 {
				s.sendDecision(m.From, i, out)
			}
		}
	}
	s.fetchMissing(out)
}

// instance returns the state of instance i.
func (s *instanceServer) instance(i int64) *instanceState {
	for int64(len(s.instances)) < i {
		s.instances = append(s.instances, instanceState{})
	}
	return &s.instances[i-1]
}

// onAsk promises a ticket (proposal number) if it is higher than all earlier ones. These are lines
// 3 to 6 of Wattenhofer's pseudocode for Paxos.
func (s *instanceServer) onAsk(d *instanceState, m *sim.Message, out *sim.Out) {
	if m.N <= d.maxTicket || m.N > maxNumber {
		out.Refuse(m.From, m.N, d.maxTicket)
		return
	}
	d.maxTicket = m.N
	s.writeRecord(m.Seq, d, out)
	answer := sim.NewMessage(kindInstanceOK)
	answer.N, answer.Seq = m.N, m.Seq
	if d.storedTicket > 0 {
		answer.NA, answer.VA = d.storedTicket, d.value
	}
	out.Promise(m.N, m.Seq)
	out.Send(m.From, answer)
}

// onPropose stores a command if it carries the ticket (proposal number) that this server promised
// last. These are lines 14 to 18 of Wattenhofer's pseudocode for Paxos.
func (s *instanceServer) onPropose(d *instanceState, m *sim.Message, out *sim.Out) {
	if m.N != d.maxTicket || m.N < 1 || m.V == 0 {
		out.Refuse(m.From, m.N, d.maxTicket)
		return
	}
	d.value, d.storedTicket = m.V, m.N
	s.writeRecord(m.Seq, d, out)
	answer := sim.NewMessage(kindInstanceSuccess)
	answer.N, answer.Seq = m.N, m.Seq
	out.Accept(m.N, m.Seq, m.V)
	out.Send(m.From, answer)
}

// onExecute records the decision of an instance, and executes all commands that this unblocks.
func (s *instanceServer) onExecute(d *instanceState, m *sim.Message, out *sim.Out) {
	if d.decided != 0 {
		// The command's client resends the decision until it gets a reply.
		if client, _ := s.place.Command(d.decided); client == m.From && m.Seq <= s.executed {
			s.reply(out, d.decided)
		}
		return
	}
	if m.V == 0 {
		return
	}
	d.decided = m.V
	s.writeRecord(m.Seq, d, out)
	out.Chosen(m.Seq, m.V)
	s.executeDecided(out, true)
}

// executeDecided executes the decided commands in instance order, up to the first gap. It replies
// to their clients only if answers is true. A restarting server passes false.
func (s *instanceServer) executeDecided(out *sim.Out, answers bool) {
	for s.executed < int64(len(s.instances)) && s.instances[s.executed].decided != 0 {
		v := s.instances[s.executed].decided
		s.executed++
		s.execute(out, v, s.executed)
		if answers {
			s.reply(out, v)
		}
	}
}

// sendDecision sends the decision of instance i to a node (E-35).
func (s *instanceServer) sendDecision(to sim.Node, i int64, out *sim.Out) {
	m := sim.NewMessage(kindInstanceExecute)
	m.V, m.Seq = s.instances[i-1].decided, i
	out.Send(to, m)
}

// fetchMissing asks the other servers for the decisions that this server has missed. No client
// starts an instance before the previous one is decided. So if this server has heard of an
// instance, all earlier ones must be decided (E-40).
func (s *instanceServer) fetchMissing(out *sim.Out) {
	missing := s.executed + 1
	if missing >= int64(len(s.instances)) {
		s.fetchedTo = 0
		out.Stop(timerAttempt)
		return
	}
	if missing < s.fetchedTo {
		return
	}
	s.fetchedTo = missing + maxCatchUpDecisions
	m := sim.NewMessage(kindCatchUp)
	m.Seq = missing
	out.Broadcast(s.others, m)
	out.Set(timerAttempt, s.place.Timeout)
}

// writeRecord writes the complete state of instance i to disk.
func (s *instanceServer) writeRecord(i int64, d *instanceState, out *sim.Out) {
	names := &s.place.Log.Names
	s.buffer = s.buffer[:0]
	for _, x := range [...]int64{i, d.maxTicket, d.storedTicket} {
		s.buffer = appendUint64(s.buffer, uint64(x))
	}
	value := names.Bytes(d.value)
	s.buffer = append(append(s.buffer, byte(len(value)), byte(len(value)>>8)), value...)
	out.Write(sim.Stream, append(s.buffer, names.Bytes(d.decided)...))
}

// readRecord restores the state of an instance from a disk record.
func (s *instanceServer) readRecord(b []byte) {
	names := &s.place.Log.Names
	d := s.instance(int64(getUint64(b)))
	d.maxTicket, d.storedTicket = int64(getUint64(b[8:])), int64(getUint64(b[16:]))
	value := b[26:]
	n := int(b[24]) | int(b[25])<<8
	d.value, d.decided = names.OfBytes(value[:n]), names.OfBytes(value[n:])
}

// AppendState implements sim.Process.
func (s *instanceServer) AppendState(dst []byte) []byte {
	names := &s.place.Log.Names
	dst = appendUint64(append(s.appendState(dst), '|'), uint64(s.fetchedTo))
	if s.diskLost {
		dst = append(dst, '!')
	}
	for i := range s.instances {
		d := &s.instances[i]
		dst = appendUint64(appendUint64(dst, uint64(d.maxTicket)), uint64(d.storedTicket))
		dst = append(append(dst, names.Bytes(d.value)...), 0)
		dst = append(append(dst, names.Bytes(d.decided)...), 0)
	}
	return dst
}

// Rows implements sim.Process. It shows the variables of the first instance that has not been
// executed.
func (s *instanceServer) Rows(cells []sim.Cell) {
	var d instanceState
	if s.executed < int64(len(s.instances)) {
		d = s.instances[s.executed]
	}
	cells[rowInstance] = sim.NumberCell(s.executed + 1)
	cells[rowInstanceMax] = sim.NumberCell(d.maxTicket)
	cells[rowInstanceStore] = sim.NumberCell(d.storedTicket)
	cells[rowInstanceCommand] = sim.ValueCell(d.value)
	cells[rowInstanceState] = sim.HistoryCell(s.history)
	s.machine.fillRows(cells[rowInstanceMachine:])
}
