package sim

import (
	"context"
	"time"
)

// siteRegressionScripts returns the scripts about the leader of a cluster that spans sites. Node 1
// leads at first.
func siteRegressionScripts() (all []Regression) {
	add := func(name string, nodes, nodesPerSite int, roundTrip time.Duration,
		steps func(*scriptRunner)) {
		all = append(all, Regression{
			Name:      name,
			nodeCount: nodes,
			script:    steps,
			Long:      true,
			adjustPlan: func(p *Plan) {
				p.Election = time.Second
				p.ScrubPause = 0
				p.Sites = sitesOf(nodesPerSite)
				p.LinkTime = roundTrip * 2 / 3
				p.Limits.Window = 64
				p.Limits.WindowBytes = 256 << 10
			},
		})
	}
	const betweenCities, betweenRegions = 40 * time.Millisecond, 150 * time.Millisecond
	add("import-beside-voter", 5, 2, betweenCities, fillUplinkByImport)
	add("import-beside-learner", 3, 1, betweenCities, fillUplinkBesideLearner)
	add("import-across-regions", 5, 2, betweenRegions, fillUplinkByImport)
	add("busy-region-slows", 3, 1, betweenRegions, slowBusySite)
	add("busy-region-of-two-slows", 5, 2, betweenRegions, slowBusySite)
	return all
}

// fillUplinkByImport lets the leader's own writes make its links slow. It must keep leading.
func fillUplinkByImport(s *scriptRunner) {
	const writers, valueBytes, lasts = 30, 3000, 30 * time.Second
	s.Plan.uplinkRate = 150 << 10
	s.sleep(6 * time.Second)

	p := s.runningProcess(1)
	endsAt := s.now + lasts
	for range writers {
		p.Go(func() {
			for ; s.now < endsAt && !s.runEnded; p.Sleep(10 * time.Millisecond) {
				_ = s.valueWriter.Write(context.Background(), p, valueBytes) // it may be refused
			}
		})
	}

	isSlow := func() bool { return s.roundTripTime(1, 3) > s.Plan.Election/2 }
	s.require(s.runUntil(lasts/2, isSlow), "setup", "the import does not fill the uplink")
	s.requireSameLeader(endsAt - s.now + slowLeaderLimit)
}

// fillUplinkBesideLearner first gives the leader a neighbor that has no vote.
func fillUplinkBesideLearner(s *scriptRunner) {
	s.Plan.Sites[4] = s.Plan.Sites[1]
	s.addMachine(4, true)
	s.startMachines(s.machines[4])
	fillUplinkByImport(s)
}

// slowBusySite slows the links of the leader's site after they have carried its load for some time.
// The leadership must move to another site, and stay there.
func slowBusySite(s *scriptRunner) {
	const before = 8 * time.Second
	s.writeHeavily(before + slowLeaderLimit)
	s.requireSameLeader(before)
	s.slowSite(1, slowDelay, delayGrowthTime, time.Minute)
	s.require(s.runUntil(slowLeaderLimit, func() bool {
		leader := s.leader()
		return leader != nil && !s.areNeighbors(1, leader.ID())
	}), "placement", "a leader with slow links does not hand over")
	s.requireSameLeader(scriptStepTimeout)
}
