package scenario

import (
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// performAction performs the action of a step. An impossible action is an error, unless the step
// begins with `try` or maySkipStep allows skipping it.
func (r *Run) performAction(s *Step) {
	r.World.Line = uint32(s.Pos.Line)
	defer func() { r.World.Line = 0 }()

	// A repeating send (`every 5s`) looks up the leader before each command, so it can begin while
	// there is no leader.
	if a, ok := s.Action.(*syntax.Send); ok && a.Every > 0 {
		r.beginRepeatingSend(s, a)
		return
	}
	if s.NamesLeader && !r.findLeader() {
		r.recordStepResult(s, "there is no leader")
		return
	}

	switch a := s.Action.(type) {
	case *syntax.Send:
		r.sendCommands(s, a)
	case *syntax.Resend:
		r.resendCommands(s, a)
	case *syntax.Propose:
		r.propose(s, a)
	case *syntax.Lead:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.deliverInputToNode(n,
				sim.Input{Kind: sim.Lead, N: ballotOrNone(a.HasNumber, a.Number)})
		})
	case *syntax.Transfer:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.deliverInputToNode(n,
				sim.Input{Kind: sim.Transfer, Peers: []sim.Node{r.nodeByName(a.To)}})
		})
	case *syntax.Fire:
		r.fireTimers(s, a)
	case *syntax.Suspect:
		kind := sim.Suspect
		if a.Trusts {
			kind = sim.Trust
		} else if a.OfSilence {
			kind = sim.Doubt
		}
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.deliverInputToNode(n, sim.Input{Kind: kind, Peers: r.nodesByName(a.Others)})
		})
	case *syntax.Vote:
		r.setAtomicCommitVote(s, a)
	case *syntax.Move:
		r.performMessageAction(s, a)
	case *syntax.Forge:
		r.forgeMessages(s, a)
	case *syntax.Note:
		rec := trace.New(trace.Note, trace.NoNode)
		rec.Note = r.Log.Names.Of(a.Text)
		r.World.Record(rec)
	case *syntax.Open:
		r.OpenAt = len(r.Log.Records) - 1
	default:
		r.performClusterAction(s)
	}

	r.runChecks()
}

// performClusterAction performs the actions that change the state of nodes and links.
func (r *Run) performClusterAction(s *Step) {
	w := r.World
	switch a := s.Action.(type) {
	case *syntax.Crash:
		r.crashNodes(s, a)
	case *syntax.Restart:
		r.restartNodes(s, a)
	case *syntax.Wipe:
		r.forEachNode(s, a.Nodes, w.Wipe)
	case *syntax.Pause:
		r.forEachNode(s, a.Nodes, w.Pause)
	case *syntax.Resume:
		r.forEachNode(s, a.Nodes, w.Resume)
	case *syntax.Sync:
		r.syncDisks(s, a)
	case *syntax.Partition:
		group := make([]int, len(r.cluster.Nodes))
		for i, names := range a.Groups {
			for _, n := range r.nodesByName(names) {
				group[n] = i + 1
			}
		}
		w.Partition(group)
	case *syntax.Heal:
		w.Heal()
	case *syntax.Cut:
		r.forEachLink(s, a.From, a.To, a.Both, w.Cut)
	case *syntax.Mend:
		r.forEachLink(s, a.From, a.To, a.Both, w.Mend)
	case *syntax.Join:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.deliverInputToNode(n, sim.Input{Kind: sim.Join})
		})
	case *syntax.Leave:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.deliverInputToNode(n, sim.Input{Kind: sim.Leave})
		})
	case *syntax.Members:
		r.recordStepResult(s, r.changeMembers(a))
	default:
		r.applyFault(s)
	}
}

// deliverInputToNode delivers an input to node n. It returns the reason if the node refuses it, and
// "" otherwise.
func (r *Run) deliverInputToNode(n sim.Node, in sim.Input) string {
	// Only Propose and Lead carry a ballot. Mark it as absent in the others, because 0 is a valid
	// ballot.
	if in.Kind != sim.Propose && in.Kind != sim.Lead {
		in.N = sim.NoNumber
	}
	before := len(r.Log.Records)
	refusal := r.World.Do(n, in)

	changesMembers := in.Kind == sim.Join || in.Kind == sim.Leave || in.Kind == sim.Members
	if changesMembers && refusal == "" {
		r.MemberRequests = append(r.MemberRequests, MemberRequest{
			Position: before,
			At:       int64(r.World.Now),
			Line:     r.World.Line,
			Node:     n,
			Kind:     in.Kind,
			Members:  check.SetOf(in.Peers...),
		})
	}
	return refusal
}

