package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/member"
)

// The faults in this file damage disks at random. They ask the oracle first, and avoid damage that
// could go undetected or that nothing could repair.

// anyLoss reports whether some machine may have damage that is not repaired.
func (w *World) anyLoss() bool {
	return slices.ContainsFunc(w.activeMachines(), func(m *Machine) bool { return m.loss != nil })
}

// mayDamage reports whether the oracle can assess new damage on a machine.
func (w *World) mayDamage(m *Machine) bool {
	return w.operator.bootstrapped && !w.healed && m.loss == nil && m.disk.Synced() &&
		len(m.journal.writes) > 0 &&
		!slices.ContainsFunc(w.activeMachines(), func(x *Machine) bool {
			return x.wiped || x.loss != nil && x.loss.replaceable
		})
}

// tryDamage damages a machine if wanted returns true and the cluster must recover from the damage.
func (w *World) tryDamage(m *Machine, d Damage, wanted func(Damage, *loss) bool) bool {
	l := w.assessDamage(m, d)
	m.loss = l
	ok := l.hiddenFrom == 0 && wanted(d, l) && w.mustRecover(w.activeMachines())
	if m.loss = nil; ok {
		w.inflictDamage(m, l, d)
		w.markFaultActive(w.Plan.Duration)
	}
	return ok
}

// damageAnywhere tries random kinds of damage at random places, until tryDamage accepts one. It
// considers only the files whose names begin with prefix.
func (w *World) damageAnywhere(m *Machine, prefix string, wanted func(Damage, *loss) bool) {
	places := w.damageSites(m)
	for range 20 {
		kind := Pick(w.Random, DamageKinds()...)
		some := slices.DeleteFunc(slices.Clone(places), func(d Damage) bool {
			return d.Kind != kind || !strings.HasPrefix(d.File, prefix)
		})
		if len(some) > 0 && w.tryDamage(m, Pick(w.Random, some...), wanted) {
			return
		}
	}
}

func losesEntries(_ Damage, l *loss) bool { return len(l.lostEntries) > 0 }

// damageOne damages a node that keeps running, or one that it stops in one of three ways.
func (w *World) damageOne(p *Process, down time.Duration) {
	m, down := p.machine, down+2*supervisePeriod
	damage := func() {
		if !w.mayDamage(m) {
			return
		}
		harm := !w.Chance(4)
		w.damageAnywhere(m, "", func(d Damage, l *loss) bool {
			// A running node would go on writing to its newest file. The oracle cannot assess the
			// loss of those records in advance.
			return (l.damaged || !harm) && (m.process == nil || !d.wholeFile() ||
				d.File != newestFile(m.disk, isLog) && d.File != "next")
		})
		if m.process == nil || w.Chance(3) {
			m.disk.DropCache()
		}
	}
	switch w.Random.IntN(5) {
	case 0:
		w.crash(p, down)
	case 1:
		w.cutPower(p, down)
	case 2:
		w.restart(p, down)
	}
	w.After(supervisePeriod, damage)
}

// damageAll cuts the power everywhere, and damages entries that each node needs.
func (w *World) damageAll(_ *Process, down time.Duration) {
	w.cutAllPower(nil, down)
	for _, m := range w.activeMachines() {
		if w.mayDamage(m) {
			w.damageAnywhere(m, "", losesEntries)
			m.disk.DropCache()
		}
	}
}

// crashDuringRepair often makes a process that has begun a repair die in the middle of it.
func (w *World) crashDuringRepair(p *Process) {
	if len(w.Plan.Faults) > 0 && !w.healed && w.Chance(2) {
		w.armCrash(p)
	}
}

// trackDamage keeps copies of a running node's disk, and notes when its damage is gone, so that it
// can be damaged again.
func (w *World) trackDamage(p *Process) {
	switch m := p.machine; {
	case len(w.Plan.Faults) == 0 || p.repairing:
	case m.loss == nil:
		if w.hasFault(damagedFile) && w.Chance(10) {
			m.saveDiskCopy()
		}
	case w.now < max(p.startedAt, m.repairedAt, m.journal.writableSince)+detectionDelay:
	case m.repairedAt > m.loss.at || !m.loss.damaged && p.startedAt > m.loss.at:
		m.loss = nil
	}
}

