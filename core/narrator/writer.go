package narrator

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/trace"
)

// maxListed is the number of items above which a list only counts the rest.
const maxListed = 8

// you is the name of the node that the reader plays in a lesson, or in Play.
const you = "You"

// number is the grammatical form of a subject, and an index into the forms of a word.
type number uint8

const (
	singular number = iota
	plural
	secondPerson
)

// A writer fills in the templates of wording.go.
type writer struct {
	*Account
	subject number
}

// Text returns a sentence for each fact.
func (a *Account) Text(facts ...Fact) string {
	w := writer{Account: a}
	sentences := make([]string, len(facts))
	for i := range facts {
		sentences[i] = w.capitalize(w.phrase(&facts[i])) + "."
	}
	return strings.Join(sentences, " ")
}

// capitalize leaves a name of a node or a value as it is.
func (w *writer) capitalize(text string) string {
	if text == "" || text[0] < 'a' || text[0] > 'z' {
		return strings.ReplaceAll(text, keepCase, "")
	}
	return string(text[0]-'a'+'A') + strings.ReplaceAll(text[1:], keepCase, "")
}

// keepCase precedes each name until its sentence is complete.
const keepCase = "\x00"

func (w *writer) phrase(f *Fact) string {
	template := templates[f.Kind]
	if f.IsOpen {
		template = openTemplate(f.Kind)
	}
	if f.Kind == Happens {
		template = w.templateOf(&w.log.Records[f.Event])
	}
	text, _ := w.fill(template, f)
	return text
}

// templateOf returns the sentence that package trace has for a record.
func (w *writer) templateOf(r *trace.Record) string {
	template := trace.Sentences[r.Kind]
	if fact := w.log.Fact(r); r.Kind == trace.Note && fact.Kind != trace.NoFact {
		template = fact.Sentence()
	} else if r.Kind == trace.Note {
		note := w.log.Names.Text(r.Note)
		if template = trace.NoteSentences[note]; template == "" {
			template = "{node} " + note
		}
	}

	predicate, hasSubject := strings.CutPrefix(template, "{node} ")
	if !hasSubject || w.log.Nodes[r.Node] != you || w.isForRecipient() {
		return template
	}
	verb, _, _ := strings.Cut(predicate, " ")
	rest := strings.ReplaceAll(predicate[len(verb):], " its ", " your ")
	return "{node} " + strings.TrimSuffix(strings.Replace(verb, "shes", "sh", 1), "s") + rest
}

// isForRecipient reports whether the actions are those of someone else, so that the reader is not "you".
func (w *writer) isForRecipient() bool { return w.options.FirstAction != 0 }

// fill returns the text of a template, and whether the fact has all its fields.
func (w *writer) fill(template string, f *Fact) (text string, isComplete bool) {
	var out strings.Builder
	isComplete = true
	for {
		at := strings.IndexAny(template, "{<[")
		if at < 0 {
			out.WriteString(template)
			return out.String(), isComplete
		}
		out.WriteString(template[:at])

		var inner string
		switch rest := template[at+1:]; template[at] {
		case '{':
			inner, template, _ = strings.Cut(rest, "}")
			field, form := w.field(strings.ToLower(inner[:1])+inner[1:], f)
			if inner[0] < 'a' {
				w.subject = form
			}
			isComplete = isComplete && field != ""
			out.WriteString(field)
		case '<':
			inner, template, _ = strings.Cut(rest, ">")
			forms := strings.Split(inner, "|")
			if len(forms) == 1 {
				forms = append(forms, "")
			}
			out.WriteString(forms[min(int(w.subject), len(forms)-1)])
		case '[':
			inner, template, _ = strings.Cut(rest, "]")
			if part, ok := w.fill(inner, f); ok {
				out.WriteString(part)
			}
		}
	}
}

