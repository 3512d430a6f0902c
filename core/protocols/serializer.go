package protocols

import "github.com/synodlab/synod/core/sim"

// In serializer, one server decides the order. It receives the commands of all clients, forwards
// them one at a time to the other servers, and answers once all of them have acknowledged. The
// scheme is also known as master-slave or primary-copy replication.
//
// The protocol blocks if the serializer crashes, because no server takes over, and also if any
// other server crashes (scenario E-13).
//
// The protocol is Algorithm 1.9 in Wattenhofer's lecture notes (E-12). Line numbers in this file
// refer to that pseudocode.
var serializerProtocol = Protocol{
	Name:  "serializer",
	Title: "State replication with a serializer",
	Seeds: []string{"A-E3"},
	Kinds: []Kind{
		requestMsgKind,
		replyMsgKind,
		{Name: "forward", Words: Words{"forward"}, Fields: []string{"v", "seq"}},
		{Name: "ack", Words: Words{"ack"}, Fields: []string{"seq"}},
	},
	Rows:   []Row{commandHistoryDisplayRow, replyDisplayRow},
	Timers: []string{"retry"},
	Checks: append(commandExecutionCheckNames, "valid", "blocked"),
	Acts:   Executes,
	To:     "the first server, which is the serializer",
	Client: true,
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) == 0 {
			return nil, Error("serializer needs servers, of which the first is the serializer: servers s1 s2 s3")
		}
		return func(n sim.Node) sim.Process {
			if p.Roles[n]&sim.Server == 0 {
				c := newClient(p, servers[:1])
				c.sendsSequentially = true
				return &clientWithLastReplyRow{c, clientDisplayRowReply}
			}
			return &serializerServer{
				commandExecutor: newCommandExecutor(p, n),
				self:            n,
				servers:         servers,
			}
		}, nil
	},
}

const (
	msgSerializerForward uint8 = iota + msgReply + 1
	msgSerializerAck
)

// serializerServer is a server of the serializer protocol. Only the first server, the serializer,
// uses the queue. Nothing is stored on disk.
type serializerServer struct {
	*commandExecutor
	self               sim.Node
	servers            []sim.Node
	commandQueue       []sim.Value // the first command is being forwarded
	inFlightCommandSeq int64       // number of the command that is being forwarded
	serversYetToAck    []sim.Node  // servers that have not acknowledged that command
}

// Step implements sim.Process.
func (s *serializerServer) Step(in *sim.Input, out *sim.Out) string {
	return stepReactiveServer(in, out, s.deliver,
		"in this protocol the serializer only forwards commands, and the other servers execute them")
}

func (s *serializerServer) deliver(m *sim.Message, out *sim.Out) {
	switch {
	case m.Kind == msgSerializerForward && m.V != 0 && s.self != s.servers[0]:
		s.execute(out, m.V, sim.NoNumber)
		answer := sim.NewMessage(msgSerializerAck)
		answer.Seq = m.Seq
		out.Send(m.From, answer)
	case s.self != s.servers[0]:
	case m.Kind == msgRequest && m.V != 0:
		s.onRequest(m.V, out)
	case m.Kind == msgSerializerAck && m.Seq == s.inFlightCommandSeq && len(s.commandQueue) > 0:
		// The sequence number matches, so this is not a delayed acknowledgment of an earlier
		// command.
		s.serversYetToAck = withoutNode(s.serversYetToAck, m.From)
		if len(s.serversYetToAck) == 0 {
			s.completeCommand(out)
		}
	}
}

// onRequest queues a client's command (line 1 of the pseudocode).
func (s *serializerServer) onRequest(v sim.Value, out *sim.Out) {
	for i, waiting := range s.commandQueue {
		if waiting == v {
			// The serializer has no timer. It relies on the client's retries to recover from a lost
			// forward or acknowledgment (E-13).
			if i == 0 {
				s.forwardCommand(out)
			}
			return
		}
	}
	if s.hasExecuted(v) {
		// The first answer may have been lost.
		s.reply(out, v)
		return
	}
	s.commandQueue = append(s.commandQueue, v)
	if len(s.commandQueue) == 1 {
		s.executeAndForwardNextCommand(out)
	}
}

// executeAndForwardNextCommand executes the first command in the queue and forwards it to the other
// servers (line 2 of the pseudocode).
func (s *serializerServer) executeAndForwardNextCommand(out *sim.Out) {
	s.inFlightCommandSeq++
	s.serversYetToAck = withoutNode(s.servers, s.self)
	s.execute(out, s.commandQueue[0], sim.NoNumber)
	if len(s.serversYetToAck) == 0 {
		s.completeCommand(out)
		return
	}
	out.Note(sim.Waits, s.commandQueue[0])
	s.forwardCommand(out)
}

func (s *serializerServer) forwardCommand(out *sim.Out) {
	m := sim.NewMessage(msgSerializerForward)
	m.V = s.commandQueue[0]
	m.Seq = s.inFlightCommandSeq
	out.Broadcast(s.serversYetToAck, m)
}

// completeCommand runs when every server has executed the command. It answers the client and starts
// the next command (line 3 of the pseudocode).
func (s *serializerServer) completeCommand(out *sim.Out) {
	out.Note(sim.Settled, s.commandQueue[0])
	s.reply(out, s.commandQueue[0])
	s.commandQueue = s.commandQueue[1:]
	if len(s.commandQueue) > 0 {
		s.executeAndForwardNextCommand(out)
	}
}

// AppendState implements sim.Process.
func (s *serializerServer) AppendState(dst []byte) []byte {
	dst = appendUint64(append(s.encodeState(dst), '|'), uint64(s.inFlightCommandSeq))
	for _, n := range s.serversYetToAck {
		dst = append(dst, byte(n))
	}
	for _, v := range s.commandQueue {
		dst = append(append(append(dst, '|'), s.runConfig.Log.Names.Bytes(v)...), 0)
	}
	return dst
}

// Rows implements sim.Process.
func (s *serializerServer) Rows(cells []sim.Cell) {
	cells[serverDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[serverDisplayRowMachine:])
}
