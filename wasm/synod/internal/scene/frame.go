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
	s := t.seekTime(at)
	w := newJSONWriter(dst)
	w.Open("", '{')
	w.writeMillis("at", at)
	w.writeBoolIfTrue("stalled", !s.hasQuorum())

	sentence, detail := t.captionAt(s, at)
	w.String("sentence", sentence)
	w.String("detail", detail)
	t.writeGuaranteesJSON(w, s)

	w.Open("survived", '{')
	for kind, f := range t.survivals {
		t.writeFindingJSON(w, s, faultNames[kind], f)
	}
	w.Close('}')

	if asked, wanted := t.pendingReconfig(s); wanted != 0 {
		w.Open("pending", '{')
		w.String("label", t.reconfigLabel(s.members, wanted))
		w.writeNodeSet("members", wanted)
		w.writeNodeIDIfPresent("node", asked)
		w.Close('}')
	}

	t.writeClusterJSON(w, s)
	t.writeDiagramJSON(w, from, to)
	w.Close('}')
	return w.Buf
}

// writeClusterJSON writes the fields that every picture has.
func (t *Timeline) writeClusterJSON(w *jsonWriter, s *clusterState) {
	w.Int("events", int64(s.nextRecord))
	w.writeNodeIDIfPresent("leader", s.leader())
	w.writeBoolIfTrue("leases", t.leaseDuration > 0)
	w.Open("nodes", '[')
	for n := range s.nodes {
		t.writeNodeJSON(w, s, trace.Node(n))
	}
	w.Close(']')
	w.Open("messages", '[')
	for i := range s.inFlight {
		t.writeMessageJSON(w, s, &s.inFlight[i])
	}
	w.Close(']')
}

func (t *Timeline) writeNodeJSON(w *jsonWriter, s *clusterState, id trace.Node) {
	n, role := &s.nodes[id], t.roleOf(s, id)
	w.Open("", '{')
	w.String("name", t.trace.Nodes[id])
	w.String("role", role)
	w.writeBoolIfTrue("member", s.members.Has(id))
	w.writeBoolIfTrue("outsider", t.isNonMember(s, id))
	w.writeBoolIfTrue("upper", t.isNonVoter(id) || t.Clients.Has(id))
	w.writeBoolIfTrue("waiting", n.pendingCommands > 0)
	w.writeNodeSet("cut", n.cutLinks)

	if t.isNonVoter(id) || (t.Clients.Has(id) && !t.playsInRealTime) {
		w.writeNodeIDIfPresent("owner", id)
	} else {
		w.writeNodeIDIfPresent("owner", n.ballotOwner)
	}

	if t.playsInRealTime {
		w.String("status", t.nodeStatusText(n, role, s.now))
		w.writeBoolIfTrue("hidden", !s.isNodeVisible(id))
		w.writeBoolIfTrue("writing", n.pendingCommands > n.pendingReads)
		t.writeRoleProgressJSON(w, s, n, role)
	} else {
		w.String("status", t.nodeRoleText(s, id, role))
		w.writeStringIfNotEmpty("summary", t.logServerSummary(s, id, role))
		t.writeLastVoteJSON(w, n)
	}

	if !t.Clients.Has(id) {
		w.writeStringIfNotEmpty("promised", ballotText(t.nodeStatusAt(s, id).promisedBallot))
		t.writeClockJSON(w, s, id)
		t.writeDiskJSON(w, s, id)
	} else if n.lastReplyRecord != none {
		command := t.trace.Records[n.lastReplyRecord].Value
		if _, reads := t.keyReadByCommand(command); !reads {
			w.String("wrote", t.shortValueText(command))
		}
	}

	t.writeNodeLogJSON(w, s, id)
	t.writeEvidenceJSON(w, s, n)
	w.Close('}')
}

