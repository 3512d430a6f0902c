package syntax

import "strings"

const conditionForms = "a condition like `chosen m1`, `S1 executed m1`, `S1 sent accept`, " +
	"`S1.n = 2` or `quiet`"

var conditionVerbs = []string{
	"executed", "accepted", "promised", "heard", "sent", "received", "leads", "suspects", "is",
	"alarmed",
}

// condition parses a condition, and leaves the rest of the line to the caller.
func (p *lineParser) condition() Condition {
	c := Condition{Pos: p.pos()}
	p.currentStep = nil // the word `leader` is valid in an action, but not in a condition
	switch {
	case p.take("quiet"):
		c.Kind = Quiet
	case p.take("chosen"):
		p.parseChosen(&c)
	case strings.Contains(p.word(), ".") && !isListWord(p.word()):
		c.Kind = RowIs
		c.Node, c.Row = p.row(false)
		c.Op = p.op()
		c.Value = p.value("a value")
	case isName(p.word()) && !isReserved(p.word()):
		c.Node = p.node()
		p.parseNodeCondition(&c)
	default:
		p.unexpected(conditionForms, nil)
	}
	return c
}

func (p *lineParser) parseChosen(c *Condition) {
	c.Kind = Chosen
	c.Value = p.value("the chosen value")
	if p.nextIs("at") {
		if _, ok := parseCount(p.peek(1)); ok {
			p.take("at")
			c.HasSlot, c.Slot = true, p.count("a slot")
		}
	}
}

// parseNodeCondition parses the verb and the arguments of a condition about a node, such as
// `executed m1`.
func (p *lineParser) parseNodeCondition(c *Condition) {
	switch verb := p.requireOneOf(conditionVerbs); verb {
	case "executed":
		c.Kind, c.Value = Executed, p.value("a command")
	case "accepted":
		c.Kind, c.Value = Accepted, p.value("a value")
	case "promised":
		c.Kind, c.Value = Promised, p.value("a number")
	case "heard":
		c.Kind, c.Value = Heard, p.value("a command")
	case "sent":
		c.Kind, c.Message = Sent, p.kind()
		if p.take("to") {
			c.Message.Ends = true
			c.Message.To, c.Message.AnyTo = p.parseEndpoint()
		}
	case "received":
		c.Kind, c.Message = Received, p.kind()
		if p.take("from") {
			c.Message.Ends = true
			c.Message.From, c.Message.AnyFrom = p.parseEndpoint()
		}
	case "leads":
		c.Kind = Leads
	case "suspects":
		c.Kind, c.Other = Suspects, p.node()
	case "is":
		c.Kind, c.State = Is, p.requireOneOf(nodeStates)
	case "alarmed":
		c.Kind = Alarmed
	}
}

// parseEndpoint parses the sender or receiver of a message in a condition. It consumes a single
// word, because the next word may be the node that starts a step.
func (p *lineParser) parseEndpoint() (nodes []string, all bool) {
	if p.take("*") {
		return nil, true
	}
	if isName(p.word()) {
		return []string{p.node()}, false
	}
	words, ok := expandList(p.word())
	if !isListWord(p.word()) || !ok || len(words) > MaxNodes {
		p.unexpected("the name of a node", nil)
		return nil, false
	}
	p.i++
	for _, w := range words {
		p.addUse(useNode, w)
	}
	return words, false
}

// row parses a state variable, `NODE.ROW`. If every is set, it also accepts `*.ROW`, for which node
// is "".
func (p *lineParser) row(every bool) (node, row string) {
	w := p.word()
	node, row, found := strings.Cut(w, ".")
	switch {
	case found && strings.Contains(row, "."):
		p.fail("`"+w+"` names more than one node",
			"`NODE.VARIABLE`, or `*.VARIABLE` for all nodes")
	case !found || !isName(row) || node != "*" && !isName(node):
		p.fail("`"+w+"` is not a state variable", "`NODE.VARIABLE`, like `S1.n_h`")
	case node == "*" && !every:
		p.fail("a condition applies to a single node", "`NODE.VARIABLE`, like `S1.n_h`")
	}
	if p.err != nil {
		return "", ""
	}
	p.i++
	p.addUse(useRow, row)
	if node == "*" {
		return "", row
	}
	p.addUse(useNode, node)
	return node, row
}
