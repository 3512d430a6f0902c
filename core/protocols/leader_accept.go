package protocols

import "github.com/synodlab/synod/core/sim"

// In leaderAcceptProtocol, the first server is the leader. It executes requests in arrival order
// and sends each one in an accept message to the other servers, which execute it too.
//
// The protocol fails when accepts are reordered (scenario M-07). Sequence numbers restore the order
// if an early accept is discarded or buffered. Neither helps after an accept is lost (M-11); only
// retransmission does (M-10). The leader retransmits forever, because accepts are not acknowledged.
//
// The protocol comes from Meling's slides on Paxos (M-06 to M-11).
var leaderAcceptProtocol = Protocol{
	Name:  "leader-accept",
	Title: "A leader orders the requests",
	Seeds: []string{"A-M3", "A-M4"},
	Options: []Option{
		{
			Name:   "order",
			Values: []string{"none", "discard", "buffer"},
			Doc:    "whether accepts carry a sequence number and, if so, whether a server discards (M-08) or buffers (M-09) one that arrives early",
		},
		{
			Name:   "retransmit",
			Values: []string{"never", "TIME"},
			Doc:    "the interval at which the leader resends all its accepts, forever (M-10)",
		},
	},
	Kinds:  []Kind{requestMsgKind, replyMsgKind, ballotlessAcceptMsgKind},
	Rows:   []Row{leaderDisplayRow, logDisplayRow, commandHistoryDisplayRow, replyDisplayRow},
	Timers: []string{"retry", "retransmit"},
	Checks: commandExecutionCheckNames,
	Acts:   Executes | Leads,
	To:     "the first server",
	Client: true,
	Open: func(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) < 2 {
			return nil, Error("leader-accept needs at least two servers: servers S1 S2")
		}
		again := parseDelay(o.Word("retransmit"))
		return func(n sim.Node) sim.Process {
			if p.Roles[n]&sim.Server == 0 {
				return &clientWithLastReplyRow{newClient(p, servers[:1]), leaderDisplayRowReply}
			}
			return &fixedLeaderServer{
				commandExecutor:  newCommandExecutor(p, n),
				self:             n,
				servers:          servers,
				outOfOrderPolicy: o.Word("order"),
				retransmitAfter:  again,
			}
		}, nil
	},
}

// The message kinds of leader-accept, retrans-accept, wait-for-learn and leader-ids.
const (
	msgLeaderAccept uint8 = iota + msgReply + 1
	msgFollowerAck
	msgLeadershipClaim
)

const timerRetransmit = timerClientRetry + 1

// The rows of the state table for leader-accept, retrans-accept, wait-for-learn and leader-ids.
const (
	leaderDisplayRowLeader = iota
	leaderDisplayRowLog
	leaderDisplayRowHistory
	leaderDisplayRowReply
	leaderDisplayRowMachine
)

// fixedLeaderServer is a server of leader-accept: either the leader or a follower.
type fixedLeaderServer struct {
	*commandExecutor
	self             sim.Node
	servers          []sim.Node
	outOfOrderPolicy string
	retransmitAfter  delayOption
	log              []sim.Value // by sequence number, from 1; 0 if the accept has not arrived
	executedCount    int         // length of the part of log that is executed
}

// Step implements sim.Process.
func (s *fixedLeaderServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		if s.isLeader() {
			out.Lead(sim.NoNumber)
		}
	case sim.Durable, sim.Suspect, sim.Trust:
	case sim.Deliver:
		s.deliver(in.Message, out)
	case sim.Fired:
		for i := range s.log {
			s.sendAccept(int64(i+1), out)
		}
		out.Set(timerRetransmit, s.retransmitAfter.timeRange)
	default:
		return "the first server is always the leader in this protocol"
	}
	return ""
}

func (s *fixedLeaderServer) isLeader() bool { return s.self == s.servers[0] }

