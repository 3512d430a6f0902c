package scenario

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// AppendDescription appends a JSON description of the run for the playground: its nodes, and the
// names that its protocol uses in every notation.
func (r *Run) AppendDescription(dst []byte) []byte {
	h := &r.Scenario.Header
	dst = trace.AppendString(append(dst, `{"title":`...), h.Title)
	dst = syntax.AppendStrings(append(dst, `,"about":`...), h.About)
	dst = trace.AppendString(append(dst, `,"protocol":`...), r.Protocol.Name)
	dst = append(dst, `,"seed":`...)
	dst = strconv.AppendUint(dst, h.Seed, 10)
	dst = trace.AppendString(append(dst, `,"words":`...), h.Words)
	dst = append(dst, `,"openAt":`...)
	dst = strconv.AppendInt(dst, int64(r.openingEvent()), 10)
	dst = append(dst, `,"withheld":[`...)
	for i, event := range r.withheldNotes() {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = strconv.AppendInt(dst, int64(event), 10)
	}
	dst = append(dst, ']')
	schedule := "timed"
	if h.ByHand {
		schedule = "by-hand"
	}
	dst = trace.AppendString(append(dst, `,"schedule":`...), schedule)
	dst = strconv.AppendBool(append(dst, `,"servesClients":`...), r.Protocol.Client)
	dst = append(dst, `,"nodes":[`...)
	for i, name := range r.place.Nodes {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = trace.AppendString(append(dst, `{"name":`...), name)
		dst = syntax.AppendStrings(append(dst, `,"roles":`...), r.roleNames(i))
		dst = strconv.AppendBool(append(dst, `,"leads":`...), r.place.Roles[i]&leaderRoles != 0)
		dst = append(dst, '}')
	}
	dst = syntax.AppendStrings(append(dst, `],"vocabularies":`...), protocols.Vocabularies)
	dst = r.appendEmptySymbols(append(dst, `,"absent":{`...))
	dst = r.appendKinds(append(dst, `},"kinds":[`...))
	dst = r.appendRows(append(dst, `],"rows":[`...))
	dst = append(dst, `],"tables":{`...)
	for i, rows := range r.Protocol.Tables {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(trace.AppendString(dst, protocols.Vocabularies[i]), ':')
		dst = syntax.AppendStrings(dst, rows)
	}
	dst = syntax.AppendStrings(append(dst, `},"timers":`...), r.Protocol.Timers)
	dst = syntax.AppendStrings(append(dst, `,"fields":`...), r.Protocol.Fields)
	return append(syntax.AppendStrings(append(dst, `,"shapes":`...), syntax.Shapes), '}')
}

// Nodes returns how many nodes the run has.
func (r *Run) Nodes() int { return len(r.place.Nodes) }

// Variables returns the names of the state variables, in the order of the trace's rows.
func (r *Run) Variables() (names []string) {
	for _, row := range r.rows {
		names = append(names, row.Name)
	}
	return names
}

// leaderRoles are the roles in which a node could lead: clients, acceptors and learners never lead.
const leaderRoles = sim.Server | sim.Proposer | sim.Coordinator | sim.Spare

