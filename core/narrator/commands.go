package narrator

import (
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// commandState is what has happened to the commands in the events that have been told.
type commandState struct {
	commands map[trace.Value]*command
	requests events // the first of each command by each client

	toldMemberRequests int
}

// A command is a value that a client has sent, or that the scenario has given to a server.
type command struct {
	hasClient  bool
	answered   check.Set // the clients that have got a reply
	isResent   bool      // a line says so
	isRepeated bool      // a line says that a server has answered it again
	isNotable  bool      // it has a line of its own, so its reply needs one too
	executedBy check.Set

	// These are known from the start in a run with a log.
	isProposed bool
	choices    []*check.Choice
}

//go:noinline
func (n *narrator) command(v trace.Value) *command {
	c := n.commands[v]
	if c == nil {
		c = &command{}
		n.commands[v] = c
	}
	return c
}

// tellCommand tells event i if it is a request or a reply.
func (n *narrator) tellCommand(i int) {
	r := &n.records[i]
	switch {
	case n.isNote(i, trace.Proposes):
		n.tellRequest(i)
	case n.isNote(i, trace.Resends):
		n.tellResend(i)
	case r.Kind == trace.Execute:
		c := n.command(r.Value)
		c.executedBy = c.executedBy.With(r.Node)
	case n.isMessage(i, trace.Deliver, "request"):
		n.tellRepeatedRequest(i)
	case r.Kind == trace.Reply:
		n.tellReply(i)
	}
}

func (n *narrator) tellRequest(i int) {
	r := &n.records[i]
	c := n.command(r.Value)
	isClient := n.clients.Has(r.Node)
	if isClient && n.isFirst(Sends, int64(r.Node), r.Value) {
		c.hasClient = true
		n.requests = append(n.requests, i)
	}

	isByHand := isClient && n.isByHand(r.Line)
	// In a log, the line about the command's slot says enough.
	if n.isSingleValue || (c.isProposed && !isByHand) {
		return
	}
	c.isNotable = true

	f := about(Proposes, i, r.Node, Entry{Value: r.Value})
	if isClient {
		f.Kind = Requests
		f.Nodes = n.receiversAfter(i)
	}
	if f.Nodes != 0 {
		f.Kind = Sends
	}
	if isByHand {
		n.addAction(i, f)
	} else {
		n.extend(i, f)
	}
}

// receiversAfter returns the servers to which a client sends the command of its note at event i.
func (n *narrator) receiversAfter(i int) (receivers check.Set) {
	note := &n.records[i]
	for k := i + 1; k < len(n.records) && n.records[k].Node == note.Node; k++ {
		r := &n.records[k]
		if r.Value != note.Value || r.Type == 0 {
			break
		}
		if n.isMessage(k, trace.Send, "request") {
			receivers = receivers.With(r.To)
		}
	}
	return receivers
}

// tellResend tells the first retry of a command, and those that the scenario asks for.
func (n *narrator) tellResend(i int) {
	r := &n.records[i]
	c := n.command(r.Value)
	if c.isResent && r.Line == 0 {
		return
	}
	c.isResent = true
	c.isNotable = true

	f := about(Resends, i, r.Node, Entry{Value: r.Value})
	f.Nodes = n.receiversAfter(i)
	n.extend(i, f)
}

// tellRepeatedRequest tells the first time that a server answers a command from its memory.
func (n *narrator) tellRepeatedRequest(i int) {
	r := &n.records[i]
	c := n.command(r.Value)
	// If the server executed the command again, that event would precede the reply.
	answers := i+1 < len(n.records) && n.isMessage(i+1, trace.Send, "reply") &&
		n.cause(i+1) == i && n.records[i+1].Value == r.Value
	if answers && c.executedBy.Has(r.Node) && !c.isRepeated {
		c.isRepeated = true
		n.add(i, n.fact(AnswersAgain, i))
	}
}

func (n *narrator) tellReply(i int) {
	r := &n.records[i]
	c := n.command(r.Value)
	isRepeat := c.answered != 0
	c.answered = c.answered.With(r.Node)
	switch {
	case n.hasLog && isRepeat:
	case n.hasLog && !c.isNotable && !n.run.IsRead(r.Value):
		// A line would split up the uncontested slots. A short run may still turn on the result.
		if r.VValue != 0 && len(n.Details) < maxListed {
			n.Details = append(n.Details, n.fact(GetsResult, i))
		}
	case r.VValue != 0:
		n.add(i, n.fact(GetsResult, i))
	default:
		n.extend(i, about(GetsReply, i, r.Node, Entry{Value: r.Value}))
	}
}

// tellMemberRequests tells the requests to change the members that precede event i.
func (n *narrator) tellMemberRequests(i int) {
	for _, request := range n.run.MemberRequests[n.toldMemberRequests:] {
		if request.Position > i {
			return
		}
		n.toldMemberRequests++

		// Play repeats a pending change for each new leader, without the visitor acting.
		if told := n.toldMemberRequests; told > 1 && n.isByHand(request.Line) && request.Members != 0 &&
			n.run.MemberRequests[told-2].Members == request.Members {
			continue
		}

		f := Fact{Kind: AsksForMembers, Event: none, Node: request.Node, Nodes: request.Members}
		switch request.Kind {
		case sim.Join:
			f.Kind = AsksToJoin
		case sim.Leave:
			f.Kind = AsksToLeave
		}
		n.Lines = append(n.Lines, Line{
			Event:  max(i-1, 0),
			At:     request.At,
			Facts:  []Fact{f},
			ByHand: n.isByHand(request.Line),
		})
	}
}

// membersOf returns the members that the Configure record at event i lists.
func (n *narrator) membersOf(i int) (members check.Set) {
	for _, name := range strings.Fields(n.log.Names.Text(n.records[i].Value)) {
		for node := range n.log.Nodes {
			if n.log.Nodes[node] == name {
				members = members.With(trace.Node(node))
			}
		}
	}
	return members
}

// An otherTeller tells a protocol that chooses neither a single value nor the entries of a log. The
// order of its commands shows only in their execution.
type otherTeller struct{ *narrator }

func (t otherTeller) tell(i int) {
	t.tellFault(i)
	t.tellCommand(i)

	r := &t.records[i]
	switch {
	case r.Kind == trace.Lead:
		t.add(i, t.fact(Happens, i))
	case r.Kind == trace.Execute:
		t.extend(i, t.byNode(Executes, i, Entry{Value: r.Value}))
	case t.isNote(i, trace.Commits):
		t.extend(i, t.byNode(Commits, i, Entry{Value: r.Value}))
	case t.isNote(i, trace.Aborts):
		t.extend(i, t.byNode(Aborts, i, Entry{Value: r.Value}))
	case r.Kind == trace.Configure:
		t.tellView(i)
	case r.Kind == trace.Accept && t.choiceAt[i] != nil:
		f := t.fact(QuorumAccepts, i)
		f.Quorum = t.choiceAt[i].Voters
		t.add(i, f)
	}
}

// tellView tells the first node that enters a view, or that believes it to have other members.
func (t otherTeller) tellView(i int) {
	if r := &t.records[i]; t.isFirst(ViewMembers, r.Ballot, r.Value) {
		f := t.fact(ViewMembers, i)
		f.Nodes = t.membersOf(i)
		t.add(i, f)
	}
}
