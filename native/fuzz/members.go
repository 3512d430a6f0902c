package fuzz

import "strings"

// addMemberChange requests a membership change: a join, a leave, or a whole new set of members. At
// most one server per run is asked to leave, because the last member cannot leave.
func (w *generator) addMemberChange(at Millis) {
	if w.hasWitness { // add or remove the witness, or replace a node with a spare
		other := pick(&w.random, "S2", "S4")
		w.try(at, "members S1 "+other+pick(&w.random, " S3", " S3", ""))
		return
	}
	switch n := server(w.server()); w.below(4) {
	case 0:
		if !w.oneHasLeft {
			w.try(at, "leave "+n)
		}
		w.oneHasLeft = true
	case 1:
		w.try(at, "members "+strings.Join(w.randomServers(), " "))
	default:
		w.try(at, "join "+n)
	}
}

// addWitness makes S3 a witness.
func (w *generator) addWitness() {
	w.hasWitness = true
	w.plan.Protocol += " witness=S3"
	if w.witnessDropsVotes = w.oneIn(2); w.witnessDropsVotes {
		w.plan.Protocol += " keep=" + pick(&w.random, "1", "300", "2000")
	} else {
		w.plan.Protocol += " keep=" + keepAllBytes
	}
	if w.changesMembers {
		w.plan.Spares = 1
	}
}

// randomServers returns the names of two or more random servers, which need not be members.
func (w *generator) randomServers() []string {
	some := []string{}
	for n := 1; n <= w.plan.serverCount(); n++ {
		if w.oneIn(2) {
			some = append(some, server(n))
		}
	}
	if len(some) < 2 {
		return []string{server(1), server(w.plan.serverCount())}
	}
	return some
}