// A MemberRequest is a step that has asked a node to change the members. It may leave no record,
// because a leader proposes the change only once the new members have caught up.
type MemberRequest struct {
	Position int   // the number of records before it
	At       int64 // virtual time in microseconds
	Line     uint32
	Node     sim.Node
	Kind     sim.InputKind // sim.Join, sim.Leave or sim.Members
	Members  check.Set     // for sim.Members
}

// findLeader resolves the word `leader` to a node, and reports whether any node leads. If several
// nodes believe that they lead, it picks the one that became leader last.
func (r *Run) findLeader() bool {
	leaders := r.Judge.Leaders()
	// A single leader may have begun hours ago, so the trace is searched only to break a tie.
	if leaders.Len() == 1 {
		r.leader = sim.Node(bits.TrailingZeros64(uint64(leaders)))
		return true
	}
	for i := len(r.Log.Records) - 1; i >= 0 && leaders != 0; i-- {
		r.evalCost += costPerPolledStatement
		if rec := &r.Log.Records[i]; rec.Kind == trace.Lead && leaders.Has(rec.Node) {
			r.leader = rec.Node
			return true
		}
	}
	return false
}

// ballotOrNone returns n, the ballot number from a step's `with` clause. If the step has no such
// clause, has is false and the result is sim.NoNumber.
func ballotOrNone(has bool, n uint64) int64 {
	if !has {
		return sim.NoNumber
	}
	return int64(n)
}

// forEachNode calls do for each named node, and records each result as an attempt of step s.
func (r *Run) forEachNode(s *Step, nodes []string, do func(sim.Node) string) {
	for _, n := range r.nodesByName(nodes) {
		reason := do(n)
		if reason != "" {
			reason = r.cluster.Nodes[n] + ": " + reason
		}
		r.recordStepResult(s, reason)
	}
}

// forEachLink calls do once for each link from a node in from to a node in to, and for the reverse
// links if both is set.
func (r *Run) forEachLink(s *Step, from, to []string, both bool, do func(a, b sim.Node) string) {
	done := make([]bool, len(r.cluster.Nodes)*len(r.cluster.Nodes))
	once := func(a, b sim.Node) {
		i := int(a)*len(r.cluster.Nodes) + int(b)
		// Skip the link from a node to itself when the node is in both lists, as in `cut S1 S2 ->
		// S2 S3`. An explicit `cut S1 -> S1` is passed on, and do refuses it.
		if done[i] || (a == b && len(from)+len(to) > 2) {
			return
		}
		done[i] = true
		r.recordStepResult(s, do(a, b))
	}
	for _, a := range r.nodesByName(from) {
		for _, b := range r.nodesByName(to) {
			once(a, b)
			if both {
				once(b, a)
			}
		}
	}
}

// recordStepResult records the result of one action of step s. refusal is the reason why the action
// was impossible, or "" if it succeeded.
func (r *Run) recordStepResult(s *Step, refusal string) {
	switch {
	case s.Try || r.err != nil:
	case refusal == "":
		r.markStepPartlyDone(s)
	case r.maySkipStep(s):
		r.recordSkippedStep(s, refusal)
	default:
		r.err = r.errorAt(s.Pos, "this step is not possible: "+refusal, "")
	}
}

func (r *Run) sendCommands(s *Step, a *syntax.Send) {
	// An empty list after `to` sends to nobody. Without `to`, the protocol picks the receivers.
	if a.HasTo && len(a.To) == 0 {
		return
	}

	for _, c := range r.nodesByName(a.Clients) {
		for i := range a.Commands {
			// Check the event limit here, because one line can issue ten thousand commands before
			// Advance checks it again.
			if r.exceedsEventLimit() {
				return
			}

			text := a.Commands[i].Text
			if wrong := protocols.CheckCommand(&r.cluster.Machine, text); wrong != "" {
				r.recordStepResult(s, "`"+text+"` is not a command of the state machine "+
					r.cluster.Machine.Name+": "+wrong)
				continue
			}
			if !r.Protocol.Client {
				r.recordStepResult(s, "`"+r.Protocol.Name+"` has no clients")
				continue
			}

			in := sim.Input{
				Kind:  sim.Request,
				Peers: r.nodesByName(a.To),
				Value: r.issueCommand(c, text),
			}
			if refusal := r.setCommandSize(in.Value, a.Bytes); refusal != "" {
				r.recordStepResult(s, refusal)
				return
			}
			r.recordStepResult(s, r.deliverInputToNode(c, in))
		}
	}
}