// expendableProcess returns a running process whose disk the cluster can do without, or nil. Each
// run picks these processes from a fixed minority of the voters.
func (w *World) expendableProcess() *Process {
	first := int(w.result.Seed % uint64(w.Plan.Nodes))
	i := first + w.Random.IntN((w.Plan.Nodes-1)/2)
	p := w.runningProcess(paxos.NodeID(i%w.Plan.Nodes + 1))
	if p == nil || p.stopping || !w.operator.bootstrapped || w.anyLoss() {
		return nil
	}
	return p
}

func (w *World) loseDisk(_ *Process, down time.Duration) {
	if p := w.expendableProcess(); p != nil {
		w.crash(p, down)
		w.replaceDisk(p.machine)
	}
}

// losePromise destroys both copies of a node's summary and the header of its newest log file. This
// is the only damage after which the operator may replace the disk.
func (w *World) losePromise(_ *Process, down time.Duration) {
	p := w.expendableProcess()
	if p == nil || !w.mayDamage(p.machine) {
		return
	}
	m := p.machine
	w.crash(p, down)
	all := []Damage{{Kind: zeroedBlock, File: newestFile(m.disk, isLog)},
		{Kind: missingFile, File: summaryFiles[0]}, {Kind: missingFile, File: summaryFiles[1]}}
	l := w.assessDamage(m, all...)
	w.inflictDamage(m, l, all...)
	m.disk.DropCache()
	m.refusal = nil
	var check func()
	check = func() {
		switch p := w.runningProcess(m.ID); {
		case m.loss != l:
		case p == nil && m.refusal != nil || p != nil && w.now > w.Plan.Duration+stepLimit:
			w.checkRefusal(m)
			w.replaceDisk(m)
		default:
			w.After(time.Second, check)
		}
	}
	check()
}

// damageInstall stages a sequence of events that random faults would rarely produce. A node becomes
// the leader, is isolated, and accepts many entries that are never chosen. It then installs a
// peer's snapshot, which supersedes those votes. Finally, the snapshot file is damaged.
func (w *World) damageInstall(p *Process, _ time.Duration) {
	const handOver, apart, catchUp = time.Second, 4 * time.Second, 3 * time.Second
	// Other faults pause during this long sequence, so it must not take up most runs.
	if !w.Chance(4) || len(w.processes()) < 3 || !w.mayDamage(p.machine) ||
		w.now+handOver+apart+catchUp > w.Plan.Duration {
		return
	}
	w.quietUntil = w.now + handOver + apart + catchUp
	p.Go(func() {
		ctx, cancel := p.WithTimeout(context.Background(), handOver)
		defer cancel()
		_, _ = p.Engine.Change(ctx, member.Change{Op: member.Lead, Node: p.ID()}, "")
		w.logEvent(p.ID(), "is isolated and receives a full window of commands")
		w.isolate(p.machine, apart)
		w.service.Overload(p, w.Plan.Limits.Window, time.Second)
		w.After(apart*5/8, func() {
			for _, other := range w.processes() {
				if other != p && other.Serves() {
					other.Go(func() { w.service.Overload(other, 1, time.Second) })
				}
			}
		})
		w.After(apart*3/4, func() { w.releaseLogs(p.machine) })
		w.After(apart, func() { w.damageNextSnapshot(p, newestFile(p.machine.disk, isSnapshot)) })
	})
}

// releaseLogs makes every node but one discard its log, so that a lagging node can catch up only by
// installing a snapshot.
func (w *World) releaseLogs(except *Machine) {
	for _, p := range w.processes() {
		if p.machine != except && p.Serves() && !w.healed {
			p.Call(func() {
				ctx, cancel := p.WithTimeout(context.Background(), time.Second)
				defer cancel()
				_ = p.Engine.Rewrite(ctx) // a failure only makes this run less interesting
			}, func() {
				if !p.dead && !w.healed {
					w.crash(p, 0) // otherwise it would still supply the entries from memory
				}
			})
		}
	}
}

// damageNextSnapshot waits until p has a snapshot newer than old. It then damages that snapshot and
// kills p.
func (w *World) damageNextSnapshot(p *Process, old string) {
	w.After(10*w.Plan.DiskTime+10*time.Millisecond, func() {
		switch name := newestFile(p.machine.disk, isSnapshot); {
		case p.dead || w.now >= w.quietUntil:
		case name <= old:
			w.damageNextSnapshot(p, old)
		default:
			w.After(w.Between(0, w.quietUntil-w.now)/8, func() {
				if m := p.machine; !p.dead && w.mayDamage(m) {
					w.crash(p, 0)
					w.damageAnywhere(m, name, func(_ Damage, l *loss) bool { return l.damaged })
					m.disk.DropCache()
				}
			})
		}
	})
}
