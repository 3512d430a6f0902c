package scenario

import (
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// act does what a step says. A step that cannot be done is an error, but not after `try`, nor where
// it may be skipped.
func (r *Run) act(s *Step) {
	r.World.Line = uint32(s.Pos.Line)
	defer func() { r.World.Line = 0 }()
	// A series looks for the leader before each command, so it can begin while there is none.
	if a, ok := s.Action.(*Send); ok && a.Every > 0 {
		r.beginSeries(s, a)
		return
	}
	if s.NamesLeader && !r.findLeader() {
		r.attempted(s, "there is no leader")
		return
	}
	switch a := s.Action.(type) {
	case *Send:
		r.send(s, a)
	case *Resend:
		r.resend(s, a)
	case *Propose:
		r.propose(s, a)
	case *Lead:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.input(n, sim.Input{Kind: sim.Lead, N: forced(a.HasNumber, a.Number)})
		})
	case *Transfer:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.input(n, sim.Input{Kind: sim.Transfer, Peers: []sim.Node{r.node(a.To)}})
		})
	case *Fire:
		r.fire(s, a)
	case *Suspect:
		kind := sim.Suspect
		if a.Trusts {
			kind = sim.Trust
		}
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.input(n, sim.Input{Kind: kind, Peers: r.nodes(a.Others)})
		})
	case *Vote:
		r.vote(s, a)
	case *Move:
		r.move(s, a)
	case *Forge:
		r.forge(s, a)
	case *Note:
		rec := trace.New(trace.Note, trace.NoNode)
		rec.Note = r.Log.Names.Of(a.Text)
		r.World.Record(rec)
	case *Open:
		r.OpenAt = len(r.Log.Records) - 1
	default:
		r.changeNodes(s)
	}
	r.runChecks()
}

// changeNodes does what a step says to nodes and links.
func (r *Run) changeNodes(s *Step) {
	w := r.World
	switch a := s.Action.(type) {
	case *Crash:
		r.crash(s, a)
	case *Restart:
		r.restart(s, a)
	case *Wipe:
		r.forEachNode(s, a.Nodes, w.Wipe)
	case *Pause:
		r.forEachNode(s, a.Nodes, w.Pause)
	case *Resume:
		r.forEachNode(s, a.Nodes, w.Resume)
	case *Sync:
		r.sync(s, a)
	case *Partition:
		group := make([]int, len(r.place.Nodes))
		for i, names := range a.Groups {
			for _, n := range r.nodes(names) {
				group[n] = i + 1
			}
		}
		w.Partition(group)
	case *Heal:
		w.Heal()
	case *Cut:
		r.forEachLink(s, a.From, a.To, a.Both, w.Cut)
	case *Mend:
		r.forEachLink(s, a.From, a.To, a.Both, w.Mend)
	case *Join:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.input(n, sim.Input{Kind: sim.Join})
		})
	case *Leave:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.input(n, sim.Input{Kind: sim.Leave})
		})
	case *Members:
		r.attempted(s, r.members(a))
	default:
		r.applyFault(s)
	}
}

// input hands something to a node, and returns why the node refuses it.
func (r *Run) input(n sim.Node, in sim.Input) string {
	// A number of 0 is a number: these inputs have none.
	if in.Kind != sim.Propose && in.Kind != sim.Lead {
		in.N = sim.NoNumber
	}
	return r.World.Do(n, in)
}

// findLeader decides which node the word `leader` stands for, and reports whether any node leads.
// Of several that believe they lead, it takes the one that began last.
func (r *Run) findLeader() bool {
	leaders := r.Judge.Leaders()
	// A single leader may have begun hours ago, so the trace is searched only to break a tie.
	if leaders.Len() == 1 {
		r.leader = sim.Node(bits.TrailingZeros64(uint64(leaders)))
		return true
	}
	for i := len(r.Log.Records) - 1; i >= 0 && leaders != 0; i-- {
		r.cost += costOfGlance
		if rec := &r.Log.Records[i]; rec.Kind == trace.Lead && leaders.Has(rec.Node) {
			r.leader = rec.Node
			return true
		}
	}
	return false
}

