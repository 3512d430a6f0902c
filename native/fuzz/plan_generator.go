package fuzz

import (
	"strconv"
	"strings"
)

// Shape holds the parameters that the user fixes. The seed determines all others.
type Shape struct {
	Servers  int    // number of servers; 0 lets the seed pick 3 to 7
	Protocol string // name and options; "" means Shipping
	Witness  bool   // there are three servers, and the last is a witness
	// Adversary lets a scheduler that looks at the state choose each step. Protocol is ignored.
	Adversary bool
	// Progress checks that every quorum makes progress from the last state of a run. Without
	// Adversary, seed n stands for the nth state of an exhaustive search of three servers, and the
	// other fields are ignored.
	Progress bool
}

// Shipping is the protocol of the production replica, which is fuzzed by default.
const Shipping = "multi-paxos"

// planGenerator generates one plan. New code must draw its random numbers after all existing draws,
// or from a separate generator. Otherwise the plan of every seed changes, and known seeds no longer
// reproduce their failures.
type planGenerator struct {
	prng
	plan                 *Plan
	faultsEnd            Millis // when the faults end
	electionTimeout      Millis // the minimum election timeout
	serverDown           []bool // by server, from 1: crashed and not restarted
	serverMayStayDown    []bool // by server: it may stay down permanently
	hasDiskOrClockFault  []bool // by server: its disk or clock has a fault
	commandCount         int    // commands so far, which gives each put a unique value
	lastFaultTarget      int    // the server of the last fault
	changesMembers       bool   // the plan includes membership changes
	memberHasLeft        bool   // a server has left, or will
	hasWitness           bool
	usesReadIndex        bool   // gets use a read index instead of a slot
	hasLease             bool   // reads use leases, so clock drift must be limited
	needsFastLinks       bool   // heartbeats or commands alone would saturate a slow link
	witnessDropsVotes    bool   // the witness discards votes, so both other nodes must recover
	mayLoseEveryCopy     bool   // disks may lose so many votes that the cluster cannot recover
	maxCommandBurst      int    // maximum number of commands in one step
	maxCommands          int    // maximum number of commands in the plan
	stickyClients        bool   // clients retry at the same server, so none may stay down
	retryTimeout         Millis // the clients' retry timeout
	maxNetworkDelay      Millis // the maximum network delay
	diskSyncTime         Millis // the duration of a disk write
	largeCommandSendTime Millis // time to send a large command; 0 if there are none
}

// Draw returns the plan for a seed. The same seed and shape always give the same plan.
func Draw(seed uint64, shape Shape) *Plan {
	if shape.Adversary || shape.Progress {
		p, _ := NewRunner().runManualSeed(seed, shape, false)
		return p
	}

	w := &planGenerator{
		prng: prng{state: seed},
		plan: &Plan{Seed: seed, Protocol: shape.Protocol},
	}
	p := w.plan
	if p.Protocol == "" {
		p.Protocol = Shipping
	}

	p.Servers = shape.Servers
	if p.Servers == 0 {
		p.Servers = pick(&w.prng, 3, 3, 3, 4, 5, 5, 5, 6, 7)
	}
	if shape.Witness {
		p.Servers = 3
	}
	for i := range w.between(1, 4) {
		p.Clients = append(p.Clients, i+1)
	}

	w.pickProtocolLimits()
	if shape.Witness {
		w.addWitness()
	}
	w.pickProductionOptions()

	w.serverDown = make([]bool, p.serverCount()+1)
	w.serverMayStayDown = make([]bool, p.serverCount()+1)
	w.hasDiskOrClockFault = make([]bool, p.serverCount()+1)
	w.lastFaultTarget = w.randomServer()

	w.pickTimingNetworkAndDisks()
	w.addCommands()
	w.addFaults()
	w.addOverlappingFaults()
	w.addProductionOptionsAndSteps()
	w.addLostVotes()
	w.healAllFaults()
	w.maybeUseSlowHardware()
	w.varyCommandSizes()

	w.broadcastCommand(p.lastFaultEndTime())
	w.setClientResponseDeadline()
	if w.mayLoseEveryCopy {
		p.Recovers, p.Until = false, p.lastFaultEndTime()+p.Rest
	}

	p.sortStepsByTime()
	return p
}

