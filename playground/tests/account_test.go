package tests

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/narrator"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// wordsOf returns the narrator's words for a kind of fact, so that no test depends on its wording.
// names are the fact's nodes, value and other value, of which any may be empty or missing. The result
// is the longest stretch of the sentence that mentions nothing else.
func wordsOf(kind narrator.Kind, names ...string) string {
	const unknown, number = "§", 987654
	names = append(names, "", "", "")
	file, _ := scenario.Parse("", "protocol single-server\nservers S1\nclients C1\n", scenario.Known())
	run, _ := scenario.First(file, scenario.Choice{})
	run.Log.Nodes = append([]string{unknown}, strings.Fields(cmp.Or(names[0], unknown))...)
	value := func(name string) trace.Value { return run.Log.Names.Of(cmp.Or(name, unknown)) }

	party := check.Party{Value: value(""), Ballot: number}
	f := narrator.Fact{
		Kind: kind, Node: 1, Nodes: 1<<len(run.Log.Nodes) - 2, Quorum: check.SetOf(0),
		Value: value(names[1]), OtherValue: value(names[2]),
		Ballot: number, OtherBallot: number, Slot: number, Count: number, Needed: number,
		Entries: []narrator.Entry{{Slot: number, Value: value(names[1])}},
		Parts:   []narrator.Fact{{Kind: narrator.ItsEntry, Entries: []narrator.Entry{{Value: value("")}}}},
		Finding: &check.Finding{Kind: check.TwoValuesChosen, First: party, Second: party, Slot: trace.NoNumber},
	}
	text := strings.TrimSuffix(narrator.Of(run, narrator.Options{}).Text(f), ".")
	stretches := strings.Split(strings.ReplaceAll(text, strconv.Itoa(number), unknown), unknown)
	return strings.TrimSpace(slices.MaxFunc(stretches, func(a, b string) int { return len(a) - len(b) }))
}

// twoValuesChosen is part of the sentence about that violation.
var twoValuesChosen = wordsOf(narrator.Violation)

func onlyChosen(value string) string { return wordsOf(narrator.OnlyChosen, "", value) }

func headline(kind check.FindingKind, slot int64) string {
	return (&check.Finding{Kind: kind, Slot: slot}).Headline()
}

const replacedCommand = `protocol multi-paxos
servers S1 S2 S3
clients C1 C2
until 400ms
S1 leads
run 50ms
partition S1 C1 | S2 S3 C2
C1 sends apple to S1
run 10ms
S2 leads
run 50ms
C2 sends cherry to S2
run 200ms
`

func TestRecipientOfALogReadsTheSameAccountAsTheCommand(t *testing.T) {
	t.Parallel()
	account := narrator.Of(runScenario(t, replacedCommand), narrator.Options{})
	var lines []string
	for _, line := range account.Lines {
		lines = append(lines, account.Text(line.Facts...))
	}
	contested := slices.IndexFunc(account.Lines, func(l narrator.Line) bool {
		return l.Facts[0].Kind == narrator.TakesFreeSlot
	})

	p := openShared(t, desktop, linkOf(t, []byte(replacedCommand)))
	p.awaitText(".ending", account.Text(account.Ending...))
	require.Equal(t, lines, eval[[]string](p,
		`[...document.querySelectorAll(".key-moments li button")].map((b) => b.textContent)`))
	// The run ends with heartbeats, which the caption passes over.
	require.Contains(t, p.text(".happening"), lines[len(lines)-1])

	p.tap(desktop, namedButton(lines[contested]))
	p.awaitText(".key-moments [aria-current]", lines[contested])
	p.awaitText(".happening", lines[contested])
}
