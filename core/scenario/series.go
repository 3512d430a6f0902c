package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// series is the state of one client in a repeating send, such as `C1 sends m1 m2 to S1 every 5s`.
// The client waits for each reply before it pauses, so commands do not pile up while the cluster
// cannot choose any.
//
// Each series is scheduled as a chain (a sequence of statements) whose only statement sends one
// command. The chain counts as finished while the client waits, and restarts when the reply
// arrives.
type series struct {
	commands    []Command
	pause       sim.Micros
	sent        int       // how many commands were sent so far
	lastCommand sim.Value // the last command sent
}

// beginSeries starts a repeating send (`every 5s`) for each client that step s names.
func (r *Run) beginSeries(s *Step, a *Send) {
	if r.isManual() {
		r.recordAttempt(s, "`every` needs a timed schedule, but this run is scheduled by hand")
		return
	}
	if len(a.Commands) == 0 {
		return
	}
	for i := range a.Clients {
		step, send := *s, *a
		send.Clients, send.Every, step.Action = a.Clients[i:i+1], 0, &send
		c := &chain{items: []Statement{&step}, started: true, dueAt: r.World.Now,
			series: &series{commands: a.Commands, pause: sim.Micros(a.Every)}}
		// Chains of statements that are due at the same time run in list order. Insert this one at
		// the front, so that the order is the same whether the other steps were in the text or were
		// added later by Append.
		r.script.chains = slices.Insert(r.script.chains, 0, c)
	}
}

// sendNext sends the next command of a repeating send (`every 5s`). If it cannot be sent yet,
// because no node leads or the client is down, it is tried again after a pause.
func (r *Run) sendNext(c *chain) {
	x, step := c.series, c.items[0].(*Step)
	send := step.Action.(*Send)
	c.dueAt = r.World.Now + x.pause
	if step.NamesLeader && !r.findLeader() || !r.World.Up(r.node(send.Clients[0])) {
		return
	}
	send.Commands = x.commands[x.sent%len(x.commands):][:1]
	before := len(r.commands)
	r.performAction(step)
	x.sent++
	c.next = 1
	if len(r.commands) > before {
		x.lastCommand = r.commands[before].value
	}
	r.afterEvent()
}

// continueSeries is called when command v is answered. If v belongs to a repeating send, it
// schedules the next command.
func (r *Run) continueSeries(v sim.Value) {
	for _, c := range r.script.chains {
		if c.series == nil || r.isManual() {
			return // repeating sends are at the front of the list
		}
		if c.finished() && c.series.lastCommand == v {
			c.next, c.dueAt = 0, r.World.Now+c.series.pause
			r.script.idleUntil = 0
		}
	}
}