// writeRoleProgressJSON writes a follower's election timer, or the votes that a proposer has
// collected.
func (t *Timeline) writeRoleProgressJSON(
	w *jsonWriter, s *clusterState, n *nodeState, role string,
) {
	switch c := n.firstUnchosen(); {
	case n.firstLost(lostChosenEntry) != 0: // its replica has not started, so it has no timer
	case role == "follower" && t.Timeout > 0:
		w.Int("timer", max(perMilleScale-perMilleScale*n.electionElapsed(s.now)/t.Timeout, 0))
	case role == "candidate" && n.firstLost(lostVote) != 0: // its own promise omits that slot
		writeVotesJSON(w, (n.promises.Without(n.ballotOwner) & s.members).Len(), s.quorumSize())
	case role == "candidate":
		writeVotesJSON(w, (n.promises & s.members).Len(), s.quorumSize())
	case role == "leader" && c != nil:
		writeVotesJSON(w, (c.votes & s.members).Len(), s.quorumSize())
	}
}

// electionElapsed returns how long the node's election timer has been running, on its own clock.
func (n *nodeState) electionElapsed(now int64) int64 {
	return max(n.clock.localTime(now)-n.electionTimerStart, 0)
}

func writeVotesJSON(w *jsonWriter, have, need int) {
	w.Open("votes", '{')
	w.Int("have", int64(min(have, need)))
	w.Int("need", int64(need))
	w.Close('}')
}

// isNonMember reports whether a node is a server that has not joined yet, or has been removed.
func (t *Timeline) isNonMember(s *clusterState, id trace.Node) bool {
	return ((t.Members | t.spareServers) &^ s.members).Has(id)
}

// roleOf returns the role of a node, by the name that the page uses.
func (t *Timeline) roleOf(s *clusterState, id trace.Node) string {
	switch n := &s.nodes[id]; {
	case n.down:
		return "stopped"
	case n.paused:
		return "paused"
	case t.Clients.Has(id):
		return "client"
	case t.isNonVoter(id): // a proposer needs no crown, because its place and color identify it
		return "server"
	case n.role == roleLeader:
		return "leader"
	// The trace does not record that a candidate has given up, so ask the node.
	case n.role == roleCandidate && (t.realCluster || t.nodeStatusAt(s, id).campaigning):
		return "candidate"
	case t.isNonMember(s, id):
		return "learner"
	case t.playsInRealTime || t.realCluster:
		return "follower"
	}
	return "server"
}

// nodeRoleText returns the line of text beside a node of a run that is watched event by event.
func (t *Timeline) nodeRoleText(s *clusterState, id trace.Node, role string) string {
	switch n := &s.nodes[id]; {
	case role == "learner":
		return "not a member"
	case t.isNonMember(s, id) && n.down:
		return "down · not a member"
	case t.isNonMember(s, id):
		return role + " · not a member"
	case role == "server":
		return t.roleNames[id]
	case role != "client":
		return role
	case n.pendingCommands > 0:
		return "waiting"
	case n.cutLinks != 0:
		return "reaches " + cmp.Or(t.joinNodeNames(^t.Clients&^n.cutLinks), "nobody")
	}
	return ""
}

// logServerSummary returns Play's status for a server of a replicated log, and "" for other nodes.
func (t *Timeline) logServerSummary(s *clusterState, id trace.Node, role string) string {
	switch {
	case !t.logServers.Has(id):
		return ""
	case t.isNonMember(s, id):
		return t.nodeRoleText(s, id, role)
	case role == "server":
		role = "follower"
	}
	return t.nodeStatusText(&s.nodes[id], role, s.now)
}

// nodeStatusText returns the line of text beside a node in Play.
func (t *Timeline) nodeStatusText(n *nodeState, role string, at int64) string {
	silence := n.electionElapsed(at)
	switch {
	case !n.down && n.firstLost(lostChosenEntry) != 0:
		return "disk damaged"
	case role == "follower" && t.Timeout > 0 && silence >= t.Timeout:
		return "follower · timed out"
	case role == "follower" && n.doubtsLeader:
		return "follower · gave up"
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
		return t.commandInWords(t.trace.Records[n.lastRequestRecord].Value) + " …"
	case role == "client" && n.lastReplyRecord != none:
		r := &t.trace.Records[n.lastReplyRecord]
		if _, reads := t.keyReadByCommand(r.Value); reads {
			return t.replyText(r)
		}
		return "wrote " + t.shortValueText(r.Value)
	}
	return role
}