// forced returns the number that a step forces on a round, if it names one.
func forced(has bool, n uint64) int64 {
	if !has {
		return sim.NoNumber
	}
	return int64(n)
}

// forEachNode does something at each node.
func (r *Run) forEachNode(s *Step, nodes []string, do func(sim.Node) string) {
	for _, n := range r.nodes(nodes) {
		reason := do(n)
		if reason != "" {
			reason = r.place.Nodes[n] + ": " + reason
		}
		r.attempted(s, reason)
	}
}

// forEachLink does something to each link between the two lists, and to each once.
func (r *Run) forEachLink(s *Step, from, to []string, both bool, do func(a, b sim.Node) string) {
	done := make([]bool, len(r.place.Nodes)*len(r.place.Nodes))
	once := func(a, b sim.Node) {
		i := int(a)*len(r.place.Nodes) + int(b)
		// A node that is in both lists has no link to itself: `cut S1 S2 -> S2 S3`. Only `cut S1 ->
		// S1` means that one, and is refused.
		if done[i] || a == b && len(from)+len(to) > 2 {
			return
		}
		done[i] = true
		r.attempted(s, do(a, b))
	}
	for _, a := range r.nodes(from) {
		for _, b := range r.nodes(to) {
			once(a, b)
			if both {
				once(b, a)
			}
		}
	}
}

// attempted notes what came of something that step s does: refusal is why it could not be done, ""
// if it was.
func (r *Run) attempted(s *Step, refusal string) {
	switch {
	case s.Try || r.err != nil:
	case refusal == "":
		r.markDone(s)
	case r.maySkip(s):
		r.skip(s, refusal)
	default:
		r.err = r.fault(s.Pos, "this step is not possible: "+refusal, "")
	}
}

func (r *Run) send(s *Step, a *Send) {
	// `to` and an empty list means nobody. Without `to`, the protocol decides.
	if a.HasTo && len(a.To) == 0 {
		return
	}
	for _, c := range r.nodes(a.Clients) {
		for i := range a.Commands {
			// One line may issue ten thousand commands, all before Advance looks at the limit
			// again.
			if r.full() {
				return
			}
			text := a.Commands[i].Text
			if wrong := protocols.CheckCommand(&r.place.Machine, text); wrong != "" {
				r.attempted(s, "`"+text+"` is not a command of the state machine "+
					r.place.Machine.Name+": "+wrong)
				continue
			}
			if !r.Protocol.Client {
				r.attempted(s, "`"+r.Protocol.Name+"` has no clients")
				continue
			}
			in := sim.Input{Kind: sim.Request, Peers: r.nodes(a.To), Value: r.issue(c, text)}
			if refusal := r.sized(in.Value, a.Bytes); refusal != "" {
				r.attempted(s, refusal)
				return
			}
			r.attempted(s, r.input(c, in))
		}
	}
}

func (r *Run) resend(s *Step, a *Resend) {
	if a.HasTo && len(a.To) == 0 {
		return
	}
	for _, c := range r.nodes(a.Clients) {
		if len(a.Commands) == 0 {
			r.attempted(s, r.input(c, sim.Input{Kind: sim.Resend, Peers: r.nodes(a.To)}))
		}
		for i := range a.Commands {
			if r.full() {
				return
			}
			v := r.issuedBy(c, a.Commands[i].Text)
			if v == 0 {
				r.attempted(s, r.place.Nodes[c]+" never sent "+a.Commands[i].Text)
				continue
			}
			r.attempted(s, r.input(c, sim.Input{Kind: sim.Resend, Value: v, Peers: r.nodes(a.To)}))
		}
	}
}

func (r *Run) propose(s *Step, a *Propose) {
	r.forEachNode(s, a.Nodes, func(n sim.Node) string {
		in := sim.Input{Kind: sim.Propose, N: forced(a.HasNumber, a.Number)}
		if a.Value != "" {
			in.Value = r.proposal(a.Value)
		}
		return r.input(n, in)
	})
}

