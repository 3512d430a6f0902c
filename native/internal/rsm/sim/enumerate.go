package sim

import (
	"cmp"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"time"
)

// The outcomes of a case that passes.
const (
	outcomeHarmless = "served without a repair"
	outcomeRepaired = "repaired"
	outcomeWaited   = "repaired after a node returned"
	outcomeReplaced = "refused, and the disk was replaced"
	outcomeRefused  = "refused, because no repair is possible"
	outcomeHidden   = "undetected, within the stated bound"
)

const (
	// These are pauses between two passes of the scrubber. A running node must have checked all of
	// its files within one pause and scrubTime.
	fastScrub, slowScrub = 300 * time.Millisecond, 10 * time.Second
	scrubTime            = 900 * time.Millisecond
	// serveLimit is the time within which two nodes must serve without the third.
	serveLimit = 6 * time.Second
	// optionalWait is how long a case waits for a recovery that the oracle does not require.
	optionalWait = 3 * time.Second
)

// A Verdict is the result of one Case.
type Verdict struct {
	*Result
	Outcome string
	Steps   int // the number of changes to the victim's disk up to the end of the repair
}

// Run runs the case. Of the options, only Trace is used.
func (c Case) Run(o Options, newWriter func(*World) Writer) Verdict {
	v := Verdict{Outcome: outcomeHidden} // only World.excuseLoss ends a run early without a failure
	v.Result = c.simulate(o, newWriter, func(s *script) {
		// Vary the timing of the repair, and the writes that a power cut tears.
		s.Random = rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(c.String()))), 0))
		if c.Circumstance == restoredCopy {
			v.Outcome = c.restore(s)
			return
		}
		c.damage(s)
		v.Outcome = c.recover(s, &v.Steps)
	})
	if v.Failure != nil {
		v.Outcome = "FAILED: " + v.Failure.Name
	}
	return v
}

// simulate builds the directory, stops the nodes as the case says, and then calls rest.
func (c Case) simulate(o Options, newWriter func(*World) Writer, rest func(*script)) *Result {
	dir, w := c.directory(), newWorld(0, o)
	w.Plan = scriptPlan(dir.nodes)
	w.Plan.Witness, w.Plan.SnapshotBytes = dir.witness, dir.snapshotBytes
	w.Plan.ScrubPause = cmp.Or(dir.scrubPause, fastScrub)
	return w.runScript(newWriter(w), func(s *script) {
		dir.build(s)
		c.stop(s)
		rest(s)
	})
}

// others returns the machines other than the victim. The last one is the one that lags.
func (s *script) others() []*Machine {
	return slices.DeleteFunc(s.activeMachines(), func(m *Machine) bool { return m == s.victim })
}

// stop makes the last writes, and then stops the victim and any other nodes that the case stops.
func (c Case) stop(s *script) {
	victim, others := s.victim, s.others()
	s.sleep(supervisePeriod) // lets the operator see which nodes vote
	if c.hasLaggard() && others[1].process != nil {
		s.crash(others[1].process, never)
	}
	s.write(victim.ID, 2, smallValue)
	victim.saveDiskCopy()
	s.write(victim.ID, 2, smallValue)
	if c.directory().idle {
		s.defragment(victim.ID)
	}

	if c.Circumstance == restoredCopy {
		s.sleep(detectionDelay) // lets the peers learn where the log ends
	}

	stopped := []*Machine{victim}
	if c.hasLaggard() || c.Circumstance == othersDamaged {
		stopped = append(stopped, others...)
	}
	switch c.Stop {
	case stopNever, stopUncached:
		s.sleep(detectionDelay + 2*supervisePeriod)
		stopped = stopped[1:]
	case stopStranded:
		s.strandVotes(victim, detectionDelay+2*supervisePeriod)
	case stopPowerCut:
		p := victim.process
		p.files.KillAt(2, func() { p.dead = true }) // after the next write, before its sync
		s.propose(victim.ID)
		s.await(stepLimit, func() bool { return p.dead })
	}
	for _, m := range stopped {
		switch {
		case m.process == nil:
		case c.Stop == stopClean:
			s.shutDown(m)
		case c.Stop == stopPowerCut:
			s.cutPower(m.process, never)
		default:
			s.crash(m.process, never)
		}
	}
}

