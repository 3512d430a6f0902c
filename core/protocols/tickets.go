package protocols

import "github.com/synodlab/synod/core/sim"

// ticketsProtocol replaces locks with tickets. A ticket is a lock that can be reissued: the newest
// ticket invalidates all earlier ones, so a crashed client blocks nobody (scenario E-21). A client
// that holds tickets from a majority asks the servers to store its command, and then to execute it.
//
// The protocol fails if a slow client asks the servers to execute after one of them has stored
// another command (E-23). It helps if clients adopt ("support") a stored command, but only if they
// pick the right one (E-24, E-25). Even the command with the largest ticket can be wrong as long as
// each server numbers its own tickets (E-27).
//
// The protocol is Algorithm 1.12 in Wattenhofer's lecture notes, and its options are the fixes that
// lead from there to Paxos (E-20 to E-27).
var ticketsProtocol = Protocol{
	Name:  "tickets",
	Title: "The naive ticket protocol",
	Seeds: []string{"A-E5"},
	Options: []Option{
		{
			Name:   "tell",
			Values: []string{"nothing", "command", "number"},
			Doc:    "what a server sends with a ticket: the stored command, and the ticket that it was stored with",
		},
		{
			Name:   "support",
			Values: []string{"own", "first", "largest"},
			Doc:    "which command a client stores: its own, the first one reported, or the one reported with the largest ticket",
		},
	},
	Kinds: []Kind{
		{Name: "ask", Words: Words{"ask"}, Fields: []string{}},
		{Name: "ok", Words: Words{"ok"}, Fields: []string{"n", "n_a", "v_a"}},
		{Name: "store", Words: Words{"store"}, Fields: []string{"n", "v"}},
		{Name: "success", Words: Words{"success"}, Fields: []string{"n"}},
		{Name: "execute", Words: Words{"execute"}, Fields: []string{}},
		{Name: "no", Words: Words{"no"}, Fields: []string{"n", "max"}},
	},
	Rows: []Row{
		promisedDisplayRow, acceptedDisplayRow, acceptedValueDisplayRow,
		proposedValueDisplayRow, commandHistoryDisplayRow, replyDisplayRow,
	},
	Tables: [6][]string{4: {"promised", "accepted_value", "accepted", "v", "state"}},
	Timers: []string{"wait"},
	Checks: []string{
		"agree", "chosen-once", "valid", "stable", "promise", "safe-proposal", "order",
		"prefix", "once", "all-execute", "decides", "no-progress", "livelock",
	},
	Acts:   Executes | Accepts | Promises | Rounds,
	To:     "all servers",
	Client: true,
	Judged: ticketSafetyCheckConfig,
	Open:   openTicketsProtocol,
}

const (
	msgTicketRequest uint8 = iota
	msgTicketIssued
	msgStoreCommand
	msgCommandStored
	msgExecuteCommand
	msgTicketRejected
)

const (
	ticketDisplayRowMaxIssued = iota
	ticketDisplayRowStored
	ticketDisplayRowCommand
	ticketDisplayRowProposed
	ticketDisplayRowHistory
	ticketDisplayRowReply
	ticketDisplayRowMachine
)

const timerRetryTicketRequest = 0

// ticketSafetyCheckConfig implements Protocol.Judged. A command counts as chosen when a majority
// stores it under the same ticket number. With support=own, each client overwrites the stored
// command, so no command ever counts as chosen.
func ticketSafetyCheckConfig(p *sim.Place, o Options) Judged {
	servers := p.With(sim.Server)
	if o.Word("support") == "own" {
		return Judged{Acceptors: servers}
	}
	return Judged{Acceptors: servers, Quorum: len(servers)/2 + 1, Accept: msgStoreCommand + 1}
}

func openTicketsProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	servers := p.With(sim.Server)
	tell := o.Word("tell")
	support := o.Word("support")
	switch {
	case len(servers) == 0:
		return nil, Error("tickets needs servers: servers s1 s2 s3")
	case support != "own" && tell == "nothing":
		return nil, Error("a client can adopt a command only if servers report it: tell=command")
	case support == "largest" && tell != "number":
		return nil,
			Error("a client knows the largest ticket only if servers report it: tell=number")
	}

	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server != 0 {
			return &ticketServer{
				commandExecutor:     newCommandExecutor(p, n),
				ticketReplyContents: tell,
			}
		}
		return &ticketClient{
			runConfig:           p,
			servers:             servers,
			commandAdoptionRule: support,
			ticketByServer:      make([]int64, len(p.Nodes)),
		}
	}, nil
}

