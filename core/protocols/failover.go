package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// failoverServer is a server of retrans-accept, wait-for-learn and leader-ids. The leader assigns
// each command a sequence number. It sends every follower one accept at a time, and resends it
// until the follower acknowledges it with a learn message (M-12, M-13). Followers execute commands
// in sequence order. Nothing is stored on disk, so a crashed server must stay down.
type failoverServer struct {
	*commandExecutor
	*failoverSettings
	self              sim.Node
	leader            sim.Node // equal to self while this server leads
	runsWithoutPeer   bool     // it suspects the other server and continues without it
	announcesTakeover bool     // it took over, and announces that until each server has answered
	suspectedNodes    uint64   // set of nodes
	pastLeaders       uint64   // set of nodes that it has ever followed
	log               []sim.Value
	executedCount     int         // length of the executed part of log
	commandQueue      []sim.Value // client requests that are not in the log yet
	followerNextSeq   []int64     // leader only: by node, the lowest unacknowledged sequence number
}

// failoverSettings holds the settings that all servers of one run share.
type failoverSettings struct {
	servers           []sim.Node
	executesBeforeAck bool // the leader executes before any follower has the command (M-20)
	sendsLeaderID     bool // accepts and their acknowledgments carry the leader's ID
	allowsTakeover    bool // a server takes over from a suspected leader
	retransmitAfter   sim.Range
}

// failoverNodeConstructor returns the constructor of the servers and clients of a run.
func failoverNodeConstructor(rules *failoverSettings, p *sim.Place) func(sim.Node) sim.Process {
	rules.servers = p.With(sim.Server)
	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server == 0 {
			c := newClient(p, rules.servers)
			c.sendsToOneServer = true
			return &clientWithLastReplyRow{c, leaderDisplayRowReply}
		}
		s := &failoverServer{
			commandExecutor:  newCommandExecutor(p, n),
			failoverSettings: rules,
			self:             n,
			leader:           rules.servers[0],
			pastLeaders:      1 << rules.servers[0],
			followerNextSeq:  make([]int64, len(p.Nodes)),
		}
		s.resetFollowerProgress()
		return s
	}
}

// resetFollowerProgress makes the leader resend its log to every follower from the beginning.
func (s *failoverServer) resetFollowerProgress() {
	for i := range s.followerNextSeq {
		s.followerNextSeq[i] = 1
	}
}

// Step implements sim.Process.
func (s *failoverServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		if s.isLeader() {
			out.Lead(s.leaderID())
		}
	case sim.Durable:
	case sim.Suspect, sim.Trust:
		s.onFailureDetector(in, out)
	case sim.Lead:
		return s.tryToLeadOnDemand(in, out)
	case sim.Deliver:
		s.deliver(in.Message, out)
	case sim.Fired:
		s.retransmit(out)
	default:
		return "servers in this protocol only execute commands from clients"
	}
	return ""
}

func (s *failoverServer) deliver(m *sim.Message, out *sim.Out) {
	if m.Kind == msgRequest {
		s.onRequest(m.V, out)
	}
	// A server that continues alone considers the other server dead. It ignores that server's
	// messages, because the two logs may have diverged (M-28).
	if !slices.Contains(s.servers, m.From) || m.From == s.self || s.runsWithoutPeer {
		return
	}
	switch m.Kind {
	case msgLeaderAccept:
		s.onAccept(m, out)
	case msgFollowerAck:
		s.onFollowerAck(m, out)
	case msgLeadershipClaim:
		s.onLeadershipClaim(m, out)
	}
}

func (s *failoverServer) isLeader() bool { return s.leader == s.self }

// leaderID returns this server's leader ID, or sim.NoNumber if the protocol has no leader IDs.
func (s *failoverServer) leaderID() int64 {
	if !s.sendsLeaderID {
		return sim.NoNumber
	}
	return s.serverID(s.self)
}

// onRequest handles a client's command. A follower queues the command, because it may become the
// leader later.
func (s *failoverServer) onRequest(v sim.Value, out *sim.Out) {
	switch {
	case s.hasExecuted(v):
		// The answer was lost, or the leader that should have sent it has failed.
		s.reply(out, v)
	case slices.Contains(s.commandQueue, v) || slices.Contains(s.log[s.executedCount:], v):
	default:
		s.commandQueue = append(s.commandQueue, v)
		s.proposeNext(out)
	}
}

// proposeNext assigns a sequence number to the next queued command. The leader proposes one command
// at a time and waits for it to be acknowledged (M-13). A server that continues alone does not wait
// (M-24).
func (s *failoverServer) proposeNext(out *sim.Out) {
	for s.isLeader() && len(s.commandQueue) > 0 && !s.awaitsFollowerAck() {
		v := s.commandQueue[0]
		s.commandQueue = s.commandQueue[1:]
		s.log = append(s.log, v)
		for _, to := range s.servers {
			if s.followerNextSeq[to] == int64(len(s.log)) {
				s.sendAccept(to, out)
			}
		}
		// With retrans-accept, the leader executes the command and answers the client before any
		// other server has the command. M-20 shows why that is unsafe.
		if s.executesBeforeAck || s.runsWithoutPeer {
			s.executeLogUpTo(len(s.log), out)
		}
	}
}

func (s *failoverServer) awaitsFollowerAck() bool {
	return s.executedCount < len(s.log) ||
		(s.executesBeforeAck && slices.ContainsFunc(s.servers, s.isFollowerBehind))
}

