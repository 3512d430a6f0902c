package sim

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// This file fails each file call of a node in turn. Package calltest describes the cases.

// The patterns say which calls fail after the first one.
const (
	failOnce      = "once"
	failBurst     = "burst"     // the next two calls
	failLongBurst = "longburst" // enough calls to cover a retry of each block of a log file
	failFile      = "file"      // all calls for the same file
	failKind      = "kind"      // all reads or all changes, whichever the first call was
	failAll       = "all"
)

// A failed read of the log is repeated for each block. With these patterns, only one fails again.
var failOneBlock = []string{"block0", "block1", "block2", "block3", "block4", "block5", "block6"}

// victimIsLeftAlone is the ending in which nobody restarts the node, unless it asks for that.
const victimIsLeftAlone = "alone"

var errnoNames = map[syscall.Errno]string{
	syscall.EIO:    "EIO",
	syscall.ENOSPC: "ENOSPC",
	syscall.EACCES: "EACCES",
	syscall.EMFILE: "EMFILE",
}

// A CallCase is one run of the enumeration of failed file calls.
type CallCase struct {
	Call    memfs.Call // the first call that fails
	Pattern string
	Ending  string // victimStopsCleanly, victimLosesPower or victimIsLeftAlone
	Errno   syscall.Errno

	scenario callScenario
	number   int // of that call among all of the activity's, from 1
	// repeatsGuard is true if the call checks the file DISK, and an earlier case has made the same
	// check for another caller.
	repeatsGuard bool
}

// Scenario returns the first two parts of the case's name.
func (c CallCase) Scenario() string { return c.scenario.directory + "/" + c.scenario.activity }

// String returns the name of the case, such as "single/start-killed/9/Open/DISK/once/clean/EIO".
func (c CallCase) String() string {
	return fmt.Sprintf("%s/%d/%s/%s/%s/%s/%s", c.Scenario(), c.number, c.Call.Method, c.Call.File,
		c.Pattern, c.Ending, errnoNames[c.Errno])
}

// CallCases returns all cases of the scenarios whose names wanted accepts.
func CallCases(newWriter func(*World) Writer, wanted func(scenario string) bool) (
	all []CallCase, err error) {
	seen := map[callSite]bool{}
	for _, scenario := range callScenarios() {
		if !wanted(CallCase{scenario: scenario}.Scenario()) {
			continue
		}
		calls, err := scenario.distinctCalls(newWriter, seen)
		if err != nil {
			return nil, err
		}
		for _, c := range calls {
			all = append(all, c.variants()...)
		}
	}
	return all, nil
}

// variants returns the cases that begin with the same call as c.
func (c CallCase) variants() (all []CallCase) {
	add := func(errno syscall.Errno, pattern, ending string) {
		variant := c
		variant.Errno = errno
		variant.Pattern = pattern
		variant.Ending = ending
		all = append(all, variant)
	}
	restarts := []string{victimStopsCleanly, victimLosesPower}
	alone := victimIsLeftAlone
	if c.scenario.activity == shutdown { // the node has been told to stop
		alone = victimStopsCleanly
	}

	// Any other error passes through the check unchanged. This one counts as a lack of space, and
	// each caller treats that in its own way.
	if c.repeatsGuard {
		add(syscall.EACCES, failOnce, alone)
		return all
	}

	patterns := c.scenario.patternsFor(c.Call)
	for _, pattern := range patterns {
		for _, ending := range restarts {
			add(syscall.EIO, pattern, ending)
		}
	}

	// All combinations would take about three times as long, so the rest are sampled.
	random := randomFromName(c.String())
	if alone == victimIsLeftAlone {
		add(syscall.EIO, Pick(random, patterns...), alone)
	}
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EACCES, syscall.EMFILE} {
		if !c.Call.CanReturn(errno) {
			continue
		}
		add(errno, Pick(random, patterns...), alone)
		if slices.Contains(patterns, failFile) {
			add(errno, failFile, victimLosesPower)
		}
	}
	return all
}

// A callKind is equal for the cases of which a sample needs only one.
type callKind struct {
	errno  syscall.Errno
	method string // empty unless the error is EIO
	file   string // "log", "snap", or "" for any other
	starts bool
}

func (c CallCase) kind() callKind {
	k := callKind{errno: c.Errno, starts: strings.HasPrefix(c.scenario.activity, "start")}
	if c.Errno == syscall.EIO {
		k.method = c.Call.Method
	}
	for _, prefix := range []string{"log", "snap"} {
		if strings.HasPrefix(c.Call.File, prefix) {
			k.file = prefix
		}
	}
	return k
}