// field returns the text for a name in braces, or "" if the fact lacks it.
func (w *writer) field(name string, f *Fact) (string, number) {
	var text string
	switch name {
	case "node":
		return w.nodes(check.SetOf(f.Node))
	case "peer", "to":
		return w.nodes(check.SetOf(f.Peer))
	case "from":
		return w.nodes(check.SetOf(w.log.Records[f.Event].From))
	case "nodes":
		return w.nodes(f.Nodes)
	case "quorum":
		return w.nodes(f.Quorum)
	case "receivers":
		return w.nodes(f.Receivers)
	case "entries":
		return w.entries(f.Entries), numberOf(len(f.Entries))
	case "alternatives":
		for i, e := range f.Entries {
			if i > 0 && i == len(f.Entries)-1 {
				text += " or "
			} else if i > 0 {
				text += ", "
			}
			text += w.value(e.Value)
		}
	case "clients":
		form := numberOf(f.Nodes.Len())
		return [...]string{"the client", "the clients"}[form], form
	case "slots":
		return slotsText(f.Entries), numberOf(len(f.Entries))
	case "count":
		return strconv.Itoa(f.Count), numberOf(f.Count)
	case "them":
		text = [...]string{"it", "them"}[numberOf(len(f.Entries))]
	case "needed":
		text = strconv.Itoa(f.Needed)
	case "times":
		text = strconv.Itoa(f.Count) + " times"
		if f.Count == 2 {
			text = "twice"
		}
	case "names":
		text = w.names(f.Nodes)
	case "value":
		text = w.value(f.Value)
	case "otherValue":
		text = w.value(f.OtherValue)
	case "result":
		text = w.log.Names.Text(f.OtherValue)
	case "ballot":
		text = string(trace.AppendBallot(nil, f.Ballot))
	case "otherBallot":
		text = string(trace.AppendBallot(nil, f.OtherBallot))
	case "slot":
		if f.Slot != trace.NoNumber {
			text = strconv.FormatInt(f.Slot, 10)
		}
	case "message":
		text = keepCase + w.label(f.Event)
	case "cause":
		text = w.label(max(int(w.log.Records[f.Event].Cause)-1, 0))
	case "finding":
		text = w.finding(f)
	case "parts":
		text = listOf(w.parts(f.Parts), 0)
	case "first":
		text = w.phrase(&f.Parts[0])
	case "last":
		text = w.phrase(&f.Parts[len(f.Parts)-1])
	case "sides":
		text = strings.Join(w.parts(f.Parts), " | ")
	case "clauses":
		text = strings.Join(w.parts(f.Parts[:min(len(f.Parts), maxListed)]), "; ")
		if len(f.Parts) > maxListed {
			text += "; and so on"
		}
	default:
		panic("narrator: a template has the unknown field " + name)
	}
	return text, singular
}

func numberOf(count int) number {
	if count == 1 {
		return singular
	}
	return plural
}

//go:noinline
func (w *writer) parts(parts []Fact) (phrases []string) {
	for i := range parts {
		phrases = append(phrases, w.phrase(&parts[i]))
	}
	return phrases
}

// nodes lists a set of nodes. A numeric name such as 2 becomes "node 2".
func (w *writer) nodes(set check.Set) (string, number) {
	var names []string
	for node, name := range w.log.Nodes {
		switch {
		case !set.Has(trace.Node(node)):
		case name == you && w.isForRecipient():
			names = append(names, "the client")
		case name == you && set.Len() == 1:
			return "you", secondPerson
		case name == you:
			names = append(names, "you")
		case name[0] >= '0' && name[0] <= '9':
			names = append(names, "node "+name)
		default:
			names = append(names, keepCase+name)
		}
	}
	return listOf(names, 0), numberOf(len(names))
}

