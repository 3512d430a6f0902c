package scene

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// OfRun returns the timeline of a run that is watched by the clock, with AppendFrame. Call it
// before the run is advanced, because it installs hooks in the simulator.
func OfRun(r *scenario.Run) *Timeline {
	h, w := &r.Scenario.Header, r.World
	t := OfSteps(r)
	t.playsInRealTime = true
	t.Timeout = int64(h.Timeout.Lo)
	t.Travel = int64(h.Network.Delay.Hi)
	t.judge = r.Judge
	t.confirmations = map[int64]int{}
	applyRules := w.Hooks.Sent
	w.Hooks.Sent = func(flight int) {
		if due, moves := w.Arrival(flight); moves {
			t.setMessageDelay(w.Message(flight).ID, int64(due-w.Now))
		}
		applyRules(flight)
	}
	return t
}

// OfSteps returns the timeline of a run that is watched event by event, with AppendPicture. Call
// it before the run is advanced.
func OfSteps(r *scenario.Run) *Timeline {
	h := &r.Scenario.Header
	c := Config{heartbeatKinds: r.Beats()}
	for _, role := range h.Roles {
		for _, name := range role.Nodes {
			c.setNodeRole(trace.Node(slices.Index(h.Nodes, name)), role.Name)
		}
	}
	t := newTimeline(r.Log, c)
	t.installNodeStatusHook(r.World)
	return t
}

// setNodeRole gives a node one of the roles of a scenario's header.
func (c *Config) setNodeRole(n trace.Node, role string) {
	switch role {
	case "clients":
		c.Clients = c.Clients.With(n)
		return
	case "spares":
		c.spareServers = c.spareServers.With(n)
		return
	case "servers":
		c.Members = c.Members.With(n)
		return
	case "acceptors", "participants":
		c.Members = c.Members.With(n)
	}
	if c.roleNames[n] != "" {
		c.roleNames[n] += ", "
	}
	c.roleNames[n] += strings.TrimSuffix(role, "s")
}

// OfFeed returns the timeline of a trace from a file or a real cluster. It returns old, which may
// be nil, unless the reader has since dropped events or met new nodes or kinds of heartbeats.
func OfFeed(r *trace.Reader, old *Timeline) *Timeline {
	// Only a real cluster is drawn before it has any events.
	c := Config{
		heartbeatKinds: scenario.BeatsOfTrace(r),
		realCluster:    r.FromNodes() || len(r.Log.Records) == 0,
	}
	for n := range r.Log.Nodes {
		c.Members = c.Members.With(trace.Node(n))
	}
	if old != nil && old.trace == r.Log && old.Config == c {
		return old
	}
	return newTimeline(r.Log, c)
}

// isNonVoter reports whether a node only proposes, coordinates or learns.
func (c *Config) isNonVoter(n trace.Node) bool {
	return !(c.Members | c.spareServers | c.Clients).Has(n)
}
