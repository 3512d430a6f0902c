package fuzz

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Shrunk is a failure after shrinking.
type Shrunk struct {
	Plan    *Plan
	Failure *Failure
	Tries   int    // number of runs that shrinking took
	Text    string // a scenario that reproduces the failure and, if possible, expects it
}

// Budget limits the number of runs and the time for shrinking. A zero field means no limit. If only
// Runs is set, the result is the same on every machine.
type Budget struct {
	Runs int
	For  time.Duration
}

// Shrink minimizes a failing plan within a budget. It tries variants with fewer steps, nodes and
// clients, simpler header lines and an earlier end, and keeps those that fail in the same way.
// Finally it replaces random message loss and duplication with explicit steps, and shrinks again.
//
// A variant may also be tried with other simulator seeds. Removing a step changes all later random
// choices, and a real bug rarely depends on the exact choices.
func Shrink(p *Plan, f *Failure, b Budget) *Shrunk {
	s := &shrinker{
		runner:          NewRunner(),
		smallestPlan:    p.clone(),
		seed:            p.Seed,
		failure:         f,
		originalFailure: f,
		maxTries:        b.Runs,
	}
	if b.For > 0 {
		s.deadline = time.Now().Add(b.For)
	}
	if p.ByHand {
		return s.shrinkAdversaryPlan()
	}
	s.endRunAtFailure()
	for s.shrinkOnce(s.runAllPasses) {
	}
	if s.scriptRandomMessageFaults() {
		for s.shrinkOnce(s.runAllPasses) {
		}
	}
	s.dropTryPrefixes()
	return s.result()
}

type shrinker struct {
	runner          *Runner
	smallestPlan    *Plan
	seed            uint64   // seed of the original plan
	failure         *Failure // failure of smallestPlan
	originalFailure *Failure // failure of the original plan
	tries           int
	maxTries        int       // limit on tries; 0 means no limit
	deadline        time.Time // zero means no deadline
}

// tryPlan runs a plan and keeps it if it fails in the same way.
func (s *shrinker) tryPlan(p *Plan) bool {
	if s.budgetSpent() || !p.isRecoveryPossible() {
		return false
	}
	s.tries++
	o := s.runner.Run(p, false)
	if !o.Failure.Alike(s.originalFailure) {
		return false
	}
	// A scenario that expects its failure is worth more than a shorter one that cannot.
	if s.failure.Claim != "" && o.Failure.Claim == "" && o.Failure.Name == s.failure.Name {
		return false
	}
	s.smallestPlan = p
	s.failure = o.Failure
	return true
}

// permanentFaultRegexp matches the steps that may leave a server permanently down or without its
// vote.
var permanentFaultRegexp = regexp.MustCompile(
	`^(wipe|crash|disk) (S[0-9]+)($| before| after| while| corrupts)`)

// isRecoveryPossible reports whether it is fair to expect recovery from p, which requires that
// permanent faults affect only a minority. It also returns true if p does not have to recover.
func (p *Plan) isRecoveryPossible() bool {
	var hit []string
	for i := range p.Steps {
		m := permanentFaultRegexp.FindStringSubmatch(p.Steps[i].Text)
		if m != nil && (m[1] == "wipe") == (m[3] == "") && !slices.Contains(hit, m[2]) {
			hit = append(hit, m[2])
		}
	}
	return !p.Recovers || len(hit) <= p.faultTolerance()
}

// budgetSpent reports whether the limit on runs or the deadline has been reached.
func (s *shrinker) budgetSpent() bool {
	return (s.maxTries > 0 && s.tries >= s.maxTries) ||
		(!s.deadline.IsZero() && !time.Now().Before(s.deadline))
}

// tryChange applies change to a copy of the best plan, and keeps the copy if it fails in the same
// way.
func (s *shrinker) tryChange(change func(p *Plan)) bool { return s.tryChangeWithSeeds(0, change) }

// tryChangeWithSeeds is like tryChange, but if the changed plan does not fail in the same way, it
// retries the plan with other simulator seeds. seeds is how many to try.
func (s *shrinker) tryChangeWithSeeds(seeds int, change func(p *Plan)) bool {
	p := s.smallestPlan.clone()
	change(p)
	if s.tryPlan(p) {
		return true
	}
	if p.ByHand {
		return false // the adversary's plans do not depend on the seed
	}
	for i := range seeds {
		p.Seed = uint64(i + 1)
		if s.tryPlan(p) {
			return true
		}
	}
	return false
}