// names lists a set of nodes as a scenario does.
func (w *writer) names(set check.Set) string {
	var names []string
	for node, name := range w.log.Nodes {
		if set.Has(trace.Node(node)) {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

func (w *writer) value(v trace.Value) string {
	text := w.log.Names.Text(v)
	if text == "" {
		return ""
	}
	if w.options.Shorten != nil {
		text = w.options.Shorten(text)
	}
	return keepCase + text
}

// bySlot returns the entries in the order of their slots. Those without slots keep their order.
func bySlot(entries []Entry) []Entry {
	if len(entries) < 2 || entries[0].Slot == 0 {
		return entries
	}
	// Slots are chosen nearly in order, which an insertion sort handles in linear time.
	sorted := append([]Entry(nil), entries...)
	for i := range sorted {
		for k := i; k > 0 && sorted[k-1].Slot > sorted[k].Slot; k-- {
			sorted[k-1], sorted[k] = sorted[k], sorted[k-1]
		}
	}
	return sorted
}

func (w *writer) entries(entries []Entry) string {
	var texts []string
	rest := bySlot(entries)
	for len(rest) > 0 && (len(texts) < maxListed || len(rest) == 1) {
		e := rest[0]
		count := 1
		for count < len(rest) && rest[count].Value == e.Value && rest[count].Members == e.Members {
			count++
		}

		text := w.value(e.Value)
		switch {
		case e.Members != 0:
			text = "a change of members"
			if count == len(entries) {
				members, _ := w.nodes(e.Members)
				text = "the change of members to " + members
			}
			if count > 1 {
				text = strconv.Itoa(count) + " copies of " + text
			}
		case text != keepCase+trace.NoOp:
			count = 1
		case count > 1:
			text = strconv.Itoa(count) + " no-ops"
		default:
			text = "a no-op"
		}
		texts = append(texts, text)
		rest = rest[count:]
	}
	return listOf(texts, len(rest))
}

// slotsText lists the slots of some entries, as in "slots 1 to 3 and 5".
func slotsText(entries []Entry) string {
	var ranges []string
	rest := bySlot(entries)
	for len(rest) > 0 && len(ranges) < maxListed {
		count := 1
		for count < len(rest) && rest[count].Slot == rest[count-1].Slot+1 {
			count++
		}
		text := strconv.FormatInt(rest[0].Slot, 10)
		if count > 2 {
			text += " to " + strconv.FormatInt(rest[count-1].Slot, 10)
		} else {
			count = 1
		}
		ranges = append(ranges, text)
		rest = rest[count:]
	}
	if len(entries) == 1 {
		return "slot " + ranges[0]
	}
	return "slots " + listOf(ranges, len(rest))
}

// listOf joins items as in "a, b and c", or "a, b and 5 more".
func listOf(items []string, more int) string {
	if more > 0 {
		items = append(items, strconv.Itoa(more)+" more")
	}
	last := len(items) - 1
	if last < 1 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// finding returns the words of package check for a violation.
func (w *writer) finding(f *Fact) string {
	text := w.log.Names.Text(f.Value)
	if f.Finding != nil {
		text = f.Finding.Describe(w.log, nil)
	}
	first, _, _ := strings.Cut(text, " ")
	if _, isValue := w.log.Names.Find(first); isValue || slices.Contains(w.log.Nodes, first) {
		return keepCase + text
	}
	return text
}

// label returns the label of the message of event i, such as Q1(11), as the diagram shows it.
func (a *Account) label(i int) string {
	// Only the record of the send is sure to have all the fields.
	if cause := int(a.log.Records[i].Cause) - 1; a.log.Records[i].Kind != trace.Send && cause >= 0 &&
		a.log.Records[cause].Kind == trace.Send {
		i = cause
	}
	// Where values are shortened, the picture shows no ballots or slots on messages either.
	if r := &a.log.Records[i]; a.options.Shorten != nil && r.Type != 0 {
		text := a.log.Kinds[r.Type-1] + " " + a.options.Shorten(a.log.Names.Text(r.Value))
		return "“" + strings.TrimSpace(text) + "”"
	}
	return string(diagram.AppendLabel(nil, a.options.Shown, a.options.Words, i))
}
