package scene

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/trace"
)

// playVariants are the changes that Play makes to its scenario. The second of each pair of clusters
// lacks a safeguard, and the first has it.
var playVariants = [...][]string{
	{}, {"S1 leads", "disk S1..S7 lies\nS1 leads", "reads=index", "reads=index replies=value"},
	{"reads=index", "reads=index replies=value"}, {"reads=index", "reads=local replies=value"},
	{}, {"damage=report", "damage=hide replies=value"},
	leaseVariant, leaseVariant,
}

var leaseVariant = []string{"reads=index", "reads=index replies=value lease=4s",
	"S1 leads", "after 4500ms S1 leads"}

// randomPlay returns a run of Play with random actions, and the times at which to look at it, in
// milliseconds. The actions include the hard parts of the challenges, which chance would not find.
func randomPlay(beginning string, seed int) (text string, times []int64) {
	random, variant := rand.New(rand.NewPCG(uint64(seed), 0)), seed%len(playVariants)
	text = strings.NewReplacer(playVariants[variant]...).Replace(beginning)
	text = strings.Replace(text, "seed 29", fmt.Sprint("seed ", seed), 1) + "until 1000s\n"
	at := int64(8000)
	for i := range 14 {
		at += 1 + random.Int64N(5000)
		s := random.Perm(5)
		names := strings.NewReplacer("$a", fmt.Sprint("S", s[0]+1), "$b", fmt.Sprint("S", s[1]+1),
			"$n", fmt.Sprint(100+i))
		actions := []string{"crash $a", "restart $a", "restart S1..S5", "heal", "cut $a <-> $b",
			"mend $a <-> $b", "cut S1 S2 <-> S3..S7", "$a leads;$b leads", "crash S1..S5",
			"crash S3..S5;restart S3..S5", "You sends put(x,$n) to $a", "You sends get(x) to $a",
			"You sends get(y) to S1", "lose accept * -> $a", "restart S6;members S1..S6",
			"members S1..S4", "cut S5 <-> S1..S4;crash S1;S2 leads;S5 leads",
			"crash $a;disk $a corrupts all;restart $a"}
		switch {
		case variant/2 == 2 && i == 0 && seed%3 > 0: // only stopped servers know of a chosen write
			actions, at = []string{"crash S4 S5"}, 11_500
		case variant/2 == 2 && i == 1 && seed%3 > 0:
			at = 13_300 + random.Int64N(1500)
			actions = []string{"crash S1..S3;disk S3 corrupts all;restart S3..S5"}
		case variant == 7 && i == seed%4:
			actions = []string{"clock S1 rate 1%;cut S1 S2 <-> S3..S7"}
		case variant/2%2 == 1 && i%2 == 1:
			actions = actions[10:13]
		}
		for step := range strings.SplitSeq(actions[random.IntN(len(actions))], ";") {
			text += fmt.Sprintf("at %dms try %s\n", at, names.Replace(step))
		}
		times = append(times, at+1)
	}
	for ms := int64(7000); ms < at+10_000; ms += 1 + random.Int64N(800) {
		times = append(times, ms)
	}
	slices.Sort(times)
	return text, times
}

type shownFinding struct {
	At, Slot int64
	Title    string
	Facts    []struct {
		At             int64
		Headline, Text string
	}
}

// shownFrame holds the parts of a frame that make a statement.
type shownFrame struct {
	Sentence, Detail string
	Guarantees       map[string]string
	Conflict         *shownFinding
	Survived         map[string]shownFinding
	Nodes            []struct {
		Name     string
		Evidence []struct {
			Slot        int64
			Label, Kind string
			Lost        bool
			Disputed    bool
		}
	}
}

// An audit compares the frames of one run with its oracle.
type audit struct {
	*oracle
	t        *testing.T
	script   string
	timeline *Timeline
	seenText map[string]int // counts the kinds of statements, over all runs
	cards    map[string]bool
}

func newAudit(t *testing.T, script string, seen map[string]int) *audit {
	run := beginRun(t, script)
	timeline := OfRun(run)
	return &audit{newOracle(run), t, script, timeline, seen, map[string]bool{}}
}

func (a *audit) frameAt(ms int64) (f shownFrame) {
	a.advanceTo(ms * 1000)
	require.NoError(a.t, a.run.Err())
	require.NoError(a.t, json.Unmarshal(a.timeline.AppendFrame(nil, a.now, a.now, a.now), &f))
	return f
}

func (a *audit) require(ok bool, format string, args ...any) {
	if !ok {
		a.t.Fatalf("at %d ms: %s\n%s", a.now/1000, fmt.Sprintf(format, args...), a.script)
	}
}

// jargon matches the words of the core's checks, which Play uses nowhere else.
var jargon = regexp.MustCompile(`put\(|get\(|under number|learnt|check|invariant|B-\d|[{}\[\]]`)