// isFollowerBehind reports whether server n has not yet acknowledged the whole log.
func (s *failoverServer) isFollowerBehind(n sim.Node) bool {
	return n != s.self && !s.runsWithoutPeer && s.followerNextSeq[n] <= int64(len(s.log))
}

// sendAccept sends a follower the first command that it has not acknowledged, and starts the
// retransmission timer.
func (s *failoverServer) sendAccept(to sim.Node, out *sim.Out) {
	if !s.isFollowerBehind(to) {
		return
	}
	m := sim.NewMessage(msgLeaderAccept)
	m.N = s.leaderID()
	m.Seq = s.followerNextSeq[to]
	m.V = s.log[m.Seq-1]
	out.Send(to, m)
	out.Set(timerRetransmit, s.retransmitAfter)
}

func (s *failoverServer) retransmit(out *sim.Out) {
	for _, to := range s.servers {
		if s.announcesTakeover && s.followerNextSeq[to] == 1 {
			s.announceLeadership(to, out)
		}
		s.sendAccept(to, out)
	}
}

// onAccept executes the command in an accept message, and acknowledges it with a learn message. A
// follower need not wait for any other server, because the accept proves that the leader has the
// command too.
func (s *failoverServer) onAccept(m *sim.Message, out *sim.Out) {
	// Discard a command that arrives early, because the leader will resend it (M-08).
	if (s.sendsLeaderID && !s.isFromLeader(m)) || m.V == 0 || m.Seq < 1 ||
		m.Seq > int64(s.executedCount)+1 {
		return
	}

	fresh := m.Seq > int64(s.executedCount)
	// There may be two leaders. If the sender proposes a different command for a sequence number
	// that this server has already executed, the sender is the stale leader. Do not answer: it then
	// stays blocked and cannot execute a log with a gap (M-30).
	if !s.sendsLeaderID && !fresh && s.log[m.Seq-1] != m.V {
		return
	}

	if s.sendsLeaderID || fresh {
		s.followLeader(m.From, out)
	}
	if fresh {
		s.commandQueue = slices.DeleteFunc(s.commandQueue, func(v sim.Value) bool {
			return v == m.V
		})
		s.log = append(s.log, m.V)
		s.executeLogUpTo(len(s.log), out)
	}

	// Acknowledge a duplicate too, because the leader is still waiting if the first acknowledgment
	// was lost (M-25).
	learn := sim.NewMessage(msgFollowerAck)
	learn.N = m.N
	learn.V = m.V
	learn.Seq = m.Seq
	out.Send(m.From, learn)
}

// followLeader makes this server follow the given leader. Commands that this server had proposed
// but not executed return to its queue.
func (s *failoverServer) followLeader(leader sim.Node, out *sim.Out) {
	if s.isLeader() {
		out.StepDown(s.leaderID())
		out.Stop(timerRetransmit)
		s.announcesTakeover = false
	}
	s.leader = leader
	s.pastLeaders |= 1 << leader
	// No client has an answer to these commands, so their sequence numbers may change.
	s.commandQueue = slices.Concat(s.log[s.executedCount:], s.commandQueue)
	s.log = s.log[:s.executedCount]
}

// onFollowerAck handles a follower's acknowledgment of a command. If the leader was waiting for it,
// the leader executes the command (M-22).
func (s *failoverServer) onFollowerAck(m *sim.Message, out *sim.Out) {
	// A delayed acknowledgment may be for a different command with the same sequence number,
	// proposed before a change of leader.
	if !s.isLeader() || m.N != s.leaderID() || m.Seq != s.followerNextSeq[m.From] ||
		m.Seq > int64(len(s.log)) || m.V != s.log[m.Seq-1] {
		return
	}
	s.followerNextSeq[m.From]++
	s.executeLogUpTo(int(m.Seq), out)
	s.sendAccept(m.From, out)
	s.proposeNext(out)
	if !slices.ContainsFunc(s.servers, s.isFollowerBehind) {
		out.Stop(timerRetransmit)
	}
}

// executeLogUpTo executes and answers the commands in the log up to sequence number to.
func (s *failoverServer) executeLogUpTo(to int, out *sim.Out) {
	for s.executedCount < to {
		v := s.log[s.executedCount]
		s.executedCount++
		s.execute(out, v, int64(s.executedCount))
		s.reply(out, v)
	}
}

// AppendState implements sim.Process.
func (s *failoverServer) AppendState(dst []byte) []byte {
	dst = append(s.encodeState(dst), byte(s.leader))
	if s.runsWithoutPeer {
		dst = append(dst, 'a')
	}
	if s.announcesTakeover {
		dst = append(dst, 'c')
	}
	dst = appendUint64(appendUint64(dst, s.suspectedNodes), s.pastLeaders)
	dst = appendUint64(dst, uint64(s.executedCount))
	dst = encodeCommands(dst, s.runConfig, s.log, '+')
	dst = encodeCommands(dst, s.runConfig, s.commandQueue, '?')
	if s.isLeader() {
		for _, n := range s.servers {
			dst = appendUint64(dst, uint64(s.followerNextSeq[n]))
		}
	}
	return dst
}

// Rows implements sim.Process.
func (s *failoverServer) Rows(cells []sim.Cell) {
	cells[leaderDisplayRowLeader] = nodeNameDisplayCell(s.runConfig, s.leader)
	cells[leaderDisplayRowLog] = logDisplayCell(s.runConfig, s.log, s.executedCount)
	cells[leaderDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[leaderDisplayRowMachine:])
}
