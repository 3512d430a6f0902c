package trace

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func toJSON(l *Log) string {
	var out []byte
	for i := range l.Records {
		out = l.AppendJSON(out, i)
	}
	return string(out)
}

func readText(text string, nodes ...string) *Reader {
	r := NewReader(nodes...)
	r.Take([]byte(text))
	r.Finish()
	return r
}

func TestTraceRoundTripsThroughJSON(t *testing.T) {
	l := sampleLog()
	l.Records[0].Line, l.Records[0].Slot, l.Records[1].VBallot = 7, 0, Parts(3, 1, 2)
	long := History(0)
	for i := range 40 {
		x := New(Execute, 0)
		x.Value = l.Names.Of(fmt.Sprint("put x ", i))
		long = l.Histories.Then(long, x.Value)
		x.State, x.At = long, 2000
		l.Append(x)
	}
	text := toJSON(l)
	for _, piece := range []int{1, 7, 1 << 20} {
		r := NewReader()
		for part := range slices.Chunk([]byte(text), piece) {
			r.Take(part)
		}
		r.Finish()
		require.Equal(t, text, toJSON(r.Log))
		require.Equal(t, l.Hash(), r.Log.Hash())
		require.Equal(t, l.Nodes, r.Log.Nodes)
		require.Zero(t, r.Skipped)
		last, before := r.Log.Histories.Last(r.Log.Records[10].State)
		require.Equal(t, "put x 8", r.Log.Names.Text(last))
		require.EqualValues(t, 8, r.Log.Histories.Len(before))
	}
}

func TestReaderAcceptsTracesReformattedByOtherTools(t *testing.T) {
	r := readText("\ufeff" + `{ "kind" : "accept", "at": 5, "node": 2, "ballot": "2.1.3", ` +
		`"of": {"a": [1, "}"]}, "value": "\u00fc \ud83d\ude00", "slot": null, "event": 70}` +
		"\r\n\r\n" + `{"status":{"node":1}}` + "\nnot JSON\n" + `{"kind":"new"}` + "\n" +
		`{"event":72,"at":6,"node":"10","kind":"chosen","cause":70}` + "\n" +
		`{"event":73,"at":6,"node":"10","kind":"exec`)
	require.Equal(t, 3, r.Skipped)
	require.Equal(t, `{"event":0,"at":5,"node":"2","kind":"accept","ballot":"2.1.3","value":"ü 😀"}
{"event":1,"at":6,"node":"10","kind":"chosen","cause":0}
`, toJSON(r.Log))
}

func TestReaderSortsNodesByName(t *testing.T) {
	var text strings.Builder
	for i, name := range []string{"P1", "A2", "A10", "A1", "P2", "L1"} {
		const line = `{"event":%d,"at":%d,"node":%q,"kind":"chosen","value":"x"}` + "\n"
		fmt.Fprintf(&text, line, i, i, name)
	}
	r := readText(text.String())
	require.Equal(t, []string{"P1", "P2", "A1", "A2", "A10", "L1"}, r.Log.Nodes)
	require.Equal(t, text.String(), toJSON(r.Log))
	require.EqualValues(t, 4, r.Log.Changes[2].Node)
}

// fakeNode generates the event lines that a live node reports.
type fakeNode struct {
	name        string
	clockOffset int64 // how far its clock is ahead, in µs
	eventCount  int
	lines       []string
}

const startMicros = 1_700_000_000_000_000

func (n *fakeNode) report(at int64, rest string, args ...any) {
	const head = `{"event":%d,"at":%d,"node":%q,`
	n.lines = append(n.lines, fmt.Sprintf(head, n.eventCount, startMicros+at+n.clockOffset, n.name)+
		fmt.Sprintf(rest, args...)+"}\n")
	n.eventCount++
}

// reportExchange generates the events of a message from a to b and of the reply, starting at the
// given time.
func reportExchange(a, b *fakeNode, id int, at int64, about string) {
	const way = 300
	message := func(from, to *fakeNode, id int, at int64, kind string) {
		ends := fmt.Sprintf(`"id":%d,"from":%q,"to":%q,"message":%q,%s`, id, from.name, to.name,
			kind, about)
		from.report(at, `"kind":"send",%s`, ends)
		to.report(at+way, `"kind":"deliver",%s`, ends)
	}
	message(a, b, id, at, "accept")
	b.report(at+way+10, `"kind":"accept",%s`, about)
	message(b, a, id+1, at+way+20, "accepted")
}

