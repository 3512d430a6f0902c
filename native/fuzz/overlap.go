package fuzz

import "strings"

// This file adds faults that keep work in flight while the leader or the membership changes, and
// commands of many sizes. It uses separate random number generators, so that the rest of a plan
// does not depend on it.

func (pg *planGenerator) addOverlappingFaults() {
	defer func(shared prng) { pg.prng = shared }(pg.prng)
	pg.prng = prng{state: splitMix64(pg.plan.Seed + 1<<62)}
	if !strings.HasPrefix(pg.plan.Protocol, Shipping) || pg.oneIn(2) {
		return
	}
	for range pg.between(1, 4) {
		add := pick(&pg.prng, pg.overlapReads, pg.delayPromises, pg.loseCatchUpRequests)
		at := Millis(pg.intN(int(pg.faultsEnd)))
		add(at, min(at+pg.faultDuration(), pg.faultsEnd))
	}
}

// overlapReads keeps several read rounds in flight.
func (pg *planGenerator) overlapReads(from, to Millis) {
	if !pg.usesReadIndex {
		return
	}
	pg.addOptionalStep(from, "hold every "+pick(&pg.prng, "read", "readok")+" until "+to.String())
	for range pick(&pg.prng, 3, 3, 20) {
		pg.addOptionalStep(Millis(pg.between(int(from), int(to))), "C1 sends get(k1) to leader")
	}
}

// delayPromises holds back the promises that a leader needs for a new configuration, while another
// server campaigns.
func (pg *planGenerator) delayPromises(from, to Millis) {
	if !pg.changesMembers {
		return
	}
	held := pick(&pg.prng, "prepare", "promise * -> leader")
	pg.addOptionalStep(from, "hold every "+held+" until "+to.String())
	pg.addMemberChange(from)
	pg.addElection((from + to) / 2)
}

// loseCatchUpRequests leaves a server behind, and drops its fetches from the leader so that it asks
// others.
func (pg *planGenerator) loseCatchUpRequests(from, to Millis) {
	n := serverName(pg.randomServer())
	pg.addOptionalStep(from, "lose every accept * -> "+n+" until "+to.String())
	pg.addOptionalStep(from, "lose every fetch "+n+" -> leader until "+to.String())
}

// varyCommandSizes gives random sizes to half of the commands that have none, unless the links are
// slow.
func (pg *planGenerator) varyCommandSizes() {
	if pg.largeCommandSendTime > 0 || !strings.HasPrefix(pg.plan.Protocol, Shipping) {
		return
	}
	own := &prng{state: splitMix64(pg.plan.Seed + 1<<61)}
	for i := range pg.plan.Steps {
		x := &pg.plan.Steps[i]
		unsized := strings.Contains(x.Text, " sends ") && !strings.Contains(x.Text, " of ")
		if unsized && own.oneIn(2) {
			x.setCommandSize(commandSizeClause(own.between(1, defaultMaxCommandBytes)))
		}
	}
}

// setCommandSize adds words such as " of 1KiB" to a step that sends commands.
func (s *Step) setCommandSize(size string) {
	commands, _, _ := strings.Cut(s.Text, " to ")
	s.Text = commands + size + s.Text[len(commands):]
}
