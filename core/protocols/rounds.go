package protocols

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// roundsProtocol replaces the names of leaders by round numbers, which the servers own in turns. A
// server that wants to lead a round asks the others to promise that they accept nothing of a lower
// one. The first server leads round 1 without asking, as nobody can have promised more.
//
// Taught by Meling (M-40 to M-54), as the way from leader-ids to Multi-Paxos. What breaks it: a
// promise that does not report what was accepted (promise=bare, M-44), and, with five servers,
// executing a command that only two have accepted (learn=on-accept, M-51).
var roundsProtocol = Protocol{
	Name:  "rounds",
	Title: "Rounds, prepares and promises",
	Seeds: []string{"A-M10", "A-M11", "A-M12", "A-M13", "A-M14"},
	Options: []Option{
		{Name: "promise", Values: []string{"values", "bare", "others"},
			Doc: "what a promise reports: everything accepted, nothing (M-44), or only values " +
				"accepted from other servers (M-48)"},
		{Name: "learn", Values: []string{"on-accept", "all-to-all", "commit"},
			Doc: "when a follower executes a command: when it accepts it, which is too early " +
				"with five servers (M-51); when a majority reports accepting it (M-52); or when " +
				"the leader says so (M-53)"},
	},
	Kinds: []Kind{requestKind, replyKind, prepareKind, promiseKind, acceptKind, acceptedKind,
		{Name: "chosen", Words: chosenKind.Words, Fields: []string{"n", "v", "seq"}}},
	Rows: []Row{rowPromised, rowAccepted, rowAcceptedValue, rowLeader, rowLog, rowState,
		rowAnswer},
	Tables: [6][]string{5: {"promised", "accepted", "accepted_value", "log", "state", "answer"}},
	Timers: leaderAccept.Timers,
	Checks: append([]string{"chosen-once", "valid", "learn", "promise", "unique", "safe-proposal",
		"decides", "livelock"}, orderChecks...),
	Acts:   Executes | Learns | Accepts | Promises | Leads | Rounds,
	To:     "the first server that the client does not suspect",
	Client: true,
	Judged: func(p *sim.Place, _ Options) Judged {
		servers := p.With(sim.Server)
		return Judged{Acceptors: servers, Quorum: len(servers)/2 + 1,
			Accept: kindRoundAccept + 1, AcceptPromises: true}
	},
	Open: openRounds,
}

// The message kinds of rounds.
const (
	kindRoundPrepare uint8 = iota + kindReply + 1
	kindRoundPromise
	kindRoundAccept
	kindRoundLearn
	kindRoundCommit
)

// The rows of rounds.
const (
	rowRoundPromised = iota
	rowRoundAccepted
	rowRoundValue
	rowRoundLeader
	rowRoundLog
	rowRoundState
	rowRoundAnswer
	rowRoundMachine
)

// roundsRun is what all servers of one run share.
type roundsRun struct {
	servers         []sim.Node
	numbers         *numbering
	promiseRule     string
	learnRule       string
	retransmitAfter sim.Range
}

func openRounds(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	r := &roundsRun{servers: p.With(sim.Server), promiseRule: o.Word("promise"),
		learnRule:       o.Word("learn"),
		retransmitAfter: parseDelay(retransAccept.Options[0].Values[0]).span}
	if len(r.servers) < 2 || len(p.With(sim.Proposer)) != len(r.servers) {
		return nil, Error("rounds needs at least two servers: servers S1 S2 S3")
	}
	var err error
	if r.numbers, err = newNumbering(p, "modular"); err != nil {
		return nil, err
	}
	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server == 0 {
			c := newClient(p, r.servers)
			c.firstOnly = true
			return &tableClient{c, rowRoundAnswer}
		}
		return &roundsServer{service: newService(p, n), roundsRun: r, self: n, promised: 1,
			roundLead: roundLead{next: make([]int64, len(p.Nodes))}}
	}, nil
}

// roundsServer is one server of rounds: an acceptor and a learner of every sequence number and,
// while it leads, the proposer of one round. Nothing is on disk: a server that crashes stays out.
type roundsServer struct {
	*service
	*roundsRun
	self      sim.Node
	promised  int64       // rnd
	log       []slotVotes // by sequence number, from 1, without a gap
	executed  int         // length of the executed part of log
	queue     []sim.Value // requests of clients that are not executed here
	suspected uint64      // set of nodes
	roundLead
}

// slotVotes is what a server knows of one sequence number. rnd, vrnd and vval are Meling's names.
type slotVotes struct {
	rnd        int64      // vrnd: round of the last accept here; 0: none
	value      sim.Value  // vval
	learnRound int64      // highest round in which a server is known to have accepted
	learnValue sim.Value  // the value accepted in that round
	accepters  responders // the servers that accepted it, this one included
	chosen     sim.Value  // what this server takes for chosen; 0: nothing
}