func TestReaderOrdersEventsCausallyDespiteClockSkew(t *testing.T) {
	for _, ahead := range []int64{0, 100, 250, 5_000_000, -3_600_000_000} {
		nodes := []*fakeNode{{name: "1"}, {name: "2", clockOffset: ahead},
			{name: "3", clockOffset: -ahead / 2}}
		for i := range 50 {
			about := fmt.Sprintf(`"slot":%d,"value":"v%d"`, i, i)
			reportExchange(nodes[0], nodes[1+i%2], 1+2*i, int64(i)*2000, about)
		}
		r := NewReader("1", "2", "3")
		// The lines arrive in pieces, one node after the other.
		for i := 0; i < 200; i += 10 {
			for _, n := range nodes {
				for _, line := range n.lines[min(i, len(n.lines)):min(i+10, len(n.lines))] {
					r.Take([]byte(line))
					r.Take([]byte(line)) // a duplicate, as a node sends after reconnecting
				}
			}
			r.Merge(60_000)
		}
		r.Merge(0)
		sent, arrived := map[uint32]int{}, 0
		slots := [3]int64{-1, -1, -1}
		for i, x := range r.Log.Records {
			require.True(t, i == 0 || x.At >= r.Log.Records[i-1].At)
			switch x.Kind {
			case Send:
				sent[x.Message] = i
			case Deliver:
				arrived++
				require.Contains(t, sent, x.Message, "clock %d: event %d was not sent", ahead, i)
				require.EqualValues(t, sent[x.Message]+1, x.Cause)
			case Accept:
				require.Greater(t, x.Slot, slots[x.Node])
				slots[x.Node] = x.Slot
			}
		}
		require.Equal(t, 100, arrived)
		require.Len(t, r.Log.Records, 250)
		require.InDelta(t, 49*2000, r.Log.Records[249].At, 3000, "clock %d", ahead)
	}
}

func TestSamplingKeepsAllOrNoneOfACommandsEvents(t *testing.T) {
	a, b := &fakeNode{name: "1"}, &fakeNode{name: "2"}
	for i := range 8000 {
		about := fmt.Sprintf(`"slot":%d,"value":"0123456789abcdef/%d"`, i, i)
		reportExchange(a, b, 1+2*i, int64(i)*1000, about)
	}
	r := NewReader("1", "2")
	r.Most = 100
	for i := range a.lines[:len(a.lines)/2] {
		for k := range 2 {
			r.Take([]byte(a.lines[2*i+k]))
		}
		for k := range 3 {
			r.Take([]byte(b.lines[3*i+k]))
		}
		if i%100 == 0 {
			r.Merge(100_000)
		}
	}
	r.Merge(0)
	require.EqualValues(t, 64, r.Part())
	var whole, broken int
	ends := map[uint32]int{}
	for _, x := range r.Log.Records {
		ends[x.Message]++
		if x.At > 4_000_000 && x.Kind == Accept {
			require.Zero(t, x.Slot%64)
			require.Equal(t, "0123", r.Log.Names.Text(x.Value))
		}
	}
	delete(ends, 0)
	for _, n := range ends {
		if n == 2 {
			whole++
		} else {
			broken++
		}
	}
	require.Zero(t, broken)
	require.Greater(t, whole, 100)
	require.Contains(t, toJSON(r.Log), "1 of 64 commands is drawn from here on")
}

func TestDiscardingOldEventsPreservesNodeStateAndCausality(t *testing.T) {
	a, b := &fakeNode{name: "1"}, &fakeNode{name: "2"}
	a.report(0, `"kind":"promise","ballot":"1.1.1"`)
	for i := range 100 {
		reportExchange(a, b, 1+2*i, int64(i)*microsPerSecond,
			fmt.Sprintf(`"slot":%d,"value":"v%d"`, i, i))
	}
	r := readText(strings.Join(a.lines, "")+strings.Join(b.lines, ""), "1", "2")
	all := toJSON(r.Log)
	before := r.Log.Records[len(r.Log.Records)-1]
	require.Equal(t, 501-50, r.Forget(10*microsPerSecond-1000))
	require.Zero(t, r.Forget(10*microsPerSecond-1000))
	after := r.Log.Records[len(r.Log.Records)-1]
	require.Equal(t, before.At, after.At)
	require.Equal(t, before.Cause-451, after.Cause)
	require.Equal(t, "v99", r.Log.Names.Text(after.Value))
	require.Equal(t, 2, r.Initial)
	require.Equal(t, "1.1.1", r.Log.CellText(r.Log.Changes[0].Cell))
	require.Equal(t, "89", r.Log.CellText(r.Log.Changes[1].Cell))
	require.Less(t, r.Log.Names.Len(), 20)
	require.Contains(t, all, `"value":"v99"`)
}

func TestMergeHoldsAnEventUntilAllNodesReachItsTime(t *testing.T) {
	a, b := &fakeNode{name: "1"}, &fakeNode{name: "2"}
	for i := range 10 {
		a.report(int64(i)*microsPerSecond, `"kind":"chosen","slot":%d`, i)
	}
	b.report(5*microsPerSecond, `"kind":"chosen","slot":1`)
	r := NewReader("1", "2")
	r.Take([]byte(strings.Join(a.lines, "")))
	r.Merge(7 * microsPerSecond)
	require.Len(t, r.Log.Records, 3) // node 2 has not reported yet, but the wait for it is bounded
	r.Take([]byte(b.lines[0]))
	r.Merge(7 * microsPerSecond)
	require.Len(t, r.Log.Records, 7)
	r.Lose("2")
	r.Merge(7 * microsPerSecond)
	require.Len(t, r.Log.Records, 12)
}

