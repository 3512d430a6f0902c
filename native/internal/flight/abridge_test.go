package flight

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

// traceFile builds the text of a trace file.
type traceFile struct {
	text   []byte
	events int
}

func (f *traceFile) add(format string, args ...any) {
	f.text = fmt.Appendf(f.text, `{"event":%d,"at":%d,%s}`+"\n",
		f.events, 100*f.events, fmt.Sprintf(format, args...))
	f.events++
}

func (f *traceFile) addMessages(n int, kind, value string) {
	const fields = `"id":%d,"from":"1","to":"2","message":%q,"value":%q`
	for range n {
		send := f.events
		f.add(`"node":"1","kind":"send",`+fields, send+1, kind, value)
		f.add(`"node":"2","kind":"deliver",`+fields+`,"cause":%d`, send+1, kind, value, send)
	}
}

func (f *traceFile) addLine(mark, text string) {
	f.add(`"kind":"note","value":%q,"note":%q`, mark, text)
}

func readTraceFile(text []byte) *trace.Log {
	r := trace.NewReader()
	r.Take(text)
	r.Finish()
	return r.Log
}

func atMost(size int) func([]byte) bool {
	return func(lines []byte) bool { return len(lines) <= size }
}

func sentencesOf(log *trace.Log) (sentences []string) {
	for _, line := range AccountOf(log) {
		sentences = append(sentences, line.String())
	}
	return sentences
}

// flappingTrace has an early incident, and then far more elections than fit into a link.
func flappingTrace(rounds int) *trace.Log {
	var f traceFile
	f.addLine(markOfRemark, "Times are in UTC.")
	f.addMessages(500, "accept", "early")
	f.addMessages(2, "accept", "before")
	f.addLine(markOfIncident, "10:09:24.0  Node 1 ends.")
	f.addMessages(2, "accept", "after")
	for range rounds {
		f.add(`"node":"3","kind":"crash"`)
		f.addMessages(20, "accept", "late")
		f.addMessages(1, "prepare", "")
		f.add(`"node":"3","kind":"restart"`)
	}
	f.addLine(markOfRemark, "Node 3 restarts many times.")
	return readTraceFile(f.text)
}

func TestExcerptWithoutAnAccountKeepsTheElectionAndBothEndsOfEachMessage(t *testing.T) {
	var f traceFile
	f.addMessages(1000, "accept", "")
	f.addMessages(1, "prepare", "")
	f.add(`"node":"2","kind":"lead"`)
	f.addMessages(1000, "accept", "")
	log := readTraceFile(f.text)

	e := Abridge(log, atMost(5000))
	lines := string(e.Lines)
	require.Zero(t, e.Missing)
	require.InDelta(t, 4850, len(lines), 150)
	require.Regexp(t, `(?s)accept.*prepare.*lead.*accept`, lines)
	require.Equal(t, strings.Count(lines, "send"), strings.Count(lines, "deliver"))

	e = Abridge(log, atMost(200))
	require.Contains(t, string(e.Lines), "lead")
	require.Equal(t, 2, e.Missing)
}

func TestExcerptKeepsTheWholeAccountAtEverySize(t *testing.T) {
	log := flappingTrace(100)
	for _, size := range []int{0, 500, 5000, 50_000} {
		e := Abridge(log, atMost(size))
		excerpt := readTraceFile(e.Lines)
		require.Equal(t, sentencesOf(log), sentencesOf(excerpt), size)
		require.Equal(t, CountEvents(excerpt), e.Events, size)
		require.LessOrEqual(t, len(e.Lines), max(size, 500))

		lines := string(e.Lines)
		require.Equal(t, strings.Count(lines, `"crash"`), strings.Count(lines, `"restart"`), size)
		require.Equal(t, 1, strings.Count(lines, trace.Abridged))
	}
}

func TestExcerptPrefersTheEventsAroundALineToLaterElections(t *testing.T) {
	e := Abridge(flappingTrace(300), atMost(8000))
	require.Positive(t, e.Missing)
	require.Equal(t, 4, strings.Count(string(e.Lines), `"before"`))
	require.Equal(t, 4, strings.Count(string(e.Lines), `"after"`))
}

func TestTraceThatFitsIsNotAbridged(t *testing.T) {
	log := flappingTrace(3)
	e := Abridge(log, atMost(1<<20))
	require.Equal(t, string((&Trace{Log: log}).Lines()), string(e.Lines))
	require.Equal(t, len(log.Records)-3, e.Events)
	require.Zero(t, e.Missing)
	require.Empty(t, Abridge(new(trace.Log), atMost(0)).Lines)
}

func TestExcerptOfAnExcerptSaysOnceThatItIsAbridged(t *testing.T) {
	excerpt := readTraceFile(Abridge(flappingTrace(3), atMost(50_000)).Lines)
	for _, size := range []int{500, 20_000, 50_000} {
		e := Abridge(excerpt, atMost(size))
		require.Equal(t, 1, strings.Count(string(e.Lines), trace.Abridged))
		require.Equal(t, CountEvents(readTraceFile(e.Lines)), e.Events)
	}
}

func BenchmarkAbridgeFullRecorders(b *testing.B) {
	log := flappingTrace(10_000)
	b.ReportAllocs()
	for b.Loop() {
		Abridge(log, atMost(64<<10))
	}
}
