package fuzz

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/native/internal/sim/conform"
)

// This file checks that a cluster makes progress from the last state of a manually scheduled run.
// The monitor of the model decides which sets of servers must, without asking any replica.

// An ending says how a manually scheduled run continues after its steps, when messages and timers
// take their normal course.
type ending struct {
	down nodeSet // the servers that crash, or stay down
	// If afterQuiet is set, all servers first run for a while without writes. If down is empty,
	// their leader then crashes.
	afterQuiet bool
}

// A cluster must answer a command within progressTimeouts election timeouts, not counting the delay
// of its elections and the time in which it answers earlier commands. Within quietTimeouts, a whole
// cluster must have resolved its lost votes.
const progressTimeouts, quietTimeouts = 40, 3

func (a *adversary) outlook(running nodeSet) conform.Outlook {
	return a.runner.checker.modelMonitor.Outlook(paxos.NodeSet(running))
}

// pickEnding draws one ending. It usually leaves only a bare quorum up, and prefers to take down
// the leaders, because they know the most.
func (a *adversary) pickEnding() (e ending) {
	// Some faults do their harm only at the next election, however long the cluster runs first.
	hasLatentFault := a.hasTrait(traitLostVotes) || a.runner.checker.hasRevivedDisk
	if a.oneIn(8) || (hasLatentFault && a.oneIn(3)) {
		return ending{down: pick[nodeSet](&a.prng, 0, 0, 0, 1<<a.randomServer()), afterQuiet: true}
	}
	order := slices.Collect(a.allServers().all)
	shuffle(&a.prng, order)
	if leaders, newest := a.leaders(); !a.oneIn(4) {
		order = slices.Concat([]int{newest}, slices.Collect(leaders.all), order)
	}
	for _, n := range order {
		if a.outlook(a.allServers()&^e.down.with(n)) >= conform.Recoverable && !a.oneIn(12) {
			e.down = e.down.with(n)
		}
	}
	return e
}

// everyEnding returns an ending for each set of servers that forms the quorums, and one for the
// crash of each server in a quiet cluster.
func (a *adversary) everyEnding() (all []ending) {
	for down := range a.allServers() {
		if a.outlook(a.allServers()&^down) >= conform.Quorum {
			all = append(all, ending{down: down})
		}
	}
	for n := range a.allServers().all {
		all = append(all, ending{down: 1 << n, afterQuiet: true})
	}
	return all
}

// runEveryEnding calls moves to choose the steps of p, and then repeats them with each ending. It
// returns the first plan that fails, or else the last one. The outcome counts the events of all.
func (r *Runner) runEveryEnding(p *Plan, whole bool, moves func(*adversary)) (*Plan, *Outcome) {
	var endings []ending
	o := r.runManualSchedule(p, whole, func(a *adversary) {
		moves(a)
		if a.servesClients() {
			endings = a.everyEnding()
			p.ending = endings[0]
		}
	})
	for i := 1; i < len(endings) && o.Failure == nil; i++ {
		p.ending = endings[i]
		earlier := o
		o = r.Run(p, whole)
		o.Events += earlier.Events
		o.Virtual += earlier.Virtual
		o.Fingerprint = mixIntoHash(o.Fingerprint, earlier.Fingerprint)
	}
	return p, o
}

func (a *adversary) servesClients() bool { return strings.HasPrefix(a.plan.Protocol, Shipping) }

// checkProgress runs the plan's ending, and expects the servers that are left to answer a write and
// a read. It depends only on the plan, so it also works for a shrunk plan.
func (a *adversary) checkProgress() {
	p := a.plan
	if !a.servesClients() {
		return
	}

	// In half of the runs, drop the messages in flight. They could repair the damage that the
	// adversary has done, and so hide a bug in recovery.
	if p.Seed%2 == 0 {
		for _, kind := range []string{"accept", "chosen", "beat"} {
			a.takeEndingStep("lose all " + kind)
		}
	}

	needed := conform.Recoverable
	down := p.ending.down
	if p.ending.afterQuiet {
		if !a.keepWholeAndQuiet() {
			return
		}
		for n := range a.upServers().all {
			if down == 0 && a.observedNodeState(n).role == Leader {
				down = down.with(n)
			}
		}
		needed = conform.Quorum
	}

	a.keepRunning(a.allServers() &^ down)
	if a.awaitAnswer("put(k,last)", needed) {
		a.awaitAnswer("get(last)", needed)
	}
}

