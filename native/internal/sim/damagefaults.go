package sim

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/member"
)

// The faults in this file damage disks at random. They ask the oracle first, and avoid damage that
// could go undetected or that nothing could repair.

// hasUnrepairedDamage reports whether some machine may have damage that is not repaired.
func (w *World) hasUnrepairedDamage() bool {
	return slices.ContainsFunc(w.nonRetiredMachines(), func(m *Machine) bool {
		return m.unrepairedDamage != nil
	})
}

// mayDamageDisk reports whether the oracle can assess new damage on a machine.
func (w *World) mayDamageDisk(m *Machine) bool {
	return w.operator.bootstrapped && !w.faultsEnded && m.unrepairedDamage == nil &&
		m.disk.Synced() && len(m.diskWrites.writes) > 0 &&
		!slices.ContainsFunc(w.nonRetiredMachines(), func(x *Machine) bool {
			return x.diskWiped || (x.unrepairedDamage != nil && x.unrepairedDamage.mayReplaceDisk)
		})
}

// damageDiskIfRecoverable damages a machine if wanted returns true and the cluster must recover
// from the damage.
func (w *World) damageDiskIfRecoverable(m *Machine, d Damage,
	wanted func(Damage, *damageAssessment) bool) bool {
	l := w.assessDamage(m, d)
	m.unrepairedDamage = l
	ok := l.firstUndetectableLSN == 0 && wanted(d, l) &&
		w.shouldRecoverWithoutOperator(w.nonRetiredMachines())
	m.unrepairedDamage = nil
	if ok {
		w.inflictDamage(m, l, d)
		w.extendFaultPhase(w.Plan.Duration)
	}
	return ok
}

// damageDiskAtRandom tries random kinds of damage at random places, until damageDiskIfRecoverable
// accepts one. It considers only the files whose names begin with prefix.
func (w *World) damageDiskAtRandom(m *Machine, prefix string,
	wanted func(Damage, *damageAssessment) bool) {
	places := w.possibleDiskDamage(m)
	for range 20 {
		kind := Pick(w.Random, DamageKinds()...)
		some := slices.DeleteFunc(slices.Clone(places), func(d Damage) bool {
			return d.Kind != kind || !strings.HasPrefix(d.File, prefix)
		})
		if len(some) > 0 && w.damageDiskIfRecoverable(m, Pick(w.Random, some...), wanted) {
			return
		}
	}
}

func damageLosesEntries(_ Damage, l *damageAssessment) bool { return len(l.lostEntries) > 0 }

