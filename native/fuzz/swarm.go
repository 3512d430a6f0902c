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
}

// Shipping is the protocol of the production replica, which is fuzzed by default.
const Shipping = "multi-paxos"

// generator generates one plan. New code must draw its random numbers after all existing draws, or
// from a separate generator. Otherwise the plan of every seed changes, and known seeds no longer
// reproduce their failures.
type generator struct {
	random
	plan              *Plan
	faultsEnd         Millis // when the faults end
	timeout           Millis // the minimum election timeout
	down              []bool // by server, from 1: crashed and not restarted
	mayBeDown         []bool // by server: it may stay down permanently
	impaired          []bool // by server: its disk or clock has a fault
	commandCount      int    // commands so far, which gives each put a unique value
	lastVictim        int    // the server of the last fault
	changesMembers    bool   // the plan includes membership changes
	oneHasLeft        bool   // a server has left, or will
	hasWitness        bool
	readsByIndex      bool   // gets use a read index instead of a slot
	hasLease          bool   // reads use leases, so clock drift must be limited
	needsFastLinks    bool   // heartbeats or commands alone would saturate a slow link
	witnessDropsVotes bool   // the witness discards votes, so both other nodes must recover
	maxBurst          int    // maximum number of commands in one step
	maxCommands       int    // maximum number of commands in the plan
	stickyClients     bool   // clients retry at the same server, so none may stay down
	retryTimeout      Millis // the clients' retry timeout
	delay             Millis // the maximum network delay
	syncTime          Millis // the duration of a disk write
	largeSendTime     Millis // time to send a large command; 0 if there are none
}

// Draw returns the plan for a seed. The same seed and shape always give the same plan.
func Draw(seed uint64, shape Shape) *Plan {
	if shape.Adversary {
		p, _ := NewRunner().runAdversary(seed, shape, false)
		return p
	}
	w := &generator{random: random{state: seed}, plan: &Plan{Seed: seed, Protocol: shape.Protocol}}
	p := w.plan
	if p.Protocol == "" {
		p.Protocol = Shipping
	}
	if p.Servers = shape.Servers; p.Servers == 0 {
		p.Servers = pick(&w.random, 3, 3, 3, 4, 5, 5, 5, 6, 7)
	}
	if shape.Witness {
		p.Servers = 3
	}
	for i := range w.within(1, 4) {
		p.Clients = append(p.Clients, i+1)
	}
	w.pickSizes()
	if shape.Witness {
		w.addWitness()
	}
	w.productionOptions()
	w.down, w.mayBeDown = make([]bool, p.serverCount()+1), make([]bool, p.serverCount()+1)
	w.impaired = make([]bool, p.serverCount()+1)
	w.lastVictim = w.server()
	w.pickEnvironment()
	w.addCommands()
	w.addFaults()
	w.addOverlaps()
	w.productionPaths()
	w.heal()
	w.slowHardware()
	w.varySizes()
	w.sendToEveryServer(p.healedAt())
	w.setAnswerDeadline()
	p.sort()
	return p
}

// pickSizes picks the limit on slots in flight, the snapshot interval, whether membership changes,
// and whether one server executes slowly.
func (w *generator) pickSizes() {
	p := w.plan
	w.maxBurst, w.maxCommands = 100, 300
	if p.Protocol != Shipping {
		return
	}
	if w.oneIn(2) {
		window := pick(&w.random, 1, 2, 4, 8, 16)
		p.Protocol += " window=" + strconv.Itoa(window)
		w.maxBurst, w.maxCommands = 2*window+2, min(300, 20*window)
	}
	if w.oneIn(2) {
		p.Protocol += " snapshot=" + strconv.Itoa(pick(&w.random, 1, 5, 20, 50))
	}
	if w.changesMembers = w.oneIn(3); w.changesMembers {
		p.Spares = w.below(3)
	}
	// Use a separate generator, so that the rest of the plan does not depend on this choice.
	if own := (&random{state: ^p.Seed}); own.oneIn(6) {
		p.Protocol += " apply=" + Millis(own.within(1, 3)).String() + " slow=" +
			server(own.within(1, p.Servers))
	}
}

// server returns the number of a random server, which need not be a member.
func (w *generator) server() int { return w.within(1, w.plan.serverCount()) }

func (w *generator) step(at Millis, text string) {
	w.plan.Steps = append(w.plan.Steps, Step{At: at, Text: text})
}

func (w *generator) try(at Millis, text string) {
	w.plan.Steps = append(w.plan.Steps, Step{At: at, Text: text, Try: true})
}