func (r *Run) vote(s *Step, a *Vote) {
	kind := sim.Refuse
	if a.Yes {
		kind = sim.Agree
	}
	r.forEachNode(s, a.Nodes, func(n sim.Node) string { return r.input(n, sim.Input{Kind: kind}) })
}

// fire lets a timer of each node fire now: the one that is named, else the next one.
func (r *Run) fire(s *Step, a *Fire) {
	timer := -1
	if a.Timer != "" {
		for i, name := range r.Protocol.Timers {
			if name == a.Timer {
				timer = i
			}
		}
		if timer < 0 {
			r.attempted(s, "`"+r.Protocol.Name+"` has no timer `"+a.Timer+"`")
			return
		}
	}
	r.forEachNode(s, a.Nodes, func(n sim.Node) string { return r.World.Fire(n, timer) })
}

// field returns the durable field of this name, or whose row has the name in some vocabulary; -1:
// there is none.
func (r *Run) field(name string) int {
	for i, f := range r.Protocol.Fields {
		if f == name {
			return i
		}
	}
	if row := r.row(name); row >= 0 && r.rows[row].Name != name {
		return r.field(r.rows[row].Name)
	}
	return -1
}

// sync ends the waiting writes of the nodes.
func (r *Run) sync(s *Step, a *Sync) {
	if !a.All {
		r.forEachNode(s, a.Nodes, r.World.Sync)
		return
	}
	// `sync` alone means whoever writes. A named node that does not write is an error.
	for i := range r.place.Nodes {
		if r.World.Writing(sim.Node(i)) {
			r.World.Sync(sim.Node(i))
		}
	}
}

// members hands the new members to the first node that takes them: the leader.
func (r *Run) members(a *Members) string {
	reason := "no node is running"
	for i := range r.place.Nodes {
		in := sim.Input{Kind: sim.Members, Peers: r.nodes(a.Nodes)}
		if reason = r.input(sim.Node(i), in); reason == "" {
			return ""
		}
	}
	return reason
}

// forge sends a message that no node sent.
func (r *Run) forge(s *Step, a *Forge) {
	m, err := r.matcher(&a.Message)
	if err != nil {
		r.attempted(s, err.Problem)
		return
	}
	kind := 0
	for m.kinds>>kind&1 == 0 {
		kind++
	}
	for _, from := range r.nodes(a.Message.From) {
		for _, to := range r.nodes(a.Message.To) {
			msg := sim.NewMessage(uint8(kind))
			msg.From, msg.To = from, to
			if r.full() {
				return
			}
			if reason := r.fill(&msg, a.Message.Fields); reason != "" {
				r.attempted(s, reason)
				return
			}
			r.World.Forge(msg)
		}
	}
}

// fill writes fields into a forged message: by name, or in the order in which a picture shows them.
func (r *Run) fill(m *sim.Message, fields []Field) string {
	order := r.kind(m.Kind).Fields
	for i, f := range fields {
		name := f.Name
		if name == "" {
			if i >= len(order) {
				return "the message has only " + strconv.Itoa(len(order)) + " fields"
			}
			name = order[i]
		}
		x, err := strconv.ParseInt(f.Value, 10, 64)
		if err != nil {
			x = sim.NoNumber
		}
		if !slices.Contains(order, name) {
			return "`" + r.kind(m.Kind).Name + "` has no field `" + name + "`"
		}
		switch name {
		case "n":
			m.N = x
		case "n_a":
			m.NA = x
		case "seq":
			m.Seq = x
		case "max":
			m.Max = x
		case "v":
			m.V = r.meant(f.Value)
		case "v_a":
			m.VA = r.meant(f.Value)
		case "state": // each of its commands; it answers the last one
			for _, word := range strings.Fields(strings.Trim(f.Value, `"`)) {
				m.V = r.meant(word)
				m.H = r.Log.Histories.Then(m.H, m.V)
			}
		}
	}
	return ""
}
