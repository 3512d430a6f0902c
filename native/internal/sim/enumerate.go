package sim

import (
	"cmp"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// The outcomes of a case that passes.
const (
	outcomeNoRepairNeeded   = "served without a repair"
	outcomeRepaired         = "repaired"
	outcomeWaitedForPeer    = "repaired after a node returned"
	outcomeDiskReplaced     = "refused, and the disk was replaced"
	outcomeUnrepairable     = "refused, because no repair is possible"
	outcomeDamageUndetected = "undetected, within the stated bound"
)

const (
	// These are pauses between two passes of the scrubber. A running node must have checked all of
	// its files within one pause and maxScrubDuration.
	shortScrubPause, longScrubPause = 300 * time.Millisecond, 10 * time.Second
	maxScrubDuration                = 900 * time.Millisecond
	// availabilityTimeout is the time within which two nodes must serve without the third.
	availabilityTimeout = 6 * time.Second
	// optionalRecoveryWait is how long a case waits for a recovery that the oracle does not
	// require.
	optionalRecoveryWait = 3 * time.Second
)

// A Verdict is the result of one Case.
type Verdict struct {
	*Result
	Outcome string
	Steps   int // the number of changes to the victim's disk up to the end of the repair
}

// Run runs the case. Of the options, only Trace is used.
func (c Case) Run(o Options, newWriter func(*World) Writer) Verdict {
	// Only World.endRunIfDataLossUndetectable ends a run early without a failure.
	v := Verdict{Outcome: outcomeDamageUndetected}
	v.Result = c.runOnDataDirFixture(o, newWriter, func(s *scriptRunner) {
		// Vary the timing of the repair, and the writes that a power cut tears.
		s.Random = rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(c.String()))), 0))
		if c.Circumstance == dataDirRolledBack {
			v.Outcome = c.rollBackDataDir(s)
			return
		}
		c.damageDisks(s)
		copied := s.victim.disk.Stored(c.File)
		if c.isMisplaced() && c.File == "DISK" && c.damagesRunningNode() {
			s.removeStrayManifest(s.victim)
		}
		v.Outcome = c.checkRecovery(s, &v.Steps)
		if c.isMisplaced() && v.Outcome != outcomeDiskReplaced {
			s.checkMisplacedFileKept(c.Damage, copied)
		}
	})
	if v.Failure != nil {
		v.Outcome = "FAILED: " + v.Failure.Name
	}
	return v
}

// runOnDataDirFixture builds the directory, stops the nodes as the case says, and then calls rest.
func (c Case) runOnDataDirFixture(o Options, newWriter func(*World) Writer,
	rest func(*scriptRunner)) *Result {
	return c.dataDirFixture().run(0, o, newWriter, func(s *scriptRunner) {
		s.foreignDirs = func() []*memfs.Disk { return c.foreignDirs(newWriter) }
		c.writeValuesThenStopNodes(s)
		rest(s)
	})
}

// run builds the directory, and then calls rest.
func (f *dataDirFixture) run(seed uint64, o Options, newWriter func(*World) Writer,
	rest func(*scriptRunner)) *Result {
	w := f.newWorld(seed, o)
	return w.runScript(newWriter(w), func(s *scriptRunner) {
		s.fixture = f
		f.build(s)
		rest(s)
	})
}

func (f *dataDirFixture) newWorld(seed uint64, o Options) *World {
	w := newWorld(seed, o)
	w.Plan = faultFreePlan(f.initialNodes)
	w.Plan.Witness = f.hasWitness
	w.Plan.SnapshotBytes = f.snapshotIntervalBytes
	w.Plan.ScrubPause = cmp.Or(f.scrubPause, shortScrubPause)
	if f.batchBytes != 0 {
		w.Plan.Limits.BatchBytes = f.batchBytes
		w.Plan.Limits.WindowBytes = f.batchBytes
	}
	return w
}

