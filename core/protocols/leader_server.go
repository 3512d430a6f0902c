package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// leaderServer is a server of retrans-accept, wait-for-learn and leader-ids. The leader assigns
// each command a sequence number. It sends every follower one accept at a time, and resends it
// until the follower acknowledges it with a learn message (M-12, M-13). Followers execute commands
// in sequence order. Nothing is stored on disk, so a crashed server must stay down.
type leaderServer struct {
	*service
	*leaderRun
	self              sim.Node
	leader            sim.Node // equal to self while this server leads
	runsAlone         bool     // it suspects the other server and continues without it
	announcesTakeover bool     // it took over, and announces that until each server has answered
	suspected         uint64   // set of nodes
	pastLeaders       uint64   // set of nodes that it has ever followed
	log               []sim.Value
	executed          int         // length of the executed part of log
	queue             []sim.Value // client requests that are not in the log yet
	nextSeq           []int64     // leader only: by node, the lowest unacknowledged sequence number
}

// leaderRun holds the settings that all servers of one run share.
type leaderRun struct {
	servers         []sim.Node
	executesFirst   bool // the leader executes before any follower has the command (M-20)
	sendsLeaderID   bool // accepts and their acknowledgments carry the leader's ID
	takeover        bool // a server takes over from a suspected leader
	retransmitAfter sim.Range
}

// openLeaderServers returns the constructor of the servers and clients of a run.
func openLeaderServers(rules *leaderRun, p *sim.Place) func(sim.Node) sim.Process {
	rules.servers = p.With(sim.Server)
	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server == 0 {
			c := newClient(p, rules.servers)
			c.firstTargetOnly = true
			return &tableClient{c, rowOrderedAnswer}
		}
		s := &leaderServer{service: newService(p, n), leaderRun: rules, self: n,
			leader: rules.servers[0], pastLeaders: 1 << rules.servers[0],
			nextSeq: make([]int64, len(p.Nodes))}
		s.resetProgress()
		return s
	}
}

// resetProgress makes the leader resend its log to every follower from the beginning.
func (s *leaderServer) resetProgress() {
	for i := range s.nextSeq {
		s.nextSeq[i] = 1
	}
}

// Step implements sim.Process.
func (s *leaderServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		if s.isLeader() {
			out.Lead(s.leaderID())
		}
	case sim.Durable:
	case sim.Suspect, sim.Trust:
		s.onDetector(in, out)
	case sim.Lead:
		return s.onLead(in, out)
	case sim.Deliver:
		s.deliver(in.Message, out)
	case sim.Fired:
		s.retransmit(out)
	default:
		return "servers in this protocol only execute commands from clients"
	}
	return ""
}

func (s *leaderServer) deliver(m *sim.Message, out *sim.Out) {
	if m.Kind == kindRequest {
		s.onRequest(m.V, out)
	}
	// A server that continues alone considers the other server dead. It ignores that server's
	// messages, because the two logs may have diverged (M-28).
	if !slices.Contains(s.servers, m.From) || m.From == s.self || s.runsAlone {
		return
	}
	switch m.Kind {
	case kindOrderedAccept:
		s.onAccept(m, out)
	case kindOrderedLearn:
		s.onLearn(m, out)
	case kindOrderedClaim:
		s.onClaim(m, out)
	}
}

func (s *leaderServer) isLeader() bool { return s.leader == s.self }

// leaderID returns this server's leader ID, or sim.NoNumber if the protocol has no leader IDs.
func (s *leaderServer) leaderID() int64 {
	if !s.sendsLeaderID {
		return sim.NoNumber
	}
	return s.serverID(s.self)
}

// onRequest handles a client's command. A follower queues the command, because it may become the
// leader later.
func (s *leaderServer) onRequest(v sim.Value, out *sim.Out) {
	switch {
	case s.hasExecuted(v):
		// The answer was lost, or the leader that should have sent it has failed.
		s.reply(out, v)
	case slices.Contains(s.queue, v) || slices.Contains(s.log[s.executed:], v):
	default:
		s.queue = append(s.queue, v)
		s.proposeNext(out)
	}
}

// proposeNext assigns a sequence number to the next queued command. The leader proposes one command
// at a time and waits for it to be acknowledged (M-13). A server that continues alone does not wait
// (M-24).
func (s *leaderServer) proposeNext(out *sim.Out) {
	for s.isLeader() && len(s.queue) > 0 && !s.isWaiting() {
		v := s.queue[0]
		s.queue = s.queue[1:]
		s.log = append(s.log, v)
		for _, to := range s.servers {
			if s.nextSeq[to] == int64(len(s.log)) {
				s.sendAccept(to, out)
			}
		}
		// With retrans-accept, the leader executes the command and answers the client before any
		// other server has the command. M-20 shows why that is unsafe.
		if s.executesFirst || s.runsAlone {
			s.executeTo(len(s.log), out)
		}
	}
}

func (s *leaderServer) isWaiting() bool {
	return s.executed < len(s.log) ||
		s.executesFirst && slices.ContainsFunc(s.servers, s.followerLags)
}

