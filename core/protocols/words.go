package protocols

// The message kinds of every protocol with clients. They have the same numbers in all protocols, so
// that the protocols can share one client implementation.
const (
	msgRequest uint8 = iota
	msgReply
)

// timerClientRetry is the client's retry timer. Like msgRequest, it has the same number in all
// protocols.
const timerClientRetry = 0

var (
	requestMsgKind = Kind{Name: "request", Words: Words{"request"}, Fields: []string{"v"}}
	replyMsgKind   = Kind{Name: "reply", Words: Words{"reply"}, Fields: []string{"state"}}
)

// The message kinds of Paxos, each with its name in every notation of [Vocabularies]. The notations
// come from different introductions to Paxos. Those also differ slightly in their rules, which the
// comment on [paxosRuleOptions] compares.
var (
	prepareMsgKind = Kind{
		Name:   "prepare",
		Fields: []string{"n"},
		Sign:   true,
		Words:  Words{"prepare", "Q1", "prepare", "prepare", "ask", "Prep"},
	}
	promiseMsgKind = Kind{
		Name:   "promise",
		Fields: []string{"n", "n_a", "v_a"},
		Words:  Words{"promise", "R1", "promise", "ready", "ok", "Prom"},
		Shown:  [6][]string{1: {"n_a", "v_a"}, 4: {"n_a", "v_a"}},
	}
	acceptMsgKind = Kind{
		Name:   "accept",
		Fields: []string{"n", "v", "seq"},
		Words:  Words{"accept", "Q2", "accept?", "accept", "propose", "Acc"},
		Shown:  [6][]string{2: {"v", "n", "seq"}},
	}
	acceptedMsgKind = Kind{
		Name:   "accepted",
		Fields: []string{"n", "v", "seq"},
		Words:  Words{"accepted", "R2", "accepted", "accepted", "success", "Lrn"},
		Shown:  [6][]string{1: {}, 4: {}},
	}
	// On Karp's slides, Q3 is empty and each node takes its own v_a as the result. That is unsafe,
	// because a node that missed the deciding ballot can hold another value (B-28). The message
	// therefore carries the value, and shows it in every notation.
	chosenMsgKind = Kind{
		Name:   "chosen",
		Fields: []string{"v", "seq"},
		Words:  Words{"chosen", "Q3", "chosen", "chosen", "execute", "Commit"},
	}
	nackMsgKind = Kind{
		Name:   "nack",
		Fields: []string{"n", "max"},
		Sign:   true,
		Words:  Words{"nack", "nack", "reject", "reject", "no", "Nack"},
	}
)

// The accept message and its acknowledgment for the simple leader-based protocols. They have a
// sequence number but no round number.
var (
	ballotlessAcceptMsgKind = Kind{
		Name:   "accept",
		Fields: []string{"v", "seq"},
		Words:  acceptMsgKind.Words,
	}
	ballotlessAcceptedMsgKind = Kind{
		Name:   "accepted",
		Fields: []string{"v", "seq"},
		Words:  acceptedMsgKind.Words,
	}
)

// None returns the notation for "no value" and "no number" in the given vocabulary.
func None(vocabulary int) (value, number string) {
	return acceptedValueDisplayRow.None.In(vocabulary), acceptedDisplayRow.None.In(vocabulary)
}

// The rows of the state tables. Each row is a variable, with its name in every notation of
// [Vocabularies].
var (
	promisedDisplayRow = Row{
		Name:  "promised",
		None:  Words{"nil", "-1", "nil", "nil", "0", "nil"},
		Words: Words{"promised", "n_h", "max_proposal_number", "promised", "T_max", "rnd"},
	}
	acceptedDisplayRow = Row{
		Name:  "accepted",
		None:  Words{"nil", "-1", "nil", "nil", "0", "nil"},
		Words: Words{"accepted", "n_a", "accepted_proposal", "accepted", "T_store", "vrnd"},
	}
	acceptedValueDisplayRow = Row{
		Name:  "accepted_value",
		None:  Words{"nil", "nil", "nil", "nil", "⊥", "nil"},
		Words: Words{"accepted_value", "v_a", "accepted_value", "accepted_value", "C", "vval"},
	}
	proposalNumberDisplayRow = Row{
		Name:  "n",
		None:  Words{"nil", "nil", "nil", "nil", "0", "nil"},
		Words: Words{"n", "n", "n", "n", "t", "n"},
	}
	proposedValueDisplayRow = Row{
		Name:  "v",
		None:  Words{"nil", "nil", "nil", "nil", "⊥", "nil"},
		Words: Words{"v", "v", "v", "v", "c", "v"},
	}
	chosenValueDisplayRow    = newDisplayRow("value")
	decidedDisplayRow        = newDisplayRow("done")
	viewDisplayRow           = newDisplayRow("view")
	primaryDisplayRow        = newDisplayRow("primary")
	leaderDisplayRow         = newDisplayRow("leader")
	ballotDisplayRow         = newDisplayRow("ballot")
	logDisplayRow            = newDisplayRow("log")
	executedDisplayRow       = newDisplayRow("executed")
	commandHistoryDisplayRow = newDisplayRow("state")
	replyDisplayRow          = newDisplayRow("answer")
)

func newDisplayRow(name string) Row {
	return Row{Name: name, Words: Words{name}, None: Words{"nil"}}
}
