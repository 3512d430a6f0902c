package syntax

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func decodedOutline(t *testing.T, text string) (lines []map[string]json.RawMessage) {
	t.Helper()
	require.NoError(t, json.Unmarshal(AppendOutline(nil, text), &lines), text)
	return lines
}

func TestOutlineSaysWhatEachLineIs(t *testing.T) {
	// Each line is followed by some of the fields that it must have.
	examples := [][2]string{
		{`Title="C# \"x\""`, `{"kind":"setup","keyword":"title","args":["C# \"x\""],"case":-1}`},
		{"  # a remark\r", `{"kind":"comment","comment":"a remark"}`},
		{"", `{"kind":"blank"}`},
		{`note "open`, `{"kind":"unreadable"}`},
		{"each t in 5ms 9ms", `{"kind":"each","keyword":"each"}`},
		{
			"PROTOCOL paxos disk=n_h, n_a rules=2 backoff=$t # why",
			`{"options":{"disk":"n_h,n_a","rules":"2","backoff":"$t"},"comment":"why",
			"effect":"protocol paxos disk=n_h,n_a backoff=$t","hasVariables":true}`,
		},
		{"servers S01..S03 clock", `{"nodes":["S01","S02","S03","clock"]}`},
		{"timeout $t", `{"kind":"setup"}`},
		{"timeout S01", `{"kind":"step","nodes":["S01"]}`},
		{"disk sync 1ms", `{"kind":"setup","keyword":"disk"}`},
		{"disk S01 sync 1ms", `{"kind":"step","keyword":"disk","variant":"sync"}`},
		{"clock leads", `{"keyword":"leads","nodes":["clock"]}`},
		{
			"when S01 leads TRY S02 sends put(k,v) to S03",
			`{"prefix":"when S01 leads","when":"when","isOptional":true,"keyword":"sends",
			"nodes":["S02"],"to":["S03"],"variant":"put"}`,
		},
		{"when S01 leads pause S02", `{"keyword":"pause","nodes":["S02"]}`},
		{
			"at event 7 hold every accept #2 S01 → S02 until S03 leads",
			`{"when":"event","keyword":"hold","variant":"every","nodes":["S01"],"to":["S02"],
			"message":{"kind":"accept","number":2}}`,
		},
		{"at 2s partition S01..S02 | S03", `{"time":2000000,"sides":[["S01","S02"],["S03"]]}`},
		{"S01..S02 sends m1..m9", `{"words":["S01","S02","sends","m1..m9"]}`},
		{"link S01 -> S02..S03 loss 5%", `{"nodes":["S01"],"to":["S02","S03"]}`},
		{"until 3ms", `{"kind":"setup","time":3000}`},
		{"at 1s expect in no run quiet", `{"keyword":"expect","isTimed":true,"isAboutManyRuns":true}`},
		{"case one The first", `{"kind":"case","case":0,"args":["one","The first"]}`},
		{"explore crashes 1", `{"kind":"explore","options":{"crashes":"1"}}`},
		{"control vote", `{"kind":"control","inControl":true}`},
		{"crash", `{"kind":"step","keyword":"crash","inControl":true,"case":0}`},
	}
	var text []string
	for _, x := range examples {
		text = append(text, x[0])
	}

	lines := decodedOutline(t, strings.Join(text, "\n"))
	require.Len(t, lines, len(examples))
	for i, x := range examples {
		var wanted map[string]json.RawMessage
		require.NoError(t, json.Unmarshal([]byte(x[1]), &wanted))
		for field, value := range wanted {
			require.JSONEq(t, string(value), string(lines[i][field]), "%s of %s", field, x[0])
		}
	}
}

// The page asks for the outline of whatever its user is typing.
func TestOutlineOfDamagedLinesHasEveryLine(t *testing.T) {
	var words []string
	var examples [][]string
	for _, section := range referenceSections {
		for _, x := range section.examples {
			examples = append(examples, strings.Fields(x.line))
			words = append(words, strings.Fields(x.line)...)
		}
	}

	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		var lines []string
		for _, x := range examples {
			cut := random.IntN(len(x) + 1)
			start, end := strings.Join(x[:cut], " "), strings.Join(x[cut:], " ")
			lines = append(lines, start, start+" "+words[random.IntN(len(words))]+" "+end)
		}
		require.Len(t, decodedOutline(t, strings.Join(lines, "\n")), len(lines))
	}
}