// followerLags reports whether server n has not yet acknowledged the whole log.
func (s *leaderServer) followerLags(n sim.Node) bool {
	return n != s.self && !s.runsAlone && s.nextSeq[n] <= int64(len(s.log))
}

// sendAccept sends a follower the first command that it has not acknowledged, and starts the
// retransmission timer.
func (s *leaderServer) sendAccept(to sim.Node, out *sim.Out) {
	if !s.followerLags(to) {
		return
	}
	m := sim.NewMessage(kindOrderedAccept)
	m.N, m.Seq = s.leaderID(), s.nextSeq[to]
	m.V = s.log[m.Seq-1]
	out.Send(to, m)
	out.Set(timerRetransmit, s.retransmitAfter)
}

func (s *leaderServer) retransmit(out *sim.Out) {
	for _, to := range s.servers {
		if s.announcesTakeover && s.nextSeq[to] == 1 {
			s.sendClaim(to, out)
		}
		s.sendAccept(to, out)
	}
}

// onAccept executes the command in an accept message, and acknowledges it with a learn message. A
// follower need not wait for any other server, because the accept proves that the leader has the
// command too.
func (s *leaderServer) onAccept(m *sim.Message, out *sim.Out) {
	// Discard a command that arrives early, because the leader will resend it (M-08).
	if s.sendsLeaderID && !s.isFromLeader(m) || m.V == 0 || m.Seq < 1 ||
		m.Seq > int64(s.executed)+1 {
		return
	}
	fresh := m.Seq > int64(s.executed)
	// There may be two leaders. If the sender proposes a different command for a sequence number
	// that this server has already executed, the sender is the stale leader. Do not answer: it then
	// stays blocked and cannot execute a log with a gap (M-30).
	if !s.sendsLeaderID && !fresh && s.log[m.Seq-1] != m.V {
		return
	}
	if s.sendsLeaderID || fresh {
		s.follow(m.From, out)
	}
	if fresh {
		s.queue = slices.DeleteFunc(s.queue, func(v sim.Value) bool { return v == m.V })
		s.log = append(s.log, m.V)
		s.executeTo(len(s.log), out)
	}
	// Acknowledge a duplicate too, because the leader is still waiting if the first acknowledgment
	// was lost (M-25).
	learn := sim.NewMessage(kindOrderedLearn)
	learn.N, learn.V, learn.Seq = m.N, m.V, m.Seq
	out.Send(m.From, learn)
}

// follow makes this server follow the given leader. Commands that this server had proposed but not
// executed return to its queue.
func (s *leaderServer) follow(leader sim.Node, out *sim.Out) {
	if s.isLeader() {
		out.StepDown(s.leaderID())
		out.Stop(timerRetransmit)
		s.announcesTakeover = false
	}
	s.leader, s.pastLeaders = leader, s.pastLeaders|1<<leader
	// No client has an answer to these commands, so their sequence numbers may change.
	s.queue = slices.Concat(s.log[s.executed:], s.queue)
	s.log = s.log[:s.executed]
}

// onLearn handles a follower's acknowledgment of a command. If the leader was waiting for it, the
// leader executes the command (M-22).
func (s *leaderServer) onLearn(m *sim.Message, out *sim.Out) {
	// A delayed acknowledgment may be for a different command with the same sequence number,
	// proposed before a change of leader.
	if !s.isLeader() || m.N != s.leaderID() || m.Seq != s.nextSeq[m.From] ||
		m.Seq > int64(len(s.log)) || m.V != s.log[m.Seq-1] {
		return
	}
	s.nextSeq[m.From]++
	s.executeTo(int(m.Seq), out)
	s.sendAccept(m.From, out)
	s.proposeNext(out)
	if !slices.ContainsFunc(s.servers, s.followerLags) {
		out.Stop(timerRetransmit)
	}
}

// executeTo executes and answers the commands in the log up to sequence number to.
func (s *leaderServer) executeTo(to int, out *sim.Out) {
	for s.executed < to {
		v := s.log[s.executed]
		s.executed++
		s.execute(out, v, int64(s.executed))
		s.reply(out, v)
	}
}

// AppendState implements sim.Process.
func (s *leaderServer) AppendState(dst []byte) []byte {
	dst = append(s.appendState(dst), byte(s.leader))
	if s.runsAlone {
		dst = append(dst, 'a')
	}
	if s.announcesTakeover {
		dst = append(dst, 'c')
	}
	dst = appendUint64(appendUint64(dst, s.suspected), s.pastLeaders)
	dst = appendUint64(dst, uint64(s.executed))
	dst = appendLog(dst, s.place, s.log, '+')
	dst = appendLog(dst, s.place, s.queue, '?')
	if s.isLeader() {
		for _, n := range s.servers {
			dst = appendUint64(dst, uint64(s.nextSeq[n]))
		}
	}
	return dst
}

// Rows implements sim.Process.
func (s *leaderServer) Rows(cells []sim.Cell) {
	cells[rowOrderedLeader] = nodeCell(s.place, s.leader)
	cells[rowOrderedLog] = logCell(s.place, s.log, s.executed)
	cells[rowOrderedState] = sim.HistoryCell(s.history)
	s.machine.fillRows(cells[rowOrderedMachine:])
}
