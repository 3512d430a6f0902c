package fuzz

import "strings"

// addMemberChange requests a membership change: a join, a leave, or a whole new set of members. At
// most one server per run is asked to leave, because the last member cannot leave.
func (pg *planGenerator) addMemberChange(at Millis) {
	if pg.hasWitness { // add or remove the witness, or replace a node with a spare
		other := pick(&pg.prng, "S2", "S4")
		pg.addOptionalStep(at, "members S1 "+other+pick(&pg.prng, " S3", " S3", ""))
		return
	}
	switch n := serverName(pg.randomServer()); pg.intN(4) {
	case 0:
		if !pg.memberHasLeft {
			pg.addOptionalStep(at, "leave "+n)
		}
		pg.memberHasLeft = true
	case 1:
		pg.addOptionalStep(at, "members "+strings.Join(pg.randomServers(), " "))
	default:
		pg.addOptionalStep(at, "join "+n)
	}
}

// addWitness makes S3 a witness.
func (pg *planGenerator) addWitness() {
	pg.hasWitness = true
	pg.plan.Protocol += " witness=S3"
	pg.witnessDropsVotes = pg.oneIn(2)
	if pg.witnessDropsVotes {
		pg.plan.Protocol += " keep=" + pick(&pg.prng, "1", "300", "2000")
	} else {
		pg.plan.Protocol += " keep=" + unlimitedWitnessBytes
	}
	if pg.changesMembers {
		pg.plan.Spares = 1
	}
}

// randomServers returns the names of two or more random servers, which need not be members.
func (pg *planGenerator) randomServers() []string {
	some := []string{}
	for n := 1; n <= pg.plan.serverCount(); n++ {
		if pg.oneIn(2) {
			some = append(some, serverName(n))
		}
	}
	if len(some) < 2 {
		return []string{serverName(1), serverName(pg.plan.serverCount())}
	}
	return some
}
