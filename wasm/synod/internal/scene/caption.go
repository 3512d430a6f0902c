package scene

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// captionDuration is how long the sentence about an event stays on the screen, in microseconds.
const captionDuration = 2_500_000

// captionAt returns a caption that says what is happening, and a second sentence with details. The
// caption changes rarely enough to be announced by a screen reader. The conditions below are tested
// in order of importance.
func (t *Timeline) captionAt(s *clusterState, at int64) (sentence, detail string) {
	isRecent := func(i int) bool { return i != none && at-t.trace.Records[i].At < captionDuration }
	if t.firstFailure.holdsIn(s) {
		return t.firstFailure.title, t.firstFailure.detail
	}
	if isRecent(s.brokenRuleRecord) {
		return t.describeBrokenRule(&t.trace.Records[s.brokenRuleRecord])
	}

	isNews := isRecent(s.caption.recordIndex)
	if isNews {
		sentence, detail = t.describeDamageEvent(s)
		if sentence != "" {
			return sentence, detail
		}
	}
	if !s.hasQuorum() {
		return t.describeQuorumLoss(s)
	}
	if isNews {
		return t.describeEvent(s, &t.trace.Records[s.caption.recordIndex])
	}

	for id := range s.nodes {
		sentence, detail = t.describeDamage(s, trace.Node(id))
		if sentence != "" {
			return sentence, detail
		}
	}

	if candidates := t.nodesWithRole(s, "candidate"); candidates != 0 {
		return t.describeElection(s, candidates)
	}

	id := s.leader()
	if id == trace.NoNode {
		return "There is no leader, so nothing can be written.",
			"When a server's election timer runs out, it waits a random time and starts a ballot."
	}
	if !s.reachesQuorum(id) {
		detail = "The servers that are cut off from it hear only silence, and their timers run."
		if holder, left := t.leaseTimeLeft(s, id); holder == id && left > 0 {
			detail = "By its own clock its lease has not expired, so it still answers reads."
		}
		return t.nodeName(id) + " still acts as the leader, but it cannot reach a majority.", detail
	}

	if c := s.nodes[id].firstUnchosen(); c != nil {
		return t.nodeName(id) + " asks the others to accept " + t.entryNameWithSlot(*c) + ".",
			quorumProgressText(c.votes&s.members, s.quorumSize(), "votes")
	}
	if asked, wanted := t.pendingReconfig(s); wanted != 0 {
		return t.describePendingReconfig(s, asked, wanted)
	}
	return t.describeIdleCluster(s, id)
}

// describePendingReconfig says why a change of members has not been chosen yet.
func (t *Timeline) describePendingReconfig(
	s *clusterState, asked trace.Node, wanted check.Set,
) (sentence, detail string) {
	sentence = "The membership change " + t.reconfigLabel(s.members, wanted) + " is waiting."
	switch joining := wanted &^ s.members; {
	case s.nodes[asked].cutLinks.Has(s.leader()) || s.nodes[s.leader()].cutLinks.Has(asked):
		return sentence, t.nodeName(asked) + " has the request, but is cut off from the leader."
	case joining != 0:
		return sentence, t.joinNodeNames(joining) + " must reach the leader and catch up first."
	}
	return sentence, "The leader has yet to propose it."
}

func (t *Timeline) describeQuorumLoss(s *clusterState) (sentence, detail string) {
	up := s.runningMembers().Len()
	need := strconv.Itoa(s.quorumSize())
	of := " of " + strconv.Itoa(s.members.Len()) + " servers "
	detail = "The cluster waits rather than risk two different logs."
	switch {
	case up == 0:
		detail = "Their logs are safe on their disks."
		if slices.ContainsFunc(s.nodes, func(n nodeState) bool { return !n.hasSoundDisk() }) {
			detail = "Some of their disks cannot be trusted to hold the log."
		}
		return "All servers are stopped.", detail
	case up == 1 && s.quorumSize() > 1:
		return "Only 1" + of + "is up. A write needs " + need + ".", detail
	case up < s.quorumSize():
		return "Only " + strconv.Itoa(up) + of + "are up. A write needs " + need + ".", detail
	}
	return "No server can reach a majority. A write needs " + need + of[:len(of)-1] + ".", detail
}

