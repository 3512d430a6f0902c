package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
)

// An impact describes how to measure what clients notice during a fault.
type impact struct {
	rounds   int
	interval time.Duration // between writes, and between reads
	// alone is set if the pause is so short that other work on the machine would distort it.
	alone bool
	// latency is set if the row also compares latencies. No other row runs meanwhile either.
	latency bool

	goal         string
	goalMet      func(synod, etcd *tally) bool
	goalCompares bool // whether goalMet needs etcd's tally
}

const (
	modestInterval = 25 * time.Millisecond
	// maxSilentPause is the goal for the median pause after a leader has failed silently.
	maxSilentPause = 250 * time.Millisecond
)

var (
	// lightLoad is for the rows that do not report their impact.
	lightLoad = impact{rounds: 1, interval: 500 * time.Millisecond}

	killImpact = impact{
		rounds:       9,
		interval:     4 * time.Millisecond,
		alone:        true,
		goalCompares: true,
		goal:         "a tenth of etcd's pause, and no failed request at another node",
		goalMet: func(synod, etcd *tally) bool {
			return 10*synod.medianPause() <= etcd.medianPause() && synod.failedElsewhere == 0
		},
	}
	cutImpact = impact{
		rounds:   1,
		interval: modestInterval,
		goal:     "after 5 s, no failed request, no silent watch and no lost lock",
		goalMet:  func(synod, _ *tally) bool { return synod.clientsHaveMoved() },
	}
	cutLeaderImpact = impact{
		rounds:   3,
		interval: modestInterval,
		alone:    true,
		goal:     "a pause of at most 250 ms, no failed request at another node or after 5 s, no silent watch and no lost lock",
		goalMet: func(synod, _ *tally) bool {
			return synod.replacedLeaderQuickly() && synod.clientsHaveMoved()
		},
	}
	freezeImpact = impact{
		rounds:       5,
		interval:     modestInterval,
		alone:        true,
		goalCompares: true,
		goal:         "a pause of at most 250 ms, no failed request at another node, and no more failed requests, silent watches and lost locks than etcd",
		goalMet: func(synod, etcd *tally) bool {
			return synod.replacedLeaderQuickly() && synod.failed <= etcd.failed &&
				synod.silentWatches <= etcd.silentWatches && synod.lostLocks <= etcd.lostLocks
		},
	}
	emptyImpact = impact{
		rounds:   1,
		interval: modestInterval,
		goal:     "no failed request at another node",
		goalMet:  func(synod, _ *tally) bool { return synod.failedElsewhere == 0 },
	}
	restartImpact = impact{
		rounds:       1,
		interval:     modestInterval,
		goalCompares: true,
		goal:         "plain gRPC with all nodes fails at most 1% more of its requests than with etcd",
		goalMet: func(synod, etcd *tally) bool {
			ours, theirs := &synod.allEndpoints, &etcd.allEndpoints
			return ours.failed.Load() <= theirs.failed.Load()+ours.requests.Load()/100
		},
	}
	slowStartImpact = impact{
		rounds:       1,
		interval:     modestInterval,
		goalCompares: true,
		goal:         `neither the Go client nor plain gRPC with all nodes fails more requests than with etcd, and no more watches end with "no leader"`,
		goalMet:      failsNoMoreThanEtcd,
	}
	hiddenSlownessImpact = impact{
		rounds:   1,
		interval: modestInterval,
		latency:  true,
		goal:     "after 15 s, the median write at the other nodes has at most doubled",
		goalMet:  writesStayFast,
	}
	remainingSlownessImpact = impact{
		rounds:       1,
		interval:     modestInterval,
		latency:      true,
		goal:         "after 15 s, the median write at the other nodes is no slower than etcd's",
		goalMet:      writesKeepUpWithEtcd,
		goalCompares: true,
	}
)