func (a *audit) check(f shownFrame) {
	truth := a.guarantees()
	a.require(fmt.Sprint(truth) == fmt.Sprint(f.Guarantees), "%v is not %v", f.Guarantees, truth)
	a.require((f.Conflict != nil) == strings.Contains(fmt.Sprint(truth), "broken"), "no card")
	a.seenText["durability "+truth["durability"]]++

	caption := f.Sentence + " " + f.Detail
	a.require(!jargon.MatchString(caption), "jargon: %s", caption)
	a.require(a.checkClaim(sentenceClaims, caption), "unknown caption: %s", caption)
	a.checkClaim(detailClaims, caption)

	for kind, card := range f.Survived {
		if !a.cards[kind] {
			a.cards[kind] = true
			a.seenText[kind]++
			a.checkCard(card)
		}
	}
	if f.Conflict != nil {
		a.require(f.Conflict.Title == f.Sentence, "the card says %s", f.Conflict.Title)
		a.checkCard(*f.Conflict)
		a.checkEvidence(f)
	}
}

// checkClaim tests a caption with the first claim that matches it, and reports whether one does.
func (a *audit) checkClaim(claims []claim, caption string) bool {
	for _, c := range claims {
		if m := c.form.FindStringSubmatch(caption); m != nil {
			a.seenText[c.form.String()]++
			a.require(c.isTrue(a.oracle, m), "false caption: %s", caption)
			return true
		}
	}
	return false
}

var secondsInTitle = regexp.MustCompile(`(\d+)\.(\d) s`)

func (a *audit) checkCard(card shownFinding) {
	a.require(len(card.Facts) == 2, "a card needs two facts: %v", card)
	if m := secondsInTitle.FindStringSubmatch(card.Title); m != nil {
		took := card.Facts[1].At - card.Facts[0].At
		a.require(max(took-number(m[1]+m[2])*100, number(m[1]+m[2])*100-took) <= 51, "%v", card)
	}
	for _, fact := range card.Facts {
		text, isTrue := fact.Headline+": "+fact.Text, false
		for form, matches := range factClaims {
			m := form.FindStringSubmatch(text)
			isTrue = isTrue || (m != nil && a.happened(fact.At*1000, fact.At*1000+999,
				func(r *trace.Record) bool { return matches(a.oracle, r, m) }))
		}
		a.require(isTrue && !jargon.MatchString(text), "false or unknown fact: %s", text)
	}
}

// checkEvidence compares the card's column of the failed slot with the servers' logs.
func (a *audit) checkEvidence(f shownFrame) {
	a.require(f.Conflict.Slot > 0, "the card shows no slot")
	for _, n := range f.Nodes {
		log, _ := a.logOf(n.Name)
		shown, actual := "", ""
		for _, c := range n.Evidence {
			if c.Slot == f.Conflict.Slot && c.Kind == "" && !c.Lost {
				shown = c.Label
				rivals := a.chosen[c.Slot]
				a.require(c.Disputed == (len(rivals) > 1 && slices.Contains(rivals, log[c.Slot])),
					"%s's %s is marked wrongly", n.Name, shown)
			}
		}
		if key, value := a.command(log[f.Conflict.Slot]); value != "" {
			actual = key + "=" + value
		}
		a.require(shown == actual, "%s is shown with %q, but has %q", n.Name, shown, actual)
	}
}

// auditRandomPlays checks the runs of some seeds, and counts the kinds of statements in them.
func auditRandomPlays(t *testing.T, seeds int) map[string]int {
	beginning, err := os.ReadFile("../../../../playground/src/play/cluster.synod")
	require.NoError(t, err)
	seen := map[string]int{}
	for seed := range seeds {
		script, times := randomPlay(string(beginning), seed)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			a := newAudit(t, script, seen)
			for _, ms := range times {
				f := a.frameAt(ms)
				if f.Conflict == nil {
					a.check(f)
					continue
				}
				// Play stops at the failure, but these servers have gone past it.
				a = newAudit(t, script, seen)
				a.check(a.frameAt(f.Conflict.At + 1))
				// Damage to all copies can lose a write, but nothing else beats the safeguards.
				a.require(seed%2 == 1 || len(a.lostWrites()) > 0, "%s", f.Conflict.Title)
				seen[fmt.Sprint("failure of variant ", seed%len(playVariants))]++
				return
			}
		})
	}
	return seen
}

func TestPlayTellsTheTruthInRandomRuns(t *testing.T) {
	testenv.Slow(t)
	auditRandomPlays(t, 48)
}

func TestPlayTellsTheTruthInAThousandRandomRuns(t *testing.T) {
	testenv.Soak(t)
	seen := auditRandomPlays(t, 1000)
	wanted := append(faultNames[:], "durability unknown", "durability broken")
	for variant := 1; variant < len(playVariants); variant += 2 {
		wanted = append(wanted, fmt.Sprint("failure of variant ", variant))
	}
	for _, c := range slices.Concat(sentenceClaims, detailClaims) {
		// A run nearly always stops before it can replace a chosen entry.
		if form := c.form.String(); !strings.Contains(form, "already chosen") {
			wanted = append(wanted, form)
		}
	}
	require.Empty(t, slices.DeleteFunc(wanted, func(s string) bool { return seen[s] > 0 }),
		"no run has tested these")
}