func (t *Timeline) describeEvent(s *clusterState, r *trace.Record) (sentence, detail string) {
	name := t.nodeName(r.Node)
	switch s.caption.topic {
	case captionReproposedEntry:
		return name + " found " + t.entryName(s.caption.entry) +
				" in a promise and must finish it.",
			"It is now the leader, and for all it knows, slot " +
				strconv.FormatInt(s.caption.entry.slot, 10) + " is already chosen."
	case captionReplacedEntry:
		return t.describeReplacedEntry(s, name)
	}

	switch r.Kind {
	case trace.Crash:
		if s.leader() == trace.NoNode {
			return name + " has stopped, and the cluster has no leader.",
				"Nothing can be written until the others have elected one."
		}
		return name + " has stopped.", t.describeRemainingMajority(s)
	case trace.Restart:
		if !s.members.Has(r.Node) {
			return name + " has started.", "It cannot vote until the members agree to add it."
		}
		if n := &s.nodes[r.Node]; n.lostWrites || n.diskBlank {
			return name + " restarts, but its disk has forgotten promises and votes.",
				"The other servers may still rely on them."
		}
		return name + " restarts with the log on its disk.",
			"It can fetch the entries that it missed from any server that has them."
	case trace.Lead:
		return name + " has promises from a majority, so it is now the leader.",
			"Its heartbeats keep the others from starting an election."
	case trace.StepDown:
		return name + " is no longer the leader.",
			"A leader steps down when it loses its majority or hears of a higher ballot."
	case trace.Configure:
		return "The members are now " + t.joinNodeNames(s.members) + ".",
			"The change was chosen like any other entry. A write now needs " +
				strconv.Itoa(s.quorumSize()) + " of " + strconv.Itoa(s.members.Len()) + "."
	case trace.Reply:
		if r.Cause > 0 && t.trace.Records[r.Cause-1].Kind == trace.Deliver {
			detail = t.nodeName(t.trace.Records[r.Cause-1].From) + " answered it."
		}
		return "The read has returned: " + t.replyText(r) + ".", detail
	case trace.Lose:
		return t.messageText(s, r) + " is lost.", "Paxos tolerates this, and retries if it has to."
	}

	if t.isAnnotationWithText(r, trace.Doubts) {
		return name + " gives up on " + t.nodeName(r.To) + ", which has fallen silent.",
			"An election starts once no server in reach hears the leader."
	}
	if t.isAnnotationWithText(r, trace.Holds) {
		return t.messageText(s, r) + " is delayed.", "A late message cannot change a chosen value."
	}
	return t.describeNetworkChange(s, r)
}

// describeReplacedEntry describes an accepted entry that has given way to another.
func (t *Timeline) describeReplacedEntry(s *clusterState, name string) (sentence, detail string) {
	old := s.caption.replacedEntry
	replaced := " is replaced by " + t.entryNameWithSlot(s.caption.entry) + "."
	// With a safeguard removed, even a chosen entry can be replaced.
	if t.findChosenValue(old.slot, old.value, s.nextRecord) != nil &&
		old.value != s.caption.entry.value {
		return name + "'s entry" + replaced,
			"A majority had already chosen " + t.entryName(old) + "."
	}
	return name + "'s unchosen entry" + replaced,
		"No ballot had chosen " + t.entryName(old) + " for that slot, so this is safe."
}

// describeNetworkChange describes the network after a link was cut or repaired.
func (t *Timeline) describeNetworkChange(
	s *clusterState, r *trace.Record,
) (sentence, detail string) {
	near := s.partitionOf(r.From)
	cuts := check.Set(0)
	for id := range s.nodes {
		if s.isNodeVisible(trace.Node(id)) {
			cuts |= s.nodes[id].cutLinks & s.members
		}
	}
	link := "The link between " + t.nodeName(min(r.From, r.To)) + " and " +
		t.nodeName(max(r.From, r.To))
	switch far := s.members &^ near; {
	case cuts == 0:
		return "All links work again.", "Servers that fell behind can now catch up."
	case near != 0 && far != 0:
		if near.Len() > far.Len() {
			near, far = far, near
		}
		return "The network is split, with " + t.joinNodeNames(near) + " cut off from the rest.",
			"Only a side with " + strconv.Itoa(s.quorumSize()) + " servers can choose new writes."
	case t.isAnnotationWithText(r, trace.Mends):
		return link + " works again.", ""
	}
	return link + " is cut.", "Messages between them are lost."
}

