package syntax

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// AppendOutline appends a JSON array with one object for each line of a text, which need not be
// valid. The type Statement in playground/src/engine/statements.ts describes the fields. Those that
// are empty are left out.
func AppendOutline(dst []byte, text string) []byte {
	w := outlineWriter{&trace.JSONWriter{Buf: dst}}
	w.Open("", '[')
	for _, l := range outline(text) {
		w.Open("", '{')
		w.writeLine(&l)
		w.Close('}')
	}
	w.Close(']')
	return w.Buf
}

type outlineWriter struct{ *trace.JSONWriter }

func (w outlineWriter) text(name, value string) {
	if value != "" {
		w.String(name, value)
	}
}

func (w outlineWriter) list(name string, values []string) {
	if len(values) > 0 {
		w.Strings(name, values)
	}
}

func (w outlineWriter) flag(name string, isSet bool) {
	if isSet {
		w.Bool(name, true)
	}
}

func (w outlineWriter) writeLine(l *outlineLine) {
	w.String("kind", l.kindName)
	w.Int("case", int64(l.caseIndex))
	w.flag("inControl", l.inControl)
	w.flag("isFinding", l.isFinding)
	w.text("comment", l.Beside)
	if len(l.Words) == 0 {
		return
	}

	words := textsOf(l.Words)
	w.String("text", l.Text())
	w.Strings("words", withNodeRangesExpanded(words, l.nodes))
	w.text("effect", l.effect())
	w.text("prefix", strings.Join(words[:l.actionIndex], " "))
	w.String("keyword", l.keyword())
	w.list("args", words[l.keywordIndex+1:])
	w.flag("hasVariables", !l.hasNoVariables())

	switch s := l.statement.(type) {
	case *Step:
		w.writeStep(s, l.nodes)
	case *Expect:
		w.writeExpect(s)
	case *Explore:
		w.writeBounds(s)
	default:
		senders := cmp.Or(l.senders, len(l.nodes))
		w.list("nodes", l.nodes[:senders])
		w.list("to", l.nodes[senders:])
		w.writeOptions(words, l.protocol)
		if l.until > 0 {
			w.Int("time", int64(l.until))
		}
	}
}

func withNodeRangesExpanded(words, nodes []string) (expanded []string) {
	for _, word := range words {
		names := []string{word}
		if first, _, isRange := strings.Cut(word, ".."); isRange && slices.Contains(nodes, first) {
			names, _ = expandRange(word)
		}
		// A range of commands or of numbers can begin with the name of a node.
		if len(names) == 0 || len(names) > len(nodes) {
			names = []string{word}
		}
		expanded = append(expanded, names...)
	}
	return expanded
}

// writeOptions writes the options of a protocol as they are in words, with their variables.
func (w outlineWriter) writeOptions(words []string, p Protocol) {
	if len(p.Options) == 0 {
		return
	}
	w.Open("options", '{')
	for _, word := range words[2:] {
		name, value, _ := strings.Cut(word, "=")
		if isValidName(name) {
			w.String(name, value)
		}
	}
	w.Close('}')
}

func (w outlineWriter) writeBounds(x *Explore) {
	w.Open("options", '{')
	names := [...]string{"crashes", "duplicates", "timeouts", "suspicions"}
	for i, bound := range [...]int{x.Crashes, x.Duplicates, x.Timeouts, x.Suspicions} {
		if bound != Unbounded {
			w.String(names[i], strconv.Itoa(bound))
		}
	}
	w.Close('}')
}

var (
	whenNames = [...]string{
		At: "at", After: "after", Once: "when", Whenever: "whenever", AtEvent: "event",
	}
	reachNames     = [...]string{One: "one", All: "all", Every: "every"}
	conditionNames = [...]string{
		Chosen: "chosen", NothingChosen: "nothing chosen", Executed: "executed",
		Accepted: "accepted", Promised: "promised", Heard: "heard", Sent: "sent",
		Received: "received", Leads: "leads", Suspects: "suspects", RowIs: "variable",
		Quiet: "quiet", Is: "is", Alarmed: "alarmed",
	}
)

