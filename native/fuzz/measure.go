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

// recoveryTime measures how long a cluster takes to decide something once its last fault is over.
// How long it may take depends on R, the delay of the world: 4 writes of a disk, 4 delays of a
// link, and the time that the slowest link needs for what is accepted and not known to be chosen,
// and for what waits there already. A new leader must get all that in promises, and send it on in
// accepts. R also includes the time that a slow state machine needs for what is chosen, because a
// leader proposes only within a window of what it has executed.
type recoveryTime struct {
	run        *scenario.Run
	state      measuring
	since      scenario.Micros // when the last fault was over, and a server was asked for something
	took       scenario.Micros // from since until a decision
	worldDelay scenario.Micros // R, as it was at since
	slot       int64           // the highest that is decided
	undecided  [trace.MaxNodes][]vote
	limit      limits
	slow       slowMachine
}

// slowMachine follows the server whose state machine takes time for each slot, if there is one.
type slowMachine struct {
	name      string
	perSlot   scenario.Micros
	slot      int64           // the highest that it knows to be chosen
	busyUntil scenario.Micros // when it will have executed that
}

// backlog returns how long it needs from now on to execute the slots up to slot.
func (s *slowMachine) backlog(now scenario.Micros, slot int64) scenario.Micros {
	return max(s.busyUntil-now, 0) + scenario.Micros(slot-s.slot)*s.perSlot
}

type measuring uint8

const (
	notMeasured measuring = iota
	faulty                // faults go on
	recovering            // the faults are over, and nothing was decided since
	decided
)

// limits are the times and rates of a run's world.
type limits struct {
	timeout scenario.Micros // the shortest of an election
	fixed   scenario.Micros // R while nothing is accepted and undecided
	bits    int64           // that the slowest link carries in a second; 0: any number
}

// vote is what a server accepted and does not know to be chosen.
type vote struct {
	slot  int64
	bytes int
}

// Within how many timeouts, and how many times R, a decision must come: in nine of ten runs, and in
// all.
const (
	soonTimeouts, soonDelays = 3, 1
	mostTimeouts, mostDelays = 10, 3
)

// requests is the type of the messages by which clients ask.
const requests = 1

func (m *recoveryTime) begin(run *scenario.Run, p *Plan) {
	*m = recoveryTime{run: run}
	if p.Recovers && p.Measured {
		m.state, m.since = faulty, scenario.Micros(p.healed())*scenario.Millisecond
		m.limit = limitsOf(&run.Scenario.Header)
		ms, _ := strconv.Atoi(strings.TrimSuffix(p.option("apply"), "ms"))
		m.slow.name, m.slow.perSlot = p.option("slow"), scenario.Micros(ms)*scenario.Millisecond
	}
}

func limitsOf(h *scenario.Header) limits {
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
	return limits{timeout: h.Timeout.Lo, fixed: 4*h.DiskSync + 4*delay, bits: bits}
}

// steps is how many steps a run goes on before it is judged again. While faults go on there are
// few: R is taken when the cluster begins to recover, and what waits on its links changes quickly.
func (m *recoveryTime) steps() int {
	if m.state == faulty && m.limit.bits > 0 {
		return stepsAtOnce / 64
	}
	return stepsAtOnce
}

// observe takes in one record.
func (m *recoveryTime) observe(r *trace.Record) {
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
			m.state, m.took = decided, at-m.since
		}
		m.slot = max(m.slot, r.Slot)
		if s := &m.slow; r.Slot > s.slot && m.run.Log.Nodes[r.Node] == s.name {
			s.busyUntil, s.slot = at+s.backlog(at, r.Slot), r.Slot
		}
	case trace.Crash: // a crash at a message or a record may come later than its step
		m.state, m.since = faulty, max(m.since, at)
	case trace.Deliver:
		if m.state == faulty && at >= m.since && r.Type == requests {
			m.state, m.since, m.worldDelay = recovering, at, m.currentWorldDelay()
			m.worldDelay += m.slow.backlog(at, m.slot)
		}
	}
}

// onAccept notes what a server accepted, in the place of what it had accepted in that slot.
func (m *recoveryTime) onAccept(r *trace.Record) {
	if m.limit.bits == 0 {
		return
	}
	v, open := vote{r.Slot, m.run.World.Size(r.Value)}, m.undecided[r.Node]
	if i := slices.IndexFunc(open, func(v vote) bool { return v.slot == r.Slot }); i >= 0 {
		open[i] = v
	} else {
		m.undecided[r.Node] = append(open, v)
	}
}

// currentWorldDelay returns the part of R that disks and links need now.
func (m *recoveryTime) currentWorldDelay() scenario.Micros {
	if m.limit.bits == 0 {
		return m.limit.fixed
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
	return m.limit.fixed + scenario.Micros(int64(accepted+queued)*8_000_000/m.limit.bits)
}

// within returns so many timeouts and so many times R.
func (m *recoveryTime) within(timeouts, paces int) scenario.Micros {
	return scenario.Micros(timeouts)*m.limit.timeout + scenario.Micros(paces)*m.worldDelay
}

// soon reports whether the decision came as soon as it must in nine of ten runs.
func (m *recoveryTime) soon() bool {
	return m.state == decided && m.took <= m.within(soonTimeouts, soonDelays)
}

// late reports whether the cluster has taken too long by now. Nothing needs to be decided unless a
// client waits for an answer.
func (m *recoveryTime) late(waits bool) bool {
	switch most := m.within(mostTimeouts, mostDelays); m.state {
	case recovering:
		return waits && scenario.Micros(m.run.World.Now)-m.since > most
	case decided:
		return m.took > most
	}
	return false
}

// complaint says what is wrong with a cluster that is late.
func (m *recoveryTime) complaint() string {
	return fmt.Sprintf("nothing was decided for %d ms after the last fault was over, at %d ms; "+
		"expected: a decision within %d election timeouts and %d R, and R is %d ms",
		m.within(mostTimeouts, mostDelays)/scenario.Millisecond, m.since/scenario.Millisecond,
		mostTimeouts, mostDelays, m.worldDelay/scenario.Millisecond)
}
