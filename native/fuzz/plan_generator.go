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
	w := &planGenerator{prng: prng{state: seed},
		plan: &Plan{Seed: seed, Protocol: shape.Protocol}}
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
func (w *planGenerator) pickProtocolLimits() {
	p := w.plan
	w.maxCommandBurst, w.maxCommands = 100, 300
	if p.Protocol != Shipping {
		return
	}
	if w.oneIn(2) {
		window := pick(&w.prng, 1, 2, 4, 8, 16)
		p.Protocol += " window=" + strconv.Itoa(window)
		w.maxCommandBurst, w.maxCommands = 2*window+2, min(300, 20*window)
	}
	if w.oneIn(2) {
		p.Protocol += " snapshot=" + strconv.Itoa(pick(&w.prng, 1, 5, 20, 50))
	}
	w.changesMembers = w.oneIn(3)
	if w.changesMembers {
		p.Spares = w.intN(3)
	}
	// Use a separate generator, so that the rest of the plan does not depend on this choice.
	if own := (&prng{state: ^p.Seed}); own.oneIn(6) {
		p.Protocol += " apply=" + Millis(own.between(1, 3)).String() + " slow=" +
			serverName(own.between(1, p.Servers))
	}
}

// randomServer returns the number of a random server, which need not be a member.
func (w *planGenerator) randomServer() int { return w.between(1, w.plan.serverCount()) }

func (w *planGenerator) addStep(at Millis, text string) {
	w.plan.Steps = append(w.plan.Steps, Step{At: at, Text: text})
}

func (w *planGenerator) addOptionalStep(at Millis, text string) {
	w.plan.Steps = append(w.plan.Steps, Step{At: at, Text: text, Try: true})
}

// pickTimingNetworkAndDisks picks the timeouts and the behavior of the network and the disks.
// Delays stay well below the election timeout, because otherwise no leader could last.
func (w *planGenerator) pickTimingNetworkAndDisks() {
	w.electionTimeout = pick[Millis](&w.prng, 20, 50, 100, 100, 200)
	w.addHeaderLine("timeout "+w.electionTimeout.String()+".."+(2*w.electionTimeout).String(),
		"timeout 100ms..200ms")
	w.faultsEnd = w.electionTimeout * Millis(w.between(8, 40))
	most := max(1, int(w.electionTimeout)/10)
	lo := w.intN(most)
	w.addHeaderLine("network delay "+Millis(lo).String()+".."+Millis(w.between(lo, most)).String()+
		w.pickNetworkFaults(), "network delay 1ms")
	if w.oneIn(2) {
		w.diskSyncTime = Millis(w.between(1, max(1, int(w.electionTimeout)/20)))
		w.addHeaderLine("disk sync " + w.diskSyncTime.String())
	}
	w.retryTimeout, w.maxNetworkDelay = w.electionTimeout*Millis(w.between(2, 6)), Millis(2*most)
	whom := pick(&w.prng, "next", "next", "all", "same")
	if w.hasWitness && whom == "same" {
		whom = "next" // a witness never answers clients
	}
	w.plan.World = append(w.plan.World,
		Option{Line: "retry " + w.retryTimeout.String() + " " + whom,
			// Without a retry, a lost command is never answered.
			Simpler: []string{"retry 200ms next"}})
	w.stickyClients = whom == "same"
	if w.oneIn(3) {
		w.addSlowLinks(most)
	}
}

// addHeaderLine adds a header line, which shrinking may remove or replace with one of simpler.
func (w *planGenerator) addHeaderLine(line string, simpler ...string) {
	w.plan.World = append(w.plan.World, Option{Line: line, Simpler: append([]string{""},
		simpler...)})
}

// pickNetworkFaults picks the rates of random loss and duplication, and whether messages are
// reordered.
func (w *planGenerator) pickNetworkFaults() string {
	text := ""
	if w.oneIn(2) {
		text += " loss " + strconv.Itoa(w.between(1, 10)) + "%"
	}
	if w.oneIn(2) {
		text += " duplicate " + strconv.Itoa(w.between(1, 20)) + "%"
	}
	if w.oneIn(2) {
		text += " reorder"
	}
	return text
}

// addSlowLinks makes a few links slower than the others, in one direction.
func (w *planGenerator) addSlowLinks(most int) {
	for range w.between(1, 3) {
		if from, to := w.randomServer(), w.randomServer(); from != to {
			w.addHeaderLine("link " + serverName(from) + " -> " + serverName(to) + " delay " +
				Millis(most).String() + ".." + Millis(2*most).String())
		}
	}
}

// stopNetworkFaultsDirective is the step that ends random loss, duplication and reordering.
const stopNetworkFaultsDirective = "calm"

// healAllFaults ends all faults, and makes each client send a new command.
func (w *planGenerator) healAllFaults() {
	p := w.plan
	p.Recovers, p.Rest = true, 20*w.electionTimeout
	w.addStep(w.faultsEnd, "heal")
	if p.hasRandomFaults() {
		w.addStep(w.faultsEnd, stopNetworkFaultsDirective)
	}
	for n := 1; n <= p.serverCount(); n++ {
		w.addOptionalStep(w.faultsEnd, "resume "+serverName(n))
	}
	w.repairDisksAndClocks()
	all := w.oneIn(4)
	for n := 1; n <= p.serverCount(); n++ {
		if all || w.serverDown[n] || w.serverMayStayDown[n] {
			w.addStep(w.faultsEnd, "restart "+serverName(n))
		}
	}
	for _, c := range p.Clients {
		w.addStep(w.faultsEnd, clientName(c)+" sends "+w.randomCommand())
	}
}

// broadcastCommand sends a command to every server, so that whichever server leads has something
// to decide.
func (w *planGenerator) broadcastCommand(at Millis) {
	command := w.randomCommand()
	// Avoid a get that is served through the read index, because it needs no decision.
	for w.usesReadIndex && strings.HasPrefix(command, "get(") {
		command = w.randomCommand()
	}
	text := clientName(w.plan.Clients[0]) + " sends " + command + " to"
	for n := 1; n <= w.plan.serverCount(); n++ {
		text += " " + serverName(n)
	}
	w.addStep(at, text)
	w.plan.Measured = true
}

// setClientResponseDeadline sets how long a client may wait for an answer after all faults have
// ended. It starts from the recovery deadline (see faultRecoveryMonitor) under the worst possible
// disk and network delays. It then adds one retry timeout for each server, because the client may
// try them all before it finds one that can answer.
func (w *planGenerator) setClientResponseDeadline() {
	p := w.plan
	r := 4*w.diskSyncTime + 4*w.maxNetworkDelay + maxLargeCommands*w.largeCommandSendTime
	p.Patience = maxRecoveryTimeouts*w.electionTimeout + maxHardwareDelayFactor*r +
		Millis(p.serverCount()+1)*w.retryTimeout
	// Generous for slow links; a quiet run ends earlier.
	p.Until = p.lastFaultEndTime() + 10*p.Patience
}

// repairDisksAndClocks ends all disk and clock faults.
func (w *planGenerator) repairDisksAndClocks() {
	for n := 1; n <= w.plan.serverCount(); n++ {
		if w.hasDiskOrClockFault[n] {
			w.addOptionalStep(w.faultsEnd, "disk "+serverName(n)+" behaves")
			w.addOptionalStep(w.faultsEnd, "clock "+serverName(n)+" rate 100%")
		}
	}
}
