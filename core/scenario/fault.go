package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// logRecordKind returns the kind of an encoded log record, or "" if the bytes are not a valid
// record. Only the production replica stores such a log; the other protocols store named fields.
func logRecordKind(record []byte) string {
	var rec paxos.Record
	var arena [64]paxos.Entry
	if _, err := paxos.DecodeRecord(record, &rec, arena[:]); err != nil {
		return ""
	}
	return rec.Kind.String()
}

// applyFault performs the actions that affect disks, clocks, the topology and random message
// faults.
func (r *Run) applyFault(s *Step) {
	switch a := s.Action.(type) {
	case *syntax.Wear:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string { return r.applyDiskFault(n, a) })
	case *syntax.Clock:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			if a.Rate > 0 {
				return r.World.SetRate(n, a.Rate)
			}
			return r.World.Jump(n, sim.Micros(a.By))
		})
	case *syntax.Topology:
		r.applyTopology(a)
	case *syntax.Calm:
		r.World.Calm()
	}
}

// applyDiskFault applies a `disk` step to the disk of node n.
func (r *Run) applyDiskFault(n sim.Node, a *syntax.Wear) (refusal string) {
	w := r.World
	switch a.Does {
	case syntax.DiskStalls:
		return w.Stall(n)
	case syntax.DiskLies:
		return w.Lie(n)
	case syntax.DiskBehaves:
		return w.Behave(n)
	case syntax.DiskBackup:
		return w.Backup(n)
	case syntax.DiskCorrupts:
		which, refusal := r.selectDiskRecords(&a.Records, w.Stored(nil, n), false)
		if refusal != "" {
			return refusal
		}
		return w.Damage(n, which)
	}
	return w.SetSync(n, sim.Micros(a.Sync))
}

// applyTopology cuts links so that the named nodes form the given topology, such as a chain. If no
// nodes are named, it uses the servers in declaration order. Without servers, it uses all nodes
// except clients and spares.
func (r *Run) applyTopology(a *syntax.Topology) {
	nodes := r.nodesByName(a.Nodes)
	if !a.HasNodes {
		nodes = r.cluster.With(sim.Server)
		if len(nodes) == 0 {
			nodes = r.cluster.With(allServerRoles | sim.Coordinator | sim.Participant)
		}
	}
	r.World.Topology(sim.Shape(slices.Index(syntax.Shapes, a.Shape)), nodes)
}

// crashNodes crashes nodes immediately, or arranges for them to crash at a future message or disk
// write.
func (r *Run) crashNodes(s *Step, a *syntax.Crash) {
	switch {
	case a.Keep != syntax.KeepingNone:
		r.forEachNode(s, a.Nodes, func(n sim.Node) string {
			return r.crashNodeWithPartialDiskLoss(n, a)
		})
	case a.Writing != syntax.NotWriting:
		r.armCrashOnWrite(s, a)
	case a.Sending != syntax.NotSending:
		r.armCrashOnSend(s, a)
	default:
		r.forEachNode(s, a.Nodes, r.World.Crash)
	}
}

// armCrashOnSend arranges for nodes to crash when they send a matching message.
func (r *Run) armCrashOnSend(s *Step, a *syntax.Crash) {
	for _, n := range a.Nodes {
		sel := a.Message
		sel.Ends, sel.From, sel.AnyFrom, sel.AnyTo = true, []string{n}, false, !a.Message.Ends
		m, err := r.newMessageMatcher(&sel)
		if err != nil {
			r.recordStepResult(s, err.Problem)
			continue
		}
		r.crashesOnSend = append(r.crashesOnSend,
			&messageRule{step: s, matcher: m, crashAfterSend: a.Sending == syntax.AfterSending})
	}
}

// crashNodeWithPartialDiskLoss crashes n so that some of its unsynced records survive, as the step
// specifies.
func (r *Run) crashNodeWithPartialDiskLoss(n sim.Node, a *syntax.Crash) (refusal string) {
	kinds := r.World.Unsynced(nil, n)
	which, refusal := r.selectDiskRecords(&a.Records, kinds, a.Keep == syntax.Keeping)
	if refusal != "" {
		return refusal
	}
	if a.Keep == syntax.Losing {
		for i := range which {
			which[i] = !which[i]
		}
	}
	return r.World.CrashKeeping(n, which)
}

