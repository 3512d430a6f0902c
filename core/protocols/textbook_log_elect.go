package protocols

import "github.com/synodlab/synod/core/sim"

// heartbeatsPerTimeout is the number of heartbeats that a leader sends during the shortest election
// timeout, so that a few can be lost without causing an election.
const heartbeatsPerTimeout = 4

// resetElectionTimer restarts the election timer if elect=timeout is set. This election rule is
// deliberately too simple. A leader's heartbeats suppress elections even if the leader cannot
// receive messages, and a server that receives no heartbeats starts an election even if it cannot
// reach anyone (B-52, B-54).
func (s *textbookLogServer) resetElectionTimer(out *sim.Out) {
	if s.campaignsOnTimeout {
		out.SetIdle(timerElection, s.runConfig.Timeout)
	}
}

// onTimer sends a heartbeat or starts an election, depending on which timer fired.
func (s *textbookLogServer) onTimer(timer uint8, out *sim.Out) {
	if timer == timerHeartbeat {
		s.sendHeartbeat(out)
		return
	}
	s.resetElectionTimer(out)
	if member := s.membersAtSlot(int64(s.executedCount)+1)>>s.self&1 == 1; member && !s.leading {
		s.campaign(sim.NoNumber, out)
	}
}

// sendHeartbeat sends a heartbeat to the other servers if this server is the leader.
func (s *textbookLogServer) sendHeartbeat(out *sim.Out) {
	if !s.campaignsOnTimeout || !s.leading {
		return
	}
	m := sim.NewMessage(msgTextbookHeartbeat)
	m.N = s.ballot
	for _, to := range s.servers {
		if to != s.self {
			out.Send(to, m)
		}
	}
	every := max(s.runConfig.Timeout.Lo/heartbeatsPerTimeout, 1)
	out.SetIdle(timerHeartbeat, sim.Range{Lo: every, Hi: every})
}
