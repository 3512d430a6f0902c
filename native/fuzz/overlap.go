package fuzz

import "strings"

// This file adds faults that keep work in flight while the leader or the membership changes, and
// commands of many sizes. It uses separate random number generators, so that the rest of a plan
// does not depend on it.

func (w *generator) addOverlaps() {
	defer func(shared random) { w.random = shared }(w.random)
	w.random = random{state: mix(w.plan.Seed + 1<<62)}
	if !strings.HasPrefix(w.plan.Protocol, Shipping) || w.oneIn(2) {
		return
	}
	for range w.within(1, 4) {
		add := pick(&w.random, w.overlapReads, w.delayPromises, w.loseFetches)
		at := Millis(w.below(int(w.faultsEnd)))
		add(at, min(at+w.faultDuration(), w.faultsEnd))
	}
}

// overlapReads keeps several read rounds in flight.
func (w *generator) overlapReads(from, to Millis) {
	if !w.readsByIndex {
		return
	}
	w.try(from, "hold every "+pick(&w.random, "read", "readok")+" until "+to.String())
	for range pick(&w.random, 3, 3, 20) {
		w.try(Millis(w.within(int(from), int(to))), "C1 sends get(k1) to leader")
	}
}

// delayPromises holds back the promises that a leader needs for a new configuration, while another
// server campaigns.
func (w *generator) delayPromises(from, to Millis) {
	if !w.changesMembers {
		return
	}
	held := pick(&w.random, "prepare", "promise * -> leader")
	w.try(from, "hold every "+held+" until "+to.String())
	w.addMemberChange(from)
	w.addElection((from + to) / 2)
}

// loseFetches leaves a server behind, and drops its fetches from the leader so that it asks others.
func (w *generator) loseFetches(from, to Millis) {
	n := server(w.server())
	w.try(from, "lose every accept * -> "+n+" until "+to.String())
	w.try(from, "lose every fetch "+n+" -> leader until "+to.String())
}

// varySizes gives random sizes to half of the commands that have none, unless the links are slow.
func (w *generator) varySizes() {
	if w.largeSendTime > 0 || !strings.HasPrefix(w.plan.Protocol, Shipping) {
		return
	}
	own := &random{state: mix(w.plan.Seed + 1<<61)}
	for i := range w.plan.Steps {
		x := &w.plan.Steps[i]
		unsized := strings.Contains(x.Text, " sends ") && !strings.Contains(x.Text, " of ")
		if unsized && own.oneIn(2) {
			x.setSize(sizeClause(own.within(1, defaultMaxCommand)))
		}
	}
}

// setSize adds words such as " of 1KiB" to a step that sends commands.
func (x *Step) setSize(size string) {
	commands, _, _ := strings.Cut(x.Text, " to ")
	x.Text = commands + size + x.Text[len(commands):]
}
