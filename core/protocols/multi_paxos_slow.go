package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// A slow server takes time to execute each slot. Chosen slots wait in its backlog, which delays the
// answers to clients. Its log keeps growing until the number of unexecuted slots reaches
// Limits.Window.

// delayedSlot is a chosen slot that waits to be executed.
type delayedSlot struct {
	slot    paxos.Slot
	value   sim.Value
	command bool // false for a no-op or a configuration
}

// readSlowServers reads which servers are slow, and how slow.
func (e *multiPaxosRun) readSlowServers(p *sim.Place, o Options) error {
	text := o.Word("apply")
	if text == "at-once" {
		return nil
	}
	e.applyTime = parseMicros(text)
	if e.slowServers = namedServers(p, o, "slow"); e.slowServers == 0 {
		return Error("slow must name a server of this run")
	}
	return nil
}

// isSlow reports whether this server executes chosen slots with a delay. Slots that are replayed
// from disk during a restart are never delayed.
func (m *replicaServer) isSlow() bool {
	return m.applyTime > 0 && m.started && m.slowServers.Has(paxos.NodeID(m.self))
}

// postponeSlot puts a slot at the end of the backlog.
func (m *replicaServer) postponeSlot(x delayedSlot, out *sim.Out) {
	if len(m.backlog) == 0 {
		out.Set(timerApply, sim.Range{Lo: m.applyTime, Hi: m.applyTime})
	}
	m.backlog = append(m.backlog, x)
}

// executePostponed executes the first slot of the backlog.
func (m *replicaServer) executePostponed(out *sim.Out) {
	if len(m.backlog) == 0 {
		return
	}
	x := m.backlog[0]
	m.backlog = append(m.backlog[:0], m.backlog[1:]...)
	if x.command {
		m.service.execute(out, x.value, int64(x.slot))
		m.replyIfAsked(x.value, out)
	}
	m.replica.Applied(x.slot)
	if len(m.backlog) > 0 {
		out.Set(timerApply, sim.Range{Lo: m.applyTime, Hi: m.applyTime})
	}
}