// damageOneNode damages a node that keeps running, or one that it stops in one of three ways.
func (w *World) damageOneNode(p *Process, down time.Duration) {
	m := p.machine
	down += 2 * operatorPollInterval
	damage := func() {
		if !w.mayDamageDisk(m) {
			return
		}

		harm := !w.Chance(4)
		w.damageDiskAtRandom(m, "", func(d Damage, l *damageAssessment) bool {
			// A running node would go on writing to its newest file. The oracle cannot assess the
			// loss of those records in advance.
			return (l.damaged || !harm) && (m.process == nil || !d.affectsWholeFile() ||
				(d.File != newestFile(m.disk, isLogFile) && d.File != "next"))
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
	w.After(operatorPollInterval, damage)
}

// damageAllNodes cuts the power everywhere, and damages entries that each node needs.
func (w *World) damageAllNodes(_ *Process, down time.Duration) {
	w.cutAllPower(nil, down)
	for _, m := range w.nonRetiredMachines() {
		if w.mayDamageDisk(m) {
			w.damageDiskAtRandom(m, "", damageLosesEntries)
			m.disk.DropCache()
		}
	}
}

// loseUndecidedVotes restarts a node without votes in slots that it does not know to be chosen.
// Random damage rarely hits those, because they are the last records, and are soon superseded. The
// leader is therefore isolated with commands in flight, until their loss would be detectable.
func (w *World) loseUndecidedVotes(p *Process, down time.Duration) {
	const apart = lostRecordDetectableAge + 500*time.Millisecond
	p = cmp.Or(w.leader(), p)
	m := p.machine
	if len(w.processes()) < 2 || !p.Serves() || w.hasUnrepairedDamage() ||
		!w.operator.bootstrapped || w.now+apart > w.Plan.Duration {
		return
	}

	w.randomEventsPausedUntil = w.now + apart
	// Depending on the moment of the cut, the votes reach no peer, or are even chosen.
	w.After(Pick(w.Random, 0, w.Between(0, 2*(w.Plan.LinkTime+w.Plan.DiskTime))), func() {
		w.logEvent(m.ID, "is isolated with commands in flight")
		w.isolate(m, apart)
	})
	p.Go(func() { w.serviceUnderTest.Overload(p, 1+w.Random.IntN(6), time.Second) })

	w.After(apart, func() {
		if p.dead || !w.mayDamageDisk(m) {
			return
		}

		w.crash(p, down/8)
		contents := w.contentsAfterDamage(m.disk, m.disk)
		votes := slices.DeleteFunc(contents.logRecords, func(r storedLogRecord) bool {
			return r.Kind != paxos.Accepted || r.Span.Lo <= contents.chosenPrefix
		})
		if len(votes) == 0 {
			return
		}

		r := Pick(w.Random, votes...)
		if w.damageDiskIfRecoverable(m, Damage{flippedBit, r.file, r.endOffset - 1},
			damageLosesEntries) {
			m.disk.DropCache()
		}
	})
}

// crashDuringRepair often makes a process that has begun a repair die in the middle of it.
func (w *World) crashDuringRepair(p *Process) {
	if len(w.Plan.Faults) > 0 && !w.faultsEnded && w.Chance(2) {
		w.scheduleRandomCrash(p)
	}
}

// updateDiskDamageState keeps copies of a running node's disk, and notes when its damage is gone,
// so that it can be damaged again.
func (w *World) updateDiskDamageState(p *Process) {
	switch m := p.machine; {
	case len(w.Plan.Faults) == 0 || p.repairingDisk:
	case m.unrepairedDamage == nil:
		if w.faultEnabled(damagedFileFault) && w.Chance(10) {
			m.saveDiskCopy()
		}
	case w.now < lostRecordDetectableAge+
		max(p.startedAt, m.repairedAt, m.diskWrites.diskWritableSince):
	case m.repairedAt > m.unrepairedDamage.damagedAt ||
		(!m.unrepairedDamage.damaged && p.startedAt > m.unrepairedDamage.damagedAt):
		m.unrepairedDamage = nil
	}
}

// pickDiskLossVictim returns a running process whose disk the cluster can do without, or nil. Each
// run picks these processes from a fixed minority of the voters.
func (w *World) pickDiskLossVictim() *Process {
	first := int(w.result.Seed % uint64(w.Plan.Nodes))
	i := first + w.Random.IntN((w.Plan.Nodes-1)/2)
	p := w.runningProcess(paxos.NodeID(i%w.Plan.Nodes + 1))
	if p == nil || p.stopping || !w.operator.bootstrapped || w.hasUnrepairedDamage() {
		return nil
	}
	return p
}

func (w *World) loseDisk(_ *Process, down time.Duration) {
	if p := w.pickDiskLossVictim(); p != nil {
		hello := p.network.cfg.Hello()
		w.crash(p, down)
		w.replaceDisk(p.machine)
		if w.Plan.AutoReplace > 0 && w.Chance(3) {
			w.keepDialing(hello, w.Between(0, w.Plan.Duration-w.now), w.AnyProcess())
		}
	}
}

// destroyAllPromiseCopies destroys both copies of a node's summary and the header of its newest log
// file. This is the only damage after which the operator may replace the disk.
func (w *World) destroyAllPromiseCopies(_ *Process, down time.Duration) {
	p := w.pickDiskLossVictim()
	if p == nil || !w.mayDamageDisk(p.machine) {
		return
	}

	m := p.machine
	w.crash(p, down)

	all := []Damage{
		{Kind: zeroedBlock, File: newestFile(m.disk, isLogFile)},
		{Kind: missingFile, File: logSummaryFiles[0]},
		{Kind: missingFile, File: logSummaryFiles[1]},
	}
	l := w.assessDamage(m, all...)
	w.inflictDamage(m, l, all...)
	m.disk.DropCache()
	m.refusedToRunErr = nil

	var check func()
	check = func() {
		switch p := w.runningProcess(m.ID); {
		case m.unrepairedDamage != l:
		case (p == nil && m.refusedToRunErr != nil) ||
			(p != nil && w.now > w.Plan.Duration+scriptStepTimeout):
			w.checkUnrepairableNode(m)
			w.replaceDisk(m)
		default:
			w.After(time.Second, check)
		}
	}
	check()
}

// damageInstalledSnapshot stages a sequence of events that random faults would rarely produce. A
// node becomes the leader, is isolated, and accepts many entries that are never chosen. It then
// installs a peer's snapshot, which supersedes those votes. Finally, the snapshot file is damaged.
func (w *World) damageInstalledSnapshot(p *Process, _ time.Duration) {
	const handOver, apart, catchUp = time.Second, 4 * time.Second, 3 * time.Second
	// Other faults pause during this long sequence, so it must not take up most runs.
	if !w.Chance(4) || len(w.processes()) < 3 || !w.mayDamageDisk(p.machine) ||
		w.now+handOver+apart+catchUp > w.Plan.Duration {
		return
	}

	w.randomEventsPausedUntil = w.now + handOver + apart + catchUp
	p.Go(func() {
		ctx, cancel := p.WithTimeout(context.Background(), handOver)
		defer cancel()
		_, _ = p.Engine.Change(ctx, member.Change{Op: member.Lead, Node: p.ID()}, "")

		w.logEvent(p.ID(), "is isolated and receives a full window of commands")
		w.isolate(p.machine, apart)
		w.serviceUnderTest.Overload(p, w.Plan.Limits.Window, time.Second)

		w.After(apart*5/8, func() {
			for _, other := range w.processes() {
				if other != p && other.Serves() {
					other.Go(func() { w.serviceUnderTest.Overload(other, 1, time.Second) })
				}
			}
		})
		w.After(apart*3/4, func() { w.discardPeerLogs(p.machine) })
		w.After(apart, func() {
			w.damageNextSnapshot(p, newestFile(p.machine.disk, isSnapshotFile))
		})
	})
}

// discardPeerLogs makes every node but one discard its log, so that a lagging node can catch up
// only by installing a snapshot.
func (w *World) discardPeerLogs(except *Machine) {
	for _, p := range w.processes() {
		if p.machine != except && p.Serves() && !w.faultsEnded {
			p.Call(func() {
				ctx, cancel := p.WithTimeout(context.Background(), time.Second)
				defer cancel()
				_ = p.Engine.Rewrite(ctx) // a failure only makes this run less interesting
			}, func() {
				if !p.dead && !w.faultsEnded {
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
		switch name := newestFile(p.machine.disk, isSnapshotFile); {
		case p.dead || w.now >= w.randomEventsPausedUntil:
		case name <= old:
			w.damageNextSnapshot(p, old)
		default:
			w.After(w.Between(0, w.randomEventsPausedUntil-w.now)/8, func() {
				if m := p.machine; !p.dead && w.mayDamageDisk(m) {
					w.crash(p, 0)
					w.damageDiskAtRandom(m, name, func(_ Damage, l *damageAssessment) bool {
						return l.damaged
					})
					m.disk.DropCache()
				}
			})
		}
	})
}