// SampleOfCalls chooses one case for each kind of call and file. It takes the case that is most
// likely to reveal an ignored error: the first such call for the newest file fails, no retry
// succeeds, and a power cut follows.
func SampleOfCalls(all []CallCase) (sample []CallCase) {
	indexByKind := map[callKind]int{}
	for _, c := range all {
		pattern := failFile
		// The summary or a snapshot would make up for the writes that a failed sync has dropped.
		if c.Call.Method == "Sync" && c.Errno == syscall.EIO {
			pattern = failKind
		}
		if c.Pattern != pattern || c.Ending != victimLosesPower {
			continue
		}
		i, known := indexByKind[c.kind()]
		if !known {
			indexByKind[c.kind()] = len(sample)
			sample = append(sample, c)
		} else if c.Call.File > sample[i].Call.File { // the names of logs and snapshots count up
			sample[i] = c
		}
	}
	return sample
}

func randomFromName(name string) *rand.Rand {
	return rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(name))), 0))
}

func (sc callScenario) patternsFor(c memfs.Call) []string {
	// A longer fault that begins with one of these is much like one that begins with the next call.
	if c.Method == "Close" || c.Method == "Free" {
		return []string{failOnce}
	}
	all := []string{failOnce, failBurst, failLongBurst, failFile, failKind, failAll}
	// Only after a crash can one block hold votes that no summary lists.
	if c.Method == "ReadAt" && isLogFile(c.File) && sc.activity == "start-killed" {
		all = append(all, failOneBlock...)
	}
	return all
}

// A callSite is equal for calls that are equivalent.
type callSite struct {
	call             memfs.Call
	stack, situation string
}

// withoutCallersOfGuard returns one site for all checks of the file DISK, which precede most
// changes. It returns any other site unchanged.
func (at callSite) withoutCallersOfGuard() callSite {
	at.stack, _, _ = strings.Cut(at.stack, "guardedFS).check")
	return at
}

// siteOf returns the site of the call that is being made.
func (sc callScenario) siteOf(call memfs.Call, isStore bool) callSite {
	situation := sc.directory + sc.activity
	// The handling of the small files depends only on whether the node has peers.
	// The log is the same for every machine, so only the store's cases repeat it in each scenario.
	repeats := strings.Contains(call.File, "snap") || (isLogFile(call.File) && isStore)
	if !repeats || call.Method == "Close" {
		situation = fmt.Sprint(sc.fixture().initialNodes > 1, sc.activity == firstStart)
	}
	return callSite{call, productStack(), situation}
}

// distinctCalls runs the scenario without a fault, and returns the calls whose sites are new.
func (sc callScenario) distinctCalls(newWriter func(*World) Writer, seen map[callSite]bool) (
	all []CallCase, err error) {
	c := CallCase{scenario: sc, Ending: victimStopsCleanly, Errno: syscall.EIO}
	isStore := false
	inspectWriter := func(w *World) Writer {
		writer := newWriter(w)
		_, isStore = writer.(SelfRestarter)
		return writer
	}

	r := c.run(Options{}, inspectWriter, func(call memfs.Call) bool {
		c.Call = call
		c.number++
		at := sc.siteOf(call, isStore)
		if seen[at] {
			return false
		}

		guard := at.withoutCallersOfGuard()
		c.repeatsGuard = seen[guard]
		seen[at] = true
		seen[guard] = true
		all = append(all, c)
		return false
	})
	if f := r.Failure; f != nil {
		return nil, fmt.Errorf("%s fails without a fault: %s: %s", c.Scenario(), f.Name, f.Detail)
	}

	return all, nil
}

// productStack returns the callers of the current function, without those of the simulator.
func productStack() string {
	var stack strings.Builder
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for f, more := frames.Next(); more; f, more = frames.Next() {
		if strings.Contains(f.Function, "inbox)") {
			break // it does not matter what has woken the event loop
		}
		if !strings.Contains(f.Function, "/internal/sim") {
			fmt.Fprintln(&stack, f.Function, f.Line)
		}
	}
	return stack.String()
}

// Run runs the case. Of the options, only Trace is used.
func (c CallCase) Run(o Options, newWriter func(*World) Writer) *Result {
	var first memfs.Call
	count := 0
	r := c.run(o, newWriter, func(call memfs.Call) bool {
		count++
		if count == c.number {
			first = call
		}
		return count >= c.number && call.CanReturn(c.Errno) && c.fails(call, count-c.number)
	})
	if first != c.Call {
		r.Failure = &Failure{Name: "setup", Detail: "the scenario does not repeat its calls"}
	}
	return r
}

// fails reports whether a call fails that comes the given number of calls after the first failure.
func (c CallCase) fails(call memfs.Call, distance int) bool {
	switch c.Pattern {
	case failOnce:
		return distance == 0
	case failBurst:
		return distance < 3
	case failLongBurst:
		return distance < 20
	case failFile:
		return call.File == c.Call.File
	case failKind:
		return call.IsChange() == c.Call.IsChange()
	case failAll:
		return true
	}
	return distance == 0 || distance == 1+slices.Index(failOneBlock, c.Pattern)
}

