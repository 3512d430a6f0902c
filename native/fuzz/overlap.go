package fuzz

import "strings"

// This file adds faults that keep work in flight while the leader or the membership changes, and
// commands of many sizes. It uses separate random number generators, so that the rest of a plan
// does not depend on it.

func (w *planGenerator) addOverlappingFaults() {
	defer func(shared prng) { w.prng = shared }(w.prng)
	w.prng = prng{state: splitMix64(w.plan.Seed + 1<<62)}
	if !strings.HasPrefix(w.plan.Protocol, Shipping) || w.oneIn(2) {
		return
	}
	for range w.between(1, 4) {
		add := pick(&w.prng, w.overlapReads, w.delayPromises, w.loseCatchUpRequests)
		at := Millis(w.intN(int(w.faultsEnd)))
		add(at, min(at+w.faultDuration(), w.faultsEnd))
	}
}

// overlapReads keeps several read rounds in flight.
func (w *planGenerator) overlapReads(from, to Millis) {
	if !w.usesReadIndex {
		return
	}
	w.addOptionalStep(from, "hold every "+pick(&w.prng, "read", "readok")+" until "+to.String())
	for range pick(&w.prng, 3, 3, 20) {
		w.addOptionalStep(Millis(w.between(int(from), int(to))), "C1 sends get(k1) to leader")
	}
}

// delayPromises holds back the promises that a leader needs for a new configuration, while another
// server campaigns.
func (w *planGenerator) delayPromises(from, to Millis) {
	if !w.changesMembers {
		return
	}
	held := pick(&w.prng, "prepare", "promise * -> leader")
	w.addOptionalStep(from, "hold every "+held+" until "+to.String())
	w.addMemberChange(from)
	w.addElection((from + to) / 2)
}

// loseCatchUpRequests leaves a server behind, and drops its fetches from the leader so that it asks
// others.
func (w *planGenerator) loseCatchUpRequests(from, to Millis) {
	n := serverName(w.randomServer())
	w.addOptionalStep(from, "lose every accept * -> "+n+" until "+to.String())
	w.addOptionalStep(from, "lose every fetch "+n+" -> leader until "+to.String())
}

// varyCommandSizes gives random sizes to half of the commands that have none, unless the links are
// slow.
func (w *planGenerator) varyCommandSizes() {
	if w.largeCommandSendTime > 0 || !strings.HasPrefix(w.plan.Protocol, Shipping) {
		return
	}
	own := &prng{state: splitMix64(w.plan.Seed + 1<<61)}
	for i := range w.plan.Steps {
		x := &w.plan.Steps[i]
		unsized := strings.Contains(x.Text, " sends ") && !strings.Contains(x.Text, " of ")
		if unsized && own.oneIn(2) {
			x.setCommandSize(commandSizeClause(own.between(1, defaultMaxCommandBytes)))
		}
	}
}

// setCommandSize adds words such as " of 1KiB" to a step that sends commands.
func (x *Step) setCommandSize(size string) {
	commands, _, _ := strings.Cut(x.Text, " to ")
	x.Text = commands + size + x.Text[len(commands):]
}