// roleNames returns the names of the roles of node n.
func (r *Run) roleNames(n int) []string {
	var names []string
	has := r.place.Roles[n]
	if has&sim.Server != 0 {
		names = append(names, "server")
		has &^= everyRole
	}
	for i, name := range [...]string{"server", "proposer", "acceptor", "learner", "client",
		"coordinator", "participant", "spare"} {
		if has&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// openingEvent returns the event at which the playground opens the run, or -1 if the scenario has
// no `open here`.
func (r *Run) openingEvent() int {
	next := r.OpenAt + 1
	// If a `note` step directly follows `open here`, open after it, because its text explains that
	// moment.
	if next > 0 && next < len(r.Log.Records) {
		if e := &r.Log.Records[next]; e.Kind == trace.Note && e.Node == trace.NoNode && e.Line > 0 {
			return next
		}
	}
	return r.OpenAt
}

// appendEmptySymbols appends, for each notation, the two symbols with which a promise says that
// nothing was accepted: one for the ballot and one for the value.
func (r *Run) appendEmptySymbols(dst []byte) []byte {
	for v, name := range protocols.Vocabularies {
		if v > 0 {
			dst = append(dst, ',')
		}
		w := WordsOf(r.Protocol, name, nil)
		dst = syntax.AppendStrings(append(trace.AppendString(dst, name), ':'),
			[]string{w.Absent(diagram.AcceptedNumber), w.Absent(diagram.AcceptedValue)})
	}
	return dst
}

func (r *Run) appendKinds(dst []byte) []byte {
	for i, k := range r.Protocol.Kinds {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = trace.AppendString(append(dst, `{"name":`...), k.Name)
		dst = appendWords(append(dst, `,"words":`...), k.Words)
		dst = syntax.AppendStrings(append(dst, `,"fields":`...), k.Fields)
		dst = append(dst, `,"shown":{`...)
		for v, name := range protocols.Vocabularies {
			if v > 0 {
				dst = append(dst, ',')
			}
			dst = syntax.AppendStrings(append(trace.AppendString(dst, name), ':'), k.Label(v))
		}
		dst = append(dst, "}}"...)
	}
	for _, name := range r.Log.Kinds[len(r.Protocol.Kinds):] { // the failure detector's messages
		dst = trace.AppendString(append(dst, `,{"name":`...), name)
		dst = append(dst, `,"fields":[]}`...)
	}
	return dst
}

func (r *Run) appendRows(dst []byte) []byte {
	for i, row := range r.rows {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = trace.AppendString(append(dst, `{"name":`...), row.Name)
		dst = appendWords(append(dst, `,"words":`...), row.Words)
		dst = append(appendWords(append(dst, `,"none":`...), row.None), `,"nodes":[`...)
		first := true
		for n := range r.place.Nodes {
			if r.cell(sim.Node(n), i) == trace.Absent {
				continue
			}
			if !first {
				dst = append(dst, ',')
			}
			first = false
			dst = strconv.AppendInt(dst, int64(n), 10)
		}
		dst = append(dst, "]}"...)
	}
	return dst
}

func appendWords(dst []byte, w protocols.Words) []byte {
	dst = append(dst, '{')
	for i, name := range protocols.Vocabularies {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(trace.AppendString(dst, name), ':')
		dst = trace.AppendString(dst, w.In(i))
	}
	return append(dst, '}')
}

// Words returns the labels for the run's messages in the named notation. An empty name selects the
// scenario's own notation. Once the run has ended, the result also lists the notes to leave out.
func (r *Run) Words(vocabulary string) *diagram.Words {
	if vocabulary == "" {
		vocabulary = r.Scenario.Header.Words
	}
	w := WordsOf(r.Protocol, vocabulary, r.Log.Kinds[:len(r.Protocol.Kinds)])
	w.Withheld = r.withheldNotes()
	return w
}

// WordsOf returns the labels for a protocol's messages in the named notation. kinds lists the
// message types in the order in which the trace numbers them. A type that the protocol does not
// define is labeled with its name only.
func WordsOf(p *protocols.Protocol, vocabulary string, kinds []string) *diagram.Words {
	v := max(slices.Index(protocols.Vocabularies, vocabulary), 0)
	w := &diagram.Words{Kinds: make([]diagram.KindWords, len(kinds))}
	w.None, w.Zero = protocols.None(v)
	for i := range p.Kinds {
		k := &p.Kinds[i]
		at := slices.Index(kinds, k.Name)
		if at < 0 {
			continue
		}
		w.Kinds[at].Word = k.Words.In(v)
		for _, name := range k.Label(v) {
			if f, ok := diagram.FieldOf(name); ok {
				w.Kinds[at].Fields = append(w.Kinds[at].Fields, f)
			}
		}
	}
	return w
}

// Beats returns the set of message types that are heartbeats, as the bit mask that
// [diagram.Options] expects.
func (r *Run) Beats() uint64 {
	beats := uint64(1) << len(r.Protocol.Kinds) // the pings of the failure detector
	for i := range r.Protocol.Kinds {
		if r.Protocol.Kinds[i].Beat {
			beats |= 1 << i
		}
	}
	return beats
}

// Table holds the state variables of all nodes as text, with one row per variable and one column
// per node.
type Table struct {
	Nodes []string
	Rows  []string
	Cells [][]string // indexed by row and then by node; "" if the node lacks the variable
}

// Table returns the current state variables of the nodes, named in the scenario's notation. Unless
// all is set, it includes only the variables that appear in the paper or lecture that the notation
// comes from.
func (r *Run) Table(all bool) Table {
	v := max(slices.Index(protocols.Vocabularies, r.Scenario.Header.Words), 0)
	t := Table{Nodes: r.place.Nodes}
	names := r.Protocol.Tables[v]
	if names == nil || all {
		names = nil
		for i := range r.rows {
			names = append(names, r.rows[i].Name)
		}
	}
	for _, name := range names {
		row := r.rowIndex(name)
		word := r.rows[row].Words.In(v)
		cells := make([]string, len(t.Nodes))
		there := false
		for n := range t.Nodes {
			if c := r.cell(sim.Node(n), row); c != trace.Absent {
				cells[n], there = r.cellText(c, row, word), true
			}
		}
		if there {
			t.Rows, t.Cells = append(t.Rows, word), append(t.Cells, cells)
		}
	}
	return t
}

// Picture returns the texts that an SVG of the run shows beside the diagram.
func (r *Run) Picture(link string) *diagram.SVG {
	h := &r.Scenario.Header
	return &diagram.SVG{Title: h.Title, About: strings.Join(h.About, " "), Link: link}
}