// pickProtocolLimits picks the limit on slots in flight, the snapshot interval, whether membership
// changes, and whether one server executes slowly.
func (pg *planGenerator) pickProtocolLimits() {
	p := pg.plan
	pg.maxCommandBurst = 100
	pg.maxCommands = 300
	if p.Protocol != Shipping {
		return
	}

	if pg.oneIn(2) {
		window := pick(&pg.prng, 1, 2, 4, 8, 16)
		p.Protocol += " window=" + strconv.Itoa(window)
		pg.maxCommandBurst = 2*window + 2
		pg.maxCommands = min(300, 20*window)
	}
	if pg.oneIn(2) {
		p.Protocol += " snapshot=" + strconv.Itoa(pick(&pg.prng, 1, 5, 20, 50))
	}

	pg.changesMembers = pg.oneIn(3)
	if pg.changesMembers {
		p.Spares = pg.intN(3)
	}

	// Use a separate generator, so that the rest of the plan does not depend on this choice.
	if own := (&prng{state: ^p.Seed}); own.oneIn(6) {
		p.Protocol += " apply=" + Millis(own.between(1, 3)).String() + " slow=" +
			serverName(own.between(1, p.Servers))
	}
}

// randomServer returns the number of a random server, which need not be a member.
func (pg *planGenerator) randomServer() int { return pg.between(1, pg.plan.serverCount()) }

func (pg *planGenerator) addStep(at Millis, text string) {
	pg.plan.Steps = append(pg.plan.Steps, Step{At: at, Text: text})
}

func (pg *planGenerator) addOptionalStep(at Millis, text string) {
	pg.plan.Steps = append(pg.plan.Steps, Step{At: at, Text: text, Try: true})
}

// pickTimingNetworkAndDisks picks the timeouts and the behavior of the network and the disks.
// Delays stay well below the election timeout, because otherwise no leader could last.
func (pg *planGenerator) pickTimingNetworkAndDisks() {
	pg.electionTimeout = pick[Millis](&pg.prng, 20, 50, 100, 100, 200)
	pg.useWatchdog()
	pg.addHeaderLine("timeout "+pg.electionTimeout.String()+".."+(2*pg.electionTimeout).String(),
		"timeout 100ms..200ms")
	pg.faultsEnd = pg.electionTimeout * Millis(pg.between(8, 40))

	most := max(1, int(pg.electionTimeout)/10)
	lo := pg.intN(most)
	pg.addHeaderLine("network delay "+Millis(lo).String()+".."+
		Millis(pg.between(lo, most)).String()+pg.pickNetworkFaults(), "network delay 1ms")
	if pg.oneIn(2) {
		pg.diskSyncTime = Millis(pg.between(1, max(1, int(pg.electionTimeout)/20)))
		pg.addHeaderLine("disk sync " + pg.diskSyncTime.String())
	}

	pg.retryTimeout = pg.electionTimeout * Millis(pg.between(2, 6))
	pg.maxNetworkDelay = Millis(2 * most)
	whom := pick(&pg.prng, "next", "next", "all", "same")
	if pg.hasWitness && whom == "same" {
		whom = "next" // a witness never answers clients
	}
	pg.plan.World = append(pg.plan.World,
		Option{
			Line: "retry " + pg.retryTimeout.String() + " " + whom,
			// Without a retry, a lost command is never answered.
			Simpler: []string{"retry 200ms next"},
		})
	pg.stickyClients = whom == "same"

	if pg.oneIn(3) {
		pg.addSlowLinks(most)
	}
}

// addHeaderLine adds a header line, which shrinking may remove or replace with one of simpler.
func (pg *planGenerator) addHeaderLine(line string, simpler ...string) {
	pg.plan.World = append(pg.plan.World, Option{
		Line: line,
		Simpler: append([]string{""},
			simpler...),
	})
}