// peersOfDamageTarget returns the machines other than the victim. The last one is the one that
// lags.
func (s *scriptRunner) peersOfDamageTarget() []*Machine {
	return slices.DeleteFunc(s.nonRetiredMachines(), func(m *Machine) bool { return m == s.victim })
}

// writeValuesThenStopNodes makes the last writes, and then stops the victim and any other nodes
// that the case stops.
func (c Case) writeValuesThenStopNodes(s *scriptRunner) {
	victim, others := s.victim, s.peersOfDamageTarget()
	s.sleep(operatorPollInterval) // lets the operator see which nodes vote
	if c.hasLaggingPeer() && others[1].process != nil {
		s.crash(others[1].process, foreverDuration)
	}
	s.writeValues(victim.ID, 2, smallValueBytes)
	victim.saveDiskCopy()
	s.writeValues(victim.ID, 2, smallValueBytes)
	if c.dataDirFixture().defragmentAfterWrites {
		s.defragment(victim.ID)
	}

	if c.Circumstance == dataDirRolledBack {
		s.sleep(lostRecordDetectableAge) // lets the peers learn where the log ends
	}

	stopped := []*Machine{victim}
	if c.hasLaggingPeer() || c.Circumstance == peersAlsoDamaged {
		stopped = append(stopped, others...)
	}
	switch c.Stop {
	case victimKeepsRunning, victimLosesPageCache:
		s.sleep(lostRecordDetectableAge + 2*operatorPollInterval)
		stopped = stopped[1:]
	case killedWithUnsentVotes:
		s.crashWithUnsentVotes(victim, lostRecordDetectableAge+2*operatorPollInterval)
	case victimLosesPower:
		p := victim.process
		p.fileSystem.KillAt(2, func() { p.dead = true }) // after the next write, before its sync
		s.startWrite(victim.ID)
		s.runUntil(scriptStepTimeout, func() bool { return p.dead })
	}
	for _, m := range stopped {
		switch {
		case m.process == nil:
		case c.Stop == victimStopsCleanly:
			s.shutDown(m)
		case c.Stop == victimLosesPower:
			s.cutPower(m.process, foreverDuration)
		default:
			s.crash(m.process, foreverDuration)
		}
	}
}

// damageDisks damages the victim, and the other nodes if the case says so.
func (c Case) damageDisks(s *scriptRunner) {
	s.require(c.isMisplaced() || slices.Contains(s.victim.disk.Names(), c.File), "setup",
		"there is no such file")
	all := append([]Damage{c.Damage}, c.logSummaryDamage(s.victim)...)
	s.inflictDamage(s.victim, s.assessDamage(s.victim, all...), all...)
	for _, m := range s.peersOfDamageTarget() {
		if c.Circumstance == peersAlsoDamaged {
			s.damageDiskAtRandom(m, "", damageLosesEntries)
		}
	}
	for _, m := range s.nonRetiredMachines() {
		if m.process == nil || c.Stop == victimLosesPageCache {
			m.disk.DropCache()
		}
	}
}

