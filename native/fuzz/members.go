package fuzz

import "strings"

// addMemberChange requests a membership change: a join, a leave, or a whole new set of members. At
// most one server per run is asked to leave, because the last member cannot leave.
func (w *planGenerator) addMemberChange(at Millis) {
	if w.hasWitness { // add or remove the witness, or replace a node with a spare
		other := pick(&w.prng, "S2", "S4")
		w.addOptionalStep(at, "members S1 "+other+pick(&w.prng, " S3", " S3", ""))
		return
	}
	switch n := serverName(w.randomServer()); w.intN(4) {
	case 0:
		if !w.memberHasLeft {
			w.addOptionalStep(at, "leave "+n)
		}
		w.memberHasLeft = true
	case 1:
		w.addOptionalStep(at, "members "+strings.Join(w.randomServers(), " "))
	default:
		w.addOptionalStep(at, "join "+n)
	}
}

// addWitness makes S3 a witness.
func (w *planGenerator) addWitness() {
	w.hasWitness = true
	w.plan.Protocol += " witness=S3"
	w.witnessDropsVotes = w.oneIn(2)
	if w.witnessDropsVotes {
		w.plan.Protocol += " keep=" + pick(&w.prng, "1", "300", "2000")
	} else {
		w.plan.Protocol += " keep=" + unlimitedWitnessBytes
	}
	if w.changesMembers {
		w.plan.Spares = 1
	}
}

// randomServers returns the names of two or more random servers, which need not be members.
func (w *planGenerator) randomServers() []string {
	some := []string{}
	for n := 1; n <= w.plan.serverCount(); n++ {
		if w.oneIn(2) {
			some = append(some, serverName(n))
		}
	}
	if len(some) < 2 {
		return []string{serverName(1), serverName(w.plan.serverCount())}
	}
	return some
}