// ticketServer issues numbered tickets and stores one command. T_max, T_store and C are the names
// of its variables in Wattenhofer's lecture notes.
type ticketServer struct {
	*commandExecutor
	ticketReplyContents string    // data sent along with a ticket, as set by the option "tell"
	maxTicket           int64     // T_max: the newest ticket
	storedTicket        int64     // T_store: the ticket of the stored command, 0 if there is none
	storedCommand       sim.Value // C: the stored command
}

// Step implements sim.Process.
func (s *ticketServer) Step(in *sim.Input, out *sim.Out) string {
	return stepReactiveServer(in, out, s.deliver,
		"servers in this protocol only issue tickets and store commands")
}

func (s *ticketServer) deliver(m *sim.Message, out *sim.Out) {
	switch m.Kind {
	case msgTicketRequest:
		s.onTicketRequest(m, out)
	case msgStoreCommand:
		s.onStoreCommand(m, out)
	case msgExecuteCommand:
		if s.storedCommand != 0 {
			s.execute(out, s.storedCommand, sim.NoNumber)
		}
	}
}

// onTicketRequest issues a new ticket, whether or not the earlier ones were used. This is the reply
// to line 1 of Wattenhofer's pseudocode for the ticket protocol.
func (s *ticketServer) onTicketRequest(m *sim.Message, out *sim.Out) {
	s.maxTicket++
	answer := sim.NewMessage(msgTicketIssued)
	answer.N = s.maxTicket
	answer.Body = m.Body
	if s.ticketReplyContents != "nothing" && s.storedCommand != 0 {
		answer.VA = s.storedCommand
		if s.ticketReplyContents == "number" {
			answer.NA = s.storedTicket
		}
	}
	out.Promise(s.maxTicket, sim.NoNumber)
	out.Send(m.From, answer)
}

// onStoreCommand stores a command if its ticket is the newest, and rejects it otherwise. This is
// line 4 of Wattenhofer's pseudocode for the ticket protocol.
func (s *ticketServer) onStoreCommand(m *sim.Message, out *sim.Out) {
	answer := sim.NewMessage(msgCommandStored)
	answer.N = m.N
	answer.Body = m.Body
	switch {
	case m.V == 0:
		return
	case m.N != s.maxTicket:
		// Another client has a newer ticket, and relies on the stored command that was reported
		// with it (E-20).
		out.Refuse(m.From, messageAttemptNumber(m), s.maxTicket)
		answer.Kind = msgTicketRejected
		answer.Max = s.maxTicket
	default:
		s.storedTicket = m.N
		s.storedCommand = m.V
		out.Accept(m.N, sim.NoNumber, m.V)
	}
	out.Send(m.From, answer)
}

// messageAttemptNumber returns the number of the client attempt that m belongs to, or sim.NoNumber
// for a forged message.
func messageAttemptNumber(m *sim.Message) int64 {
	if len(m.Body) != 8 {
		return sim.NoNumber
	}
	return int64(getUint64(m.Body))
}

// AppendState implements sim.Process.
func (s *ticketServer) AppendState(dst []byte) []byte {
	dst = appendUint64(appendUint64(append(s.encodeState(dst), '|'), uint64(s.maxTicket)),
		uint64(s.storedTicket))
	return append(dst, s.runConfig.Log.Names.Bytes(s.storedCommand)...)
}

// Rows implements sim.Process.
func (s *ticketServer) Rows(cells []sim.Cell) {
	cells[ticketDisplayRowMaxIssued] = sim.NumberCell(s.maxTicket)
	cells[ticketDisplayRowStored] = sim.NumberCell(s.storedTicket)
	cells[ticketDisplayRowCommand] = sim.ValueCell(s.storedCommand)
	cells[ticketDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[ticketDisplayRowMachine:])
}