// writeStep writes a step. nodes are all the nodes that its action names.
func (w outlineWriter) writeStep(s *Step, nodes []string) {
	w.text("when", whenNames[s.When.Kind])
	w.Int("time", int64(s.When.Time))
	w.flag("isOptional", s.Try)

	var to []string
	switch a := s.Action.(type) {
	case *Send:
		nodes, to = a.Clients, a.To
		if len(a.Commands) > 0 {
			w.text("variant", a.Commands[0].Name)
		}
	case *Resend:
		nodes, to = a.Clients, a.To
	case *Suspect:
		nodes, to = a.Nodes, a.Others
	case *Transfer:
		nodes, to = a.Nodes, []string{a.To}
	case *Cut:
		nodes, to = a.From, a.To
	case *Mend:
		nodes, to = a.From, a.To
	case *Crash:
		nodes = a.Nodes
	case *Wear:
		w.String("variant", wearNames[a.Does])
	case *Clock:
		variant := "jumps"
		if a.Rate > 0 {
			variant = "rate"
		}
		w.String("variant", variant)
	case *Move:
		nodes, to = a.Message.From, a.Message.To
		w.String("variant", reachNames[a.Reach])
		w.Open("message", '{')
		w.String("kind", a.Message.Kind)
		w.Int("number", int64(a.Message.N))
		w.Close('}')
	case *Partition:
		w.Open("sides", '[')
		for _, side := range a.Groups {
			w.Strings("", side)
		}
		w.Close(']')
	}
	w.list("nodes", nodes)
	w.list("to", to)
}

var wearNames = [...]string{
	DiskSyncs: "sync", DiskStalls: "sync", DiskLies: "lies", DiskBehaves: "behaves",
	DiskCorrupts: "corrupts", DiskBackup: "backup",
}

// claimFacts is one claim of an `expect` line, in the form that the page puts into words.
type claimFacts struct {
	kind, node, name, operator, value, peer string
	not                                     bool
	isNarrowed                              bool // it has a restriction that the fields leave out
}

func (w outlineWriter) writeExpect(x *Expect) {
	w.flag("isAboutManyRuns", x.Runs.Kind != AllRuns)
	w.flag("isTimed", x.HasAt || x.HasBy)
	w.Open("claims", '[')
	for _, c := range claimsOf(x.Claim) {
		w.Open("", '{')
		w.String("kind", c.kind)
		w.String("node", c.node)
		w.String("name", c.name)
		w.String("operator", c.operator)
		w.String("value", c.value)
		w.String("peer", c.peer)
		w.Bool("not", c.not)
		w.Bool("isNarrowed", c.isNarrowed)
		w.Close('}')
	}
	w.Close(']')
}

// claimsOf returns one claim, or two that must become true in this order. It returns none for a
// claim that has no such simple form.
func claimsOf(claim Claim) []claimFacts {
	var c claimFacts
	switch x := claim.(type) {
	case *Before:
		if x.Not {
			return nil
		}
		return []claimFacts{conditionFacts(&x.First), conditionFacts(&x.Second)}
	case *Holds:
		c = conditionFacts(&x.Condition)
		c.not = x.Not
	case *CheckIs:
		c = claimFacts{kind: "holds", name: x.Check, isNarrowed: x.HasN || len(x.For) > 0}
		if x.Breaks {
			c.kind = "breaks"
		}
	case *RowsAre:
		c = claimFacts{kind: "variable", node: x.Node, name: x.Row, not: x.Not}
		c.operator = x.Op.String()
		c.value = strings.Join(x.Values, " ")
		c.isNarrowed = x.Every || len(x.Values) > 1
	case *FigureIs:
		c = claimFacts{kind: "figure", name: x.Figure.Name, isNarrowed: x.Figure.HasMessage}
		c.operator = x.Op.String()
		c.value = strconv.FormatInt(x.N, 10)
	default:
		return nil
	}
	return []claimFacts{c}
}

func conditionFacts(x *Condition) claimFacts {
	m := &x.Message
	peers := slices.Concat(m.From, m.To)
	c := claimFacts{
		kind:       conditionNames[x.Kind],
		node:       x.Node,
		name:       x.Row + m.Kind, // a condition has at most one of each pair
		value:      x.Value + x.State,
		peer:       x.Other + strings.Join(peers, " "),
		isNarrowed: x.HasSlot || m.N > 0 || len(m.Fields) > 0 || len(peers) > 1,
	}
	if x.Kind == RowIs {
		c.operator = x.Op.String()
	}
	return c
}
