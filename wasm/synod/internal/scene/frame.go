package scene

import (
	"cmp"
	"strconv"

	"github.com/synodlab/synod/core/trace"
)

// AppendFrame appends, as JSON, the state of the cluster just before time at, and the events
// between the times from and to. The times are in microseconds. The page declares the same fields
// as its type Frame.
func (t *Timeline) AppendFrame(dst []byte, at, from, to int64) []byte {
	s, w := t.seek(at), newWriter(dst)
	w.Open("", '{')
	w.time("at", at)
	w.flag("stalled", !s.hasQuorum())
	sentence, detail := t.describe(s, at)
	w.String("sentence", sentence)
	w.String("detail", detail)
	w.Open("broken", '[')
	for _, i := range s.violations {
		w.String("", t.log.Names.Text(t.log.Records[i].Note))
	}
	w.Close(']')
	if asked, wanted := t.pendingChange(s); wanted != 0 {
		w.Open("pending", '{')
		w.String("label", t.changeLabel(s.members, wanted))
		w.set("members", wanted)
		w.node("node", asked)
		w.Close('}')
	}
	t.appendCluster(w, s)
	t.appendHistory(w, from, to)
	w.Close('}')
	return w.Buf
}

// appendCluster writes the fields that every picture has.
func (t *Timeline) appendCluster(w *writer, s *state) {
	w.Int("events", int64(s.nextRecord))
	w.node("leader", s.leader())
	w.flag("leases", t.leaseLength > 0)
	w.Open("nodes", '[')
	for n := range s.nodes {
		t.appendNode(w, s, trace.Node(n))
	}
	w.Close(']')
	w.Open("messages", '[')
	for i := range s.flights {
		t.appendFlight(w, s, &s.flights[i])
	}
	w.Close(']')
}

func (t *Timeline) appendNode(w *writer, s *state, id trace.Node) {
	n, role := &s.nodes[id], t.roleOf(s, id)
	w.Open("", '{')
	w.String("name", t.log.Nodes[id])
	w.String("role", role)
	w.flag("member", s.members.Has(id))
	w.flag("outsider", t.isNonMember(s, id))
	w.flag("upper", t.isNonVoter(id) || t.Clients.Has(id))
	w.flag("waiting", n.pendingCommands > 0)
	w.set("cut", n.cutLinks)
	if t.isNonVoter(id) || t.Clients.Has(id) && !t.clockDriven {
		w.node("owner", id)
	} else {
		w.node("owner", n.ballotOwner)
	}
	if t.clockDriven {
		w.String("status", t.statusOf(n, role, s.now))
		w.flag("hidden", !s.isVisible(id))
		t.appendProgress(w, s, n, role)
	} else {
		w.String("status", t.titleOf(s, id, role))
	}
	if !t.Clients.Has(id) {
		w.optional("promised", ballotText(t.reportedStatus(s, id).promised))
		t.appendClock(w, s, id)
		t.appendDisk(w, s, id)
	} else if n.reply != none {
		_, reads := t.readKey(t.log.Records[n.reply].Value)
		w.flag("wrote", !reads)
	}
	t.appendLog(w, s, n)
	w.Close('}')
}

// appendProgress writes a follower's election timer, or the votes that a proposer has collected.
func (t *Timeline) appendProgress(w *writer, s *state, n *node, role string) {
	switch c := n.firstUnchosen(); {
	case role == "follower" && t.Timeout > 0:
		w.Int("timer", max(linkLength-linkLength*n.electionElapsed(s.now)/t.Timeout, 0))
	case role == "candidate":
		appendVotes(w, (n.promises & s.members).Len(), s.quorum())
	case role == "leader" && c != nil:
		appendVotes(w, (c.votes & s.members).Len(), s.quorum())
	}
}

// electionElapsed returns how long the node's election timer has been running, on its own clock.
func (n *node) electionElapsed(now int64) int64 {
	return max(n.clock.localTime(now)-n.timerStart, 0)
}

func appendVotes(w *writer, have, need int) {
	w.Open("votes", '{')
	w.Int("have", int64(min(have, need)))
	w.Int("need", int64(need))
	w.Close('}')
}

// isNonMember reports whether a node is a server that has not joined yet, or has been removed.
func (t *Timeline) isNonMember(s *state, id trace.Node) bool {
	return ((t.Members | t.spares) &^ s.members).Has(id)
}

// roleOf returns the role of a node, by the name that the page uses.
func (t *Timeline) roleOf(s *state, id trace.Node) string {
	switch n := &s.nodes[id]; {
	case n.down:
		return "stopped"
	case n.paused:
		return "paused"
	case t.Clients.Has(id):
		return "client"
	case t.isNonVoter(id): // a proposer needs no crown, because its place and color identify it
		return "server"
	case n.role == leader:
		return "leader"
	// The trace does not record that a candidate has given up, so ask the node.
	case n.role == candidate && (t.realCluster || t.reportedStatus(s, id).campaigning):
		return "candidate"
	case t.isNonMember(s, id):
		return "learner"
	case t.clockDriven || t.realCluster:
		return "follower"
	}
	return "server"
}

// titleOf returns the line of text beside a node of a run that is watched event by event.
func (t *Timeline) titleOf(s *state, id trace.Node, role string) string {
	switch n := &s.nodes[id]; {
	case role == "learner":
		return "not a member"
	case t.isNonMember(s, id):
		return role + " · not a member"
	case role == "server":
		return t.roleNames[id]
	case role != "client":
		return role
	case n.pendingCommands > 0:
		return "waiting"
	case n.cutLinks != 0:
		return "reaches " + cmp.Or(t.names(^t.Clients&^n.cutLinks), "nobody")
	}
	return ""
}

// statusOf returns the line of text beside a node in Play.
func (t *Timeline) statusOf(n *node, role string, at int64) string {
	silence := n.electionElapsed(at)
	switch {
	case role == "follower" && t.Timeout > 0 && silence >= t.Timeout:
		return "follower · timed out"
	// Show the countdown only after a silence that is longer than the usual gap between heartbeats.
	case role == "follower" && t.Timeout > 0 && silence >= t.Timeout*2/5:
		return "follower · timeout in " + strconv.FormatInt((t.Timeout-silence)/1e6+1, 10) + " s"
	case role == "learner":
		return "not a member"
	case (role == "leader" || role == "candidate") && n.ballot != trace.NoNumber:
		return role + " · ballot " + ballotText(n.ballot)
	case role == "client" && n.pendingCommands > 1:
		return strconv.Itoa(n.pendingCommands) + " requests waiting"
	case role == "client" && n.pendingCommands > 0:
		return t.commandText(t.log.Records[n.request].Value) + " …"
	case role == "client" && n.reply != none:
		r := &t.log.Records[n.reply]
		if _, reads := t.readKey(r.Value); reads {
			return t.answerText(r)
		}
		return "wrote " + t.shortValue(r.Value)
	}
	return role
}