// failsNoMoreThanEtcd compares the clients that have all nodes as their endpoints.
func failsNoMoreThanEtcd(synod, etcd *tally) bool {
	ours, theirs := &synod.allEndpoints, &etcd.allEndpoints
	return synod.failed <= etcd.failed && ours.failed.Load() <= theirs.failed.Load() &&
		ours.endedWatches.Load() <= theirs.endedWatches.Load()
}

// A tally sums up the rounds of one fault for one program.
type tally struct {
	pauses                                               []time.Duration // each round's longest
	requests, failed, failedElsewhere, failedLate        int
	watches, silentWatches, missedEvents, repeatedEvents int
	longestEventDelay                                    time.Duration
	locks, lostLocks                                     int
	normal, adapted                                      latencies // before and late in the fault
	allEndpoints, oneEndpoint                            plainTally

	// These count from the end of each round's fault.
	firstWrites []time.Duration // until every victim has acknowledged a write
	recoveries  []time.Duration // until every node has done so, and has passed /readyz
}

func (t *tally) medianPause() time.Duration { return testenv.Median(t.pauses) }

func (t *tally) replacedLeaderQuickly() bool {
	return t.medianPause() <= maxSilentPause && t.failedElsewhere == 0
}

func (t *tally) clientsHaveMoved() bool {
	return t.failedLate == 0 && t.silentWatches == 0 && t.lostLocks == 0
}

// medianWait returns the median of some times that were cut short after patience, in seconds.
func medianWait(name string, times []time.Duration) metric {
	if len(times) == 0 {
		return metric{name: name, exactness: notMeasured}
	}
	if median := testenv.Median(times); median < patience {
		return metric{name: name, value: median.Seconds(), decimals: 2}
	}
	return metric{name: name, value: patience.Seconds(), exactness: lowerBoundOnly}
}

func (im *impact) metrics(t *tally) []metric {
	count := func(name string, n int) metric { return metric{name: name, value: float64(n)} }
	ms := func(name string, d time.Duration) metric {
		return metric{name: name + ", ms", value: 1000 * d.Seconds()}
	}
	all := []metric{ms("longest pause of writes", t.medianPause())}
	if rounds := len(t.pauses); rounds > 1 {
		all = []metric{
			ms(fmt.Sprintf("longest pause, median of %d rounds", rounds),
				t.medianPause()),
			ms("longest pause, worst round", slices.Max(t.pauses)),
		}
	}
	if im.latency {
		all = append(all, latencyMetrics(t)...)
	}
	all = append(all, count("requests", t.requests), count("failed requests", t.failed),
		count("  that were not at the faulty node", t.failedElsewhere))
	if !im.alone { // The load of such a round ends earlier.
		all = append(all, count("  that started over 5 s after the fault", t.failedLate))
	}
	all = append(all,
		count(fmt.Sprintf("silent watches after 5 s, of %d", t.watches), t.silentWatches),
		ms("longest delay of an event", t.longestEventDelay),
		count("missed or repeated events", t.missedEvents+t.repeatedEvents),
		count(fmt.Sprintf("lost locks, of %d", t.locks), t.lostLocks),
		medianWait("seconds until all nodes are ready voters", t.recoveries))
	return slices.Concat(all, t.allEndpoints.metrics("plain gRPC with all nodes"),
		t.oneEndpoint.metrics("plain gRPC with the faulty node"))
}

// result reports the impact of one fault on the programs that have completed all rounds.
func (im *impact) result(name string, tallies map[string]*tally, rounds int) benchmarkResult {
	result := benchmarkResult{title: "Clients during " + name, metrics: map[string][]metric{}}
	for system, t := range tallies {
		if len(t.pauses) == rounds {
			result.metrics[system] = im.metrics(t)
		}
	}
	if result.metrics["synod"] != nil && (result.metrics["etcd"] != nil || !im.goalCompares) {
		verdict := "goal missed"
		if im.goalMet(tallies["synod"], tallies["etcd"]) {
			verdict = "goal met"
		}
		result.notes = []string{fmt.Sprintf("%s: %s (%s)", name, verdict, im.goal)}
	}
	return result
}
