package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// With the option watchdog, a follower gives up on a silent leader before its election timeout, as
// a real node does. The rule is in [paxos.Watchdog], and this file only supplies its inputs.

// leaderWatch is a server's state for the option watchdog.
type leaderWatch struct {
	watchdog       paxos.Watchdog
	timerDueAt     paxos.Time      // when the server's timer should fire; Never if it is not set
	nextCheckAt    paxos.Time      // when the watchdog must be asked again, or Never
	readsBacklog   bool            // the server is reading the inputs that arrived during a pause
	forwardedReads []forwardedRead // oldest first
}

// A forwardedRead is a client's read for which the leader has yet to send an index.
type forwardedRead struct {
	command sim.Value
	sentAt  paxos.Time
}

// parseWatchdogOption reads whether the servers watch their leader.
func (c *multiPaxosCluster) parseWatchdogOption(o Options) error {
	c.watchesLeader = o.Word("watchdog") == "on"
	if c.watchesLeader && c.livenessRulesVersion < 2 {
		return Error("watchdog=on needs the rules of a real node; add rules=2")
	}
	return nil
}

// startWatchdog gives a replica that has just started its watchdog, if the scenario asks for one.
func (m *multiPaxosServer) startWatchdog() {
	if m.watchesLeader {
		m.leaderWatch = &leaderWatch{
			watchdog:    paxos.NewWatchdog(m.replica),
			timerDueAt:  paxos.Never,
			nextCheckAt: paxos.Never,
		}
	}
}

// noteInput tells the watchdog that the server's timer is late, and that a message has arrived.
func (w *leaderWatch) noteInput(in *sim.Input, now paxos.Time) {
	w.readsBacklog = in.Queued
	if now > w.timerDueAt {
		w.watchdog.Paused(now, now-w.timerDueAt)
		w.timerDueAt = now
	}

	switch {
	case in.Kind == sim.Fired && (in.Timer == timerElection || in.Timer == timerHeartbeat):
		w.timerDueAt = paxos.Never
	case in.Kind == sim.Deliver:
		w.watchdog.Heard(now, paxos.NodeID(in.Message.From))
	}
}

// watchLeader asks the watchdog whether to doubt the leader.
func (m *multiPaxosServer) watchLeader(now paxos.Time, out *sim.Out) {
	w := m.leaderWatch
	if w.readsBacklog {
		// The leader's messages may be further back in the queue, so ask once it is empty.
		w.nextCheckAt = now
		return
	}

	// A simulated server sends no pings, so it does not know its round-trip time.
	const roundTrip = 0
	var doubt bool
	doubt, w.nextCheckAt = w.watchdog.Check(now, m.clientsWait(now), roundTrip)
	if doubt {
		m.doubtLeader(now, out)
	}
}

// clientsWait reports whether a client's command or read is waiting at this server.
func (m *multiPaxosServer) clientsWait(now paxos.Time) bool {
	// Nobody sends a lost read again, so it must not count as waiting forever.
	w := m.leaderWatch
	w.forwardedReads = slices.DeleteFunc(w.forwardedReads, func(r forwardedRead) bool {
		return now-r.sentAt >= m.electionTimeout
	})

	awaitsEntries := func(r pendingRead) bool { return r.readIndex > m.replica.AppliedTo() }
	return len(m.unansweredCommands) > 0 || len(w.forwardedReads) > 0 ||
		slices.ContainsFunc(m.pendingReads, awaitsEntries)
}

// noteReadIndex notes that the leader has answered a forwarded read.
func (w *leaderWatch) noteReadIndex(command sim.Value) {
	w.forwardedReads = slices.DeleteFunc(w.forwardedReads, func(r forwardedRead) bool {
		return r.command == command
	})
}

// doubtOnRequest makes this server doubt its leader now, whatever its watchdog says.
func (m *multiPaxosServer) doubtOnRequest(
	suspects []sim.Node, now paxos.Time, out *sim.Out,
) (refusal string) {
	leader := sim.Node(m.replica.Leader())
	switch {
	case m.livenessRulesVersion < 2:
		return "replicas with these rules wait for their election timeout"
	case !m.replica.Votes():
		return "the node is not a voter"
	case m.replica.Role() != paxos.Follower || !slices.Contains(suspects, leader):
		return "a node can suspect only the leader that it follows of silence"
	}
	m.doubtLeader(now, out)
	return ""
}

func (m *multiPaxosServer) doubtLeader(now paxos.Time, out *sim.Out) {
	out.Doubt(sim.Node(m.replica.Leader()))
	m.replica.Doubt(now)
}

func (w *leaderWatch) encodeState(dst []byte, log *sim.Log) []byte {
	dst = appendUint64(w.watchdog.AppendState(dst), uint64(w.timerDueAt))
	for _, r := range w.forwardedReads {
		dst = appendUint64(append(dst, '>'), uint64(r.sentAt))
		dst = append(dst, log.Names.Bytes(r.command)...)
	}
	return dst
}
