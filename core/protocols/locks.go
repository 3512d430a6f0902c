package protocols

import "github.com/synodlab/synod/core/sim"

// In locks, the clients decide the order: a client asks every server for its lock, and sends its
// command only when it holds all of the locks.
//
// The protocol blocks when a server is down, because no client can get every lock (scenario E-15).
// It also blocks when a client crashes while it holds locks (E-17). With locks=majority, a majority
// of the locks is enough (E-19). With failed=keep, a client keeps its locks after a failed attempt
// (E-16).
//
// The protocol is Algorithm 1.10 in Wattenhofer's lecture notes (E-14).
var locksProtocol = Protocol{
	Name:  "locks",
	Title: "The two-phase protocol, with locks",
	Seeds: []string{"A-E4"},
	Options: []Option{
		{
			Name:   "locks",
			Values: []string{"all", "majority"},
			Doc:    "how many servers' locks a client needs before it sends its command",
		},
		{
			Name:   "failed",
			Values: []string{"release", "keep"},
			Doc:    "what a client does with its locks while it waits to retry",
		},
		{
			Name:   "wait",
			Values: []string{"50ms", "RANGE"},
			Doc:    "how long a client waits before it retries",
		},
	},
	Kinds: []Kind{
		{Name: "command", Words: Words{"command"}, Fields: []string{"v"}},
		{Name: "ack", Words: Words{"ack"}, Fields: []string{"state"}},
		{Name: "lock", Words: Words{"lock"}, Fields: []string{"seq"}},
		{Name: "granted", Words: Words{"granted"}, Fields: []string{"seq"}},
		{Name: "refused", Words: Words{"refused"}, Fields: []string{"seq"}},
		{Name: "unlock", Words: Words{"unlock"}, Fields: []string{"seq"}},
	},
	Rows: []Row{
		commandHistoryDisplayRow, newDisplayRow("locked"), newDisplayRow("attempt"),
		newDisplayRow("locks"), replyDisplayRow,
	},
	Timers: []string{"retry", "phase", "wait"},
	Checks: append(commandExecutionCheckNames, "valid", "one-primary", "livelock", "blocked"),
	Acts:   Executes | Leads | Rounds,
	To:     "all servers",
	Client: true,
	Open:   openLocksProtocol,
}

const (
	msgLockRequest uint8 = iota + msgReply + 1
	msgLockGranted
	msgLockRefused
	msgUnlock
)

const timerRetryLocking = timerPhaseTimeout + 1

const (
	lockDisplayRowHistory = iota
	lockDisplayRowHolder
	lockDisplayRowAttempt
	lockDisplayRowHeldCount
	lockDisplayRowReply
	lockDisplayRowMachine
)

func openLocksProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	servers := p.With(sim.Server)
	if len(servers) == 0 {
		return nil, Error("locks needs servers, each of which has one lock: servers s1 s2 s3")
	}
	needed := len(servers)
	if o.Word("locks") == "majority" {
		needed = len(servers)/2 + 1
	}
	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server != 0 {
			return &lockServer{commandExecutor: newCommandExecutor(p, n), holder: sim.NoNode}
		}
		return &lockClient{
			runConfig:           p,
			servers:             servers,
			locksNeeded:         needed,
			keepsLocksOnFailure: o.Word("failed") == "keep",
			retryDelay:          parseDelay(o.Word("wait")),
		}
	}, nil
}

// lockServer is a server with one lock. It executes every command that it receives, and trusts
// clients to send commands only while they hold the locks.
type lockServer struct {
	*commandExecutor
	holder              sim.Node // NoNode: the lock is free
	holderAttemptNumber int64    // number of the attempt in which the holder got the lock
}

// Step implements sim.Process.
func (s *lockServer) Step(in *sim.Input, out *sim.Out) string {
	return stepReactiveServer(in, out, s.deliver,
		"servers in this protocol only grant locks and execute commands")
}

func (s *lockServer) deliver(m *sim.Message, out *sim.Out) {
	answer := sim.NewMessage(msgLockGranted)
	answer.Seq = m.Seq
	switch m.Kind {
	case msgLockRequest:
		if !s.grant(m) {
			return
		}
		if s.holder != m.From {
			answer.Kind = msgLockRefused
			out.Refuse(m.From, m.Seq, s.holderAttemptNumber)
		}
	case msgUnlock:
		// A delayed unlock from an earlier attempt must not release the current lock (E-14).
		if s.holder == m.From && m.Seq >= s.holderAttemptNumber {
			s.holder = sim.NoNode
			s.holderAttemptNumber = 0
		}
		answer.Kind = msgReply
	case msgRequest:
		if m.V == 0 {
			return
		}
		s.execute(out, m.V, sim.NoNumber)
		answer = sim.NewMessage(msgReply)
		result := s.resultByCommand[m.V]
		answer.V = m.V
		answer.H = result.executedHistory
		answer.VA = result.text
	default:
		return
	}

	out.Send(m.From, answer)
}

// grant gives the lock to the sender of m if the lock is free or the sender already holds it. It
// returns false if m is a delayed request from one of the holder's earlier attempts, which must not
// be answered.
func (s *lockServer) grant(m *sim.Message) bool {
	if s.holder == m.From && m.Seq < s.holderAttemptNumber {
		return false
	}
	if s.holder == sim.NoNode || s.holder == m.From {
		s.holder = m.From
		s.holderAttemptNumber = m.Seq
	}
	return true
}

// AppendState implements sim.Process.
func (s *lockServer) AppendState(dst []byte) []byte {
	return appendUint64(append(s.encodeState(dst), '|', byte(s.holder)),
		uint64(s.holderAttemptNumber))
}

// Rows implements sim.Process.
func (s *lockServer) Rows(cells []sim.Cell) {
	cells[lockDisplayRowHistory] = sim.HistoryCell(s.history)
	cells[lockDisplayRowHolder] = sim.ValueCell(s.runConfig.Log.Names.Of(s.nodeName(s.holder)))
	s.machine.fillDisplayRows(cells[lockDisplayRowMachine:])
}
