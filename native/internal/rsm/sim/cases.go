package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The ways in which a node is stopped before its disk is damaged.
const (
	stopClean    = "clean"
	stopKilled   = "killed"   // right after a write was acknowledged
	stopPowerCut = "powercut" // in the middle of a write
	stopStranded = "stranded" // killed a second after it cast votes that no other node received
	stopNever    = "running"  // it keeps running, and its page cache hides the damage
	stopUncached = "uncached" // it keeps running, but its pages are evicted
)

// The circumstances of the damage.
const (
	othersUp      = "up"         // the other nodes keep running
	otherDown     = "down"       // one node missed the last writes, and stays down at first
	otherLagging  = "lagging"    // that node returns, but the one that has the writes goes down
	othersDamaged = "damaged"    // the other nodes are damaged too, at other places
	oneSummary    = "onesummary" // the victim also loses one copy of its summary
	noSummary     = "nosummary"  // it loses both copies
	restoredCopy  = "restored"   // its whole directory is replaced with an earlier copy
)

type scenario struct{ stop, circumstance string }

func combine(stops []string, circumstances ...string) (all []scenario) {
	for _, c := range circumstances {
		for _, stop := range stops {
			all = append(all, scenario{stop, c})
		}
	}
	return all
}

var (
	stopModes = []string{stopClean, stopKilled, stopPowerCut}

	// These are the scenarios for clusters of one, two and three nodes.
	oneNodeScenarios = slices.Concat(combine(stopModes, othersUp, oneSummary),
		[]scenario{{stopClean, noSummary}, {stopNever, othersUp}, {stopUncached, othersUp}})
	twoNodeScenarios = slices.Concat(oneNodeScenarios,
		combine([]string{stopStranded}, othersUp, othersDamaged),
		combine(stopModes, othersDamaged))
	threeNodeScenarios = slices.Concat(twoNodeScenarios,
		combine(stopModes, otherDown, otherLagging),
		combine([]string{stopStranded, stopUncached}, otherDown, otherLagging),
		[]scenario{{stopClean, restoredCopy}})

	// interruptedScenarios lists the scenarios in which the repair is also interrupted at each
	// step.
	interruptedScenarios = []scenario{{stopKilled, othersUp}, {stopUncached, othersUp},
		{stopClean, otherDown}}
)

// A Case is one run of the enumeration of disk damage.
type Case struct {
	Directory, Stop, Circumstance string
	Damage

	// Crash is stopKilled or stopPowerCut if the repair is interrupted, and Step is the number of
	// the change to the disk before which that happens.
	Crash string
	Step  int
}

// String returns the name of the case, such as "single/clean/up/zeroed/log-00000001/4096".
func (c Case) String() string {
	name := strings.Join([]string{c.Directory, c.Stop, c.Circumstance, c.Damage.String()}, "/")
	if c.Crash != "" {
		name += fmt.Sprintf("/%s/%d", c.Crash, c.Step)
	}
	return name
}

// ParseCase is the inverse of Case.String.
func ParseCase(name string) (c Case, err error) {
	f := append(strings.Split(name, "/"), make([]string, 7)...)
	c = Case{Directory: f[0], Stop: f[1], Circumstance: f[2], Crash: f[6],
		Damage: Damage{Kind: f[3], File: f[4]}}
	// The comparison below detects a malformed number.
	c.At, _ = strconv.Atoi(f[5])
	c.Step, _ = strconv.Atoi(f[7])
	if c.String() != name || c.directory() == nil {
		return c, fmt.Errorf("sim: %q is not the name of a case", name)
	}
	return c, nil
}

func (c Case) keepsRunning() bool { return c.Stop == stopNever || c.Stop == stopUncached }

func (c Case) hasLaggard() bool {
	return c.Circumstance == otherDown || c.Circumstance == otherLagging
}

func (c Case) directory() *directory {
	i := slices.IndexFunc(directories, func(d directory) bool { return d.name == c.Directory })
	if i < 0 {
		return nil
	}
	return &directories[i]
}

// Cases returns all cases in which the repair is not interrupted. The second result is the subset
// whose repair should also be interrupted at each step; see Case.Interruptions.
func Cases(newWriter func(*World) Writer) (all, toInterrupt []Case, err error) {
	for _, dir := range directories {
		for _, sc := range dir.scenarios {
			c := Case{Directory: dir.name, Stop: sc.stop, Circumstance: sc.circumstance}
			r := c.simulate(Options{}, newWriter, func(s *script) {
				seen := map[string]bool{"": true}
				for _, c.Damage = range c.damageSites(s) {
					if all = append(all, c); !slices.Contains(interruptedScenarios, sc) {
						continue
					}
					if class := s.classifyDamage(c.Damage); !seen[class] {
						seen[class], toInterrupt = true, append(toInterrupt, c)
					}
				}
			})
			if f := r.Failure; f != nil {
				return nil, nil, fmt.Errorf("%v: %s: %s", c, f.Name, f.Detail)
			}
		}
	}
	return all, toInterrupt, nil
}

// damageSites returns the damage that is enumerated in the scenario of c.
func (c Case) damageSites(s *script) (all []Damage) {
	switch c.Circumstance {
	case othersUp:
		return s.distinctDamageSites(s.victim)
	case restoredCopy:
		for i := range s.victim.diskCopies {
			all = append(all, Damage{outdatedFile, "all", i})
		}
		return all
	}
	// The circumstances matter little for files other than the log and the snapshots.
	return slices.DeleteFunc(s.distinctDamageSites(s.victim), func(d Damage) bool {
		return !isLog(d.File) && !isSnapshot(d.File) && d.Kind != missingFile
	})
}

// classifyDamage names the information that the victim would lose. Damage of the same class leads
// to the same steps of repair. It returns "" if the damage is harmless or might go undetected.
func (s *script) classifyDamage(d Damage) string {
	switch l := s.assessDamage(s.victim, d); {
	case d.File == "DISK" || d.File == summaryFiles[0]:
		return d.File
	case !l.damaged || l.hiddenFrom != 0:
		return ""
	case isSnapshot(d.File):
		return fmt.Sprint("snapshot", len(l.lostEntries) > 0)
	default:
		return fmt.Sprint("log", len(l.lostEntries) > 0, l.records[0].lost,
			l.records[len(l.records)-1].lost)
	}
}

// Interruptions returns the cases that interrupt the repair of c at each of its steps. The number
// of steps comes from the Verdict on c.
func (c Case) Interruptions(steps int) (all []Case) {
	for c.Step = 1; c.Step <= steps; c.Step++ {
		for _, c.Crash = range []string{stopKilled, stopPowerCut} {
			all = append(all, c)
		}
	}
	return all
}

// extraDamage returns the damage that the circumstance adds to the victim's.
func (c Case) extraDamage(victim *Machine) (all []Damage) {
	count := map[string]int{oneSummary: 1, noSummary: 2}[c.Circumstance]
	for _, name := range summaryFiles[:count] {
		if name != c.File && victim.disk.Stored(name) != nil {
			all = append(all, Damage{Kind: missingFile, File: name})
		}
	}
	return all
}