func (s *fixedLeaderServer) deliver(m *sim.Message, out *sim.Out) {
	switch {
	case m.Kind == msgRequest && s.hasExecuted(m.V):
		// The answer was lost, and the client asks again.
		s.reply(out, m.V)
	case m.Kind == msgRequest && s.isLeader():
		s.log = append(s.log, m.V)
		s.executeNext(out)
		s.sendAccept(int64(len(s.log)), out)
		if s.retransmitAfter.enabled && len(s.log) == 1 {
			out.Set(timerRetransmit, s.retransmitAfter.timeRange)
		}
	case m.Kind == msgLeaderAccept && !s.isLeader() && m.V != 0:
		s.onAccept(m, out)
	}
}

// sendAccept sends the command with sequence number seq to the other servers.
func (s *fixedLeaderServer) sendAccept(seq int64, out *sim.Out) {
	m := sim.NewMessage(msgLeaderAccept)
	m.V = s.log[seq-1]
	if s.outOfOrderPolicy != "none" {
		m.Seq = seq
	}
	for _, to := range s.servers {
		if to != s.self {
			out.Send(to, m)
		}
	}
}

// onAccept handles a command from the leader.
func (s *fixedLeaderServer) onAccept(m *sim.Message, out *sim.Out) {
	next := int64(s.executedCount + 1)
	seq := m.Seq
	// Without sequence numbers, commands are executed in arrival order, which is wrong as soon as
	// one accept overtakes another (M-07).
	if s.outOfOrderPolicy == "none" && !s.hasExecuted(m.V) {
		seq = next
	}
	// Drop a command that was already executed. Drop an early one too, unless it can be buffered:
	// executing it now would change the order (M-07).
	if seq < next || (seq > next && s.outOfOrderPolicy != "buffer") || seq > maxLogSlots {
		return
	}
	for int64(len(s.log)) < seq {
		s.log = append(s.log, 0)
	}
	s.log[seq-1] = m.V
	s.executeNext(out)
}

// executeNext executes and answers the commands that follow without a gap.
func (s *fixedLeaderServer) executeNext(out *sim.Out) {
	for s.executedCount < len(s.log) && s.log[s.executedCount] != 0 {
		v := s.log[s.executedCount]
		s.executedCount++
		slot := int64(s.executedCount)
		if s.outOfOrderPolicy == "none" {
			slot = sim.NoNumber
		}
		s.execute(out, v, slot)
		s.reply(out, v)
	}
}

// AppendState implements sim.Process.
func (s *fixedLeaderServer) AppendState(dst []byte) []byte {
	dst = appendUint64(s.encodeState(dst), uint64(s.executedCount))
	return encodeCommands(dst, s.runConfig, s.log[s.executedCount:], '+')
}

// Rows implements sim.Process.
func (s *fixedLeaderServer) Rows(cells []sim.Cell) {
	cells[leaderDisplayRowLeader] = nodeNameDisplayCell(s.runConfig, s.servers[0])
	cells[leaderDisplayRowLog] = logDisplayCell(s.runConfig, s.log, s.executedCount)
	cells[leaderDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[leaderDisplayRowMachine:])
}

// encodeCommands appends the text of each command in log, followed by the separator byte mark.
func encodeCommands(dst []byte, p *sim.Place, log []sim.Value, mark byte) []byte {
	for _, v := range log {
		dst = append(append(dst, p.Log.Names.Bytes(v)...), mark)
	}
	return dst
}

func nodeNameDisplayCell(p *sim.Place, n sim.Node) sim.Cell {
	return sim.ValueCell(p.Log.Names.Of(p.Nodes[n]))
}

// logDisplayCell returns a table cell with the newest commands of a log. Commands that have not
// been executed are shown in brackets.
func logDisplayCell(p *sim.Place, log []sim.Value, executed int) sim.Cell {
	var words []byte
	for i := max(len(log)-2*maxDisplayedSlots, 0); i < len(log); i++ {
		text := p.Log.Names.Text(log[i])
		switch {
		case log[i] == 0:
			text = "."
		case i >= executed:
			text = "[" + text + "]"
		}
		words = append(append(words, text...), ' ')
	}
	if len(words) == 0 {
		return sim.Empty
	}
	return sim.ValueCell(p.Log.Names.OfBytes(words[:len(words)-1]))
}