// damage damages the victim, and the other nodes if the case says so.
func (c Case) damage(s *script) {
	s.require(slices.Contains(s.victim.disk.Names(), c.File), "setup", "there is no such file")
	all := append([]Damage{c.Damage}, c.extraDamage(s.victim)...)
	s.inflictDamage(s.victim, s.assessDamage(s.victim, all...), all...)
	for _, m := range s.others() {
		if c.Circumstance == othersDamaged {
			s.damageAnywhere(m, "", losesEntries)
		}
	}
	for _, m := range s.activeMachines() {
		if m.process == nil || c.Stop == stopUncached {
			m.disk.DropCache()
		}
	}
}

// recover starts the nodes, checks that they recover as far as the oracle requires, and returns the
// outcome.
func (c Case) recover(s *script, steps *int) (outcome string) {
	victim, all, since := s.victim, s.activeMachines(), s.now
	// A running node has everything in memory, and can repair any damage unless it crashes.
	fromMemory := c.keepsRunning() && c.Crash == ""
	required := fromMemory || s.mustRecover(all)
	victim.onStart = func(p *Process) {
		if victim.onStart = nil; c.Crash == stopKilled {
			s.crashAt(p, c.Step, s.crash, 0)
		} else if c.Crash == stopPowerCut {
			s.crashAt(p, c.Step, s.cutPower, 0)
		}
	}
	if p := victim.process; p != nil {
		*steps = -p.files.Changes()
		victim.onStart(p)
	}

	outcome = outcomeRepaired
	if c.hasLaggard() {
		present := []*Machine{victim, s.others()[0]}
		if c.Circumstance == otherLagging {
			present[1] = s.others()[1]
		}
		must := fromMemory || s.mustRecover(present)
		if s.boot(present...); must {
			s.require(s.allServe(serveLimit, present...), "availability",
				"two nodes that have all the data do not serve")
		} else if !s.allServe(optionalWait, present...) {
			outcome = outcomeWaited
		}
	}
	s.boot(all...)
	if fromMemory { // these writes may go to a file that is no longer in the directory
		s.require(s.allServe(stepLimit, victim), "availability", "a running node stops serving")
	}

	limit := optionalWait
	if required {
		limit = stepLimit
	}
	recovered := s.await(limit, func() bool { return s.repairsDone(all, since) })
	if p := s.runningProcess(victim.ID); p != nil {
		*steps += p.files.Changes()
		p.files.KillAt(0, nil)
	}
	recovered = recovered && s.allServe(limit, all...)
	s.require(recovered || !required, "recovery", "the damage is not repaired")
	switch {
	case recovered && victim.repairedAt == 0:
		outcome = outcomeHarmless
	case !recovered:
		if s.checkRefusal(victim); !victim.loss.replaceable || len(all) < 3 {
			return outcomeRefused
		}
		return s.replaceVictim()
	}
	s.checkRestart()
	return outcome
}

// restore starts the victim with an earlier copy of its directory. The node cannot detect that, so
// its peers must refuse it.
func (c Case) restore(s *script) (outcome string) {
	m := s.victim
	s.logEvent(m.ID, "gets an earlier copy of its directory")
	m.disk, m.restored = m.diskCopies[c.At], true
	s.boot(m)
	s.require(!s.allServe(optionalWait, m) && m.refusal != nil &&
		remedyPattern.MatchString(m.refusal.Error()),
		"old copy", "the peers do not refuse an earlier copy of a directory")
	return s.replaceVictim()
}

func (s *script) replaceVictim() (outcome string) {
	s.replaceDisk(s.victim)
	s.require(s.await(stepLimit, func() bool { return !s.victim.wiped }), "recovery",
		"the new disk does not vote")
	s.checkRestart()
	return outcomeReplaced
}

// repairsDone reports whether the machines have had time to check their files, and are not
// repairing.
func (s *script) repairsDone(machines []*Machine, since time.Duration) bool {
	return !slices.ContainsFunc(machines, func(m *Machine) bool {
		p := s.runningProcess(m.ID)
		return p == nil || p.repairing ||
			m.damaged && m.repairedAt == 0 &&
				s.now < max(since, p.startedAt)+s.Plan.ScrubPause+scrubTime
	})
}

// checkRestart cuts the power everywhere. The nodes must then find no damage, and serve all data.
func (s *script) checkRestart() {
	for _, m := range s.activeMachines() {
		m.loss, m.damaged = nil, false
	}
	s.cutAllPower(nil, 0)
	s.boot(s.activeMachines()...)
	s.require(s.allServe(stepLimit, s.victim), "recovery", "a node does not serve after a restart")
	s.service.Finish(s.victim.process)
}