// selectDiskRecords reports, for each disk record, whether x selects it. kinds holds the kind of
// each record. If x is a count, such as `2 records`, it selects the first records if first is set,
// and the last records otherwise.
func (r *Run) selectDiskRecords(
	x *syntax.Records, kinds []string, first bool,
) (which []bool, refusal string) {
	which = make([]bool, len(kinds))
	switch {
	case x.Count > len(kinds):
		return nil, "its disk has no such record"
	case x.All || first:
		for i := range which {
			which[i] = x.All || i < x.Count
		}
	default:
		for i := len(which) - x.Count; i < len(which); i++ {
			which[i] = true
		}
	}
	for i := range x.Picks {
		if !r.selectRecordsByKind(which, kinds, &x.Picks[i]) {
			return nil, "its disk has no such record"
		}
	}
	return which, ""
}

// selectRecordsByKind marks the records that k selects, and reports whether there are any.
func (r *Run) selectRecordsByKind(which []bool, kinds []string, k *syntax.Pick) bool {
	found := false
	nth := 0
	for i, kind := range kinds {
		if !r.matchesRecordKind(k.Kind, kind) {
			continue
		}
		nth++
		if k.N == 0 || nth == k.N {
			which[i] = true
			found = true
		}
	}
	return found
}

// matchesRecordKind reports whether word, as written in a step, selects records of the given kind.
func (r *Run) matchesRecordKind(word, kind string) bool {
	if word == "" || word == kind {
		return true
	}
	f := r.durableFieldIndex(word)
	return f >= 0 && r.Protocol.Fields[f] == kind
}

// restartNodes starts nodes from what their disks hold, or from a backup.
func (r *Run) restartNodes(s *Step, a *syntax.Restart) {
	var lost []uint8
	for _, name := range a.Losing {
		f := r.durableFieldIndex(name)
		if f < 0 {
			r.recordStepResult(s, "`"+r.Protocol.Name+"` does not store `"+name+"` on disk")
			return
		}
		lost = append(lost, uint8(f))
	}
	r.forEachNode(s, a.Nodes, func(n sim.Node) (refusal string) {
		switch {
		case a.Backup:
			refusal = r.World.Restore(n)
		case a.Last > 0:
			refusal = r.World.Truncate(n, a.Last)
		}
		if refusal != "" {
			return refusal
		}
		return r.World.Restart(n, lost)
	})
}

// crashOnWrite is a pending crash that is triggered when a node writes a matching record.
type crashOnWrite struct {
	step           *Step
	node           sim.Node
	recordSelector syntax.Pick
	tornWriteMode  sim.Tear
	matchCount     int // the number of matching records written since the step
	fired          bool
}

// armCrashOnWrite arranges for nodes to crash when they write a matching record.
func (r *Run) armCrashOnWrite(s *Step, a *syntax.Crash) {
	for _, n := range r.nodesByName(a.Nodes) {
		r.crashesOnWrite = append(r.crashesOnWrite, &crashOnWrite{
			step:           s,
			node:           n,
			recordSelector: a.Record,
			tornWriteMode:  sim.Tear(a.Writing),
		})
	}
	// The hook is called for every record written, so install it only when a step needs it.
	if len(r.crashesOnWrite) > 0 {
		r.World.Hooks.Writes = r.crashOutcomeForDiskWrite
	}
}

// crashOutcomeForDiskWrite implements sim.Hooks.Writes. It decides whether node n crashes at this
// record, and how much of the record reaches the disk.
func (r *Run) crashOutcomeForDiskWrite(n sim.Node, field uint8, record []byte) sim.Tear {
	r.evalCost += costPerConditionEval * len(r.crashesOnWrite)
	for _, x := range r.crashesOnWrite {
		if x.fired || x.node != n ||
			!r.matchesRecordKind(x.recordSelector.Kind, r.World.RecordKind(field, record)) {
			continue
		}
		x.matchCount++
		if x.matchCount < x.recordSelector.N {
			continue
		}
		x.fired = true
		r.World.Line = uint32(x.step.Pos.Line)
		return x.tornWriteMode
	}
	return sim.NoTear
}

// nodeHasStatus reports whether node n is in the given state: up, down or paused. A paused node is
// also up.
func (r *Run) nodeHasStatus(n sim.Node, state string) bool {
	switch state {
	case "up":
		return r.World.Up(n)
	case "down":
		return !r.World.Up(n)
	}
	return r.World.Paused(n)
}
