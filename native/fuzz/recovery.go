package fuzz

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// recoveryTimer measures how long a cluster takes to decide a command after its last fault has
// ended.
//
// The allowed time depends on R, the delay that the simulated hardware causes. R includes 4 disk
// writes and 4 network delays. It also includes the time for the slowest link to carry its queue
// and the commands that are accepted but not known to be chosen, because a new leader has to
// receive those commands in promises and resend them in accepts. Finally, R includes the backlog of
// a slow state machine, because a leader may propose only a limited number of slots beyond the last
// one that it has executed.
type recoveryTimer struct {
	run           *scenario.Run
	state         recoveryPhase
	startedAt     scenario.Micros // when recovery began; see needsDecision
	elapsed       scenario.Micros // time from startedAt to the first decision
	hardwareDelay scenario.Micros // the hardware delay R, sampled at time startedAt
	slot          int64           // the highest decided slot
	undecided     [trace.MaxNodes][]vote
	timing        timingParams
	slow          slowMachine

	command        trace.Value     // the request with which recovery began
	unnoticedUntil scenario.Micros // followers may not know of the last crash until then

	witness      string // the name of the witness, if there is one
	readsByIndex bool   // reads are answered without a slot
	chosen       map[trace.Value]bool
}

// slowMachine tracks the backlog of the server with a slow state machine, if there is one.
type slowMachine struct {
	name      string
	perSlot   scenario.Micros
	slot      int64           // the highest slot that the server knows to be chosen
	busyUntil scenario.Micros // when it will have executed that slot
}

// backlog returns how much longer the server needs to execute all slots up to slot.
func (s *slowMachine) backlog(now scenario.Micros, slot int64) scenario.Micros {
	return max(s.busyUntil-now, 0) + scenario.Micros(slot-s.slot)*s.perSlot
}

type recoveryPhase uint8

const (
	notMeasured  recoveryPhase = iota
	faultsActive               // faults are still happening
	recovering                 // the faults have ended, and nothing has been decided since
	decided
)

// timingParams holds the timing parameters of a run.
type timingParams struct {
	timeout       scenario.Micros // the minimum election timeout
	fixedDelay    scenario.Micros // the time for 4 disk writes and 4 network delays
	bitsPerSecond int64           // bandwidth of the slowest link, in bit/s; 0 means unlimited
}

// vote is a slot that a server has accepted and does not know to be chosen.
type vote struct {
	slot  int64
	bytes int
}

// These are the deadlines for a decision after the last fault, as multiples of the election timeout
// and of the hardware delay R (see recoveryTimer). Nine out of ten runs must meet the "soon"
// deadline, and every run must meet the "most" deadline.
const (
	typicalTimeouts, typicalDelays = 3, 1
	maxTimeouts, maxDelays         = 10, 3
)

// These are the trace's message types for client requests, and for those that a server forwards.
const requestKind, forwardKind = 1, 11

func (m *recoveryTimer) begin(run *scenario.Run, p *Plan) {
	*m = recoveryTimer{run: run}
	if p.Recovers && p.Measured {
		m.state, m.startedAt = faultsActive, scenario.Micros(p.healedAt())*scenario.Millisecond
		m.timing, m.chosen = timingOf(&run.Scenario.Header), map[trace.Value]bool{}
		m.witness, m.readsByIndex = p.option("witness"), p.option("reads") == "index"
		ms, _ := strconv.Atoi(strings.TrimSuffix(p.option("apply"), "ms"))
		m.slow.name, m.slow.perSlot = p.option("slow"), scenario.Micros(ms)*scenario.Millisecond
	}
}

func timingOf(h *scenario.Header) timingParams {
	delay, bits := h.Network.Delay.Hi, int64(h.Network.Bandwidth)
	for i := range h.Links {
		l := &h.Links[i]
		if l.Delay != nil {
			delay = max(delay, l.Delay.Hi)
		}
		if b := int64(l.Bandwidth); b > 0 && (bits == 0 || b < bits) {
			bits = b
		}
	}
	return timingParams{timeout: h.Timeout.Lo, fixedDelay: 4*h.DiskSync + 4*delay,
		bitsPerSecond: bits}
}

// stepsUntilCheck returns how many steps to simulate before the next check. With limited bandwidth
// it returns fewer while faults are happening. The recovery deadline depends on the link queues at
// the moment when recovery begins, and those change quickly.
func (m *recoveryTimer) stepsUntilCheck() int {
	if m.state == faultsActive && m.timing.bitsPerSecond > 0 {
		return stepsPerCheck / 64
	}
	return stepsPerCheck
}

