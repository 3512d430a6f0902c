package protocols

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// numberedRoundsProtocol replaces leader IDs with round numbers, which are assigned to the servers
// in rotation. A server that wants to lead a round asks the others to promise not to accept
// commands from lower rounds. The first server leads round 1 without asking, because there is no
// lower round.
//
// The protocol fails if promises do not report accepted values (promise=bare, scenario M-44). With
// five servers it also fails if a server executes a command that only two servers have accepted
// (learn=on-accept, M-51).
//
// The protocol comes from Meling's slides, where it is the last step before Multi-Paxos (M-40 to
// M-54).
var numberedRoundsProtocol = Protocol{
	Name:  "rounds",
	Title: "Rounds, prepares and promises",
	Seeds: []string{"A-M10", "A-M11", "A-M12", "A-M13", "A-M14"},
	Options: []Option{
		{
			Name:   "promise",
			Values: []string{"values", "bare", "others"},
			Doc:    "what a promise reports: everything accepted, nothing (M-44), or only values accepted from other servers (M-48)",
		},
		{
			Name:   "learn",
			Values: []string{"on-accept", "all-to-all", "commit"},
			Doc:    "when a follower executes a command: when it accepts it, which is too early with five servers (M-51); when a majority reports accepting it (M-52); or when the leader says so (M-53)",
		},
	},
	Kinds: []Kind{
		requestMsgKind,
		replyMsgKind,
		prepareMsgKind,
		promiseMsgKind,
		acceptMsgKind,
		acceptedMsgKind,
		{Name: "chosen", Words: chosenMsgKind.Words, Fields: []string{"n", "v", "seq"}},
	},
	Rows: []Row{
		promisedDisplayRow, acceptedDisplayRow, acceptedValueDisplayRow, leaderDisplayRow,
		logDisplayRow, commandHistoryDisplayRow, replyDisplayRow,
	},
	Tables: [6][]string{5: {"promised", "accepted", "accepted_value", "log", "state", "answer"}},
	Timers: leaderAcceptProtocol.Timers,
	Checks: append([]string{
		"chosen-once", "valid", "learn", "promise", "unique", "safe-proposal",
		"decides", "livelock",
	}, commandExecutionCheckNames...),
	Acts:   Executes | Learns | Accepts | Promises | Leads | Rounds,
	To:     "the first server that the client does not suspect",
	Client: true,
	Judged: func(p *sim.Place, _ Options) Judged {
		servers := p.With(sim.Server)
		return Judged{
			Acceptors:      servers,
			Quorum:         len(servers)/2 + 1,
			Accept:         msgRoundAccept + 1,
			AcceptPromises: true,
		}
	},
	Open: openNumberedRoundsProtocol,
}

// The message kinds of rounds.
const (
	msgRoundPrepare uint8 = iota + msgReply + 1
	msgRoundPromise
	msgRoundAccept
	msgRoundLearn
	msgRoundCommit
)

// The rows of the state table for the rounds protocol.
const (
	roundDisplayRowPromised = iota
	roundDisplayRowAccepted
	roundDisplayRowAcceptedValue
	roundDisplayRowLeader
	roundDisplayRowLog
	roundDisplayRowHistory
	roundDisplayRowReply
	roundDisplayRowMachine
)

// numberedRoundsSettings holds the state that all servers of one run share.
type numberedRoundsSettings struct {
	servers            []sim.Node
	ballotNumbering    *ballotNumbering
	votesInPromiseRule string
	learnRule          string
	retransmitAfter    sim.Range
}

func openNumberedRoundsProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	r := &numberedRoundsSettings{
		servers:            p.With(sim.Server),
		votesInPromiseRule: o.Word("promise"),
		learnRule:          o.Word("learn"),
		retransmitAfter:    parseDelay(retransmitAcceptProtocol.Options[0].Values[0]).timeRange,
	}
	if len(r.servers) < 2 || len(p.With(sim.Proposer)) != len(r.servers) {
		return nil, Error("rounds needs at least two servers: servers S1 S2 S3")
	}
	var err error
	if r.ballotNumbering, err = newBallotNumbering(p, "modular"); err != nil {
		return nil, err
	}

	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server == 0 {
			c := newClient(p, r.servers)
			c.sendsToOneServer = true
			return &clientWithLastReplyRow{c, roundDisplayRowReply}
		}
		return &numberedRoundsServer{
			commandExecutor:        newCommandExecutor(p, n),
			numberedRoundsSettings: r,
			self:                   n,
			promisedRound:          1,
			roundLeaderState:       roundLeaderState{followerNextSeq: make([]int64, len(p.Nodes))},
		}
	}, nil
}

// numberedRoundsServer is a server of the rounds protocol. It is an acceptor and a learner for
// every sequence number and, while it leads, the proposer of one round. Nothing is stored on disk,
// so a crashed server must stay down.
type numberedRoundsServer struct {
	*commandExecutor
	*numberedRoundsSettings
	self           sim.Node
	promisedRound  int64       // highest round promised
	log            []slotVotes // by sequence number, from 1, without a gap
	executedCount  int         // length of the executed part of log
	commandQueue   []sim.Value // client requests that this server has not executed
	suspectedNodes uint64      // set of nodes
	roundLeaderState
}

// slotVotes is a server's state for one sequence number. Meling's slides on Paxos call its first
// two fields vrnd and vval.
type slotVotes struct {
	acceptedRound int64        // round in which this server last accepted a value; 0: none
	acceptedValue sim.Value    // the value accepted in that round
	talliedRound  int64        // highest round in which a server is known to have accepted
	talliedValue  sim.Value    // the value accepted in that round
	acceptedBy    responderSet // the servers that accepted it, this one included
	chosenValue   sim.Value    // the value that this server considers chosen; 0 if none
}

// roundOwner returns the server that may lead round n.
func (r *numberedRoundsSettings) roundOwner(n int64) sim.Node {
	return r.ballotNumbering.owner(n, r.servers[0])
}

// isMajority reports whether more than half of the servers are in q.
func (r *numberedRoundsSettings) isMajority(q *responderSet) bool {
	return bits.OnesCount64(q.nodes)*2 > len(r.servers)
}

