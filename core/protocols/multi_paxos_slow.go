package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// A slow server takes time to execute each slot. Chosen slots wait in its backlog, which delays the
// answers to clients. Its log keeps growing until the number of unexecuted slots reaches
// Limits.Window.

// unappliedSlot is a chosen slot that waits to be executed.
type unappliedSlot struct {
	slot      paxos.Slot
	value     sim.Value
	isCommand bool // false for a no-op or a configuration
}

// parseSlowServerOptions reads which servers are slow, and how slow.
func (c *multiPaxosCluster) parseSlowServerOptions(p *sim.Place, o Options) error {
	text := o.Word("apply")
	if text == "at-once" {
		return nil
	}
	c.slowApplyDelay = parseMicros(text)
	c.slowServers = serversListedInOption(p, o, "slow")
	if c.slowServers == 0 {
		return Error("slow must name a server of this run")
	}
	return nil
}

// hasApplyDelay reports whether this server executes chosen slots with a delay. Slots that are
// replayed from disk during a restart are never delayed.
func (m *multiPaxosServer) hasApplyDelay() bool {
	return m.slowApplyDelay > 0 && m.started && m.slowServers.Has(paxos.NodeID(m.self))
}

// addToApplyBacklog puts a slot at the end of the backlog.
func (m *multiPaxosServer) addToApplyBacklog(x unappliedSlot, out *sim.Out) {
	if len(m.applyBacklog) == 0 {
		out.Set(timerSlowApply, sim.Range{Lo: m.slowApplyDelay, Hi: m.slowApplyDelay})
	}
	m.applyBacklog = append(m.applyBacklog, x)
}

// applyNextFromBacklog executes the first slot of the backlog.
func (m *multiPaxosServer) applyNextFromBacklog(out *sim.Out) {
	if len(m.applyBacklog) == 0 {
		return
	}
	x := m.applyBacklog[0]
	m.applyBacklog = append(m.applyBacklog[:0], m.applyBacklog[1:]...)
	if x.isCommand {
		m.commandExecutor.execute(out, x.value, int64(x.slot))
		m.replyIfClientWaits(x.value, out)
	}
	m.replica.Applied(x.slot)
	if len(m.applyBacklog) > 0 {
		out.Set(timerSlowApply, sim.Range{Lo: m.slowApplyDelay, Hi: m.slowApplyDelay})
	}
}
