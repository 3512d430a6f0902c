package protocols

import "github.com/synodlab/synod/core/sim"

// singleServerProtocol is one server that executes requests in arrival order and answers them. The
// service becomes unavailable when the server crashes (scenario M-02). All other protocols try to
// solve this problem.
//
// It is the starting point of Meling's slides on Paxos (M-01).
var singleServerProtocol = Protocol{
	Name:   "single-server",
	Title:  "One server",
	Seeds:  []string{"A-M1"},
	Kinds:  []Kind{requestMsgKind, replyMsgKind},
	Rows:   []Row{commandHistoryDisplayRow, replyDisplayRow},
	Timers: []string{"retry"},
	Checks: commandExecutionCheckNames,
	Acts:   Executes,
	To:     "the server",
	Client: true,
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) != 1 {
			return nil, Error("single-server needs exactly one server: servers S1")
		}
		return standaloneNodeConstructor(p, servers), nil
	},
}

// commandExecutionCheckNames are the checks that apply to every protocol whose servers execute
// client commands.
var commandExecutionCheckNames = []string{
	"order", "prefix", "once", "reply-durable",
	"linearizable", "lock", "agree", "stable", "all-execute", "no-progress",
}

const (
	serverDisplayRowHistory = iota
	clientDisplayRowReply
	serverDisplayRowMachine // the machine's own rows follow
)

// standaloneNodeConstructor returns the constructor of servers that execute each request on
// arrival, and of their clients.
func standaloneNodeConstructor(p *sim.Place, servers []sim.Node) func(sim.Node) sim.Process {
	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server != 0 {
			return &standaloneServer{commandExecutor: newCommandExecutor(p, n)}
		}
		return &clientWithLastReplyRow{newClient(p, servers), clientDisplayRowReply}
	}
}

// standaloneServer executes each request on arrival. It keeps nothing on disk.
type standaloneServer struct{ *commandExecutor }

// Step implements sim.Process.
func (s *standaloneServer) Step(in *sim.Input, out *sim.Out) string {
	return stepReactiveServer(in, out, s.deliver,
		"the server in this protocol only executes requests")
}

func (s *standaloneServer) deliver(m *sim.Message, out *sim.Out) {
	if m.Kind == msgRequest {
		s.execute(out, m.V, sim.NoNumber)
		s.reply(out, m.V)
	}
}

// AppendState implements sim.Process.
func (s *standaloneServer) AppendState(dst []byte) []byte { return s.encodeState(dst) }

// Rows implements sim.Process.
func (s *standaloneServer) Rows(cells []sim.Cell) {
	cells[serverDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[serverDisplayRowMachine:])
}

// clientWithLastReplyRow is a client that shows its last answer in the given row of the state
// table.
type clientWithLastReplyRow struct {
	*client
	displayRow int
}

// Rows implements sim.Process.
func (c *clientWithLastReplyRow) Rows(cells []sim.Cell) {
	cells[c.displayRow] = sim.ValueCell(c.lastReply.result)
	// If the state machine returned no answer, show the executed commands instead.
	if c.lastReply.result == 0 {
		cells[c.displayRow] = sim.HistoryCell(c.lastReply.executedHistory)
	}
}
