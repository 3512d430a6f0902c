package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The ways in which a node is stopped before its disk is damaged.
const (
	victimStopsCleanly    = "clean"
	victimKilled          = "killed"   // right after a write was acknowledged
	victimLosesPower      = "powercut" // in the middle of a write
	killedWithUnsentVotes = "stranded" // a second after it cast votes that no peer received
	victimKeepsRunning    = "running"  // it keeps running, and its page cache hides the damage
	victimLosesPageCache  = "uncached" // it keeps running, but its pages are evicted
)

// The circumstances of the damage.
const (
	allPeersUp           = "up"         // the other nodes keep running
	onePeerDown          = "down"       // one node missed the last writes, and stays down at first
	onlyLaggingPeerUp    = "lagging"    // that node returns, but the up-to-date one goes down
	peersAlsoDamaged     = "damaged"    // the other nodes are damaged too, at other places
	oneLogSummaryLost    = "onesummary" // the victim also loses one copy of its summary
	bothLogSummariesLost = "nosummary"  // it loses both copies
	dataDirRolledBack    = "restored"   // its whole directory is replaced with an earlier copy
)

type damageScenario struct{ stopMode, clusterCondition string }

func combineDamageScenarios(stops []string, circumstances ...string) (all []damageScenario) {
	for _, c := range circumstances {
		for _, stop := range stops {
			all = append(all, damageScenario{stop, c})
		}
	}
	return all
}

var (
	nodeStopModes = []string{victimStopsCleanly, victimKilled, victimLosesPower}

	// These are the scenarios for clusters of one, two and three nodes.
	oneNodeDamageScenarios = slices.Concat(
		combineDamageScenarios(nodeStopModes, allPeersUp, oneLogSummaryLost),
		[]damageScenario{
			{victimStopsCleanly, bothLogSummariesLost},
			{victimKeepsRunning, allPeersUp},
			{victimLosesPageCache, allPeersUp},
		})
	twoNodeDamageScenarios = slices.Concat(oneNodeDamageScenarios,
		combineDamageScenarios([]string{killedWithUnsentVotes}, allPeersUp, peersAlsoDamaged),
		combineDamageScenarios(nodeStopModes, peersAlsoDamaged))
	threeNodeDamageScenarios = slices.Concat(twoNodeDamageScenarios,
		combineDamageScenarios(nodeStopModes, onePeerDown, onlyLaggingPeerUp),
		combineDamageScenarios([]string{killedWithUnsentVotes, victimLosesPageCache}, onePeerDown,
			onlyLaggingPeerUp),
		[]damageScenario{{victimStopsCleanly, dataDirRolledBack}})

	// interruptedRepairScenarios lists the scenarios in which the repair is also interrupted at
	// each step.
	interruptedRepairScenarios = []damageScenario{
		{victimKilled, allPeersUp},
		{victimLosesPageCache, allPeersUp},
		{victimStopsCleanly, onePeerDown},
	}
)

// A Case is one run of the enumeration of disk damage.
type Case struct {
	Directory, Stop, Circumstance string
	Damage

	// Crash is victimKilled or victimLosesPower if the repair is interrupted, and Step is the
	// number of the change to the disk before which that happens.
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
	c = Case{
		Directory:    f[0],
		Stop:         f[1],
		Circumstance: f[2],
		Crash:        f[6],
		Damage:       Damage{Kind: f[3], File: f[4]},
	}
	// The comparison below detects a malformed number.
	c.At, _ = strconv.Atoi(f[5])
	c.Step, _ = strconv.Atoi(f[7])
	if c.String() != name || c.dataDirFixture() == nil {
		return c, fmt.Errorf("sim: %q is not the name of a case", name)
	}
	return c, nil
}

func (c Case) damagesRunningNode() bool {
	return c.Stop == victimKeepsRunning || c.Stop == victimLosesPageCache
}

func (c Case) hasLaggingPeer() bool {
	return c.Circumstance == onePeerDown || c.Circumstance == onlyLaggingPeerUp
}

func (c Case) dataDirFixture() *dataDirFixture {
	i := slices.IndexFunc(dataDirFixtures, func(d dataDirFixture) bool {
		return d.name == c.Directory
	})
	if i < 0 {
		return nil
	}
	return &dataDirFixtures[i]
}

// Cases returns all cases in which the repair is not interrupted. The second result is the subset
// whose repair should also be interrupted at each step; see Case.Interruptions.
func Cases(newWriter func(*World) Writer) (all, toInterrupt []Case, err error) {
	for _, dir := range dataDirFixtures {
		for _, sc := range dir.damageScenarios {
			c := Case{Directory: dir.name, Stop: sc.stopMode, Circumstance: sc.clusterCondition}
			r := c.runOnDataDirFixture(Options{}, newWriter, func(s *scriptRunner) {
				seen := map[string]bool{"": true}
				for _, c.Damage = range c.damageToEnumerate(s) {
					all = append(all, c)
					if !slices.Contains(interruptedRepairScenarios, sc) {
						continue
					}
					if class := s.classifyDamage(c.Damage); !seen[class] {
						seen[class] = true
						toInterrupt = append(toInterrupt, c)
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

// damageToEnumerate returns the damage that is enumerated in the scenario of c.
func (c Case) damageToEnumerate(s *scriptRunner) (all []Damage) {
	switch c.Circumstance {
	case allPeersUp:
		return append(s.distinctDiskDamage(s.victim), s.misplacedFiles()...)
	case dataDirRolledBack:
		for i := range s.victim.earlierDiskCopies {
			all = append(all, Damage{outdatedFile, "all", i})
		}
		return all
	}
	// The circumstances matter little for files other than the log and the snapshots.
	all = append(s.distinctDiskDamage(s.victim), s.misplacedFiles()...)
	return slices.DeleteFunc(all, func(d Damage) bool {
		return !isLogFile(d.File) && !isSnapshotFile(d.File) && d.Kind != missingFile
	})
}

// classifyDamage names the information that the victim would lose. Damage of the same class leads
// to the same steps of repair. It returns "" if the damage is harmless or might go undetected.
func (s *scriptRunner) classifyDamage(d Damage) string {
	switch l := s.assessDamage(s.victim, d); {
	case d.File == "DISK" || d.File == logSummaryFiles[0]:
		return d.File
	case d.isMisplaced() && (isLogFile(d.File) || isSnapshotFile(d.File)) && !l.damaged:
		return d.Kind + d.File[:3]
	case !l.damaged || l.firstUndetectableLSN != 0:
		return ""
	case isSnapshotFile(d.File):
		return fmt.Sprint("snapshot", len(l.lostEntries) > 0)
	default:
		return fmt.Sprint("log", len(l.lostEntries) > 0, l.logRecords[0].lost,
			l.logRecords[len(l.logRecords)-1].lost)
	}
}

// Interruptions returns the cases that interrupt the repair of c at each of its steps. The number
// of steps comes from the Verdict on c.
func (c Case) Interruptions(steps int) (all []Case) {
	for c.Step = 1; c.Step <= steps; c.Step++ {
		for _, c.Crash = range []string{victimKilled, victimLosesPower} {
			all = append(all, c)
		}
	}
	return all
}

// logSummaryDamage returns the damage that the circumstance adds to the victim's.
func (c Case) logSummaryDamage(victim *Machine) (all []Damage) {
	count := map[string]int{oneLogSummaryLost: 1, bothLogSummariesLost: 2}[c.Circumstance]
	for _, name := range logSummaryFiles[:count] {
		if name != c.File && victim.disk.Stored(name) != nil {
			all = append(all, Damage{Kind: missingFile, File: name})
		}
	}
	return all
}