func TestMergedTraceBeginsOnceAllNodesReport(t *testing.T) {
	a, b := &fakeNode{name: "1"}, &fakeNode{name: "2", eventCount: 70}
	for i := range 10 {
		reportExchange(a, b, 1+2*i, int64(i)*microsPerSecond, fmt.Sprintf(`"slot":%d`, i))
	}
	r := readText(strings.Join(a.lines, "") + strings.Join(b.lines[3*6:], ""))
	require.Len(t, r.Log.Records, 4*5-1)
	require.EqualValues(t, 6, r.Log.Records[0].Slot)
	require.Zero(t, r.Log.Records[0].At)
}

func TestReaderDoesNotAccumulateMessagesSentToADownNode(t *testing.T) {
	a := &fakeNode{name: "1"}
	r := NewReader("1", "2")
	for i := range 20_000 {
		a.report(int64(i)*microsPerSecond/10,
			`"kind":"send","id":%d,"from":"1","message":"beat"`, i+1)
		r.Take([]byte(a.lines[i]))
		r.Merge(microsPerSecond)
	}
	require.Less(t, len(r.seenMessages), 1<<13)
}

func TestUnresponsiveNodeAppearsCrashedUntilItReportsAgain(t *testing.T) {
	a, b := &fakeNode{name: "1"}, &fakeNode{name: "2"}
	r := NewReader("1", "2")
	r.Lose("2") // no node has reported anything yet
	reportExchange(a, b, 1, 0, `"slot":1`)
	r.Take([]byte(strings.Join(append(a.lines, b.lines...), "")))
	r.Lose("2")
	r.Lose("2")
	a.report(5000, `"kind":"send","id":9,"from":"1","to":"2","message":"accept","slot":2`)
	r.Take([]byte(a.lines[2]))
	r.Merge(0)
	b.eventCount = 0 // the node restarts, and numbers its events from the start
	b.report(9000, `"kind":"lead","ballot":"2.2.2"`)
	r.Take([]byte(b.lines[3]))
	r.Merge(0)
	var after []string
	for _, x := range r.Log.Records[4:] {
		after = append(after, r.Log.Nodes[x.Node]+" "+x.Kind.String()+" "+r.Log.Names.Text(x.Note))
	}
	require.Equal(t, []string{"2 crash " + Vanishes, "1 deliver ", "1 send ", "2 lose ",
		"2 restart " + Returns, "2 lead "}, after)
}

func TestCrashPrecedesTheElectionThatItCauses(t *testing.T) {
	for name, hasReported := range map[string]bool{"watched": true, "already down": false} {
		t.Run(name, func(t *testing.T) {
			old, successor := &fakeNode{name: "1"}, &fakeNode{name: "2"}
			reportExchange(old, successor, 1, 0, `"slot":1`)
			successor.report(20_000, `"kind":"promise","ballot":"2.1.2"`)
			successor.report(25_000, `"kind":"lead","ballot":"2.1.2"`)
			successor.report(900_000, `"kind":"chosen","slot":2`)

			r := NewReader("1", "2")
			if hasReported {
				r.Take([]byte(strings.Join(old.lines, "")))
			}
			r.Take([]byte(strings.Join(successor.lines, "")))
			r.Lose("1")
			r.Merge(0)

			var kinds []Kind
			for _, x := range r.Log.Records {
				if x.Kind == Crash || x.Kind == Promise || x.Kind == Lead {
					kinds = append(kinds, x.Kind)
				}
			}
			require.Equal(t, []Kind{Crash, Promise, Lead}, kinds)
			require.NotEqual(t, Crash, r.Log.Records[0].Kind, "the node was heard before its crash")
		})
	}
}

func TestReaderSurvivesCorruptInput(t *testing.T) {
	l := sampleLog()
	seed := toJSON(l)
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		b := []byte(seed)
		for range 1 + random.IntN(4) {
			b[random.IntN(len(b))] = `"\{}[]:,u019-.`[random.IntN(14)]
		}
		requireRoundTrip(t, string(b))
	}
}

// requireRoundTrip checks that a log read from a text survives being written and read again.
func requireRoundTrip(t *testing.T, text string) {
	first := readText(text)
	again := readText(toJSON(first.Log))
	require.Equal(t, first.Log.Hash(), again.Log.Hash(), "%q", text)
	require.Zero(t, again.Skipped, "%q", text)
	first.Forget(1000)
}

func FuzzRead(f *testing.F) {
	f.Add(toJSON(sampleLog()))
	f.Add(`{"event":1,"at":1700000000000000,"node":"1","kind":"send","id":1,"from":"1","to":"2"}`)
	f.Fuzz(func(t *testing.T, text string) { requireRoundTrip(t, text) })
}
