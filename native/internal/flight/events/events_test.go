package events

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

const beatLine = `{"event":7,"at":1700000000000000,"node":"2","kind":"deliver","id":9,"from":"1","to":"2",` +
	`"message":"beat","ballot":"3.1.1","every":4}` + "\n"

func TestLineIsReadInAnySpelling(t *testing.T) {
	respelled := `{ "kind": "deliver", "event": 7, "at": 1.7e15, "node": "\u0032", "id": 9, "from": "1", ` +
		`"to": "2", "message": "beat", "ballot": "3.1.1", "every": 4, "later": {"field": [1]} }` + "\r\n"
	want := Event{At: 1.7e15, Ballot: Ballot(-trace.Parts(3, 1, 1)), Number: 7, ID: 9, Every: 4,
		Kind: trace.Deliver, Slots: 1,
		IsBeat: true, Peer: 1}
	for _, line := range []string{beatLine, respelled} {
		s := Parse([]byte(line + "\x00\x00\n{}\n"))
		require.Equal(t, []Event{want}, s.Events)
		require.EqualValues(t, 2, s.Node)
		require.Equal(t, 2, s.Skipped)
	}
}

func FuzzPlainParserAgreesWithPackageJSON(f *testing.F) {
	f.Add([]byte(beatLine))
	f.Add([]byte(`{"at":5,"at":"6","kind":"note","note":"says: a \"b\""}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		var plain, general fields
		if plain.parsePlain(line) {
			require.NoError(t, json.Unmarshal(line, &general))
			require.Equal(t, fmt.Sprint(general), fmt.Sprint(plain))
		}
	})
}

// exchange returns two nodes that answer each other once a second, with a delay of 1 ms.
func exchange(seconds int, secondIsAhead func(second int) Time) []*Stream {
	var lines [2][]byte
	for i := range 2 * seconds {
		from, to := i%2, 1-i%2
		offsets := [2]Time{0, secondIsAhead(i / 2)}
		at := 1e15 + Time(i)*Second/2
		const format = `{"at":%d,"node":"%d","kind":%q,"id":%d,"from":"%d","to":"%d","message":"beat"}` + "\n"
		lines[from] = fmt.Appendf(lines[from], format, at+offsets[from], from+1, "send", i+1, from+1, to+1)
		lines[to] = fmt.Appendf(lines[to], format, at+Millisecond+offsets[to], to+1, "deliver", i+1, from+1, to+1)
	}
	return []*Stream{Parse(lines[0]), Parse(lines[1])}
}

func TestClockIsCorrectedOnlyIfAMessageArrivesTooEarly(t *testing.T) {
	for ahead, want := range map[Time]Time{Millisecond / 2: 0, 3 * Second: 3 * Second, -Second: -Second} {
		streams := exchange(5, func(int) Time { return ahead })
		require.Zero(t, Align(streams))
		require.Equal(t, want, streams[1].Ahead)

		r := trace.NewReader()
		r.Beats = true
		r.Take(streams[1].AppendLine(nil, &streams[1].Events[0]))
		r.Finish()
		require.EqualValues(t, 1e15+Millisecond+ahead-want, r.Began())
	}
}

// Release 0.10 leaves no note by which a step forward could be undone.
func TestClockThatWasSetIsReportedAndKeepsItsNewestOffset(t *testing.T) {
	streams := exchange(20, func(second int) Time {
		if second < 10 {
			return -4 * Second
		}
		return 0
	})
	clocks := Align(streams)
	require.Zero(t, streams[1].Ahead)
	require.Len(t, clocks.Changes, 1)
	require.InDelta(t, int64(1e15+10*Second), int64(clocks.Changes[0].At), float64(Second))
}

func TestClocksWithoutACommonMessageAreNotCompared(t *testing.T) {
	streams := exchange(5, func(int) Time { return 0 })
	streams[1] = Parse([]byte(beatLine))
	require.Equal(t, []uint8{2}, Align(streams).Uncompared)
}