// shrinkOnce calls round, which makes one pass of shrinking, and reports whether the plan became
// smaller.
func (s *shrinker) shrinkOnce(round func()) bool {
	before := s.smallestPlan.shrinkCost()
	round()
	return s.smallestPlan.shrinkCost() < before
}

// shrinkCost returns the measure that shrinking minimizes.
func (p *Plan) shrinkCost() int {
	size := 100*p.serverCount() + 50*len(p.Clients) + int(p.Until) + len(p.Protocol)
	for _, o := range p.World {
		size += len(o.Line)
	}
	for i := range p.Steps {
		size += 20 + 2*len(p.Steps[i].Text) + int(p.Steps[i].At)/100
	}
	return size
}

func (s *shrinker) runAllPasses() {
	s.dropStepKinds()
	s.dropSteps()
	s.dropNodes()
	s.simplifyHeader()
	s.dropCommands()
	s.shortenTimes()
}

// endRunAtFailure tries to end the run right after the failure. If the failure is that the cluster
// does not recover, the run gets a fixed end time instead, because its messages may never stop.
func (s *shrinker) endRunAtFailure() {
	if !s.isEndOfRunCheckFailure() {
		at := s.failure.At + 1
		s.tryChange(func(p *Plan) {
			p.Recovers = false
			p.Until = at
			p.Steps = slices.DeleteFunc(p.Steps, func(x Step) bool { return x.At > at })
		})
		return
	}
	s.tryChange(func(p *Plan) {
		p.Rest = 0
		p.Until = p.earliestEndTime()
	})
}

// isEndOfRunCheckFailure reports whether the failure shows only at the end of a run, after the
// cluster should have recovered.
func (s *shrinker) isEndOfRunCheckFailure() bool {
	switch s.originalFailure.Name {
	case Unanswered, Diverged, Restless, "all-execute":
		return true
	}
	return false
}

