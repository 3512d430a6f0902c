package syntax

import "strings"

const conditionSyntaxHint = "a condition like `chosen m1`, `S1 executed m1`, `S1 sent accept`, `S1.n = 2` or `quiet`"

var conditionVerbs = []string{
	"executed", "accepted", "promised", "heard", "sent", "received", "leads", "suspects", "is",
	"alarmed",
}

// parseCondition parses a condition, and leaves the rest of the line to the caller.
func (p *lineParser) parseCondition() Condition {
	c := Condition{Pos: p.pos()}
	p.currentStep = nil // the word `leader` is valid in an action, but not in a condition
	switch {
	case p.consume("quiet"):
		c.Kind = Quiet
	case p.consume("chosen"):
		p.parseChosenCondition(&c)
	case strings.Contains(p.peekWord(), ".") && !isNameOrRange(p.peekWord()):
		c.Kind = RowIs
		c.Node, c.Row = p.parseStateVar(false)
		c.Op = p.parseOperator()
		c.Value = p.parseValue("a value")
	case isValidName(p.peekWord()) && !isReserved(p.peekWord()):
		c.Node = p.parseNode()
		p.parseNodeCondition(&c)
	default:
		p.failUnexpected(conditionSyntaxHint, nil)
	}
	return c
}

func (p *lineParser) parseChosenCondition(c *Condition) {
	c.Kind = Chosen
	c.Value = p.parseValue("the chosen value")
	if p.nextIs("at") {
		if _, ok := parseCount(p.peekAhead(1)); ok {
			p.consume("at")
			c.HasSlot = true
			c.Slot = p.parseUint("a slot")
		}
	}
}

// parseNodeCondition parses the verb and the arguments of a condition about a node, such as
// `executed m1`.
func (p *lineParser) parseNodeCondition(c *Condition) {
	switch verb := p.requireOneOf(conditionVerbs); verb {
	case "executed":
		c.Kind, c.Value = Executed, p.parseValue("a command")
	case "accepted":
		c.Kind, c.Value = Accepted, p.parseValue("a value")
	case "promised":
		c.Kind, c.Value = Promised, p.parseValue("a number")
	case "heard":
		c.Kind, c.Value = Heard, p.parseValue("a command")
	case "sent":
		c.Kind, c.Message = Sent, p.parseMessageKind()
		if p.consume("to") {
			c.Message.Ends = true
			c.Message.To, c.Message.AnyTo = p.parseEndpoint()
		}
	case "received":
		c.Kind, c.Message = Received, p.parseMessageKind()
		if p.consume("from") {
			c.Message.Ends = true
			c.Message.From, c.Message.AnyFrom = p.parseEndpoint()
		}
	case "leads":
		c.Kind = Leads
	case "suspects":
		c.Kind = Suspects
		c.Other = p.parseNode()
	case "is":
		c.Kind, c.State = Is, p.requireOneOf(nodeStates)
	case "alarmed":
		c.Kind = Alarmed
	}
}

// parseEndpoint parses the sender or receiver of a message in a condition. It consumes a single
// word, because the next word may be the node that starts a step.
func (p *lineParser) parseEndpoint() (nodes []string, all bool) {
	if p.consume("*") {
		return nil, true
	}
	if isValidName(p.peekWord()) {
		return []string{p.parseNode()}, false
	}
	words, ok := expandRange(p.peekWord())
	if !isNameOrRange(p.peekWord()) || !ok || len(words) > MaxNodes {
		p.failUnexpected("the name of a node", nil)
		return nil, false
	}
	p.cursor++
	for _, w := range words {
		p.addNameRef(refToNode, w)
	}
	return words, false
}

// parseStateVar parses a state variable, `NODE.ROW`. If every is set, it also accepts `*.ROW`, for
// which node is "".
func (p *lineParser) parseStateVar(every bool) (node, row string) {
	w := p.peekWord()
	node, row, found := strings.Cut(w, ".")
	switch {
	case found && strings.Contains(row, "."):
		p.fail("`"+w+"` names more than one node",
			"`NODE.VARIABLE`, or `*.VARIABLE` for all nodes")
	case !found || !isValidName(row) || (node != "*" && !isValidName(node)):
		p.fail("`"+w+"` is not a state variable", "`NODE.VARIABLE`, like `S1.n_h`")
	case node == "*" && !every:
		p.fail("a condition applies to a single node", "`NODE.VARIABLE`, like `S1.n_h`")
	}
	if p.err != nil {
		return "", ""
	}
	p.cursor++
	p.addNameRef(refToStateVar, row)
	if node == "*" {
		return "", row
	}
	p.addNameRef(refToNode, node)
	return node, row
}
