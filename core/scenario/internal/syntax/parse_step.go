package syntax

import (
	"slices"
	"strings"
)

// parseStep parses a line that is a step.
func (p *lineParser) parseStep() *Step {
	s := &Step{When: p.parseTrigger()}
	s.Try = p.consume("try")
	if p.nextIs("expect") {
		p.fail("an expectation cannot have this prefix", "`at TIME expect …`, or `expect` alone")
	}
	if p.cursor > 0 {
		p.requireStepAfterTrigger()
	}
	if p.err == nil {
		p.currentStep = s
		s.Action = p.parseAction()
		p.currentStep = nil
	}
	p.requireEnd("the end of the line")
	return s
}

// SplitPrefix splits the text of a step before its action, or before `try` if it has that word. The
// prefix, such as `at 5ms `, is empty or ends with a space.
func SplitPrefix(s *Step) (prefix, rest string) {
	// The text has been parsed before, so neither the scanner nor the parser can fail.
	words, _, _, _ := scanLine(normalizedLine{text: s.Text})
	p := &lineParser{line: &Line{Words: words}, warn: func(*Error) {}}
	for _, w := range words {
		p.words = append(p.words, substitutedWord{text: w.Text})
	}

	p.parseTrigger()
	rest = joinWords(p.words[p.cursor:])
	return strings.TrimSuffix(joinWords(p.words), rest), rest
}

// requireStepAfterTrigger fails if a prefix such as `at 5ms` is followed by a keyword that does not
// start a step, such as `case`.
func (p *lineParser) requireStepAfterTrigger() {
	steps := slices.Concat(actionKeywords, faultKeywords)
	w := findIgnoringCase(slices.Concat(directiveKeywords, headerKeywords), p.peekWord())
	if w != "" && findIgnoringCase(steps, w) == "" {
		p.fail("`"+w+"` is not a step, so it cannot have a prefix",
			"a line that begins with `"+w+"`, or a step")
	}
}

// parseTrigger parses the prefix of a step, if there is one.
func (p *lineParser) parseTrigger() When {
	switch {
	case p.consume("at"):
		if p.consume("event") {
			return When{Kind: AtEvent, Event: p.parseUint("an event number")}
		}
		return When{Kind: At, Time: p.parseTime()}
	case p.consume("after"):
		return When{Kind: After, Time: p.parseTime()}
	case p.consume("when"):
		return When{Kind: Once, Condition: p.parseCondition()}
	case p.consume("whenever"):
		return When{Kind: Whenever, Condition: p.parseCondition()}
	}
	return When{}
}

// parseAction parses the action of a step, which starts with either a verb or the acting nodes.
func (p *lineParser) parseAction() Action {
	if verb := p.consumeOneOf(actionKeywords); verb != "" {
		return p.parseVerbArguments(verb)
	}
	if a := p.parseFaultAction(); a != nil {
		return a
	}
	start := p.cursor
	nodes := p.parseNodes()
	if p.err != nil {
		return nil
	}
	// If `$down` is empty, `$down leads` has no node before the verb. The step is valid and does
	// nothing.
	verb := p.consumeOneOf(nodeActionVerbs)
	if verb != "" && (p.cursor > start+1 || p.hasEmptyExpansion()) {
		return p.parseNodeAction(nodes, verb)
	}
	p.failUnknownStatement(start)
	return nil
}

