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

// faultRecoveryMonitor measures how long a cluster takes to decide a command after its last fault
// has ended.
//
// The allowed time depends on R, the delay that the simulated hardware causes. R includes 4 disk
// writes and 4 network delays. It also includes the time for the slowest link to carry its queue
// and the commands that are accepted but not known to be chosen, because a new leader has to
// receive those commands in promises and resend them in accepts. Finally, R includes the backlog of
// a slow state machine, because a leader may propose only a limited number of slots beyond the last
// one that it has executed.
type faultRecoveryMonitor struct {
	simulation        *scenario.Run
	phase             recoveryPhase
	startedAt         scenario.Micros // when recovery began; see requestNeedsConsensus
	elapsed           scenario.Micros // time from startedAt to the first decision
	hardwareDelay     scenario.Micros // the hardware delay R, sampled at time startedAt
	highestChosenSlot int64           // the highest decided slot
	undecidedVotes    [trace.MaxNodes][]undecidedVote
	timing            timingParams
	slowApplier       slowStateMachine

	firstRequest        trace.Value     // the request with which recovery began
	crashUnnoticedUntil scenario.Micros // followers may not know of the last crash until then

	witnessName   string // the name of the witness, if there is one
	usesReadIndex bool   // reads are answered without a slot
	chosenValues  map[trace.Value]bool
}

// slowStateMachine tracks the backlog of the server with a slow state machine, if there is one.
type slowStateMachine struct {
	serverName        string
	timePerSlot       scenario.Micros
	highestChosenSlot int64           // the highest slot that the server knows to be chosen
	busyUntil         scenario.Micros // when it will have executed that slot
}

// backlog returns how much longer the server needs to execute all slots up to slot.
func (s *slowStateMachine) backlog(now scenario.Micros, slot int64) scenario.Micros {
	return max(s.busyUntil-now, 0) + scenario.Micros(slot-s.highestChosenSlot)*s.timePerSlot
}

type recoveryPhase uint8

const (
	recoveryNotMeasured recoveryPhase = iota
	recoveryNotStarted                // faults are still happening
	recoveryInProgress                // the faults have ended, and nothing has been decided since
	recoveryComplete
)

// timingParams holds the timing parameters of a run.
type timingParams struct {
	electionTimeout     scenario.Micros // the minimum election timeout
	diskAndNetworkDelay scenario.Micros // the time for 4 disk writes and 4 network delays
	bitsPerSecond       int64           // bandwidth of the slowest link; 0 means unlimited
}

// undecidedVote is a slot that a server has accepted and does not know to be chosen.
type undecidedVote struct {
	slot         int64
	payloadBytes int
}

// These are the deadlines for a decision after the last fault, as multiples of the election timeout
// and of the hardware delay R (see faultRecoveryMonitor). Nine out of ten runs must meet the
// typical deadline, and every run must meet the maximum deadline.
const (
	typicalRecoveryTimeouts, typicalHardwareDelayFactor = 3, 1
	maxRecoveryTimeouts, maxHardwareDelayFactor         = 10, 3
)

// These are the trace's message types for client requests, and for those that a server forwards.
const clientRequestKind, forwardedRequestKind = 1, 11

func (m *faultRecoveryMonitor) resetForRun(run *scenario.Run, p *Plan) {
	*m = faultRecoveryMonitor{simulation: run}
	if p.Recovers && p.Measured {
		m.phase = recoveryNotStarted
		m.startedAt = scenario.Micros(p.lastFaultEndTime()) * scenario.Millisecond
		m.timing = timingFromHeader(&run.Scenario.Header)
		m.chosenValues = map[trace.Value]bool{}
		m.witnessName = p.protocolOption("witness")
		m.usesReadIndex = p.protocolOption("reads") == "index"
		ms, _ := strconv.Atoi(strings.TrimSuffix(p.protocolOption("apply"), "ms"))
		m.slowApplier.serverName = p.protocolOption("slow")
		m.slowApplier.timePerSlot = scenario.Micros(ms) * scenario.Millisecond
	}
}

func timingFromHeader(h *scenario.Header) timingParams {
	delay := h.Network.Delay.Hi
	bits := int64(h.Network.Bandwidth)
	for i := range h.Links {
		l := &h.Links[i]
		if l.Delay != nil {
			delay = max(delay, l.Delay.Hi)
		}
		if b := int64(l.Bandwidth); b > 0 && (bits == 0 || b < bits) {
			bits = b
		}
	}
	return timingParams{
		electionTimeout:     h.Timeout.Lo,
		diskAndNetworkDelay: 4*h.DiskSync + 4*delay,
		bitsPerSecond:       bits,
	}
}

// simStepsUntilTraceCheck returns how many steps to simulate before the next check. With limited
// bandwidth it returns fewer while faults are happening. The recovery deadline depends on the link
// queues at the moment when recovery begins, and those change quickly.
func (m *faultRecoveryMonitor) simStepsUntilTraceCheck() int {
	if m.phase == recoveryNotStarted && m.timing.bitsPerSecond > 0 {
		return simStepsPerTraceCheck / 64
	}
	return simStepsPerTraceCheck
}