// pickEnvironment picks the timeouts and the behavior of the network and the disks. Delays stay
// well below the election timeout, because otherwise no leader could last.
func (w *generator) pickEnvironment() {
	w.timeout = pick[Millis](&w.random, 20, 50, 100, 100, 200)
	w.option("timeout "+w.timeout.String()+".."+(2*w.timeout).String(), "timeout 100ms..200ms")
	w.faultsEnd = w.timeout * Millis(w.within(8, 40))
	most := max(1, int(w.timeout)/10)
	lo := w.below(most)
	w.option("network delay "+Millis(lo).String()+".."+Millis(w.within(lo, most)).String()+
		w.pickNetworkFaults(), "network delay 1ms")
	if w.oneIn(2) {
		w.syncTime = Millis(w.within(1, max(1, int(w.timeout)/20)))
		w.option("disk sync " + w.syncTime.String())
	}
	w.retryTimeout, w.delay = w.timeout*Millis(w.within(2, 6)), Millis(2*most)
	whom := pick(&w.random, "next", "next", "all", "same")
	if w.hasWitness && whom == "same" {
		whom = "next" // a witness never answers clients
	}
	w.plan.World = append(w.plan.World,
		Option{Line: "retry " + w.retryTimeout.String() + " " + whom,
			// Without a retry, a lost command is never answered.
			Simpler: []string{"retry 200ms next"}})
	w.stickyClients = whom == "same"
	if w.oneIn(3) {
		w.slowLinks(most)
	}
}

// option adds a header line, which shrinking may remove or replace with one of simpler.
func (w *generator) option(line string, simpler ...string) {
	w.plan.World = append(w.plan.World, Option{Line: line, Simpler: append([]string{""},
		simpler...)})
}

// pickNetworkFaults picks the rates of random loss and duplication, and whether messages are
// reordered.
func (w *generator) pickNetworkFaults() string {
	text := ""
	if w.oneIn(2) {
		text += " loss " + strconv.Itoa(w.within(1, 10)) + "%"
	}
	if w.oneIn(2) {
		text += " duplicate " + strconv.Itoa(w.within(1, 20)) + "%"
	}
	if w.oneIn(2) {
		text += " reorder"
	}
	return text
}

// slowLinks makes a few links slower than the others, in one direction.
func (w *generator) slowLinks(most int) {
	for range w.within(1, 3) {
		if from, to := w.server(), w.server(); from != to {
			w.option("link " + server(from) + " -> " + server(to) + " delay " +
				Millis(most).String() + ".." + Millis(2*most).String())
		}
	}
}

// reliableNetworkStep is the step that ends random loss, duplication and reordering.
const reliableNetworkStep = "calm"

// heal ends all faults, and makes each client send a new command.
func (w *generator) heal() {
	p := w.plan
	p.Recovers, p.Rest = true, 20*w.timeout
	w.step(w.faultsEnd, "heal")
	if p.hasRandomFaults() {
		w.step(w.faultsEnd, reliableNetworkStep)
	}
	for n := 1; n <= p.serverCount(); n++ {
		w.try(w.faultsEnd, "resume "+server(n))
	}
	w.repairDisksAndClocks()
	all := w.oneIn(4)
	for n := 1; n <= p.serverCount(); n++ {
		if all || w.down[n] || w.mayBeDown[n] {
			w.step(w.faultsEnd, "restart "+server(n))
		}
	}
	for _, c := range p.Clients {
		w.step(w.faultsEnd, client(c)+" sends "+w.command())
	}
}

// sendToEveryServer sends a command to every server, so that whichever server leads has something
// to decide.
func (w *generator) sendToEveryServer(at Millis) {
	command := w.command()
	// Avoid a get that is served through the read index, because it needs no decision.
	for w.readsByIndex && strings.HasPrefix(command, "get(") {
		command = w.command()
	}
	text := client(w.plan.Clients[0]) + " sends " + command + " to"
	for n := 1; n <= w.plan.serverCount(); n++ {
		text += " " + server(n)
	}
	w.step(at, text)
	w.plan.Measured = true
}

// setAnswerDeadline sets how long a client may wait for an answer after all faults have ended. It
// starts from the recovery deadline (see recoveryTimer) under the worst possible disk and network
// delays. It then adds one retry timeout for each server, because the client may try them all
// before it finds one that can answer.
func (w *generator) setAnswerDeadline() {
	p := w.plan
	r := 4*w.syncTime + 4*w.delay + maxLargeCommands*w.largeSendTime
	p.Patience = maxTimeouts*w.timeout + maxDelays*r + Millis(p.serverCount()+1)*w.retryTimeout
	p.Until = p.healedAt() + 10*p.Patience // generous for slow links; a quiet run ends earlier
}

// repairDisksAndClocks ends all disk and clock faults.
func (w *generator) repairDisksAndClocks() {
	for n := 1; n <= w.plan.serverCount(); n++ {
		if w.impaired[n] {
			w.try(w.faultsEnd, "disk "+server(n)+" behaves")
			w.try(w.faultsEnd, "clock "+server(n)+" rate 100%")
		}
	}
}