// takeEndingStep executes a scenario line of the ending, unless the run has already failed.
func (a *adversary) takeEndingStep(line string) {
	if a.failure == nil {
		a.plan.recoveryScenarioLines = append(a.plan.recoveryScenarioLines, "try "+line)
		a.executeScenarioLine(line)
	}
}

// keepRunning makes exactly the servers in set run.
func (a *adversary) keepRunning(set nodeSet) {
	for n := range a.allServers().all {
		switch up := a.simulation.World.Up(sim.Node(n)); {
		case up && !set.has(n):
			a.takeEndingStep("crash " + serverNameByIndex(n))
		case !up && set.has(n):
			a.takeEndingStep("restart " + serverNameByIndex(n))
		case a.simulation.World.Paused(sim.Node(n)):
			a.takeEndingStep("resume " + serverNameByIndex(n))
		}
	}
}

// keepWholeAndQuiet runs all servers until they have a leader and have been idle for a while. It
// reports false if they cannot be expected to elect one.
func (a *adversary) keepWholeAndQuiet() bool {
	a.keepRunning(a.allServers())
	// A read takes no slot, so it does not help to resolve lost votes.
	if !a.awaitAnswer("get(quiet)", conform.Recoverable) {
		return false
	}
	for answered := -1; answered != a.runner.checker.answeredCount(); {
		answered = a.runner.checker.answeredCount()
		a.takeEndingStep("run " + (quietTimeouts * adversaryElectionTimeout).String())
	}
	// The leader that answered may have been on its way out. If its successors have lost every copy
	// of a chosen vote, the cluster has not run with a leader, and is right to stop.
	leaders, _ := a.leaders()
	return leaders != 0 || a.outlook(a.allServers()) == conform.Recoverable
}

// awaitAnswer sends a command to all servers, and repeats it at growing intervals. It
// reports whether the command was answered. The run fails if it was not, although the running
// servers had the needed outlook all the time.
func (a *adversary) awaitAnswer(command string, needed conform.Outlook) bool {
	to := " to " + a.allServers().String()
	checker := &a.runner.checker
	a.takeEndingStep("C1 sends " + command + to)
	v := a.simulation.Log.Names.Of(command)

	delay, _ := time.ParseDuration(a.plan.protocolOption("delay"))
	limit := progressTimeouts*adversaryElectionTimeout + Millis(delay.Milliseconds())
	var waited, hopeless Millis
	for i := 0; waited < limit; i++ {
		wait := [...]Millis{50, 1500, 1000, 2000}[min(i, 3)]
		before := checker.answeredCount()
		a.takeEndingStep("run " + wait.String())
		switch {
		case a.failure != nil:
			return false
		case checker.commandState(v).answered:
			return true
		case a.outlook(a.upServers()) < needed:
			// The outlook can still improve, for example when a server has fetched lost entries.
			waited = 0
			hopeless += wait
			if hopeless > quietTimeouts*adversaryElectionTimeout {
				return false
			}
		case checker.answeredCount() == before:
			// The command may be queued behind many others, and a tiny window passes them slowly.
			// Time in which the cluster answers those does not count.
			waited += wait
		}
		a.takeEndingStep("C1 resends " + command + to)
	}

	if a.failure == nil {
		a.failure = checker.newFailure(Unanswered, fmt.Sprintf(
			"%s must make progress, but do not answer %s within %d election timeouts",
			a.upServers(), command, progressTimeouts))
		a.failure.Claim = "not C1 has heard " + command
	}
	return false
}

// randomDriverOptions returns protocol options that vary the timing settings, and the order in
// which the servers call their replicas.
func randomDriverOptions(r *prng, servers int, election Millis) (options string) {
	if r.oneIn(2) {
		options += " tick=" + pick(r, "before-input", "before-drain", "random")
	}
	if r.oneIn(3) {
		options += " delay=" + (election * pick[Millis](r, 1, 1, 3)).String() + " delayed=" +
			serverName(r.between(1, servers))
	}
	return options
}

// randomBeatOption returns the option for the heartbeat interval of a manually scheduled run.
func randomBeatOption(r *prng, usesLeases bool) string {
	beat := pick[Millis](r, 0, 0, 0, 100, 200, 330, 490)
	if beat == 0 || (usesLeases && 2*beat >= adversaryLease-adversaryClockDrift) {
		return ""
	}
	return " beat=" + beat.String()
}