func (r *Run) resendCommands(s *Step, a *syntax.Resend) {
	if a.HasTo && len(a.To) == 0 {
		return
	}
	for _, c := range r.nodesByName(a.Clients) {
		if len(a.Commands) == 0 {
			r.recordStepResult(s,
				r.deliverInputToNode(c, sim.Input{Kind: sim.Resend, Peers: r.nodesByName(a.To)}))
		}
		for i := range a.Commands {
			if r.exceedsEventLimit() {
				return
			}
			v := r.findClientCommand(c, a.Commands[i].Text)
			if v == 0 {
				r.recordStepResult(s, r.cluster.Nodes[c]+" never sent "+a.Commands[i].Text)
				continue
			}
			r.recordStepResult(s, r.deliverInputToNode(c,
				sim.Input{Kind: sim.Resend, Value: v, Peers: r.nodesByName(a.To)}))
		}
	}
}

func (r *Run) propose(s *Step, a *syntax.Propose) {
	r.forEachNode(s, a.Nodes, func(n sim.Node) string {
		in := sim.Input{Kind: sim.Propose, N: ballotOrNone(a.HasNumber, a.Number)}
		if a.Value != "" {
			in.Value = r.internProposedValue(a.Value)
		}
		return r.deliverInputToNode(n, in)
	})
}

func (r *Run) setAtomicCommitVote(s *Step, a *syntax.Vote) {
	kind := sim.Refuse
	if a.Yes {
		kind = sim.Agree
	}
	r.forEachNode(s, a.Nodes, func(n sim.Node) string {
		return r.deliverInputToNode(n, sim.Input{Kind: kind})
	})
}

// fireTimers fires the named timer at each node of the step, or the next timer if none is named.
func (r *Run) fireTimers(s *Step, a *syntax.Fire) {
	timer := -1
	if a.Timer != "" {
		for i, name := range r.Protocol.Timers {
			if name == a.Timer {
				timer = i
			}
		}
		if timer < 0 {
			r.recordStepResult(s, "`"+r.Protocol.Name+"` has no timer `"+a.Timer+"`")
			return
		}
	}
	r.forEachNode(s, a.Nodes, func(n sim.Node) string { return r.World.Fire(n, timer) })
}

// durableFieldIndex returns the index of the durable field with this name in any notation, or -1 if
// there is none.
func (r *Run) durableFieldIndex(name string) int {
	for i, f := range r.Protocol.Fields {
		if f == name {
			return i
		}
	}
	if row := r.stateVarIndex(name); row >= 0 && r.stateVars[row].Name != name {
		return r.durableFieldIndex(r.stateVars[row].Name)
	}
	return -1
}

// syncDisks completes the pending writes of the step's nodes.
func (r *Run) syncDisks(s *Step, a *syntax.Sync) {
	if !a.All {
		r.forEachNode(s, a.Nodes, r.World.Sync)
		return
	}
	// A plain `sync` skips the nodes that have no pending writes. Only a `sync` that names such a
	// node is an error.
	for i := range r.cluster.Nodes {
		if r.World.Writing(sim.Node(i)) {
			r.World.Sync(sim.Node(i))
		}
	}
}

// changeMembers offers the new membership to each node until one, the leader, accepts it. It
// returns the last refusal if none does.
func (r *Run) changeMembers(a *syntax.Members) string {
	reason := "no node is running"
	for i := range r.cluster.Nodes {
		in := sim.Input{Kind: sim.Members, Peers: r.nodesByName(a.Nodes)}
		reason = r.deliverInputToNode(sim.Node(i), in)
		if reason == "" {
			return ""
		}
	}
	return reason
}

// forgeMessages injects a message that its apparent sender never sent.
func (r *Run) forgeMessages(s *Step, a *syntax.Forge) {
	m, err := r.newMessageMatcher(&a.Message)
	if err != nil {
		r.recordStepResult(s, err.Problem)
		return
	}
	kind := 0
	for m.kinds>>kind&1 == 0 {
		kind++
	}
	for _, from := range r.nodesByName(a.Message.From) {
		for _, to := range r.nodesByName(a.Message.To) {
			msg := sim.NewMessage(uint8(kind))
			msg.From, msg.To = from, to
			if r.exceedsEventLimit() {
				return
			}
			if reason := r.fillForgedFields(&msg, a.Message.Fields); reason != "" {
				r.recordStepResult(s, reason)
				return
			}
			r.World.Forge(msg)
		}
	}
}

// fillForgedFields sets the fields of a forged message, and returns an error text or "". Unnamed
// fields are assigned in the order in which the protocol lists them.
func (r *Run) fillForgedFields(m *sim.Message, fields []syntax.Field) string {
	order := r.messageKind(m.Kind).Fields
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
			return "`" + r.messageKind(m.Kind).Name + "` has no field `" + name + "`"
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
			m.V = r.resolveValue(f.Value)
		case "v_a":
			m.VA = r.resolveValue(f.Value)
		case "state": // the commands executed so far; the reply is to the last one
			for _, word := range strings.Fields(strings.Trim(f.Value, `"`)) {
				m.V = r.resolveValue(word)
				m.H = r.Log.Histories.Then(m.H, m.V)
			}
		}
	}
	return ""
}
