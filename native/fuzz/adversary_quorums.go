package fuzz

import (
	"cmp"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// This file works out from the trace which servers a leader needs. The adversary can then involve
// exactly those, and keep all others ignorant.

// A voterConfig is a set of voters, and the first slot that they govern.
type voterConfig struct {
	firstSlot int64
	voters    nodeSet
}

// onConfigure records a configuration when the first server learns of it.
func (o *traceObserver) onConfigure(r *trace.Record) {
	if n := len(o.chosenConfigs); n > 0 && o.chosenConfigs[n-1].firstSlot >= r.Slot {
		return
	}
	next := voterConfig{firstSlot: r.Slot}
	for name := range strings.FieldsSeq(o.log.Names.Text(r.Value)) {
		if n := slices.Index(o.log.Nodes, name); n >= 0 {
			next.voters = next.voters.with(n)
		}
	}
	o.chosenConfigs = append(o.chosenConfigs, next)
}

func (a *adversary) maxSlotsInFlight() int { return a.plan.numericOption("window") }

// activeConfigs returns the configurations of the slots that server n considers undecided.
func (a *adversary) activeConfigs(n int) []voterConfig {
	all := []voterConfig{{1, a.initialMembers()}}
	prefix := a.observedNodeState(n).chosenPrefix
	for _, c := range a.runner.checker.chosenConfigs {
		if c.firstSlot <= prefix+1 {
			all[0] = c
		} else if c.firstSlot <= prefix+int64(a.maxSlotsInFlight()) {
			all = append(all, c)
		}
	}
	return all
}

// voters returns the servers that server n considers voters.
func (a *adversary) voters(n int) (set nodeSet) {
	for _, c := range a.activeConfigs(n) {
		set |= c.voters
	}
	return set
}

// candidates returns the running replicas that consider themselves voters.
func (a *adversary) candidates() (set nodeSet) {
	for n := range (a.upServers() &^ a.witnesses()).all {
		set |= a.voters(n) & (1 << n)
	}
	return set
}

// sortByChosenPrefix returns the servers in set, starting with the one that knows the fewest chosen
// slots.
func (a *adversary) sortByChosenPrefix(set nodeSet) []int {
	return slices.SortedStableFunc(set.all, func(i, j int) int {
		return cmp.Compare(a.observedNodeState(i).chosenPrefix, a.observedNodeState(j).chosenPrefix)
	})
}

// pickFromFirstNonEmpty returns a random server from the first set that is not empty, or else any
// server.
func (a *adversary) pickFromFirstNonEmpty(sets ...nodeSet) int {
	return a.pickServer(cmp.Or(cmp.Or(sets...), a.allServers()))
}

// randomSubset returns a random subset of set, which may be empty.
func (a *adversary) randomSubset(set nodeSet) nodeSet { return nodeSet(a.next()) & set }

// A paxosPhase is one of the two phases of Paxos, whose quorums may differ in size.
type paxosPhase uint8

const (
	preparePhase paxosPhase = iota
	acceptPhase
)

func (a *adversary) quorumSize(voters nodeSet, p paxosPhase) int {
	switch accept := min(a.plan.numericOption("accept-quorum"), voters.len()); {
	case accept == 0:
		return voters.len()/2 + 1
	case p == preparePhase:
		return voters.len() + 1 - accept
	default:
		return accept
	}
}

// pickQuorum returns server n and just enough others to form a quorum in each configuration that it
// knows. If possible, it leaves out other leaders and the servers in avoid.
func (a *adversary) pickQuorum(n int, p paxosPhase, avoid nodeSet) nodeSet {
	leaders, _ := a.leaders()
	set := nodeSet(0).with(n)
	for _, c := range a.activeConfigs(n) {
		for (set & c.voters).len() < a.quorumSize(c.voters, p) {
			rest := c.voters &^ set
			set = set.with(a.pickFromFirstNonEmpty(rest&^avoid&^leaders, rest&^avoid, rest&^leaders,
				rest))
		}
	}
	return set
}

// pickRecipients returns the servers with which server n takes its next step. They are often a bare
// quorum. Otherwise they are a set that a faulty leader could mistake for one.
func (a *adversary) pickRecipients(n int) nodeSet {
	switch a.intN(8) {
	case 0:
		return a.randomSubset(a.allServers()).with(n)
	case 1:
		return pick(&a.prng, a.activeConfigs(n)...).voters.with(n)
	case 2:
		return (a.allServers() &^ pick(&a.prng, a.activeConfigs(n)...).voters).with(n)
	case 3:
		return a.allServers()
	}
	return a.pickQuorum(n, acceptPhase, 0)
}