// owner returns the server that may lead round n.
func (r *roundsRun) owner(n int64) sim.Node { return r.numbers.owner(n, r.servers[0]) }

// isMajority reports whether more than half of the servers are in q.
func (r *roundsRun) isMajority(q *responders) bool {
	return bits.OnesCount64(q.nodes)*2 > len(r.servers)
}

// Step implements sim.Process.
func (s *roundsServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		if s.self == s.servers[0] {
			s.number, s.ready = 1, true
			s.resetProgress()
			out.Lead(1)
		}
	case sim.Durable:
	case sim.Suspect, sim.Trust:
		s.onDetector(in, out)
	case sim.Lead:
		return s.onLead(in.N, out)
	case sim.Propose:
		return s.onPropose(in, out)
	case sim.Deliver:
		s.deliver(in.Message, out)
	case sim.Fired:
		s.retransmit(out)
	default:
		return "a server in this protocol leads only when the scenario says so: S2 leads"
	}
	return ""
}

func (s *roundsServer) deliver(m *sim.Message, out *sim.Out) {
	if m.Kind == kindRequest {
		s.onRequest(m.V, out)
	}
	if !slices.Contains(s.servers, m.From) || m.From == s.self {
		return
	}
	m.N, m.NA = validNumber(m.N), validNumber(m.NA)
	switch m.Kind {
	case kindRoundPrepare:
		s.onPrepare(m, out)
	case kindRoundPromise:
		s.onPromise(m, out)
	}
	// An accept above the next number comes early. It is discarded, since the leader repeats it.
	if m.Seq < 1 || m.Seq > int64(len(s.log))+1 || m.V == 0 {
		return
	}
	switch m.Kind {
	case kindRoundAccept:
		s.onAccept(m, out)
	case kindRoundLearn:
		s.onLearn(m, out)
	case kindRoundCommit:
		// The leader names what was accepted in exactly its round. A server that accepted something
		// else there would execute its own value (B-28).
		if l := s.at(m.Seq); l.rnd == m.N && l.value == m.V {
			s.learn(m.Seq, m.V, out)
		}
	}
}

// at returns the votes of a sequence number, which is at most the next one.
func (s *roundsServer) at(seq int64) *slotVotes {
	if seq > int64(len(s.log)) {
		s.log = append(s.log, slotVotes{})
	}
	return &s.log[seq-1]
}

// onRequest takes in a command. A server that does not lead keeps it, since it may lead later.
func (s *roundsServer) onRequest(v sim.Value, out *sim.Out) {
	switch {
	case s.hasExecuted(v):
		// The answer was lost, and the client asks again.
		s.reply(out, v)
	case !slices.Contains(s.queue, v):
		s.queue = append(s.queue, v)
		s.proposeNext(out)
	}
}

// onPrepare promises to accept nothing of a lower round, and reports what was accepted.
func (s *roundsServer) onPrepare(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N < s.promised || s.owner(m.N) != m.From {
		out.Refuse(m.From, m.N, s.promised)
		return
	}
	// The round has begun: this is a late duplicate (M-45). Before that a repeated prepare is
	// answered again, because the promise may be lost.
	for i := range s.log {
		if s.log[i].rnd == m.N {
			return
		}
	}
	// A new round ends whatever this server led.
	if m.N > s.promised {
		s.promised = m.N
		s.stepDown(out)
	}
	out.Promise(m.N, sim.NoNumber)
	answer := sim.NewMessage(kindRoundPromise)
	answer.N = m.N
	s.reportAccepted(max(m.Seq, 0), &answer)
	out.Send(m.From, answer)
}

// onAccept accepts, and tells the leader or everybody.
func (s *roundsServer) onAccept(m *sim.Message, out *sim.Out) {
	// Without this an old leader could have its command accepted behind the back of the new one
	// (M-42).
	if m.N == sim.NoNumber || m.N < s.promised || s.owner(m.N) != m.From {
		out.Refuse(m.From, m.N, s.promised)
		return
	}
	if m.N > s.promised {
		s.promised = m.N
		s.stepDown(out)
	}
	s.accept(m.N, m.Seq, m.V, out)
	// A leader accepts what it proposes before it asks others.
	s.countAccept(m.Seq, m.N, m.V, m.From)
	learn := sim.NewMessage(kindRoundLearn)
	learn.N, learn.V, learn.Seq = m.N, m.V, m.Seq
	if s.learnRule != "all-to-all" {
		out.Send(m.From, learn)
	} else {
		s.sendToOthers(learn, out)
	}
	if s.learnRule == "on-accept" {
		s.learn(m.Seq, m.V, out)
	}
	s.learnIfChosen(m.Seq, out)
}

