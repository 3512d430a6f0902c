package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

func second(n int) time.Time { return time.Unix(int64(n), 0) }

// put returns a write that starts at the given second, and takes half a second.
func put(at int, c change, err error) request {
	return request{write: true, key: "k", change: c, err: err, start: second(at),
		end: second(at).Add(time.Second / 2)}
}

func get(at int, value string) request {
	return request{key: "k", change: change{value: value}, start: second(at), end: second(at)}
}

func TestLinearizabilityCheckFindsStaleReadsAndLostWrites(t *testing.T) {
	acked, failed := put(1, change{1, "a"}, nil), put(2, change{0, "b"}, context.DeadlineExceeded)
	check := func(final string, requests ...request) error {
		h := history{requests: requests, finalValues: map[string]string{"k": final},
			finalStart: second(9), finalEnd: second(9)}
		return h.checkLinearizable()
	}
	require.NoError(t, check("a", acked, failed, get(3, "a")), "a failed write is never executed")
	require.NoError(t, check("b", acked, failed, get(3, "a")), "a failed write is executed late")
	require.Error(t, check("a", acked, failed, get(3, "b")), "a value comes back")
	require.Error(t, check("a", acked, get(3, "")), "a stale read")
	require.Error(t, check("", acked), "a lost write")
}

func TestEventCountsFindSilenceGapsAndRepeats(t *testing.T) {
	a, b, c := change{1, "a"}, change{2, "b"}, change{4, "c"}
	complete := []event{{a, second(1)}, {b, second(2)}, {c, second(7)}}
	count := func(events ...event) [3]int {
		h := history{watches: [][]event{complete, events}, lastRevision: 4, requests: []request{
			put(1, a, nil), put(2, change{0, "b"}, context.DeadlineExceeded), put(7, c, nil)}}
		var sum tally
		h.countEvents(&sum, second(0))
		return [3]int{sum.silentWatches, sum.missedEvents, sum.repeatedEvents}
	}
	at := func(n int, c change) event { return event{c, second(n)} }
	require.Equal(t, [3]int{0, 0, 0}, count(at(4, a), at(4, b), at(8, c)), "it moves in time")
	require.Equal(t, [3]int{1, 0, 0}, count(at(6, a), at(6, b), at(7, c)), "it moves too late")
	require.Equal(t, [3]int{1, 1, 0}, count(at(1, a), at(2, b)), "it never catches up")
	require.Equal(t, [3]int{0, 1, 0}, count(at(1, a), at(7, c)), "it skips a failed write")
	require.Equal(t, [3]int{0, 0, 1}, count(at(1, a), at(2, b), at(2, b), at(7, c)), "it repeats")
}

func TestPauseIncludesBothEndsOfTheInterval(t *testing.T) {
	h := history{requests: []request{put(0, change{}, nil), put(10, change{}, nil),
		put(12, change{}, context.DeadlineExceeded), put(14, change{}, nil)}}
	pause, began := h.longestPause(second(11), second(15))
	require.Equal(t, 4*time.Second, pause)
	require.Equal(t, h.requests[1].end, began)

	pause, began = h.longestPause(second(11), second(20))
	require.Equal(t, 5500*time.Millisecond, pause)
	require.Equal(t, h.requests[3].end, began)
}

func TestLatenciesCoverTheOtherNodesAndCountFailuresAsTimeouts(t *testing.T) {
	atVictim := put(2, change{}, nil)
	atVictim.node = 1
	h := history{requests: []request{put(0, change{}, nil), put(1, change{}, nil), atVictim,
		put(2, change{}, context.Canceled), get(2, ""), put(3, change{}, nil)}}
	var l latencies
	l.add(&h, 1, second(1), second(3))
	require.Equal(t, []time.Duration{time.Second / 2, requestTimeout}, l.writes)
	require.Len(t, l.reads, 1)
}
