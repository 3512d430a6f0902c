package protocols

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// roundsProtocol replaces leader IDs with round numbers, which are assigned to the servers in
// rotation. A server that wants to lead a round asks the others to promise not to accept commands
// from lower rounds. The first server leads round 1 without asking, because there is no lower
// round.
//
// The protocol fails if promises do not report accepted values (promise=bare, scenario M-44). With
// five servers it also fails if a server executes a command that only two servers have accepted
// (learn=on-accept, M-51).
//
// The protocol comes from Meling's slides, where it is the last step before Multi-Paxos (M-40 to
// M-54).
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

// The rows of the state table for the rounds protocol.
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

// roundsRun holds the state that all servers of one run share.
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
			c.firstTargetOnly = true
			return &tableClient{c, rowRoundAnswer}
		}
		return &roundsServer{service: newService(p, n), roundsRun: r, self: n, promised: 1,
			roundLeaderState: roundLeaderState{nextSeq: make([]int64, len(p.Nodes))}}
	}, nil
}

// roundsServer is a server of the rounds protocol. It is an acceptor and a learner for every
// sequence number and, while it leads, the proposer of one round. Nothing is stored on disk, so a
// crashed server must stay down.
type roundsServer struct {
	*service
	*roundsRun
	self      sim.Node
	promised  int64       // highest round promised
	log       []slotVotes // by sequence number, from 1, without a gap
	executed  int         // length of the executed part of log
	queue     []sim.Value // client requests that this server has not executed
	suspected uint64      // set of nodes
	roundLeaderState
}

// slotVotes is a server's state for one sequence number. Meling's slides on Paxos call its first
// two fields vrnd and vval.
type slotVotes struct {
	rnd        int64      // round in which this server last accepted a value; 0: none
	value      sim.Value  // the value accepted in that round
	learnRound int64      // highest round in which a server is known to have accepted
	learnValue sim.Value  // the value accepted in that round
	accepters  responders // the servers that accepted it, this one included
	chosen     sim.Value  // the value that this server considers chosen; 0 if none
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
			s.number, s.phase1Done = 1, true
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
	// Discard a message that would leave a gap in the log. The leader will resend the accept.
	if m.Seq < 1 || m.Seq > int64(len(s.log))+1 || m.V == 0 {
		return
	}
	switch m.Kind {
	case kindRoundAccept:
		s.onAccept(m, out)
	case kindRoundLearn:
		s.onLearn(m, out)
	case kindRoundCommit:
		// A commit applies only to the value accepted in the leader's round. A server that accepted
		// a different value must not execute it (B-28).
		if l := s.slot(m.Seq); l.rnd == m.N && l.value == m.V {
			s.learn(m.Seq, m.V, out)
		}
	}
}

// slot returns the state of sequence number seq, which may be at most one past the end of the log.
func (s *roundsServer) slot(seq int64) *slotVotes {
	if seq > int64(len(s.log)) {
		s.log = append(s.log, slotVotes{})
	}
	return &s.log[seq-1]
}

// onRequest handles a client's command. A follower queues the command, because it may become the
// leader later.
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

// onPrepare promises not to accept commands from lower rounds, and reports the accepted values.
func (s *roundsServer) onPrepare(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N < s.promised || s.owner(m.N) != m.From {
		out.Refuse(m.From, m.N, s.promised)
		return
	}
	// Ignore the prepare if this server has already accepted a command in its round, because it
	// must be a delayed duplicate (M-45). Any other duplicate is answered again, in case the first
	// promise was lost.
	for i := range s.log {
		if s.log[i].rnd == m.N {
			return
		}
	}
	// A higher round ends this server's leadership.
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

// onAccept accepts a command, and acknowledges it with a learn message. The message goes to the
// leader or, with learn=all-to-all, to all servers.
func (s *roundsServer) onAccept(m *sim.Message, out *sim.Out) {
	// Without this check, an old leader could get a command accepted that the new leader does not
	// know about (M-42).
	if m.N == sim.NoNumber || m.N < s.promised || s.owner(m.N) != m.From {
		out.Refuse(m.From, m.N, s.promised)
		return
	}
	if m.N > s.promised {
		s.promised = m.N
		s.stepDown(out)
	}
	s.accept(m.N, m.Seq, m.V, out)
	// Count the leader too, because it accepts its own proposal before it sends it.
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

// accept records that this server has accepted v for sequence number seq in round n.
func (s *roundsServer) accept(n, seq int64, v sim.Value, out *sim.Out) {
	l := s.slot(seq)
	again := l.rnd == n && l.value == v
	if l.rnd, l.value = n, v; !again {
		out.Accept(n, seq, v)
	}
	s.countAccept(seq, n, v, s.self)
}

// countAccept records that server from has accepted v in round n. Only the highest round is
// counted, because accepts from different rounds must not be added up (B-20).
func (s *roundsServer) countAccept(seq, n int64, v sim.Value, from sim.Node) {
	l := s.slot(seq)
	if n > l.learnRound {
		l.learnRound, l.learnValue, l.accepters = n, v, responders{}
	}
	if n == l.learnRound && v == l.learnValue {
		l.accepters.nodes |= 1 << from
	}
}

// onLearn handles a learn, which reports that its sender has accepted a value.
func (s *roundsServer) onLearn(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber {
		return
	}
	s.countAccept(m.Seq, m.N, m.V, m.From)
	s.learnIfChosen(m.Seq, out)
	s.onAnswered(m, out)
}

// learnIfChosen marks a value as chosen if a majority has accepted it in one round. Only the leader
// does this, unless learn=all-to-all is set (M-51). A server that has accepted nothing for seq
// first waits for the accept.
func (s *roundsServer) learnIfChosen(seq int64, out *sim.Out) {
	l := s.slot(seq)
	if s.isMajority(&l.accepters) && l.rnd != 0 && (s.isLeader() || s.learnRule == "all-to-all") {
		s.learn(seq, l.learnValue, out)
	}
}

// learn treats v as chosen for seq, then executes and answers all chosen commands up to the first
// gap.
func (s *roundsServer) learn(seq int64, v sim.Value, out *sim.Out) {
	l := s.slot(seq)
	if l.chosen != 0 {
		return
	}
	l.chosen = v
	// With learn=on-accept, a server executes v before it knows of a majority. The trace must not
	// record v as chosen then, because it may never be (M-51).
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
	return s.appendLeaderState(appendLog(dst, s.place, s.queue, '?'))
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