// failUnknownStatement reports the error for a line that starts neither with a verb nor with a node
// and its action.
func (p *lineParser) failUnknownStatement(start int) {
	verbs := slices.Concat(actionKeywords, directiveKeywords, headerKeywords, stepPrefixKeywords,
		faultKeywords)
	after := p.peekWord()
	p.cursor = start
	first := p.peekWord()
	second := p.peekAhead(1)

	switch near := Nearest(first, verbs); {
	case first == "":
		p.fail("the line is incomplete", "a step")
	case isReserved(first) && findIgnoringCase(nodeActionVerbs, second) != "":
		p.fail("`"+first+"` is a reserved word", "the name of a node")
	case p.isDeclaredNodeName(first): // test this first, because a node name may resemble a keyword
		p.cursor = start + 1
		p.failUnexpected("an action of `"+first+"`: "+QuoteAll(nodeActionVerbs), nodeActionVerbs)
		form := formForEverydayWord(second)
		verb := Nearest(second, actionKeywords)
		switch {
		case form != "" && !strings.EqualFold(p.err.Suggest, second+"s"):
			p.err.Wanted = form
			p.err.Suggest = ""
		case p.err.Suggest == "" && verb != "":
			p.err.Suggest = verb + " " + first
		}
	case formForEverydayWord(first) != "" && findIgnoringCase(nodeActionVerbs, second) == "":
		p.fail("unknown command `"+first+"`", formForEverydayWord(first))
	case near != "" && Nearest(after, nodeActionVerbs) == "":
		p.fail("unknown command `"+first+"`", "a step, an expectation or a setup line")
		p.err.Suggest = near
	default:
		p.fail("unknown command `"+first+"`", "a step, an expectation or a setup line")
	}
}

// isDeclaredNodeName reports whether w is a node of the header, or a range that begins with one.
func (p *lineParser) isDeclaredNodeName(w string) bool {
	words, _ := expandRange(w)
	return p.header != nil && len(words) > 0 && p.header.Has(words[0])
}

// parseNodeAction parses the words after `NODE VERB`.
func (p *lineParser) parseNodeAction(nodes []string, verb string) Action {
	switch verb {
	case "sends":
		start := p.cursor
		a := &Send{Clients: nodes, Commands: p.parseCommands("to")}
		if p.cursor == start && !p.hasEmptyExpansion() {
			p.failUnexpected("a command, like `m1` or `add(1)`", nil)
		}
		a.Commands, a.Bytes = p.cutTrailingSizeClause(a.Commands)
		a.To, a.HasTo = p.parseRecipients()

		// `every` is a keyword only after the `to` clause. Before that, it is an ordinary command
		// name.
		if a.HasTo && p.consume("every") {
			a.Every = p.parseTime()
			if p.err == nil && a.Every == 0 {
				p.failAt(p.lastPos(), "the pause must be positive", "a time like `5s`")
			}
		}
		return a
	case "resends":
		a := &Resend{Clients: nodes, Commands: p.parseCommands("to")}
		a.To, a.HasTo = p.parseRecipients()
		return a
	case "proposes":
		return p.parsePropose(nodes)
	case "leads":
		a := &Lead{Nodes: nodes}
		a.Number, a.HasNumber = p.parseBallotClause()
		return a
	case "votes":
		return &Vote{Nodes: nodes, Yes: p.requireOneOf([]string{"yes", "no"}) == "yes"}
	}

	a := &Suspect{Nodes: nodes, Others: p.requireNodes(), Trusts: verb == "trusts"}
	if !a.Trusts && p.consume("of") {
		p.requireOneOf([]string{"silence"})
		a.OfSilence = true
	}
	return a
}

func (p *lineParser) parseRecipients() (nodes []string, has bool) {
	if !p.consume("to") {
		return nil, false
	}
	return p.requireNodes(), true
}

func (p *lineParser) parseBallotClause() (number uint64, has bool) {
	if !p.consume("with") {
		return 0, false
	}
	return p.parseUint("a proposal number that is a whole number, such as `51` for round 5 of server 1"), true
}

func (p *lineParser) parsePropose(nodes []string) Action {
	a := &Propose{Nodes: nodes}
	if !p.atEnd() && !p.nextIs("with") {
		a.Value = p.parseValue("a value")
	}
	a.Number, a.HasNumber = p.parseBallotClause()
	return a
}

// parseVerbArguments parses the arguments of a step that starts with the given verb.
func (p *lineParser) parseVerbArguments(verb string) Action {
	switch verb {
	case "crash":
		return p.parseCrash()
	case "restart":
		return p.parseRestart()
	case "timeout":
		return p.parseFireTimer()
	case "wipe":
		return &Wipe{Nodes: p.requireNodes()}
	case "pause":
		return &Pause{Nodes: p.requireNodes()}
	case "resume":
		return &Resume{Nodes: p.requireNodes()}
	case "sync":
		all := p.atEnd() && !p.hasEmptyExpansion()
		return &Sync{All: all, Nodes: p.parseNodes()}
	case "join":
		return &Join{Nodes: p.requireNodes()}
	case "leave":
		return &Leave{Nodes: p.requireNodes()}
	case "members":
		return &Members{Nodes: p.requireNodes()}
	}

	return p.parseSimulatorAction(verb)
}

