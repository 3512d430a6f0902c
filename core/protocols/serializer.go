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
	Kinds: []Kind{requestKind, replyKind,
		{Name: "forward", Words: Words{"forward"}, Fields: []string{"v", "seq"}},
		{Name: "ack", Words: Words{"ack"}, Fields: []string{"seq"}}},
	Rows:   []Row{rowState, rowAnswer},
	Timers: []string{"retry"},
	Checks: append(orderChecks, "valid", "blocked"),
	Acts:   Executes,
	To:     "the first server, which is the serializer",
	Client: true,
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) == 0 {
			return nil, Error("serializer needs servers, of which the first is the serializer: " +
				"servers s1 s2 s3")
		}
		return func(n sim.Node) sim.Process {
			if p.Roles[n]&sim.Server == 0 {
				c := newClient(p, servers[:1])
				c.oneAtATime = true
				return &tableClient{c, rowClientAnswer}
			}
			return &serialServer{service: newService(p, n), self: n, servers: servers}
		}, nil
	},
}

const (
	kindSerialForward uint8 = iota + kindReply + 1
	kindSerialAck
)

// serialServer is a server of the serializer protocol. Only the first server, the serializer, uses
// the queue. Nothing is stored on disk.
type serialServer struct {
	*service
	self           sim.Node
	servers        []sim.Node
	queue          []sim.Value // the first command is being forwarded
	seq            int64       // number of the command that is being forwarded
	unacknowledged []sim.Node  // servers that have not acknowledged that command
}

// Step implements sim.Process.
func (s *serialServer) Step(in *sim.Input, out *sim.Out) string {
	return stepOnMessages(in, out, s.deliver,
		"in this protocol the serializer only forwards commands, and the other servers execute "+
			"them")
}

func (s *serialServer) deliver(m *sim.Message, out *sim.Out) {
	switch {
	case m.Kind == kindSerialForward && m.V != 0 && s.self != s.servers[0]:
		s.execute(out, m.V, sim.NoNumber)
		answer := sim.NewMessage(kindSerialAck)
		answer.Seq = m.Seq
		out.Send(m.From, answer)
	case s.self != s.servers[0]:
	case m.Kind == kindRequest && m.V != 0:
		s.onRequest(m.V, out)
	case m.Kind == kindSerialAck && m.Seq == s.seq && len(s.queue) > 0:
		// The sequence number matches, so this is not a delayed acknowledgment of an earlier
		// command.
		if s.unacknowledged = withoutNode(s.unacknowledged, m.From); len(s.unacknowledged) == 0 {
			s.finish(out)
		}
	}
}

// onRequest queues a client's command (line 1 of the pseudocode).
func (s *serialServer) onRequest(v sim.Value, out *sim.Out) {
	for i, waiting := range s.queue {
		if waiting == v {
			// The serializer has no timer. It relies on the client's retries to recover from a lost
			// forward or acknowledgment (E-13).
			if i == 0 {
				s.forward(out)
			}
			return
		}
	}
	if s.hasExecuted(v) {
		// The first answer may have been lost.
		s.reply(out, v)
		return
	}
	s.queue = append(s.queue, v)
	if len(s.queue) == 1 {
		s.forwardNext(out)
	}
}

// forwardNext executes the first command in the queue and forwards it to the other servers (line 2
// of the pseudocode).
func (s *serialServer) forwardNext(out *sim.Out) {
	s.seq++
	s.unacknowledged = withoutNode(s.servers, s.self)
	s.execute(out, s.queue[0], sim.NoNumber)
	if len(s.unacknowledged) == 0 {
		s.finish(out)
		return
	}
	out.Note(sim.Waits, s.queue[0])
	s.forward(out)
}

func (s *serialServer) forward(out *sim.Out) {
	m := sim.NewMessage(kindSerialForward)
	m.V, m.Seq = s.queue[0], s.seq
	out.Broadcast(s.unacknowledged, m)
}

// finish runs when every server has executed the command. It answers the client and starts the next
// command (line 3 of the pseudocode).
func (s *serialServer) finish(out *sim.Out) {
	out.Note(sim.Settled, s.queue[0])
	s.reply(out, s.queue[0])
	s.queue = s.queue[1:]
	if len(s.queue) > 0 {
		s.forwardNext(out)
	}
}

// AppendState implements sim.Process.
func (s *serialServer) AppendState(dst []byte) []byte {
	dst = appendUint64(append(s.appendState(dst), '|'), uint64(s.seq))
	for _, n := range s.unacknowledged {
		dst = append(dst, byte(n))
	}
	for _, v := range s.queue {
		dst = append(append(append(dst, '|'), s.place.Log.Names.Bytes(v)...), 0)
	}
	return dst
}

// Rows implements sim.Process.
func (s *serialServer) Rows(cells []sim.Cell) {
	cells[rowServerState] = sim.HistoryCell(s.history)
	s.machine.fillRows(cells[rowMachine:])
}