// Step implements sim.Process.
func (s *numberedRoundsServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		if s.self == s.servers[0] {
			s.round = 1
			s.phase1Done = true
			s.resetFollowerProgress()
			out.Lead(1)
		}
	case sim.Durable:
	case sim.Suspect, sim.Trust:
		s.onFailureDetector(in, out)
	case sim.Lead:
		return s.tryToLeadOnDemand(in.N, out)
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

func (s *numberedRoundsServer) deliver(m *sim.Message, out *sim.Out) {
	if m.Kind == msgRequest {
		s.onRequest(m.V, out)
	}
	if !slices.Contains(s.servers, m.From) || m.From == s.self {
		return
	}

	m.N = validBallotOrNone(m.N)
	m.NA = validBallotOrNone(m.NA)
	switch m.Kind {
	case msgRoundPrepare:
		s.onPrepare(m, out)
	case msgRoundPromise:
		s.onPromise(m, out)
	}

	// Discard a message that would leave a gap in the log. The leader will resend the accept.
	if m.Seq < 1 || m.Seq > int64(len(s.log))+1 || m.V == 0 {
		return
	}
	switch m.Kind {
	case msgRoundAccept:
		s.onAccept(m, out)
	case msgRoundLearn:
		s.onLearn(m, out)
	case msgRoundCommit:
		// A commit applies only to the value accepted in the leader's round. A server that accepted
		// a different value must not execute it (B-28).
		if l := s.slotState(m.Seq); l.acceptedRound == m.N && l.acceptedValue == m.V {
			s.learn(m.Seq, m.V, out)
		}
	}
}

// slotState returns the state of sequence number seq, which may be at most one past the end of the
// log.
func (s *numberedRoundsServer) slotState(seq int64) *slotVotes {
	if seq > int64(len(s.log)) {
		s.log = append(s.log, slotVotes{})
	}
	return &s.log[seq-1]
}

// onRequest handles a client's command. A follower queues the command, because it may become the
// leader later.
func (s *numberedRoundsServer) onRequest(v sim.Value, out *sim.Out) {
	switch {
	case s.hasExecuted(v):
		// The answer was lost, and the client asks again.
		s.reply(out, v)
	case !slices.Contains(s.commandQueue, v):
		s.commandQueue = append(s.commandQueue, v)
		s.proposeNext(out)
	}
}

// onPrepare promises not to accept commands from lower rounds, and reports the accepted values.
func (s *numberedRoundsServer) onPrepare(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N < s.promisedRound || s.roundOwner(m.N) != m.From {
		out.Refuse(m.From, m.N, s.promisedRound)
		return
	}
	// Ignore the prepare if this server has already accepted a command in its round, because it
	// must be a delayed duplicate (M-45). Any other duplicate is answered again, in case the first
	// promise was lost.
	for i := range s.log {
		if s.log[i].acceptedRound == m.N {
			return
		}
	}
	// A higher round ends this server's leadership.
	if m.N > s.promisedRound {
		s.promisedRound = m.N
		s.stepDown(out)
	}
	out.Promise(m.N, sim.NoNumber)
	answer := sim.NewMessage(msgRoundPromise)
	answer.N = m.N
	s.addVotesToPromise(max(m.Seq, 0), &answer)
	out.Send(m.From, answer)
}

// onAccept accepts a command, and acknowledges it with a learn message. The message goes to the
// leader or, with learn=all-to-all, to all servers.
func (s *numberedRoundsServer) onAccept(m *sim.Message, out *sim.Out) {
	// Without this check, an old leader could get a command accepted that the new leader does not
	// know about (M-42).
	if m.N == sim.NoNumber || m.N < s.promisedRound || s.roundOwner(m.N) != m.From {
		out.Refuse(m.From, m.N, s.promisedRound)
		return
	}

	if m.N > s.promisedRound {
		s.promisedRound = m.N
		s.stepDown(out)
	}
	s.accept(m.N, m.Seq, m.V, out)
	// Count the leader too, because it accepts its own proposal before it sends it.
	s.countAcceptorVote(m.Seq, m.N, m.V, m.From)

	learn := sim.NewMessage(msgRoundLearn)
	learn.N = m.N
	learn.V = m.V
	learn.Seq = m.Seq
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
func (s *numberedRoundsServer) accept(n, seq int64, v sim.Value, out *sim.Out) {
	l := s.slotState(seq)
	again := l.acceptedRound == n && l.acceptedValue == v
	l.acceptedRound = n
	l.acceptedValue = v
	if !again {
		out.Accept(n, seq, v)
	}
	s.countAcceptorVote(seq, n, v, s.self)
}

// countAcceptorVote records that server from has accepted v in round n. Only the highest round is
// counted, because accepts from different rounds must not be added up (B-20).
func (s *numberedRoundsServer) countAcceptorVote(seq, n int64, v sim.Value, from sim.Node) {
	l := s.slotState(seq)
	if n > l.talliedRound {
		l.talliedRound = n
		l.talliedValue = v
		l.acceptedBy = responderSet{}
	}
	if n == l.talliedRound && v == l.talliedValue {
		l.acceptedBy.nodes |= 1 << from
	}
}

// onLearn handles a learn, which reports that its sender has accepted a value.
func (s *numberedRoundsServer) onLearn(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber {
		return
	}
	s.countAcceptorVote(m.Seq, m.N, m.V, m.From)
	s.learnIfChosen(m.Seq, out)
	s.onFollowerAck(m, out)
}

// learnIfChosen marks a value as chosen if a majority has accepted it in one round. Only the leader
// does this, unless learn=all-to-all is set (M-51). A server that has accepted nothing for seq
// first waits for the accept.
func (s *numberedRoundsServer) learnIfChosen(seq int64, out *sim.Out) {
	l := s.slotState(seq)
	if s.isMajority(&l.acceptedBy) && l.acceptedRound != 0 &&
		(s.isLeader() || s.learnRule == "all-to-all") {
		s.learn(seq, l.talliedValue, out)
	}
}

// learn treats v as chosen for seq, then executes and answers all chosen commands up to the first
// gap.
func (s *numberedRoundsServer) learn(seq int64, v sim.Value, out *sim.Out) {
	l := s.slotState(seq)
	if l.chosenValue != 0 {
		return
	}
	l.chosenValue = v
	// With learn=on-accept, a server executes v before it knows of a majority. The trace must not
	// record v as chosen then, because it may never be (M-51).
	if s.isMajority(&l.acceptedBy) || s.learnRule == "commit" {
		out.Chosen(seq, v)
	}
	s.sendCommits(seq, out)
	for s.executedCount < len(s.log) && s.log[s.executedCount].chosenValue != 0 {
		v := s.log[s.executedCount].chosenValue
		s.executedCount++
		s.execute(out, v, int64(s.executedCount))
		s.reply(out, v)
		s.commandQueue = slices.DeleteFunc(s.commandQueue, func(x sim.Value) bool { return x == v })
	}
	s.proposeNext(out)
}

// sendToOthers sends m to every other server.
func (s *numberedRoundsServer) sendToOthers(m sim.Message, out *sim.Out) {
	for _, to := range s.servers {
		if to != s.self {
			out.Send(to, m)
		}
	}
}

// AppendState implements sim.Process.
func (s *numberedRoundsServer) AppendState(dst []byte) []byte {
	names := &s.runConfig.Log.Names
	dst = appendUint64(s.encodeState(dst), uint64(s.promisedRound))
	dst = appendUint64(appendUint64(dst, uint64(s.executedCount)), s.suspectedNodes)
	for i := range s.log {
		l := &s.log[i]
		dst = appendUint64(appendUint64(append(dst, '\n'), uint64(l.acceptedRound)),
			uint64(l.talliedRound))
		dst = appendUint64(dst, l.acceptedBy.nodes)
		for _, v := range [3]sim.Value{l.acceptedValue, l.talliedValue, l.chosenValue} {
			dst = append(append(dst, names.Bytes(v)...), ' ')
		}
	}
	return s.encodeLeaderState(encodeCommands(dst, s.runConfig, s.commandQueue, '?'))
}

// Rows implements sim.Process.
func (s *numberedRoundsServer) Rows(cells []sim.Cell) {
	log := make([]sim.Value, len(s.log))
	cells[roundDisplayRowAccepted] = sim.Empty
	cells[roundDisplayRowAcceptedValue] = sim.Empty
	for i := range s.log {
		l := &s.log[i]
		log[i] = l.chosenValue
		if l.chosenValue == 0 {
			log[i] = l.acceptedValue
		}
		if l.acceptedRound != 0 {
			cells[roundDisplayRowAccepted] = sim.NumberCell(l.acceptedRound)
			cells[roundDisplayRowAcceptedValue] = sim.ValueCell(l.acceptedValue)
		}
	}
	cells[roundDisplayRowPromised] = sim.NumberCell(s.promisedRound)
	cells[roundDisplayRowLeader] = nodeNameDisplayCell(s.runConfig, s.roundOwner(s.promisedRound))
	cells[roundDisplayRowLog] = logDisplayCell(s.runConfig, log, s.executedCount)
	cells[roundDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[roundDisplayRowMachine:])
}
