package sim

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight/account"
)

// This file reads the clauses of an account that say more than a band of the timeline does, such as
// how a process ended, and compares them with the ground truth. It shares no code with package
// account. For a new kind of fact, check a band (accountbands.go) rather than add a pattern here.

// A claim is a line of an account, or one of its clauses. In its text, N stands for a list of nodes,
// D for a duration and T for a time of day.
type claim struct {
	accountView // a copy, so that a rule can allow more slack

	line      account.Line
	at        time.Duration
	text      string
	nodes     [][]paxos.NodeID
	durations []time.Duration
	times     []time.Duration // how long after at each T is
	subject   []paxos.NodeID  // the first N of the whole line
}

var (
	quotationPattern = regexp.MustCompile(`“(.*?)…?”`)
	leaderPattern    = regexp.MustCompile(`(\d+)(?:, the leader(,?)| \(the leader\))`)
	nodesPattern     = regexp.MustCompile(`\bnodes \d+(?:, \d+)* and \d+|\bnode \d+`)
	durationPattern  = regexp.MustCompile(`less than 0\.1 s|\d+\.\d s|\d+ min \d+ s|\d+ h \d+ min`)
	clockPattern     = regexp.MustCompile(`(?:[a-z]{3} \d+ )?(\d\d:\d\d:\d\d\.\d)`)
	timeOfDayPattern = regexp.MustCompile(`\d\d:\d\d:\d\d`)
	numberPattern    = regexp.MustCompile(`\d+`)
)

func (v *accountView) newClaim(line account.Line) claim {
	c := claim{accountView: *v, line: line, at: v.timeOf(line.At)}
	text := strings.ToLower(quotationPattern.ReplaceAllString(line.Text, "q"))
	text = leaderPattern.ReplaceAllString(text, "$1")

	text = clockPattern.ReplaceAllStringFunc(text, func(match string) string {
		const layout = "15:04:05.0"
		then, _ := time.Parse(layout, clockPattern.FindStringSubmatch(match)[1])
		now, _ := time.Parse(layout, time.UnixMicro(int64(line.At)).UTC().Format(layout))
		c.times = append(c.times, (then.Sub(now)+24*time.Hour)%(24*time.Hour))
		return "T"
	})
	text = durationPattern.ReplaceAllStringFunc(text, func(match string) string {
		match = strings.NewReplacer("less than", "", "min", "m", " ", "").Replace(match)
		d, _ := time.ParseDuration(match)
		c.durations = append(c.durations, d)
		return "D"
	})
	c.text = nodesPattern.ReplaceAllStringFunc(text, func(match string) string {
		var ids []paxos.NodeID
		for _, number := range numberPattern.FindAllString(match, -1) {
			id, _ := strconv.Atoi(number)
			ids = append(ids, paxos.NodeID(id))
		}
		c.nodes = append(c.nodes, ids)
		return "N"
	})

	if len(c.nodes) > 0 {
		c.subject = c.nodes[0]
	}
	return c
}

// clause returns the part of a claim between two offsets of its text.
func (c claim) clause(from, to int) claim {
	before := c.text[:from]
	c.nodes = c.nodes[strings.Count(before, "N"):]
	c.durations = c.durations[strings.Count(before, "D"):]
	c.times = c.times[strings.Count(before, "T"):]
	c.text = c.text[from:to]
	return c
}

// A claimRule says when the clauses that match a pattern are true.
type claimRule struct {
	pattern *regexp.Regexp
	holds   func(claim) bool
}

func rule(pattern string, holds func(claim) bool) claimRule {
	return claimRule{regexp.MustCompile(pattern), holds}
}

// forEach makes a rule about one process apply to each node that a clause names first.
func forEach(holds func(claim, *processLife) bool) func(claim) bool {
	return func(c claim) bool {
		return all(c.nodes[0], func(id paxos.NodeID) bool {
			return c.anyLife(id, func(l *processLife) bool { return holds(c, l) })
		})
	}
}

// claimRules is applied in order, and each rule removes the clauses that it has matched.
var claimRules = []claimRule{
	rule(`^the trace covers [^.]*\.( at its beginning,)?`, claim.coversPeriod),
	rule(`the recordings also hold an earlier fault or change, at T\.`, claim.hasEarlierLine),
	rule(`the recordings? of N begins? with (its|their) new disks?, so until then [^.]*\.`,
		forEach(claim.ranOnOldDisk)),
	rule(`^the recordings? of N (is|are) missing.*`, claim.lacksRecording),
	rule(`the nodes' clocks disagree\. all times are by the clock of N, while`, claim.namesFirstClock),
	rule(`that of N is D (ahead|behind)`, claim.isClockOff),
	rule(`no recorded message connects N with N, so their clocks could not be compared`,
		claim.sharesNoMessage),

	rule(`N starts? without any data(, as on (a new disk|new disks)|, as in a new cluster)?`,
		forEach(claim.startsEmpty)),
	rule(`N starts? (again|with (its|their) existing data)`, forEach(claim.startsWithData)),
	rule(`N (shuts? down|stops? with the error q)`, forEach(claim.stops)),
	rule(`N falls? silent without recording a shutdown, as if killed`, forEach(claim.isKilled)),
	rule(`the recordings? of N ends? without a shutdown`+
		`(, as in a crash or a power cut|\. that means a crash or a power cut, unless the files are copies)`+
		`(\. it happened (at this time or later|between this time and (T|the next start)))?`,
		forEach(claim.endsUnseen)),
	rule(`N (is|are) heard again`, claim.isHeardAgain),
	rule(`and follows? N`, claim.follows),

	rule(`N hands over, and N leads`, claim.handsOver),
	rule(`N became the leader at this time or earlier`, claim.wasElected),
	rule(`^N leads( again)?`, claim.isElected),
	rule(`N leads`, claim.isLeading),
	rule(`after (at least |up to |between D and )?D without a working leader`, claim.hadNoLeader),
	rule(`there has been no working leader for (at least |up to )?D`, claim.hadNoLeader),
	rule(`there is no working leader`, claim.hasNoLeader),
	rule(`the recordings show no working leader`, claim.showsNoLeader),
	rule(`N (is|are) (down|silent)`, claim.wasSilent),

	rule(`N (becomes a voter|gets its vote back, on a new disk|is removed from the voters)`,
		claim.changesVote),
	rule(`the voters are now N`, claim.areVoters),
	rule(`the configuration changes, and a write needs \d+ of the same voters`, claim.keepsVoters),
}

// checkLine returns the problem with one line, or "".
func (v *accountView) checkLine(line account.Line) string {
	c := v.newClaim(line)
	if named := leaderPattern.FindStringSubmatch(line.Text); named != nil {
		if id, _ := strconv.Atoi(named[1]); !c.leadsDuring(paxos.NodeID(id), c.around(c.at)) {
			return "it names the wrong leader"
		}
	}
	if quoted := quotationPattern.FindStringSubmatch(line.Text); quoted != nil && !c.haveSaid(quoted[1]) {
		return "the quotation is false"
	}

	unread := []byte(c.text)
	for _, r := range claimRules {
		for _, match := range r.pattern.FindAllIndex(unread, -1) {
			if clause := c.clause(match[0], match[1]); !r.holds(clause) {
				return "the clause “" + clause.text + "” is false"
			}
			copy(unread[match[0]:match[1]], strings.Repeat(" ", match[1]-match[0]))
		}
	}
	return ""
}

func all[T any](items []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(items, func(item T) bool { return !holds(item) })
}