// parseSimulatorAction parses the arguments of the verbs that do not act on a node.
func (p *lineParser) parseSimulatorAction(verb string) Action {
	switch verb {
	case "partition":
		return p.parsePartition()
	case "heal":
		return &Heal{}
	case "cut":
		from, to, both := p.parseLinkEndpoints()
		return &Cut{From: from, To: to, Both: both}
	case "mend":
		from, to, both := p.parseLinkEndpoints()
		return &Mend{From: from, To: to, Both: both}
	case "forge":
		return p.parseForgedMessage()
	case "run":
		return p.parseRunStep()
	case "step":
		return &Advance{Events: p.parseSmallInt("a number of events, like `step 3`")}
	case "note":
		return p.parseNote()
	case "open":
		p.requireKeyword("here")
		return &Open{}
	}

	return p.parseMessageAction(verb)
}

func (p *lineParser) parseCrash() Action {
	a := &Crash{Nodes: p.parseNodesUntil(crashKeywords)}
	switch {
	case p.consume("before"):
		p.parseCrashTrigger(a, BeforeSending, BeforeWriting)
	case p.consume("after"):
		p.parseCrashTrigger(a, AfterSending, AfterWriting)
	case p.consume("while"):
		p.requireKeyword("writing")
		a.Writing = WhileWriting
		a.Record = p.parseCrashOnWriteTrigger()
	case p.consume("keeping"):
		a.Keep = Keeping
		a.Records = p.parseDiskRecords()
	case p.consume("losing"):
		a.Keep = Losing
		a.Records = p.parseDiskRecords()
	default:
		p.requireEnd("`before sending KIND`, `after writing RECORD`, `keeping …`, `losing …` or the end of the line")
	}
	return a
}

// parseCrashTrigger parses the message or record that triggers a crash.
func (p *lineParser) parseCrashTrigger(a *Crash, sending SendingKind, writing WritingKind) {
	if p.requireOneOf([]string{"sending", "writing"}) == "writing" {
		a.Writing = writing
		a.Record = p.parseCrashOnWriteTrigger()
		return
	}
	a.Sending, a.Message = sending, p.parseMessageKind()
	if p.consume("to") {
		a.Message.Ends = true
		a.Message.To, a.Message.AnyTo = p.parseNodesOrWildcard()
	}
}

func (p *lineParser) parseRestart() Action {
	a := &Restart{Nodes: p.requireNodes()}
	switch {
	case p.consume("from"):
		p.requireKeyword("backup")
		a.Backup = true
	case p.consume("losing"):
		if isDigits(p.peekWord()) {
			a.Last = p.parseRecordCount()
		} else {
			a.Losing = p.parseDurableFieldNames()
		}
	}
	return a
}

// parseDurableFieldNames parses durable fields up to the end of the line or the first keyword in
// until.
func (p *lineParser) parseDurableFieldNames(until ...string) []string {
	var fields []string
	for p.err == nil && isValidName(p.peekWord()) && findIgnoringCase(until, p.peekWord()) == "" {
		fields = append(fields, p.next(""))
		p.addNameRef(refToDurableField, fields[len(fields)-1])
	}
	if len(fields) == 0 {
		p.failUnexpected("a durable field, like `promised`", nil)
	}
	return fields
}

// The parts of the error for a line such as `timeout 30`.
const (
	timeWithoutUnit = "the time has no unit"
	timeoutExample  = "a time like `30ms`, or the name of a node whose timer fires"
)