// dropStepKinds leaves out all steps of one kind, each kind in turn.
func (s *shrinker) dropStepKinds() {
	var kinds []string
	for i := range s.smallestPlan.Steps {
		if kind := s.smallestPlan.Steps[i].kind(); !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	for _, kind := range kinds {
		s.tryChangeWithSeeds(3, func(p *Plan) {
			p.dropSteps(func(i int) bool { return p.Steps[i].kind() == kind })
		})
	}
}

// kind returns the verb of a step, without node names. For steps on disks and clocks, it includes
// the action, as in "disk sync".
func (s *Step) kind() string {
	var words []string
	for _, word := range strings.Fields(s.Text) {
		if !nodeNameRegexp.MatchString(word) {
			words = append(words, word)
		}
	}
	switch {
	case strings.HasSuffix(s.Text, " rate 100%"):
		return "clock steady"
	case len(words) > 1 && (words[0] == "disk" || words[0] == "clock"):
		return words[0] + " " + words[1]
	}
	return words[0]
}

// dropSteps tries to remove ranges of steps: halves, then quarters, and so on down to single
// steps.
func (s *shrinker) dropSteps() {
	for part := max(1, len(s.smallestPlan.Steps)/2); ; part /= 2 {
		for from := 0; from < len(s.smallestPlan.Steps); {
			to := min(from+part, len(s.smallestPlan.Steps))
			before := len(s.smallestPlan.Steps)
			ok := s.tryChangeWithSeeds(4, func(p *Plan) {
				p.dropSteps(func(i int) bool { return i >= from && i < to })
			})
			if !ok || len(s.smallestPlan.Steps) == before {
				from = to
			}
		}
		if part <= 1 {
			return
		}
	}
}

// dropSteps removes the steps for which dropped returns true. If the cluster must recover at the
// end of the plan, it keeps every step that ends one of the remaining faults.
func (p *Plan) dropSteps(dropped func(i int) bool) {
	var kept, ends []Step
	for i, x := range p.Steps {
		if !dropped(i) {
			kept = append(kept, x)
		} else if p.Recovers && x.Text == stopNetworkFaultsDirective && p.hasRandomFaults() {
			kept = append(kept, x)
		} else if p.Recovers && x.endsFault() {
			ends = append(ends, x)
		}
	}
	for _, x := range slices.Backward(ends) {
		if x.isNeededToEndFaultIn(kept) {
			kept = append(kept, x)
		}
	}
	p.Steps = kept
	p.sortStepsByTime()
}

// hasRandomFaults reports whether the network randomly loses or duplicates messages.
func (p *Plan) hasRandomFaults() bool {
	return slices.ContainsFunc(p.World, func(o Option) bool {
		return strings.Contains(o.Line, " loss ") || strings.Contains(o.Line, " duplicate ")
	})
}

// faultKindsEndedByStepKind maps each kind of step that ends faults to the kinds of faults that it
// ends.
var faultKindsEndedByStepKind = map[string][]string{
	"heal":         {"cut", "partition", "topology"},
	"mend":         {"cut"},
	"resume":       {"pause"},
	"restart":      {"crash", "wipe"},
	"disk behaves": {"disk sync"},
	"clock steady": {"clock rate"},
}

// endsFault reports whether a step ends faults.
func (s *Step) endsFault() bool { return faultKindsEndedByStepKind[s.kind()] != nil }

// isNeededToEndFaultIn reports whether s must stay in the plan, because it ends a fault that one of
// the given steps causes. A step that restores links is not needed if a later `heal` restores them
// anyway.
func (s *Step) isNeededToEndFaultIn(steps []Step) bool {
	link := s.kind() == "heal" || s.kind() == "mend"
	if link && slices.ContainsFunc(steps, func(y Step) bool {
		return y.kind() == "heal" && y.At >= s.At
	}) {
		return false
	}
	for i := range steps {
		if !slices.Contains(faultKindsEndedByStepKind[s.kind()], steps[i].kind()) {
			continue
		}
		if link || mentionsNode(steps[i].Text, "leader") ||
			mentionsNode(steps[i].Text, nodeNameRegexp.FindString(s.Text)) {
			return true
		}
	}
	return false
}

// dropNodes leaves out clients and servers, with every step that names them.
func (s *shrinker) dropNodes() {
	for i := len(s.smallestPlan.Clients) - 1; i >= 0 && len(s.smallestPlan.Clients) > 1; i-- {
		s.tryChangeWithSeeds(2, func(p *Plan) {
			p.dropNode(clientName(p.Clients[i]))
			p.Clients = slices.Delete(p.Clients, i, i+1)
		})
	}
	for n := s.smallestPlan.serverCount(); n >= 1; n-- {
		if n <= s.smallestPlan.Servers && s.smallestPlan.Servers == 1 {
			break
		}
		s.tryChangeWithSeeds(3, func(p *Plan) { p.dropServer(n) })
	}
}

// nodeNameRegexp matches the name of a server or client.
var nodeNameRegexp = regexp.MustCompile(`\b[SC][0-9]+\b`)

// dropServer removes server n, and renumbers the servers after it.
func (p *Plan) dropServer(n int) {
	p.dropNode(serverName(n))
	if n <= p.Servers {
		p.Servers--
	} else {
		p.Spares--
	}
	rename := func(line string) string {
		return nodeNameRegexp.ReplaceAllStringFunc(line, func(name string) string {
			if i, _ := strconv.Atoi(name[1:]); name[0] == 'S' && i > n {
				return serverName(i - 1)
			}
			return name
		})
	}
	for i := range p.Steps {
		p.Steps[i].Text = rename(p.Steps[i].Text)
	}
	for i := range p.World {
		p.World[i].Line = rename(p.World[i].Line)
	}
}

// dropNode removes a node from every list, and removes the steps and header lines that need it.
func (p *Plan) dropNode(name string) {
	p.Steps = slices.DeleteFunc(p.Steps, func(x Step) bool { return !x.survivesNodeRemoval(name) })
	for i := range p.Steps {
		p.Steps[i].Text = removeNodeFromLine(p.Steps[i].Text, name)
	}
	p.World = slices.DeleteFunc(p.World, func(o Option) bool { return mentionsNode(o.Line, name) })
}

func mentionsNode(line, name string) bool { return slices.Contains(strings.Fields(line), name) }

// survivesNodeRemoval reports whether the step still makes sense after the named node is removed
// from it.
func (s *Step) survivesNodeRemoval(name string) bool {
	if !mentionsNode(s.Text, name) {
		return true
	}
	rest := removeNodeFromLine(s.Text, name)
	switch verb, _, _ := strings.Cut(s.Text, " "); verb {
	case "partition":
		return strings.Contains(rest, "|")
	case "members":
		return strings.Contains(rest, " ")
	case "topology":
		return len(strings.Fields(rest)) > 3
	case "clock":
		return nodeNameRegexp.MatchString(rest)
	case "cut", "mend", "deliver":
		from, to, _ := strings.Cut(rest, "->")
		return nodeNameRegexp.MatchString(from) && nodeNameRegexp.MatchString(to)
	}
	return false
}

// removeNodeFromLine removes a node's name from a line, along with any side of a partition that
// becomes empty.
func removeNodeFromLine(line, name string) string {
	words := slices.DeleteFunc(strings.Fields(line), func(w string) bool { return w == name })
	line = strings.Join(words, " ")
	if verb, rest, _ := strings.Cut(line, " "); verb == "partition" {
		sides := slices.DeleteFunc(strings.Split(rest, "|"),
			func(side string) bool { return strings.TrimSpace(side) == "" })
		for i := range sides {
			sides[i] = strings.TrimSpace(sides[i])
		}
		line = verb + " " + strings.Join(sides, " | ")
	}
	return line
}

// simplifyHeader tries to remove each protocol option, to remove or simplify each header line, and
// to remove each kind of random network fault.
func (s *shrinker) simplifyHeader() {
	for _, option := range strings.Fields(s.smallestPlan.Protocol)[1:] {
		s.tryChangeWithSeeds(1, func(p *Plan) {
			p.Protocol = strings.Replace(p.Protocol, " "+option, "", 1)
		})
	}
	for i := range s.smallestPlan.World {
		for _, simpler := range s.smallestPlan.World[i].Simpler {
			if s.smallestPlan.World[i].Line == simpler ||
				s.tryChangeWithSeeds(1, func(p *Plan) { p.World[i].Line = simpler }) {
				break
			}
		}
		for _, share := range randomFaultClauseRegexp.FindAllString(
			s.smallestPlan.World[i].Line, -1) {
			s.tryChangeWithSeeds(2, func(p *Plan) {
				p.World[i].Line = strings.Replace(p.World[i].Line, share, "", 1)
			})
		}
	}
}

var randomFaultClauseRegexp = regexp.MustCompile(` (loss|duplicate) [0-9]+%| reorder`)

// dropCommands tries to remove commands from the steps that send several.
func (s *shrinker) dropCommands() {
	for i := range s.smallestPlan.Steps {
		for part := 32; part > 0; part /= 2 {
			for from := 2; ; {
				words := strings.Fields(s.smallestPlan.Steps[i].Text)
				to := from + part
				if len(words) < 2 || words[1] != "sends" || to > len(words) || len(words)-part < 3 {
					break
				}
				fewer := strings.Join(slices.Delete(words, from, to), " ")
				if !s.tryChange(func(p *Plan) { p.Steps[i].Text = fewer }) {
					from++
				}
			}
		}
	}
}

// shortenTimes tries to end the run earlier, and to shorten the gaps between steps.
func (s *shrinker) shortenTimes() {
	for _, by := range []Millis{2, 4, 10} {
		s.tryChange(func(p *Plan) {
			p.Until = max(p.earliestEndTime(), p.Until-p.Until/by)
		})
	}
	for i := 0; i < len(s.smallestPlan.Steps); i++ {
		before := Millis(0)
		if i > 0 {
			before = s.smallestPlan.Steps[i-1].At
		}
		gap := s.smallestPlan.Steps[i].At - before
		for _, less := range []Millis{gap, gap / 2} {
			if less > 0 && s.tryChange(func(p *Plan) { p.shiftStepsEarlier(i, less) }) {
				break
			}
		}
	}
}

// earliestEndTime returns the earliest time at which the run may end.
func (p *Plan) earliestEndTime() Millis {
	last := Millis(0)
	if n := len(p.Steps); n > 0 {
		last = p.Steps[n-1].At
	}
	if p.Recovers {
		return last + p.Patience
	}
	return last + 1
}

// shiftStepsEarlier moves step i and all later steps earlier by the given time.
func (p *Plan) shiftStepsEarlier(i int, by Millis) {
	for ; i < len(p.Steps); i++ {
		p.Steps[i].At -= by
	}
	p.Until = max(1, p.Until-by)
}
