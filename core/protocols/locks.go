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
		{Name: "locks", Values: []string{"all", "majority"},
			Doc: "how many servers' locks a client needs before it sends its command"},
		{Name: "failed", Values: []string{"release", "keep"},
			Doc: "what a client does with its locks while it waits to retry"},
		{Name: "wait", Values: []string{"50ms", "RANGE"},
			Doc: "how long a client waits before it retries"},
	},
	Kinds: []Kind{
		{Name: "command", Words: Words{"command"}, Fields: []string{"v"}},
		{Name: "ack", Words: Words{"ack"}, Fields: []string{"state"}},
		{Name: "lock", Words: Words{"lock"}, Fields: []string{"seq"}},
		{Name: "granted", Words: Words{"granted"}, Fields: []string{"seq"}},
		{Name: "refused", Words: Words{"refused"}, Fields: []string{"seq"}},
		{Name: "unlock", Words: Words{"unlock"}, Fields: []string{"seq"}}},
	Rows: []Row{rowState, plainRow("locked"), plainRow("attempt"), plainRow("locks"),
		rowAnswer},
	Timers: []string{"retry", "phase", "wait"},
	Checks: append(orderChecks, "valid", "one-primary", "livelock", "blocked"),
	Acts:   Executes | Leads | Rounds,
	To:     "all servers",
	Client: true,
	Open:   openLocks,
}

const (
	kindLock uint8 = iota + kindReply + 1
	kindGranted
	kindRefused
	kindUnlock
)

const timerLockWait = timerPhase + 1

const (
	rowLockState = iota
	rowLockedBy
	rowLockAttempt
	rowLocksHeld
	rowLockAnswer
	rowLockMachine
)

func openLocks(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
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
			return &lockServer{service: newService(p, n), holder: sim.NoNode}
		}
		return &lockClient{place: p, servers: servers, locksNeeded: needed,
			keepsLocks: o.Word("failed") == "keep", retryDelay: parseDelay(o.Word("wait"))}
	}, nil
}

// lockServer is a server with one lock. It executes every command that it receives, and trusts
// clients to send commands only while they hold the locks.
type lockServer struct {
	*service
	holder  sim.Node // NoNode: the lock is free
	attempt int64    // number of the attempt in which the holder got the lock
}

// Step implements sim.Process.
func (s *lockServer) Step(in *sim.Input, out *sim.Out) string {
	return stepOnMessages(in, out, s.deliver,
		"servers in this protocol only grant locks and execute commands")
}

func (s *lockServer) deliver(m *sim.Message, out *sim.Out) {
	answer := sim.NewMessage(kindGranted)
	answer.Seq = m.Seq
	switch m.Kind {
	case kindLock:
		if !s.grant(m) {
			return
		}
		if s.holder != m.From {
			answer.Kind = kindRefused
			out.Refuse(m.From, m.Seq, s.attempt)
		}
	case kindUnlock:
		// A delayed unlock from an earlier attempt must not release the current lock (E-14).
		if s.holder == m.From && m.Seq >= s.attempt {
			s.holder, s.attempt = sim.NoNode, 0
		}
		answer.Kind = kindReply
	case kindRequest:
		if m.V == 0 {
			return
		}
		s.execute(out, m.V, sim.NoNumber)
		answer = sim.NewMessage(kindReply)
		answer.V, answer.H, answer.VA = m.V, s.answered[m.V].state, s.answered[m.V].text
	default:
		return
	}
	out.Send(m.From, answer)
}

// grant gives the lock to the sender of m if the lock is free or the sender already holds it. It
// returns false if m is a delayed request from one of the holder's earlier attempts, which must not
// be answered.
func (s *lockServer) grant(m *sim.Message) bool {
	if s.holder == m.From && m.Seq < s.attempt {
		return false
	}
	if s.holder == sim.NoNode || s.holder == m.From {
		s.holder, s.attempt = m.From, m.Seq
	}
	return true
}

// AppendState implements sim.Process.
func (s *lockServer) AppendState(dst []byte) []byte {
	return appendUint64(append(s.appendState(dst), '|', byte(s.holder)), uint64(s.attempt))
}

// Rows implements sim.Process.
func (s *lockServer) Rows(cells []sim.Cell) {
	cells[rowLockState] = sim.HistoryCell(s.history)
	cells[rowLockedBy] = sim.ValueCell(s.place.Log.Names.Of(s.nodeName(s.holder)))
	s.machine.fillRows(cells[rowLockMachine:])
}