func (p *lineParser) parseFireTimer() Action {
	if _, isTime := parseTimeRange(p.peekWord()); isTime {
		p.fail("the setup line `timeout TIME` cannot have a prefix", "the name of a node")
	}
	word := p.peekWord()
	isNumeric := word != "" && strings.Trim(word, "0123456789.") == ""
	if nodes, ok := expandRange(word); isNumeric && (!ok || len(nodes) > MaxNodes) {
		p.fail(timeWithoutUnit, timeoutExample)
	}

	a := &Fire{}
	firstRef := len(p.nameRefs)
	if isValidName(word) {
		a.Nodes = []string{p.parseNode()}
	} else {
		a.Nodes = p.requireNodes()
	}
	// Nodes may have numbers as names, so only the role lines can tell what a number means here.
	for i := firstRef; isNumeric && i < len(p.nameRefs); i++ {
		p.nameRefs[i].category = refToNodeOrTime
	}

	if !p.atEnd() && isValidName(p.peekWord()) {
		a.Timer = p.next("")
		p.addNameRef(refToTimer, a.Timer)
	}
	return a
}

func (p *lineParser) parsePartition() Action {
	a := &Partition{Groups: [][]string{p.requireNodes()}}
	for p.consume("|") {
		pos := p.pos()
		side := p.requireNodes()
		for _, other := range a.Groups {
			i := slices.IndexFunc(side, func(n string) bool { return slices.Contains(other, n) })
			if i >= 0 {
				p.failAt(pos, "`"+side[i]+"` is on two sides of the partition",
					"each node on one side at most")
			}
		}
		a.Groups = append(a.Groups, side)
	}
	// A single group is valid if it comes from a variable, as in `partition $split`.
	if len(a.Groups) == 1 && len(p.words) == len(p.line.Words) {
		p.failUnexpected("`|` and the nodes of the other side", nil)
	}
	return a
}

// parseLinkEndpoints parses `FROM -> TO`, or `FROM <-> TO`.
func (p *lineParser) parseLinkEndpoints() (from, to []string, both bool) {
	from = p.requireNodes()
	both = p.consumeOneOf([]string{"->", "<->"}) == "<->"
	if p.cursor > 0 && p.err == nil && !isOperator(p.words[p.cursor-1].text) {
		p.failUnexpected("`->` or `<->`", nil)
	}
	return from, p.requireNodes(), both
}

func (p *lineParser) parseForgedMessage() Action {
	m := p.parseMessageSelector()
	if p.err == nil && (!m.Ends || m.AnyFrom || m.AnyTo || m.N != 0) {
		p.fail("a forged message needs a sender and a receiver",
			"a form like `forge promise(n=2) A1 -> P1`")
	}
	return &Forge{Message: m}
}

func (p *lineParser) parseRunStep() Action {
	switch {
	case p.atEnd():
		return &Proceed{}
	case p.consume("until"):
		return &Proceed{Until: UntilCondition, Condition: p.parseCondition()}
	}
	if _, ok := parseTime(p.peekWord()); !ok {
		near := Nearest(p.peekWord(), []string{"until"})
		p.failInvalidTime("a time, `until CONDITION` or the end of the line")
		if near != "" {
			p.err.Suggest = near
		}
	}
	return &Proceed{Until: UntilTime, For: p.parseTime()}
}

func (p *lineParser) parseNote() Action {
	w := p.next("a text in quotes")
	if p.err == nil && (len(w) < 2 || w[0] != '"' || w[len(w)-1] != '"') {
		p.failAt(p.lastPos(), "the text is not quoted", "`note \"text\"`")
		return nil
	}
	return &Note{Text: w[min(1, len(w)):max(len(w)-1, 0)]}
}

// parseMessageAction parses a step that acts on messages, such as `deliver` or `lose`.
func (p *lineParser) parseMessageAction(verb string) Action {
	a := &Move{Verb: Verb(slices.Index(messageActionVerbs, verb))}
	switch p.consumeOneOf([]string{"all", "every"}) {
	case "all":
		a.Reach = All
	case "every":
		a.Reach = Every
	}
	a.Message = p.parseMessageSelector()
	if a.Verb == DelayBy {
		p.requireKeyword("by")
		a.By = p.parseTime()
	}
	if a.Reach != Every || !p.consume("until") {
		return a
	}
	if _, ok := parseTime(p.peekWord()); ok || (isDigits(p.peekWord()) && p.peekAhead(1) == "") {
		a.Until = UntilTime
		a.UntilTime = p.parseTime()
		return a
	}
	a.Until, a.Condition = UntilCondition, p.parseCondition()
	return a
}
