package syntax

import "slices"

// step parses a line that is a step.
func (p *lineParser) step() *Step {
	s := &Step{When: p.parseWhen()}
	s.Try = p.take("try")
	if p.nextIs("expect") {
		p.fail("an expectation cannot have this prefix", "`at TIME expect …`, or `expect` alone")
	}
	if p.i > 0 {
		p.rejectPrefix()
	}
	if p.err == nil {
		p.currentStep = s
		s.Action = p.action()
		p.currentStep = nil
	}
	p.requireEnd("the end of the line")
	return s
}

// rejectPrefix fails if a prefix such as `at 5ms` is followed by a keyword that does not start a
// step, such as `case`.
func (p *lineParser) rejectPrefix() {
	steps := slices.Concat(actionWords, faultWords)
	w := findFold(slices.Concat(partWords, headerWords), p.word())
	if w != "" && findFold(steps, w) == "" {
		p.fail("`"+w+"` is not a step, so it cannot have a prefix",
			"a line that begins with `"+w+"`, or a step")
	}
}

// parseWhen parses the prefix of a step, if there is one.
func (p *lineParser) parseWhen() When {
	switch {
	case p.take("at"):
		if p.take("event") {
			return When{Kind: AtEvent, Event: p.count("an event number")}
		}
		return When{Kind: At, Time: p.time()}
	case p.take("after"):
		return When{Kind: After, Time: p.time()}
	case p.take("when"):
		return When{Kind: Once, Condition: p.condition()}
	case p.take("whenever"):
		return When{Kind: Whenever, Condition: p.condition()}
	}
	return When{}
}

// action parses the action of a step, which starts with either a verb or the acting nodes.
func (p *lineParser) action() Action {
	if verb := p.oneOf(actionWords); verb != "" {
		return p.verb(verb)
	}
	if a := p.faultVerb(); a != nil {
		return a
	}
	start := p.i
	nodes := p.nodes()
	if p.err != nil {
		return nil
	}
	// If `$down` is empty, `$down leads` has no node before the verb. The step is valid and does
	// nothing.
	if verb := p.oneOf(nodeVerbs); verb != "" && (p.i > start+1 || p.hasEmptyVariable()) {
		return p.nodeVerb(nodes, verb)
	}
	p.failUnknown(start)
	return nil
}

// failUnknown reports the error for a line that starts neither with a verb nor with a node and its
// action.
func (p *lineParser) failUnknown(start int) {
	verbs := slices.Concat(actionWords, partWords, headerWords, whenWords, faultWords)
	after := p.word()
	p.i = start
	first, second := p.word(), p.peek(1)
	switch near := Nearest(first, verbs); {
	case first == "":
		p.fail("the line is incomplete", "a step")
	case isReserved(first) && findFold(nodeVerbs, second) != "":
		p.fail("`"+first+"` is a reserved word", "the name of a node")
	case p.isNode(first): // test this first, because a node name may resemble a keyword
		p.i = start + 1
		p.unexpected("an action of `"+first+"`: "+QuoteAll(nodeVerbs), nodeVerbs)
		if verb := Nearest(second, actionWords); p.err.Suggest == "" && verb != "" {
			p.err.Suggest = verb + " " + first
		}
	case near != "" && Nearest(after, nodeVerbs) == "":
		p.fail("unknown command `"+first+"`", "a step, an expectation or a setup line")
		p.err.Suggest = near
	default:
		p.fail("unknown command `"+first+"`", "a step, an expectation or a setup line")
	}
}

// isNode reports whether w is a node of the header, or a range that begins with one.
func (p *lineParser) isNode(w string) bool {
	words, _ := expandList(w)
	return p.header != nil && len(words) > 0 && p.header.Has(words[0])
}