func (t *Timeline) describeElection(
	s *clusterState, candidates check.Set,
) (sentence, detail string) {
	// A ballot counts only if a majority can hear it, so prefer the candidates that reach one.
	heard := candidates
	for id := range s.nodes {
		if !s.reachesQuorum(trace.Node(id)) {
			heard = heard.Without(trace.Node(id))
		}
	}

	best := trace.NoNode
	for id := range s.nodes {
		if n := trace.Node(id); cmp.Or(heard, candidates).Has(n) &&
			(best == trace.NoNode || s.nodes[n].ballot > s.nodes[best].ballot) {
			best = n
		}
	}

	n := &s.nodes[best]
	name := t.nodeName(best)
	switch unheard := candidates &^ heard; {
	case unheard != 0:
		detail = t.joinNodeNames(unheard) + " cannot reach a majority."
	case candidates.Len() > 1:
		detail = name + " has the highest ballot so far, " + ballotText(n.ballot) + "."
	case (n.promises & s.members).Len() >= s.quorumSize():
		detail = "A majority has answered, but it does not have all of their entries yet."
	default:
		detail = quorumProgressText(n.promises&s.members, s.quorumSize(), "promises")
	}

	if candidates.Len() > 1 {
		return t.joinNodeNames(candidates) + " are competing to become the leader.", detail
	}
	if n.electionCause == electionAfterCrash {
		return name + " knows that its leader has stopped, so it starts ballot " +
			ballotText(n.ballot) + " at once.", detail
	}
	if n.electionCause == electionAfterDoubt {
		return name + " has given up on its silent leader, so it starts ballot " +
			ballotText(n.ballot) + ".", detail
	}
	return name + " times out and starts ballot " + ballotText(n.ballot) + ".", detail
}

// describeBrokenRule describes a Violation record that has not broken a guarantee yet.
func (t *Timeline) describeBrokenRule(r *trace.Record) (sentence, detail string) {
	failed := t.judge.Result(t.trace.Names.Text(r.Note))
	return failed.Finding.Headline(), t.describeFinding(&failed.Finding)
}

// describeFinding returns a whole sentence about a violation, with the short forms of commands.
func (t *Timeline) describeFinding(f *check.Finding) string {
	clause := f.Describe(t.trace, t.ShortenCommand)
	// A command at the beginning keeps its case.
	if first, _, _ := strings.Cut(clause, " "); first != "" && !strings.ContainsAny(first, "=(") {
		clause = strings.ToUpper(clause[:1]) + clause[1:]
	}
	return clause + "."
}

// describeIdleCluster describes a cluster whose leader has nothing to propose.
func (t *Timeline) describeIdleCluster(s *clusterState, id trace.Node) (sentence, detail string) {
	detail = t.nodeName(id) + " leads, and sends heartbeats while it waits for the next write."
	if apart := s.runningMembers() &^ s.reachableMembers(id); apart != 0 {
		detail = t.joinNodeNames(apart) + " cannot hear the leader, but a majority can."
	} else if s.runningMembers() != s.members {
		detail = t.describeRemainingMajority(s)
	}
	if s.lastChosenRecord == none {
		return t.nodeName(id) + " is the leader.", detail
	}
	r := &t.trace.Records[s.lastChosenRecord]
	c := t.entryWithChosenBallot(s, logEntryFromRecord(r))
	entry := t.entryNameWithSlot(c)
	if c.slot >= s.nodes[id].logEnd {
		return t.nodeName(id) + " leads, but does not know that " + entry + " is chosen.", detail
	}
	if first := t.slotRepeatedBy(s, c); first != 0 {
		detail = "It is a retry of the write in slot " + slotText(first) + ", so it has no effect."
	}
	return "A majority has accepted " + entry + ", so it is chosen.", detail
}

func (t *Timeline) describeRemainingMajority(s *clusterState) string {
	return strconv.Itoa(s.runningMembers().Len()) + " of " + strconv.Itoa(s.members.Len()) +
		" servers are up, which is still a majority."
}

func (t *Timeline) messageText(s *clusterState, r *trace.Record) string {
	return "The message “" + t.messageLabel(s, r) + "” from " + t.nodeName(r.From) + " to " +
		t.nodeName(r.To)
}

func quorumProgressText(have check.Set, need int, of string) string {
	return "It has " + strconv.Itoa(min(have.Len(), need)) + " of the " + strconv.Itoa(need) + " " +
		of + " it needs."
}

func (t *Timeline) nodeName(n trace.Node) string { return t.trace.Nodes[n] }

// joinNodeNames lists nodes in a sentence: "S1, S2 and S3".
func (t *Timeline) joinNodeNames(set check.Set) (text string) {
	left := (set & (1<<len(t.trace.Nodes) - 1)).Len()
	for n, name := range t.trace.Nodes {
		if !set.Has(trace.Node(n)) {
			continue
		}
		text += name
		left--
		if left > 1 {
			text += ", "
		} else if left == 1 {
			text += " and "
		}
	}
	return text
}

// nodesWithRole returns the nodes that have a role.
func (t *Timeline) nodesWithRole(s *clusterState, role string) (set check.Set) {
	for id := range s.nodes {
		if t.roleOf(s, trace.Node(id)) == role {
			set = set.With(trace.Node(id))
		}
	}
	return set
}