// observe processes one trace record.
func (m *recoveryTimer) observe(r *trace.Record) {
	if m.state == notMeasured || m.state == decided {
		return
	}
	at := scenario.Micros(r.At)
	switch r.Kind {
	case trace.Accept:
		m.onAccept(r)
	case trace.Chosen:
		m.undecided[r.Node] = slices.DeleteFunc(m.undecided[r.Node],
			func(v vote) bool { return v.slot <= r.Slot })
		if r.Slot > m.slot && m.state == recovering {
			m.state, m.elapsed = decided, at-m.startedAt
		}
		m.slot, m.chosen[r.Value] = max(m.slot, r.Slot), true
		if s := &m.slow; r.Slot > s.slot && m.run.Log.Nodes[r.Node] == s.name {
			s.busyUntil, s.slot = at+s.backlog(at, r.Slot), r.Slot
		}
	// A crash that waits for a certain message or disk write may happen later than planned.
	case trace.Crash:
		m.state, m.startedAt = faultsActive, max(m.startedAt, at)
		m.unnoticedUntil = at + m.timing.timeout
	// A follower forwards commands to a crashed leader until it notices the crash. The cluster then
	// has nothing to decide until the client tries again.
	case trace.Lose:
		if r.Type == forwardKind && r.Value == m.command && at < m.unnoticedUntil {
			m.state = faultsActive
		}
	case trace.Deliver:
		if m.state == faultsActive && at >= m.startedAt && r.Type == requestKind &&
			m.needsDecision(r) {
			m.state, m.startedAt, m.hardwareDelay = recovering, at, m.currentHardwareDelay()
			m.command = r.Value
			m.hardwareDelay += m.slow.backlog(at, m.slot)
		}
	}
}

// needsDecision reports whether a delivered request gives the cluster something to decide. The
// deadline must not start with any other request, because a client may take several election
// timeouts to send the next one.
func (m *recoveryTimer) needsDecision(r *trace.Record) bool {
	log := m.run.Log
	isRead := m.readsByIndex && strings.Contains(log.Names.Text(r.Value), "get(")
	return !isRead && !m.chosen[r.Value] && log.Nodes[r.Node] != m.witness
}

// onAccept records a server's vote, replacing its earlier vote in the same slot.
func (m *recoveryTimer) onAccept(r *trace.Record) {
	if m.timing.bitsPerSecond == 0 {
		return
	}
	v, open := vote{r.Slot, m.run.World.Size(r.Value)}, m.undecided[r.Node]
	if i := slices.IndexFunc(open, func(v vote) bool { return v.slot == r.Slot }); i >= 0 {
		open[i] = v
	} else {
		m.undecided[r.Node] = append(open, v)
	}
}

// currentHardwareDelay returns the delay that the disks and the network currently add to a
// recovery.
func (m *recoveryTimer) currentHardwareDelay() scenario.Micros {
	if m.timing.bitsPerSecond == 0 {
		return m.timing.fixedDelay
	}
	accepted, queued := 0, 0
	for n := range m.run.Log.Nodes {
		bytes := 0
		for _, v := range m.undecided[n] {
			bytes += v.bytes
		}
		accepted = max(accepted, bytes)
		for to := range m.run.Log.Nodes {
			queued = max(queued, m.run.World.Queued(sim.Node(n), sim.Node(to)))
		}
	}
	return m.timing.fixedDelay +
		scenario.Micros(int64(accepted+queued)*8_000_000/m.timing.bitsPerSecond)
}

// timeLimit returns a time limit: the given number of election timeouts, plus the simulated
// hardware's delay multiplied by paces.
func (m *recoveryTimer) timeLimit(timeouts, paces int) scenario.Micros {
	return scenario.Micros(timeouts)*m.timing.timeout + scenario.Micros(paces)*m.hardwareDelay
}

// metTypicalDeadline reports whether the decision met the deadline that applies to nine out of ten
// runs.
func (m *recoveryTimer) metTypicalDeadline() bool {
	return m.state == decided && m.elapsed <= m.timeLimit(typicalTimeouts, typicalDelays)
}

// missedDeadline reports whether the cluster has missed the deadline that applies to every run.
// waits says whether a client is waiting for an answer; if none is, no decision is required.
func (m *recoveryTimer) missedDeadline(waits bool) bool {
	switch most := m.timeLimit(maxTimeouts, maxDelays); m.state {
	case recovering:
		return waits && scenario.Micros(m.run.World.Now)-m.startedAt > most
	case decided:
		return m.elapsed > most
	}
	return false
}

// describeMiss describes a missed deadline.
func (m *recoveryTimer) describeMiss() string {
	return fmt.Sprintf("nothing was decided for %d ms after the last fault ended at %d ms; "+
		"expected a decision within %d election timeouts + %d R, where R is %d ms",
		m.timeLimit(maxTimeouts, maxDelays)/scenario.Millisecond, m.startedAt/scenario.Millisecond,
		maxTimeouts, maxDelays, m.hardwareDelay/scenario.Millisecond)
}
