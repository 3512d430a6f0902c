package protocols

import "github.com/synodlab/synod/core/sim"

// instanceServer is the server of Algorithm 1.13 for all instances. It writes a record for each
// promise, each stored command and each decision.
type instanceServer struct {
	*service
	others    []sim.Node
	instances []instanceState // by number, from 1
	executed  int64           // number of executed instances, without a gap
	fetchedTo int64           // it has asked the others for the instances below
	diskLost  bool            // its promises were on another disk: it only learns (B-11)
	bytes     []byte
}

// instanceState is what a server knows of one instance. T_max, T_store and C are the names of the
// document.
type instanceState struct {
	max     int64     // T_max
	stored  int64     // T_store, 0 if nothing is stored
	value   sim.Value // C
	decided sim.Value // 0: it does not know the decision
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
		// The answers were lost, or the others did not know either.
		s.fetchedTo = 0
		s.fetchMissing(out)
	default:
		return "servers in this protocol only answer clients; let a client propose"
	}
	return ""
}

// boot takes back what the disk holds, and executes it again.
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
			// The client need not finish a round whose outcome is known (E-35).
			s.sendDecision(m.From, m.Seq, out)
		case s.diskLost:
			// Its promises are gone with its disk: a vote now could undo an earlier one (B-11).
		case m.Kind == kindInstanceAsk:
			s.onAsk(d, m, out)
		default:
			s.onPropose(d, m, out)
		}
	case kindInstanceExecute:
		s.onExecute(d, m, out)
	case kindCatchUp:
		for i := m.Seq; i < m.Seq+maxTold && i <= int64(len(s.instances)); i++ {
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

// onAsk is lines 3 to 6 of Algorithm 1.13.
func (s *instanceServer) onAsk(d *instanceState, m *sim.Message, out *sim.Out) {
	if m.N <= d.max || m.N > maxNumber {
		out.Refuse(m.From, m.N, d.max)
		return
	}
	d.max = m.N
	s.writeRecord(m.Seq, d, out)
	answer := sim.NewMessage(kindInstanceOK)
	answer.N, answer.Seq = m.N, m.Seq
	if d.stored > 0 {
		answer.NA, answer.VA = d.stored, d.value
	}
	out.Promise(m.N, m.Seq)
	out.Send(m.From, answer)
}

// onPropose is lines 14 to 18.
func (s *instanceServer) onPropose(d *instanceState, m *sim.Message, out *sim.Out) {
	if m.N != d.max || m.N < 1 || m.V == 0 {
		out.Refuse(m.From, m.N, d.max)
		return
	}
	d.value, d.stored = m.V, m.N
	s.writeRecord(m.Seq, d, out)
	answer := sim.NewMessage(kindInstanceSuccess)
	answer.N, answer.Seq = m.N, m.Seq
	out.Accept(m.N, m.Seq, m.V)
	out.Send(m.From, answer)
}

// onExecute takes in the decision of an instance, and executes what can be executed now.
func (s *instanceServer) onExecute(d *instanceState, m *sim.Message, out *sim.Out) {
	if d.decided != 0 {
		// Its client repeats the decision until it is answered.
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

// executeDecided executes the decided commands in the order of their instances, up to the first
// gap. A restarted server executes them again, and does not answer again.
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

// sendDecision tells a node what instance i has decided (E-35).
func (s *instanceServer) sendDecision(to sim.Node, i int64, out *sim.Out) {
	m := sim.NewMessage(kindInstanceExecute)
	m.V, m.Seq = s.instances[i-1].decided, i
	out.Send(to, m)
}

// fetchMissing asks the other servers for decisions if this server lacks one below an instance that
// it has heard of. There must be one: nobody begins an instance before the last one is decided
// (E-40).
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
	s.fetchedTo = missing + maxTold
	m := sim.NewMessage(kindCatchUp)
	m.Seq = missing
	out.Broadcast(s.others, m)
	out.Set(timerAttempt, s.place.Timeout)
}

// writeRecord writes all that is known of instance i.
func (s *instanceServer) writeRecord(i int64, d *instanceState, out *sim.Out) {
	names := &s.place.Log.Names
	s.bytes = s.bytes[:0]
	for _, x := range [...]int64{i, d.max, d.stored} {
		s.bytes = appendUint64(s.bytes, uint64(x))
	}
	value := names.Bytes(d.value)
	s.bytes = append(append(s.bytes, byte(len(value)), byte(len(value)>>8)), value...)
	out.Write(sim.Stream, append(s.bytes, names.Bytes(d.decided)...))
}

// readRecord takes back what a record says.
func (s *instanceServer) readRecord(b []byte) {
	names := &s.place.Log.Names
	d := s.instance(int64(getUint64(b)))
	d.max, d.stored = int64(getUint64(b[8:])), int64(getUint64(b[16:]))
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
		dst = appendUint64(appendUint64(dst, uint64(d.max)), uint64(d.stored))
		dst = append(append(dst, names.Bytes(d.value)...), 0)
		dst = append(append(dst, names.Bytes(d.decided)...), 0)
	}
	return dst
}

// Rows implements sim.Process: the variables are those of the instance that is not decided yet.
func (s *instanceServer) Rows(cells []sim.Cell) {
	var d instanceState
	if s.executed < int64(len(s.instances)) {
		d = s.instances[s.executed]
	}
	cells[rowInstance] = sim.NumberCell(s.executed + 1)
	cells[rowInstanceMax] = sim.NumberCell(d.max)
	cells[rowInstanceStore] = sim.NumberCell(d.stored)
	cells[rowInstanceCommand] = sim.ValueCell(d.value)
	cells[rowInstanceState] = sim.HistoryCell(s.history)
	s.machine.fillRows(cells[rowInstanceMachine:])
}
