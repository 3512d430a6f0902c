package scene

import (
	"slices"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// OfRun returns the timeline of a run. Call it before the run is advanced: it installs a hook that
// reports the arrival time of each message to the timeline.
func OfRun(r *scenario.Run) *Timeline {
	h := &r.Scenario.Header
	c := Config{Timeout: int64(h.Timeout.Lo), Travel: int64(h.Network.Delay.Hi)}
	for _, role := range h.Roles {
		for _, name := range role.Nodes {
			switch n := trace.Node(slices.Index(h.Nodes, name)); role.Name {
			case "servers", "acceptors":
				c.Members = c.Members.With(n)
			case "clients":
				c.Clients = c.Clients.With(n)
			}
		}
	}
	t, w := New(r.Log, c), r.World
	applyRules := w.Hooks.Sent
	w.Hooks.Sent = func(flight int) {
		if due, moves := w.Arrival(flight); moves {
			t.Expect(w.Message(flight).ID, int64(due-w.Now))
		}
		applyRules(flight)
	}
	return t
}