// checkRecovery starts the nodes, checks that they recover as far as the oracle requires, and
// returns the outcome.
func (c Case) checkRecovery(s *scriptRunner, steps *int) (outcome string) {
	victim := s.victim
	all := s.nonRetiredMachines()
	since := s.now
	// A running node has everything in memory, and can repair any damage unless it crashes.
	fromMemory := c.damagesRunningNode() && c.Crash == ""
	required := fromMemory || s.shouldRecoverWithoutOperator(all)
	victim.onStart = func(p *Process) {
		victim.onStart = nil
		if c.Crash == victimKilled {
			s.crashBeforeDiskMutation(p, c.Step, s.crash, 0)
		} else if c.Crash == victimLosesPower {
			s.crashBeforeDiskMutation(p, c.Step, s.cutPower, 0)
		}
	}
	if p := victim.process; p != nil {
		*steps = -p.fileSystem.Changes()
		victim.onStart(p)
	}

	outcome = outcomeRepaired
	if c.hasLaggingPeer() {
		present := []*Machine{victim, s.peersOfDamageTarget()[0]}
		if c.Circumstance == onlyLaggingPeerUp {
			present[1] = s.peersOfDamageTarget()[1]
		}
		must := fromMemory || s.shouldRecoverWithoutOperator(present)
		s.startMachines(present...)
		if must {
			s.require(s.allNodesPassProbe(availabilityTimeout, present...), "availability",
				"two nodes that have all the data do not serve")
		} else if !s.allNodesPassProbe(optionalRecoveryWait, present...) {
			outcome = outcomeWaitedForPeer
		}
	}
	s.startMachines(all...)
	if fromMemory { // these writes may go to a file that is no longer in the directory
		s.require(s.allNodesPassProbe(scriptStepTimeout, victim), "availability",
			"a running node stops serving")
	}

	limit := optionalRecoveryWait
	if required {
		limit = scriptStepTimeout
	}
	recovered := s.runUntil(limit, func() bool { return s.repairsDone(all, since) })
	if p := s.runningProcess(victim.ID); p != nil {
		*steps += p.fileSystem.Changes()
		p.fileSystem.KillAt(0, nil)
	}
	recovered = recovered && s.allNodesPassProbe(limit, all...)
	s.require(recovered || !required, "recovery", "the damage is not repaired")
	switch {
	case recovered && victim.repairedAt == 0:
		outcome = outcomeNoRepairNeeded
	case !recovered:
		s.checkUnrepairableNode(victim)
		if !victim.unrepairedDamage.mayReplaceDisk || len(all) < 3 {
			return outcomeUnrepairable
		}
		return s.replaceDamagedDisk()
	}
	s.checkIntactAfterPowerCut()
	return outcome
}

// rollBackDataDir starts the victim with an earlier copy of its directory. The node cannot detect
// that, so its peers must refuse it.
func (c Case) rollBackDataDir(s *scriptRunner) (outcome string) {
	m := s.victim
	s.logEvent(m.ID, "gets an earlier copy of its directory")
	m.disk = m.earlierDiskCopies[c.At]
	m.diskRolledBack = true
	s.startMachines(m)
	s.require(!s.allNodesPassProbe(optionalRecoveryWait, m) && m.refusedToRunErr != nil &&
		strings.Contains(m.refusedToRunErr.Error(), statusAdvice),
		"old copy", "the peers do not refuse an earlier copy of a directory")
	return s.replaceDamagedDisk()
}

func (s *scriptRunner) replaceDamagedDisk() (outcome string) {
	s.replaceDisk(s.victim)
	s.require(s.runUntil(scriptStepTimeout, func() bool { return !s.victim.diskWiped }), "recovery",
		"the new disk does not vote")
	s.checkIntactAfterPowerCut()
	return outcomeDiskReplaced
}

// repairsDone reports whether the machines have had time to check their files, and are not
// repairing.
func (s *scriptRunner) repairsDone(machines []*Machine, since time.Duration) bool {
	return !slices.ContainsFunc(machines, func(m *Machine) bool {
		p := s.runningProcess(m.ID)
		return p == nil || p.repairingDisk ||
			(m.diskEverDamaged && m.repairedAt == 0 &&
				s.now < max(since, p.startedAt)+s.Plan.ScrubPause+maxScrubDuration)
	})
}

// checkIntactAfterPowerCut cuts the power everywhere. The nodes must then find no damage, and serve
// all data.
func (s *scriptRunner) checkIntactAfterPowerCut() {
	for _, m := range s.nonRetiredMachines() {
		m.unrepairedDamage = nil
		m.diskEverDamaged = false
	}
	s.cutAllPower(nil, 0)
	s.startMachines(s.nonRetiredMachines()...)
	s.require(s.allNodesPassProbe(scriptStepTimeout, s.victim), "recovery",
		"a node does not serve after a restart")
	s.serviceUnderTest.Finish(s.victim.process)
}
