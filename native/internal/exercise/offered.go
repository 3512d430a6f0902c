package exercise

import (
	"slices"

	"github.com/synodlab/synod/core/scenario"
)

// isOffered reports whether a step does only what clicks can do in an exercise with this header.
// Those clicks are in playground/src/shell/next-moves.ts and menu.ts. A step may combine several of
// them, as `deliver all prepare` does.
func isOffered(s *scenario.Step, h *scenario.Header) bool {
	if s.When.Kind != scenario.Next && s.When.Kind != scenario.AtEvent {
		return false
	}
	proposes := func(node string) bool { return isProposer(node, h) }
	cannotPropose := func(node string) bool { return !proposes(node) }

	switch a := s.Action.(type) {
	case *scenario.Propose:
		// A click cannot choose the ballot.
		return !a.HasNumber && !slices.ContainsFunc(a.Nodes, cannotPropose)
	case *scenario.Lead:
		// A proposer leads by proposing.
		return !a.HasNumber && !slices.ContainsFunc(a.Nodes, proposes)
	case *scenario.Move:
		return a.Reach != scenario.Every && slices.Contains(offeredVerbs, a.Verb)
	case *scenario.Crash:
		return isEquivalent(a, &scenario.Crash{Nodes: a.Nodes})
	case *scenario.Restart:
		return isEquivalent(a, &scenario.Restart{Nodes: a.Nodes})
	case *scenario.Partition:
		return isolatesOneNode(a.Groups, len(h.Nodes))
	case *scenario.Send, *scenario.Wipe, *scenario.Pause, *scenario.Resume, *scenario.Sync,
		*scenario.Heal:
		return true
	}
	return false
}

var offeredVerbs = []scenario.Verb{
	scenario.Deliver, scenario.Lose, scenario.Duplicate, scenario.Hold,
}

// singleValueProtocols are those in which a server proposes a value without a client.
var singleValueProtocols = []string{"paxos", "textbook", "vote"}

func isProposer(node string, h *scenario.Header) bool {
	if slices.Contains(h.Role("servers"), node) {
		return slices.Contains(singleValueProtocols, h.Protocol.Name)
	}
	return slices.Contains(h.Role("proposers"), node)
}

// isolatesOneNode reports whether a partition separates one node from all the others.
func isolatesOneNode(groups [][]string, nodes int) bool {
	if len(groups) != 2 {
		return false
	}
	a, b := len(groups[0]), len(groups[1])
	return min(a, b) == 1 && a+b == nodes
}