func (c CallCase) run(o Options, newWriter func(*World) Writer,
	fails func(memfs.Call) bool) *Result {
	steps := func(s *scriptRunner) {
		c.scenario.prepare(s)
		m := s.victim
		if _, ok := s.serviceUnderTest.(SelfRestarter); ok {
			s.restartAfterWriteErrors(m)
		}

		m.disk.FailCallsWith(c.Errno, func(call memfs.Call) bool {
			failed := fails(call)
			if failed {
				s.logf("node %d: %s %s fails", m.ID, call.Method, call.File)
				m.diskEverDamaged = true // the node cannot tell an error from damage
			}
			return failed
		})

		c.scenario.act(s)
		m.disk.FailCalls(nil)
		s.logEvent(m.ID, "has no more disk errors")
		c.checkRecovery(s)
	}

	fixture := c.scenario.fixture()
	if c.scenario.activity == firstStart {
		w := fixture.newWorld(0, o)
		return w.runScriptOnEmptyDisks(newWriter(w), steps)
	}
	return fixture.run(0, o, newWriter, steps)
}

// restartAfterWriteErrors makes the machine's processes restart as `synod serve` does.
func (s *scriptRunner) restartAfterWriteErrors(m *Machine) {
	m.onStart = func(p *Process) {
		s.schedule(p, 0, func() { s.restartWhenSafe(p) }) // it does not run after a failed start
	}
	if m.process != nil {
		s.restartWhenSafe(m.process)
	}
}

// awaitReturnWithoutHelp requires the victim to serve again, with intact files and no trouble. It
// may also exit, and is then started again. If it asks for a restart, this function stops it.
func (s *scriptRunner) awaitReturnWithoutHelp() {
	m := s.victim
	s.startMachines(s.nonRetiredMachines()...)
	// The longest wait is that for another attempt at a snapshot, which takes up to a minute.
	for deadline := s.now + recoveryTimeout; s.now < deadline; s.sleep(operatorPollInterval) {
		// A log that has failed may show that only at the next write.
		serves := s.allNodesPassProbe(activityTime, m)
		p := s.runningProcess(m.ID)
		if serves && p != nil && !p.mayOverlookDamage() && s.adviceOf(m) == "" {
			return
		}
		if s.asksForRestart(m) {
			s.stopIfRunning(m)
			return
		}
	}
	s.require(false, "return", "the node neither returns nor says that it needs a person")
}

// mayOverlookDamage reports whether a file was damaged while the process ran, and no repair has
// followed yet.
func (p *Process) mayOverlookDamage() bool {
	m := p.machine
	return m.unrepairedDamage != nil &&
		max(m.repairedAt, p.startedAt) <= m.unrepairedDamage.damagedAt
}

// asksForRestart reports whether a running node says that a person must restart it.
func (s *scriptRunner) asksForRestart(m *Machine) bool {
	advice := s.adviceOf(m)
	if _, ok := s.serviceUnderTest.(SelfRestarter); !ok {
		return strings.Contains(advice, "safe to restart the node")
	}
	return m.unrepairedDamage != nil && strings.Contains(advice, "not restart by itself")
}

// checkRecovery ends the case in the way that its name says, and requires that to be enough.
// Each start also checks that the node has forgotten no promise and no vote.
func (c CallCase) checkRecovery(s *scriptRunner) {
	// Vary the writes that a power cut tears.
	s.Random = randomFromName(c.String())
	switch c.Ending {
	case victimLosesPower:
		s.cutAllPower(nil, foreverDuration)
	case victimStopsCleanly:
		s.sleep(activityTime) // the node can now act on what it has concluded from the errors
		s.stopIfRunning(s.victim)
	case victimIsLeftAlone:
		s.awaitReturnWithoutHelp()
	}

	// A bootstrap needs all nodes, and real damage may need the peer that is up to date.
	if c.scenario.activity != firstStart && s.victim.unrepairedDamage == nil {
		s.startMachines(s.weakestMajority()...)
		s.require(s.allNodesPassProbe(scriptStepTimeout, s.victim), "availability",
			"the node does not serve, although no stored byte was damaged")
	}
	all := s.nonRetiredMachines()
	s.startMachines(all...)
	s.require(s.allNodesPassProbe(scriptStepTimeout, all...), "recovery",
		"the nodes do not serve after a restart")
	s.require(s.runUntil(scriptStepTimeout, func() bool { return s.repairsDone(all, 0) }),
		"recovery", "the repair does not end")
	s.checkIntactAfterPowerCut()
}
