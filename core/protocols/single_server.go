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
	Checks: commandOrderChecks,
	Acts:   Executes,
	To:     "the server",
	Client: true,
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) != 1 {
			return nil, Error("single-server needs exactly one server: servers S1")
		}
		return uncoordinatedNodeConstructor(p, servers), nil
	},
}

// commandOrderChecks are the checks that apply to every protocol whose servers execute client
// commands.
var commandOrderChecks = []string{"order", "prefix", "once", "reply-durable", "linearizable",
	"lock", "agree", "stable", "all-execute", "no-progress"}

const (
	serverDisplayRowHistory = iota
	clientDisplayRowReply
	serverDisplayRowMachine // the machine's own rows follow
)

// uncoordinatedNodeConstructor returns the constructor of servers that execute each request on
// arrival, and of their clients.
func uncoordinatedNodeConstructor(p *sim.Place, servers []sim.Node) func(sim.Node) sim.Process {
	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server != 0 {
			return &uncoordinatedServer{commandExecutor: newCommandExecutor(p, n)}
		}
		return &replyDisplayingClient{newClient(p, servers), clientDisplayRowReply}
	}
}

// uncoordinatedServer executes each request on arrival. It keeps nothing on disk.
type uncoordinatedServer struct{ *commandExecutor }

// Step implements sim.Process.
func (s *uncoordinatedServer) Step(in *sim.Input, out *sim.Out) string {
	return stepMessageDrivenServer(in, out, s.deliver,
		"the server in this protocol only executes requests")
}

func (s *uncoordinatedServer) deliver(m *sim.Message, out *sim.Out) {
	if m.Kind == msgRequest {
		s.execute(out, m.V, sim.NoNumber)
		s.reply(out, m.V)
	}
}

// AppendState implements sim.Process.
func (s *uncoordinatedServer) AppendState(dst []byte) []byte { return s.encodeState(dst) }

// Rows implements sim.Process.
func (s *uncoordinatedServer) Rows(cells []sim.Cell) {
	cells[serverDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[serverDisplayRowMachine:])
}

// replyDisplayingClient is a client that shows its last answer in the given row of the state table.
type replyDisplayingClient struct {
	*client
	displayRow int
}

// Rows implements sim.Process.
func (c *replyDisplayingClient) Rows(cells []sim.Cell) {
	cells[c.displayRow] = sim.ValueCell(c.lastReply.result)
	// If the state machine returned no answer, show the executed commands instead.
	if c.lastReply.result == 0 {
		cells[c.displayRow] = sim.HistoryCell(c.lastReply.executedHistory)
	}
}