// nodeVerb parses the words after `NODE VERB`.
func (p *lineParser) nodeVerb(nodes []string, verb string) Action {
	switch verb {
	case "sends":
		start := p.i
		a := &Send{Clients: nodes, Commands: p.commands("to")}
		if p.i == start && !p.hasEmptyVariable() {
			p.unexpected("a command, like `m1` or `add(1)`", nil)
		}
		a.Commands, a.Bytes = p.size(a.Commands)
		a.To, a.HasTo = p.parseTo()
		// `every` is a keyword only after the `to` clause. Before that, it is an ordinary command
		// name.
		if a.HasTo && p.take("every") {
			if a.Every = p.time(); p.err == nil && a.Every == 0 {
				p.failAt(p.lastPos(), "the pause must be positive", "a time like `5s`")
			}
		}
		return a
	case "resends":
		a := &Resend{Clients: nodes, Commands: p.commands("to")}
		a.To, a.HasTo = p.parseTo()
		return a
	case "proposes":
		return p.parsePropose(nodes)
	case "leads":
		a := &Lead{Nodes: nodes}
		a.Number, a.HasNumber = p.parseWith()
		return a
	case "votes":
		return &Vote{Nodes: nodes, Yes: p.requireOneOf([]string{"yes", "no"}) == "yes"}
	}
	return &Suspect{Nodes: nodes, Others: p.nonEmptyNodes(), Trusts: verb == "trusts"}
}

func (p *lineParser) parseTo() (nodes []string, has bool) {
	if !p.take("to") {
		return nil, false
	}
	return p.nonEmptyNodes(), true
}

func (p *lineParser) parseWith() (number uint64, has bool) {
	if !p.take("with") {
		return 0, false
	}
	return p.count("a proposal number"), true
}

func (p *lineParser) parsePropose(nodes []string) Action {
	a := &Propose{Nodes: nodes}
	if !p.done() && !p.nextIs("with") {
		a.Value = p.value("a value")
	}
	a.Number, a.HasNumber = p.parseWith()
	return a
}

// verb parses the arguments of a step that starts with the given verb.
func (p *lineParser) verb(verb string) Action {
	switch verb {
	case "crash":
		return p.parseCrash()
	case "restart":
		return p.parseRestart()
	case "timeout":
		return p.parseFire()
	case "wipe":
		return &Wipe{Nodes: p.nonEmptyNodes()}
	case "pause":
		return &Pause{Nodes: p.nonEmptyNodes()}
	case "resume":
		return &Resume{Nodes: p.nonEmptyNodes()}
	case "sync":
		all := p.done() && !p.hasEmptyVariable()
		return &Sync{All: all, Nodes: p.nodes()}
	case "join":
		return &Join{Nodes: p.nonEmptyNodes()}
	case "leave":
		return &Leave{Nodes: p.nonEmptyNodes()}
	case "members":
		return &Members{Nodes: p.nonEmptyNodes()}
	}
	return p.worldVerb(verb)
}

// worldVerb parses the arguments of the verbs that do not act on a node.
func (p *lineParser) worldVerb(verb string) Action {
	switch verb {
	case "partition":
		return p.parsePartition()
	case "heal":
		return &Heal{}
	case "cut":
		from, to, both := p.direction()
		return &Cut{From: from, To: to, Both: both}
	case "mend":
		from, to, both := p.direction()
		return &Mend{From: from, To: to, Both: both}
	case "forge":
		return p.parseForge()
	case "run":
		return p.parseProceed()
	case "step":
		return &Advance{Events: p.smallInt("a number of events, like `step 3`")}
	case "note":
		return p.annotation()
	case "open":
		p.require("here")
		return &Open{}
	}
	return p.parseMove(verb)
}

func (p *lineParser) parseCrash() Action {
	a := &Crash{Nodes: p.nodesBefore(crashWords)}
	switch {
	case p.take("before"):
		p.parseCrashAt(a, BeforeSending, BeforeWriting)
	case p.take("after"):
		p.parseCrashAt(a, AfterSending, AfterWriting)
	case p.take("while"):
		p.require("writing")
		a.Writing, a.Record = WhileWriting, p.parseCrashRecord()
	case p.take("keeping"):
		a.Keep, a.Records = Keeping, p.records()
	case p.take("losing"):
		a.Keep, a.Records = Losing, p.records()
	default:
		p.requireEnd("`before sending KIND`, `after writing RECORD`, `keeping …`, `losing …` " +
			"or the end of the line")
	}
	return a
}

// parseCrashAt parses the message or record that triggers a crash.
func (p *lineParser) parseCrashAt(a *Crash, sending SendingKind, writing WritingKind) {
	if p.requireOneOf([]string{"sending", "writing"}) == "writing" {
		a.Writing, a.Record = writing, p.parseCrashRecord()
		return
	}
	a.Sending, a.Message = sending, p.kind()
	if p.take("to") {
		a.Message.Ends = true
		a.Message.To, a.Message.AnyTo = p.parseArrowSide()
	}
}

