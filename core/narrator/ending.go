package narrator

import (
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// tellEnding describes the state at the end of the run.
func (n *narrator) tellEnding() {
	switch {
	case n.isSingleValue:
		n.endWithValue()
	case n.hasLog:
		n.endWithLog()
	case slices.Contains(n.run.Protocol.Checks, "atomic"):
		n.endWithTransactions()
	}
	n.endWithReplies()

	if n.down != 0 {
		n.end(Fact{Kind: StillDown, Nodes: n.down})
	}
	if n.hasBallots && len(n.choiceAt) == 0 {
		n.endWithShortfall()
		n.endWithChoosableValues()
	}
	if n.untoldLosses > 0 {
		n.Details = append(n.Details, Fact{Kind: RandomLosses, Event: none, Count: n.untoldLosses})
	}
}

//go:noinline
func (n *narrator) end(f Fact) {
	f.Event = none
	n.Ending = append(n.Ending, f)
}

func (n *narrator) endWithValue() {
	choices := n.run.Judge.Chosen()
	if len(choices) == 0 {
		n.end(Fact{Kind: NothingChosen})
	}
	if len(choices) != 1 {
		return // the failure names several chosen values
	}

	n.end(Fact{Kind: OnlyChosen, Value: choices[0].Value})
	learns := func(r trace.Record) bool { return r.Kind == trace.Chosen }
	if !slices.ContainsFunc(n.records[choices[0].Event:], learns) {
		n.end(Fact{Kind: NobodyKnows})
	}
}

// endWithShortfall says what the highest ballot still lacks.
func (n *narrator) endWithShortfall() {
	f := Fact{Kind: LacksPromises, Ballot: -1}
	for i := range n.records {
		switch r := &n.records[i]; {
		case n.isNote(i, trace.Round) && r.Ballot > f.Ballot:
			f = Fact{Kind: LacksPromises, Ballot: r.Ballot}
		case r.Ballot != f.Ballot:
		case f.Kind == LacksPromises && n.isMessage(i, trace.Send, "accept"):
			f = Fact{Kind: LacksVotes, Ballot: r.Ballot}
		case f.Kind == LacksPromises && n.isMessage(i, trace.Deliver, "promise"):
			f.Nodes = f.Nodes.With(r.From)
		case f.Kind == LacksVotes && r.Kind == trace.Accept:
			f.Nodes = f.Nodes.With(r.Node)
		}
	}

	promises, votes, _ := n.quorums()
	f.Count = f.Nodes.Len()
	f.Needed = promises
	lacksOnlyOne := LacksOnlyPromise
	if f.Kind == LacksVotes {
		f.Needed = votes
		lacksOnlyOne = LacksOnlyVote
	}
	if f.Needed == 1 {
		f.Kind = lacksOnlyOne
	}
	if f.Ballot >= 0 && f.Count < f.Needed {
		n.end(f)
	}
}

// endWithChoosableValues names the values that the votes of the running acceptors leave to a new ballot.
func (n *narrator) endWithChoosableValues() {
	values, ok := n.run.ChoosableValues()
	// A node that has lost its disk may show no vote, but takes no part in a quorum either.
	if !ok || len(n.Retirements) > 0 || len(n.records) == 0 {
		return
	}
	if len(values) == 0 {
		n.end(Fact{Kind: CanChooseAny})
		return
	}

	f := Fact{Kind: CanChooseOnly, Nodes: n.down & n.run.NodesWith(sim.Acceptor)}
	for _, v := range values {
		f.Entries = append(f.Entries, Entry{Value: v})
	}
	n.end(f)
}

func (n *narrator) endWithLog() {
	switch {
	case len(n.choiceAt) == 0 && len(n.commands) > 0:
		n.end(Fact{Kind: NothingChosen})
	// An unsafe run may have no single log.
	case len(n.choiceAt) > 0 && n.Failure == nil:
		n.end(Fact{Kind: LogHolds, Entries: n.chosenEntries})
		n.endWithUnchosen()
	}
}

// endWithUnchosen names the commands that have had a slot, but are not in the log.
func (n *narrator) endWithUnchosen() {
	f := Fact{Kind: LogLacks, IsOpen: n.hasWaitingMessages}
	for _, i := range n.requests {
		value := n.records[i].Value
		if c := n.commands[value]; c.isProposed && len(c.choices) == 0 && !n.isNoOp(Entry{Value: value}) {
			f.Entries = append(f.Entries, Entry{Value: value})
		}
	}
	if len(f.Entries) > 0 {
		n.end(f)
	}
}

// endWithTransactions names the decisions, and the transactions that no node decides. For the
// others, it names the running nodes that still wait for the decision.
func (n *narrator) endWithTransactions() {
	type transaction struct{ committed, aborted, waiting check.Set }
	var names []trace.Value
	all := map[trace.Value]*transaction{}
	for i := range n.records {
		r := &n.records[i]
		x := all[r.Value]
		switch {
		case x == nil && n.isNote(i, trace.Proposes):
			names = append(names, r.Value)
			all[r.Value] = &transaction{}
		case x == nil:
		case n.isNote(i, trace.Waits):
			x.waiting = x.waiting.With(r.Node)
		case n.isNote(i, trace.Commits):
			x.committed = x.committed.With(r.Node)
		case n.isNote(i, trace.Aborts):
			x.aborted = x.aborted.With(r.Node)
		}
	}

	var decisions, waits []Fact
	var undecided []Entry
	for _, name := range names {
		x := all[name]
		entries := []Entry{{Value: name}}
		if x.committed != 0 {
			decisions = append(decisions, Fact{Kind: Commits, Nodes: x.committed, Entries: entries})
		}
		if x.aborted != 0 {
			decisions = append(decisions, Fact{Kind: Aborts, Nodes: x.aborted, Entries: entries})
		}
		if decided := x.committed | x.aborted; decided == 0 {
			undecided = append(undecided, entries...)
		} else if waiting := x.waiting &^ decided &^ n.down; waiting != 0 {
			waits = append(waits, Fact{Kind: StillWaits, Nodes: waiting, Entries: entries})
		}
	}

	if parts := append(decisions, waits...); len(parts) > 0 {
		n.end(Fact{Kind: Decisions, Parts: parts})
	}
	if len(undecided) > 0 {
		n.end(Fact{Kind: Undecided, Entries: undecided})
	}
}

// endWithReplies counts the commands that were answered, and names the others.
func (n *narrator) endWithReplies() {
	f := Fact{Kind: CommandsAnswered, Needed: len(n.requests), IsOpen: n.hasWaitingMessages}
	unanswered := make([][]Entry, len(n.log.Nodes))
	for _, i := range n.requests {
		r := &n.records[i]
		f.Nodes = f.Nodes.With(r.Node)
		if n.commands[r.Value].answered.Has(r.Node) {
			f.Count++
		} else {
			unanswered[r.Node] = append(unanswered[r.Node], Entry{Value: r.Value})
		}
	}
	for client, entries := range unanswered {
		if len(entries) > 0 {
			n.Details = append(n.Details, about(NoReply, none, trace.Node(client), entries...))
		}
	}

	if f.Needed == 1 {
		f.Kind = CommandUnanswered
		if f.Count == 1 {
			f.Kind = CommandAnswered
		}
	}
	// The outcome of a single value is its choice.
	if f.Needed > 0 && !n.isSingleValue {
		n.end(f)
	}
}