// accept makes v the last value accepted here under a sequence number.
func (s *roundsServer) accept(n, seq int64, v sim.Value, out *sim.Out) {
	l := s.at(seq)
	again := l.rnd == n && l.value == v
	if l.rnd, l.value = n, v; !again {
		out.Accept(n, seq, v)
	}
	s.countAccept(seq, n, v, s.self)
}

// countAccept notes that a server has accepted v in round n. Only the highest round counts: accepts
// of different rounds do not add up (B-20).
func (s *roundsServer) countAccept(seq, n int64, v sim.Value, from sim.Node) {
	l := s.at(seq)
	if n > l.learnRound {
		l.learnRound, l.learnValue, l.accepters = n, v, responders{}
	}
	if n == l.learnRound && v == l.learnValue {
		l.accepters.nodes |= 1 << from
	}
}

// onLearn notes that a server has accepted.
func (s *roundsServer) onLearn(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber {
		return
	}
	s.countAccept(m.Seq, m.N, m.V, m.From)
	s.learnIfChosen(m.Seq, out)
	s.onAnswered(m, out)
}

// learnIfChosen learns a value that a majority has accepted in one round. The leader does, and with
// learn=all-to-all everybody (M-51). A server that has not accepted it waits for the accept.
func (s *roundsServer) learnIfChosen(seq int64, out *sim.Out) {
	l := s.at(seq)
	if s.isMajority(&l.accepters) && l.rnd != 0 && (s.isLeader() || s.learnRule == "all-to-all") {
		s.learn(seq, l.learnValue, out)
	}
}

// learn takes v for chosen, then executes and answers the commands that follow without a gap.
func (s *roundsServer) learn(seq int64, v sim.Value, out *sim.Out) {
	l := s.at(seq)
	if l.chosen != 0 {
		return
	}
	l.chosen = v
	// With learn=on-accept a server executes before it knows of a majority. The trace must not say
	// that the value is chosen: it may never be (M-51).
	if s.isMajority(&l.accepters) || s.learnRule == "commit" {
		out.Chosen(seq, v)
	}
	s.sendCommits(seq, out)
	for s.executed < len(s.log) && s.log[s.executed].chosen != 0 {
		v := s.log[s.executed].chosen
		s.executed++
		s.execute(out, v, int64(s.executed))
		s.reply(out, v)
		s.queue = slices.DeleteFunc(s.queue, func(x sim.Value) bool { return x == v })
	}
	s.proposeNext(out)
}

// sendToOthers sends m to every other server.
func (s *roundsServer) sendToOthers(m sim.Message, out *sim.Out) {
	for _, to := range s.servers {
		if to != s.self {
			out.Send(to, m)
		}
	}
}

// AppendState implements sim.Process.
func (s *roundsServer) AppendState(dst []byte) []byte {
	names := &s.place.Log.Names
	dst = appendUint64(s.appendState(dst), uint64(s.promised))
	dst = appendUint64(appendUint64(dst, uint64(s.executed)), s.suspected)
	for i := range s.log {
		l := &s.log[i]
		dst = appendUint64(appendUint64(append(dst, '\n'), uint64(l.rnd)), uint64(l.learnRound))
		dst = appendUint64(dst, l.accepters.nodes)
		for _, v := range [3]sim.Value{l.value, l.learnValue, l.chosen} {
			dst = append(append(dst, names.Bytes(v)...), ' ')
		}
	}
	return s.appendLead(appendLog(dst, s.place, s.queue, '?'))
}

// Rows implements sim.Process.
func (s *roundsServer) Rows(cells []sim.Cell) {
	log := make([]sim.Value, len(s.log))
	cells[rowRoundAccepted], cells[rowRoundValue] = sim.Empty, sim.Empty
	for i := range s.log {
		l := &s.log[i]
		if log[i] = l.chosen; l.chosen == 0 {
			log[i] = l.value
		}
		if l.rnd != 0 {
			cells[rowRoundAccepted] = sim.NumberCell(l.rnd)
			cells[rowRoundValue] = sim.ValueCell(l.value)
		}
	}
	cells[rowRoundPromised] = sim.NumberCell(s.promised)
	cells[rowRoundLeader] = nodeCell(s.place, s.owner(s.promised))
	cells[rowRoundLog] = logCell(s.place, log, s.executed)
	cells[rowRoundState] = sim.HistoryCell(s.history)
	s.machine.fillRows(cells[rowRoundMachine:])
}