// observe processes one trace record.
func (m *faultRecoveryMonitor) observe(r *trace.Record) {
	if m.phase == recoveryNotMeasured || m.phase == recoveryComplete {
		return
	}

	at := scenario.Micros(r.At)
	switch r.Kind {
	case trace.Accept:
		m.onAccept(r)
	case trace.Chosen:
		m.undecidedVotes[r.Node] = slices.DeleteFunc(m.undecidedVotes[r.Node],
			func(v undecidedVote) bool { return v.slot <= r.Slot })
		if r.Slot > m.highestChosenSlot && m.phase == recoveryInProgress {
			m.phase = recoveryComplete
			m.elapsed = at - m.startedAt
		}
		m.highestChosenSlot = max(m.highestChosenSlot, r.Slot)
		m.chosenValues[r.Value] = true

		s := &m.slowApplier
		if r.Slot > s.highestChosenSlot && m.simulation.Log.Nodes[r.Node] == s.serverName {
			s.busyUntil = at + s.backlog(at, r.Slot)
			s.highestChosenSlot = r.Slot
		}
	// A crash that waits for a certain message or disk write may happen later than planned.
	case trace.Crash:
		m.phase = recoveryNotStarted
		m.startedAt = max(m.startedAt, at)
		m.crashUnnoticedUntil = at + m.timing.electionTimeout
	// A follower forwards commands to a crashed leader until it notices the crash. The cluster then
	// has nothing to decide until the client tries again.
	case trace.Lose:
		if r.Type == forwardedRequestKind && r.Value == m.firstRequest &&
			at < m.crashUnnoticedUntil {
			m.phase = recoveryNotStarted
		}
	case trace.Deliver:
		if m.phase == recoveryNotStarted && at >= m.startedAt && r.Type == clientRequestKind &&
			m.requestNeedsConsensus(r) {
			m.phase = recoveryInProgress
			m.startedAt = at
			m.hardwareDelay = m.currentDiskAndNetworkDelay()
			m.firstRequest = r.Value
			m.hardwareDelay += m.slowApplier.backlog(at, m.highestChosenSlot)
		}
	}
}

// requestNeedsConsensus reports whether a delivered request gives the cluster something to decide.
// The deadline must not start with any other request, because a client may take several election
// timeouts to send the next one.
func (m *faultRecoveryMonitor) requestNeedsConsensus(r *trace.Record) bool {
	log := m.simulation.Log
	isRead := m.usesReadIndex && strings.Contains(log.Names.Text(r.Value), "get(")
	return !isRead && !m.chosenValues[r.Value] && log.Nodes[r.Node] != m.witnessName
}

// onAccept records a server's vote, replacing its earlier vote in the same slot.
func (m *faultRecoveryMonitor) onAccept(r *trace.Record) {
	if m.timing.bitsPerSecond == 0 {
		return
	}
	v := undecidedVote{r.Slot, m.simulation.World.Size(r.Value)}
	open := m.undecidedVotes[r.Node]
	if i := slices.IndexFunc(open, func(v undecidedVote) bool { return v.slot == r.Slot }); i >= 0 {
		open[i] = v
	} else {
		m.undecidedVotes[r.Node] = append(open, v)
	}
}

// currentDiskAndNetworkDelay returns the delay that the disks and the network currently add to a
// recovery.
func (m *faultRecoveryMonitor) currentDiskAndNetworkDelay() scenario.Micros {
	if m.timing.bitsPerSecond == 0 {
		return m.timing.diskAndNetworkDelay
	}
	accepted := 0
	queued := 0
	for n := range m.simulation.Log.Nodes {
		bytes := 0
		for _, v := range m.undecidedVotes[n] {
			bytes += v.payloadBytes
		}
		accepted = max(accepted, bytes)
		for to := range m.simulation.Log.Nodes {
			queued = max(queued, m.simulation.World.Queued(sim.Node(n), sim.Node(to)))
		}
	}
	return m.timing.diskAndNetworkDelay +
		scenario.Micros(int64(accepted+queued)*8_000_000/m.timing.bitsPerSecond)
}

// timeLimit returns a time limit: the given number of election timeouts, plus the simulated
// hardware's delay multiplied by paces.
func (m *faultRecoveryMonitor) timeLimit(timeouts, paces int) scenario.Micros {
	return scenario.Micros(timeouts)*m.timing.electionTimeout +
		scenario.Micros(paces)*m.hardwareDelay
}

// metP90Deadline reports whether the decision met the deadline that applies to nine out of ten
// runs.
func (m *faultRecoveryMonitor) metP90Deadline() bool {
	return m.phase == recoveryComplete &&
		m.elapsed <= m.timeLimit(typicalRecoveryTimeouts, typicalHardwareDelayFactor)
}

// missedDeadline reports whether the cluster has missed the deadline that applies to every run.
// waits says whether a client is waiting for an answer; if none is, no decision is required.
func (m *faultRecoveryMonitor) missedDeadline(waits bool) bool {
	switch most := m.timeLimit(maxRecoveryTimeouts, maxHardwareDelayFactor); m.phase {
	case recoveryInProgress:
		return waits && scenario.Micros(m.simulation.World.Now)-m.startedAt > most
	case recoveryComplete:
		return m.elapsed > most
	}
	return false
}

// describeMissedDeadline describes a missed deadline.
func (m *faultRecoveryMonitor) describeMissedDeadline() string {
	return fmt.Sprintf(
		"nothing was decided for %d ms after the last fault ended at %d ms; expected a decision within %d election timeouts + %d R, where R is %d ms",
		m.timeLimit(maxRecoveryTimeouts, maxHardwareDelayFactor)/scenario.Millisecond,
		m.startedAt/scenario.Millisecond,
		maxRecoveryTimeouts, maxHardwareDelayFactor, m.hardwareDelay/scenario.Millisecond)
}