func (p *lineParser) parseRestart() Action {
	a := &Restart{Nodes: p.nonEmptyNodes()}
	switch {
	case p.take("from"):
		p.require("backup")
		a.Backup = true
	case p.take("losing"):
		if isDigits(p.word()) {
			a.Last = p.parseRecordCount()
		} else {
			a.Losing = p.parseLosing()
		}
	}
	return a
}

// parseLosing parses durable fields up to the end of the line or the first keyword in until.
func (p *lineParser) parseLosing(until ...string) []string {
	var fields []string
	for p.err == nil && isName(p.word()) && findFold(until, p.word()) == "" {
		fields = append(fields, p.next(""))
		p.addUse(useDisk, fields[len(fields)-1])
	}
	if len(fields) == 0 {
		p.unexpected("a durable field, like `promised`", nil)
	}
	return fields
}

func (p *lineParser) parseFire() Action {
	if _, isTime := parseSpan(p.word()); isTime {
		p.fail("the setup line `timeout TIME` cannot have a prefix", "the name of a node")
	}
	a := &Fire{}
	if isName(p.word()) {
		a.Nodes = []string{p.node()}
	} else {
		a.Nodes = p.nonEmptyNodes()
	}
	if !p.done() && isName(p.word()) {
		a.Timer = p.next("")
		p.addUse(useTimer, a.Timer)
	}
	return a
}

func (p *lineParser) parsePartition() Action {
	a := &Partition{Groups: [][]string{p.nonEmptyNodes()}}
	for p.take("|") {
		pos, side := p.pos(), p.nonEmptyNodes()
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
		p.unexpected("`|` and the nodes of the other side", nil)
	}
	return a
}

// direction parses `FROM -> TO`, or `FROM <-> TO`.
func (p *lineParser) direction() (from, to []string, both bool) {
	from = p.nonEmptyNodes()
	both = p.oneOf([]string{"->", "<->"}) == "<->"
	if p.i > 0 && p.err == nil && !isOperator(p.words[p.i-1].text) {
		p.unexpected("`->` or `<->`", nil)
	}
	return from, p.nonEmptyNodes(), both
}

func (p *lineParser) parseForge() Action {
	m := p.selector()
	if p.err == nil && (!m.Ends || m.AnyFrom || m.AnyTo || m.N != 0) {
		p.fail("a forged message needs a sender and a receiver",
			"a form like `forge promise(n=2) A1 -> P1`")
	}
	return &Forge{Message: m}
}

func (p *lineParser) parseProceed() Action {
	switch {
	case p.done():
		return &Proceed{}
	case p.take("until"):
		return &Proceed{Until: UntilCondition, Condition: p.condition()}
	}
	if _, ok := parseTime(p.word()); !ok {
		near := Nearest(p.word(), []string{"until"})
		p.failTime("a time, `until CONDITION` or the end of the line")
		if near != "" {
			p.err.Suggest = near
		}
	}
	return &Proceed{Until: UntilTime, For: p.time()}
}

func (p *lineParser) annotation() Action {
	w := p.next("a text in quotes")
	if p.err == nil && (len(w) < 2 || w[0] != '"' || w[len(w)-1] != '"') {
		p.failAt(p.lastPos(), "the text is not quoted", "`note \"text\"`")
		return nil
	}
	return &Note{Text: w[min(1, len(w)):max(len(w)-1, 0)]}
}

// parseMove parses a step that acts on messages, such as `deliver` or `lose`.
func (p *lineParser) parseMove(verb string) Action {
	a := &Move{Verb: Verb(slices.Index(moveVerbs, verb))}
	switch p.oneOf([]string{"all", "every"}) {
	case "all":
		a.Reach = All
	case "every":
		a.Reach = Every
	}
	a.Message = p.selector()
	if a.Verb == DelayBy {
		p.require("by")
		a.By = p.time()
	}
	if a.Reach != Every || !p.take("until") {
		return a
	}
	if _, ok := parseTime(p.word()); ok || isDigits(p.word()) && p.peek(1) == "" {
		a.Until, a.UntilTime = UntilTime, p.time()
		return a
	}
	a.Until, a.Condition = UntilCondition, p.condition()
	return a
}