// pickNetworkFaults picks the rates of random loss and duplication, and whether messages are
// reordered.
func (pg *planGenerator) pickNetworkFaults() string {
	text := ""
	if pg.oneIn(2) {
		text += " loss " + strconv.Itoa(pg.between(1, 10)) + "%"
	}
	if pg.oneIn(2) {
		text += " duplicate " + strconv.Itoa(pg.between(1, 20)) + "%"
	}
	if pg.oneIn(2) {
		text += " reorder"
	}
	return text
}

// addSlowLinks makes a few links slower than the others, in one direction.
func (pg *planGenerator) addSlowLinks(most int) {
	for range pg.between(1, 3) {
		if from, to := pg.randomServer(), pg.randomServer(); from != to {
			pg.addHeaderLine("link " + serverName(from) + " -> " + serverName(to) + " delay " +
				Millis(most).String() + ".." + Millis(2*most).String())
		}
	}
}

// stopNetworkFaultsDirective is the step that ends random loss, duplication and reordering.
const stopNetworkFaultsDirective = "calm"

// healAllFaults ends all faults, and makes each client send a new command.
func (pg *planGenerator) healAllFaults() {
	p := pg.plan
	p.Recovers = true
	p.Rest = 20 * pg.electionTimeout
	pg.addStep(pg.faultsEnd, "heal")
	if p.hasRandomFaults() {
		pg.addStep(pg.faultsEnd, stopNetworkFaultsDirective)
	}
	for n := 1; n <= p.serverCount(); n++ {
		pg.addOptionalStep(pg.faultsEnd, "resume "+serverName(n))
	}
	pg.repairDisksAndClocks()
	all := pg.oneIn(4)
	for n := 1; n <= p.serverCount(); n++ {
		if all || pg.serverDown[n] || pg.serverMayStayDown[n] {
			pg.addStep(pg.faultsEnd, "restart "+serverName(n))
		}
	}
	for _, c := range p.Clients {
		pg.addStep(pg.faultsEnd, clientName(c)+" sends "+pg.randomCommand())
	}
}

// broadcastCommand sends a command to every server, so that whichever server leads has something
// to decide.
func (pg *planGenerator) broadcastCommand(at Millis) {
	command := pg.randomCommand()
	// Avoid a get that is served through the read index, because it needs no decision.
	for pg.usesReadIndex && strings.HasPrefix(command, "get(") {
		command = pg.randomCommand()
	}
	text := clientName(pg.plan.Clients[0]) + " sends " + command + " to"
	for n := 1; n <= pg.plan.serverCount(); n++ {
		text += " " + serverName(n)
	}
	pg.addStep(at, text)
	pg.plan.Measured = true
}

// setClientResponseDeadline sets how long a client may wait for an answer after all faults have
// ended. It starts from the recovery deadline (see faultRecoveryMonitor) under the worst possible
// disk and network delays. It then adds one retry timeout for each server, because the client may
// try them all before it finds one that can answer.
func (pg *planGenerator) setClientResponseDeadline() {
	p := pg.plan
	r := 4*pg.diskSyncTime + 4*pg.maxNetworkDelay + maxLargeCommands*pg.largeCommandSendTime
	p.Patience = maxRecoveryTimeouts*pg.electionTimeout + maxHardwareDelayFactor*r +
		Millis(p.serverCount()+1)*pg.retryTimeout
	// Generous for slow links; a quiet run ends earlier.
	p.Until = p.lastFaultEndTime() + 10*p.Patience
}

// repairDisksAndClocks ends all disk and clock faults.
func (pg *planGenerator) repairDisksAndClocks() {
	for n := 1; n <= pg.plan.serverCount(); n++ {
		if pg.hasDiskOrClockFault[n] {
			pg.addOptionalStep(pg.faultsEnd, "disk "+serverName(n)+" behaves")
			pg.addOptionalStep(pg.faultsEnd, "clock "+serverName(n)+" rate 100%")
		}
	}
}
