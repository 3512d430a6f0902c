package trace

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func logOfLines(lines string) *Log {
	r := NewReader()
	r.Take([]byte(lines + "\n"))
	return r.Log
}

func factsOf(l *Log) (facts []Fact) {
	for i := range l.Records {
		facts = append(facts, l.Fact(&l.Records[i]))
	}
	return facts
}

func TestEveryKindOfFactSurvivesATraceFile(t *testing.T) {
	l := &Log{Nodes: []string{"S1"}}
	var want []Fact
	var lines []byte
	for kind := NoFact + 1; kind < numFactKinds; kind++ {
		f := Fact{Kind: kind, Amount: -2, Total: 3}
		want = append(want, f)
		r := New(Note, 0)
		r.Note = l.Names.OfFact(f)
		lines = l.AppendJSON(lines, l.Append(r))
	}
	require.Equal(t, want, factsOf(l), "each kind has its own words")
	require.Equal(t, want, factsOf(logOfLines(string(lines))))
}

func TestNotesInATraceOfAnEarlierReleaseKeepTheirMeaning(t *testing.T) {
	lines, err := os.ReadFile("testdata/74c27d26-notes.jsonl")
	require.NoError(t, err)
	require.Subset(t, factsOf(logOfLines(string(lines))), []Fact{
		{TornWrite, 0, 0}, {DiskKeeps, 0, 0}, {DiskCorrupts, 7, 7}, {DiskForgets, 1, 0},
		{DiskSync, 5000, 0}, {DiskStalls, 0, 0}, {DiskLies, 0, 0}, {DiskBehaves, 0, 0},
		{DiskCopied, 0, 0}, {DiskRestored, 0, 0}, {ClockRate, 110, 0}, {ClockJump, 50_000, 0},
		{ClockJump, -20_000, 0}, {LogRestored, 3, 0}, {DiskRepaired, 0, 0},
	})
}

func TestFactOfALineComesFromItsFieldsOrElseItsStoredText(t *testing.T) {
	for fields, want := range map[string]Fact{
		`"node":"S1","note":"has lost its vote in slot 12"`:            {VoteLost, 12, 0},
		`"node":"S1","note":"disk keeps 1 of 30 records"`:              {DiskKeeps, 1, 30},
		`"node":"S1","note":"5 slots"`:                                 {Batch, 5, 0},
		`"node":"S1","note":"disk lies","fact":"disk-sync","amount":4`: {DiskSync, 4, 0},
		`"node":"S1","note":"disk melts","fact":"disk-melts"`:          {},
		`"note":"disk lies"`:                                           {},
	} {
		require.Equal(t, []Fact{want}, factsOf(logOfLines(`{"kind":"note",`+fields+`}`)), fields)
	}
}

func TestHashCoversWhatHappenedButNoWording(t *testing.T) {
	hashOf := func(fields string) uint64 { return logOfLines("{" + fields + "}").Hash() }
	const (
		violation = `"kind":"violation","node":"S1","note":"agree","value":"a"`
		breach    = `"kind":"note","node":"S1","note":"violates","vvalue":"read","value":"a"`
		alarm     = `"kind":"note","node":"S1","note":"alarm","value":"a"`
		remark    = `"kind":"note","note":"a"`
		proposal  = `"kind":"note","node":"S1","note":"proposes","value":"a"`
		fault     = `"kind":"note","node":"S1","fact":"disk-sync","amount":1`
	)

	// A repeated key replaces the earlier one.
	for fields, rewording := range map[string]string{
		violation: `,"value":"b"`,
		breach:    `,"value":"b"`,
		alarm:     `,"value":"b"`,
		remark:    `,"note":"b"`,
	} {
		require.Equal(t, hashOf(fields), hashOf(fields+rewording), fields)
	}
	for fields, change := range map[string]string{
		violation: `,"note":"order"`,
		breach:    `,"vvalue":"chosen"`,
		remark:    `,"at":1`,
		proposal:  `,"value":"b"`,
		fault:     `,"amount":2`,
	} {
		require.NotEqual(t, hashOf(fields), hashOf(fields+change), fields)
	}
}
