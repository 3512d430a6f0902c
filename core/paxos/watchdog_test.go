package paxos

import (
	"reflect"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// A watchedFollower is node 0 of three, with the default timeouts. Node 1 leads.
type watchedFollower struct {
	Watchdog
	r         *Replica
	now       Time
	roundTrip Time
}

var watchedBallot = NewBallot(1, 1, 1)

func newWatchedFollower(t *testing.T, adjust ...func(*Config)) *watchedFollower {
	g := genesisOf(3, smallLimits())
	c := Config{Genesis: g, Disk: g.Founders[0]}
	for _, change := range adjust {
		change(&c)
	}
	r, err := Open(&c)
	require.NoError(t, err)
	r.Start(0)
	f := &watchedFollower{Watchdog: NewWatchdog(r), r: r}
	f.heartbeat(1, watchedBallot)
	f.heartbeat(2, watchedBallot)
	return f
}

func (f *watchedFollower) heartbeat(from NodeID, b Ballot) {
	m := Message{Kind: Beat, From: from, Life: 1, Ballot: b}
	if b != 0 {
		m.Round = uint64(statusHasLeader)
	}
	f.Heard(f.now, from)
	f.Heartbeat(&m)
	f.r.Step(f.now, &m)
	f.Check(f.now, false, f.roundTrip)
}

// pauseLeader lets a request wait while the leader is silent, and reports whether that has caused
// a doubt. The leader then speaks again.
func (f *watchedFollower) pauseLeader(pause Time) (doubted bool) {
	_, due := f.Check(f.now, true, f.roundTrip)
	if due <= f.now+pause {
		doubted, _ = f.Check(due, true, f.roundTrip)
		f.r.Doubt(due)
	}
	f.now += pause
	f.heartbeat(1, watchedBallot)
	return doubted
}

// doubtsAfter returns the time from now at which the follower doubts a leader that stays silent.
func (f *watchedFollower) doubtsAfter(t *testing.T, requestsWait bool) Time {
	doubt, due := f.Check(f.now, requestsWait, f.roundTrip)
	if doubt {
		return 0
	}
	if due == Never {
		return Never
	}
	w := f.Watchdog
	doubt, _ = w.Check(due, requestsWait, f.roundTrip)
	require.True(t, doubt)
	return due - f.now
}

func TestLeaderOwesAMessageFromARequestOrItsNextHeartbeat(t *testing.T) {
	for requestAt, want := range map[Time]Time{0: 160, 50: 160, 200: 60, 300: 0, 900: 0} {
		f := newWatchedFollower(t)
		f.now = requestAt * millisecond
		require.Equal(t, Never, f.doubtsAfter(t, false), "an idle follower waits for the timeout")
		require.Equal(t, want*millisecond, f.doubtsAfter(t, true), "request at %d ms", requestAt)
	}
}

func TestWatchdogAllowsForTwoRoundTrips(t *testing.T) {
	f := newWatchedFollower(t)
	f.roundTrip = 80 * millisecond
	require.Equal(t, 320*millisecond, f.doubtsAfter(t, true))
}

func TestLeastPatienceGrowsWithTheTimeouts(t *testing.T) {
	for _, c := range []struct{ election, beat, want Time }{
		{300, 30, 160}, {100, 10, 100}, {10_000, 100, 1600}, {1000, 500, 750},
	} {
		f := newWatchedFollower(t, func(config *Config) {
			config.Election = c.election * millisecond
			config.Beat = c.beat * millisecond
		})
		require.Equal(t, c.want*millisecond, f.Patience())
	}
}

func TestIdleFollowerJoinsAVoterThatHasGivenUp(t *testing.T) {
	f := newWatchedFollower(t)
	f.now = 150 * millisecond
	f.heartbeat(2, 0)
	require.Equal(t, 10*millisecond, f.doubtsAfter(t, false))

	// The leader has spoken since, so the other voter merely has a broken link.
	f.heartbeat(1, watchedBallot)
	f.heartbeat(2, 0)
	require.Equal(t, 260*millisecond, f.doubtsAfter(t, false))

	f.heartbeat(2, watchedBallot)
	require.Equal(t, Never, f.doubtsAfter(t, false))
}

func TestWatchdogIgnoresLearnersAndAbsentVoters(t *testing.T) {
	f := newWatchedFollower(t)
	f.Heartbeat(&Message{Kind: Beat, From: 2, Life: 2}) // a wiped disk
	require.Equal(t, Never, f.doubtsAfter(t, false))

	f.heartbeat(2, 0)
	for range 10 {
		f.now += 100 * millisecond
		f.heartbeat(1, watchedBallot)
	}
	require.Equal(t, Never, f.doubtsAfter(t, false))
}

func TestWatchdogLeavesAClusterWithAWitnessAlone(t *testing.T) {
	f := newWatchedFollower(t, func(c *Config) { c.Genesis.Founders[2] = WitnessDisk(7) })
	require.Equal(t, NodeID(1), f.r.Leader())
	require.Equal(t, Never, f.doubtsAfter(t, true))
}

func TestWatchdogLearnsFromHarmlessDelays(t *testing.T) {
	f := newWatchedFollower(t)
	require.False(t, f.pauseLeader(120*millisecond))
	require.Equal(t, 300*millisecond, f.Patience())
}

func TestTwoMistakesRestoreTheElectionTimeoutForFiveMinutes(t *testing.T) {
	f := newWatchedFollower(t)
	require.True(t, f.pauseLeader(160*millisecond))
	require.False(t, f.pauseLeader(100*millisecond))
	require.True(t, f.pauseLeader(400*millisecond))

	idle := func(d Time) {
		for end := f.now + d; f.now < end; f.heartbeat(1, watchedBallot) {
			f.now += 100 * millisecond
		}
	}
	idle(300_000 * millisecond)
	require.Equal(t, 1000*millisecond, f.Patience())
	require.False(t, f.pauseLeader(1200*millisecond))
	idle(300_000 * millisecond)
	require.Equal(t, 160*millisecond, f.Patience())
}

func TestReplacedLeaderThatSpeaksAgainShowsAMistake(t *testing.T) {
	for silence, want := range map[Time]Time{300: 750, 5000: 160} {
		f := newWatchedFollower(t)
		f.Check(0, true, 0)
		f.now = 160 * millisecond
		require.Zero(t, f.doubtsAfter(t, true))
		f.heartbeat(2, NewBallot(2, 1, 2))

		f.Heard(silence*millisecond, 1)
		require.Equal(t, want*millisecond, f.Patience(), "a silence of %d ms", silence)
	}
}

func TestWatchdogDoesNotBlameTheLeaderForItsOwnPauses(t *testing.T) {
	f := newWatchedFollower(t)
	f.Check(0, true, 0)
	for range 4 {
		f.now += 50 * millisecond
		f.Paused(f.now, 40*millisecond)
	}
	require.Equal(t, 120*millisecond, f.doubtsAfter(t, true))

	f.now += 5000 * millisecond
	f.Paused(f.now, 4800*millisecond)
	require.Equal(t, 160*millisecond, f.doubtsAfter(t, true))

	f.Paused(f.now, 200*millisecond)
	require.Equal(t, 500*millisecond, f.Patience(), "the machine is noisy")
}

func (w *network) doubt(nd *simNode) {
	if w.recording {
		nd.transcript.Doubt(w.clock(nd))
	}
	nd.r.Doubt(w.clock(nd))
	w.drain(nd)
}

func TestDoubtedLeaderIsReplacedAtOnceByOneCandidate(t *testing.T) {
	for seed := range int64(50) {
		w := networkWithNewestRules(t, 3+int(seed%3), 0b11111, seed)
		w.fifo = true
		old := w.awaitLeader()
		before := w.campaigns()
		followers := w.otherNodes(old)
		w.crash(old)
		// For odd seeds, the leader's heartbeat has already expired.
		w.run(15*millisecond + Time(seed%2)*61*millisecond)
		for _, id := range followers {
			w.doubt(w.nodes[id])
		}
		w.run(12 * millisecond)
		require.NotNil(t, w.leader(), "seed %d", seed)
		w.run(500 * millisecond)
		require.Equal(t, before+1, w.campaigns(), "seed %d", seed)
	}
}

func TestLoneDoubtKeepsTheLeaderKnownAndInOffice(t *testing.T) {
	for seed := range int64(20) {
		w := networkWithNewestRules(t, 3, 0b111, seed)
		leader := w.awaitLeader()
		before := w.campaigns()
		doubter := w.nodes[w.otherNodes(leader)[seed%2]]
		w.cut = func(from, to NodeID) bool { return from == leader.id && to == doubter.id }
		for range 100 {
			w.doubt(doubter)
			w.run(w.randomDelay(10 * millisecond))
			require.Equal(t, leader.id, doubter.r.Leader())
			require.True(t, doubter.r.Led())
		}
		require.Equal(t, before, w.campaigns())
	}
}

func TestRecordingWithDoubtsReplaysFromAnyStartingPoint(t *testing.T) {
	w := newNetwork(t, 3, smallLimits(), 1)
	w.recording = true
	w.restartEmpty()
	old := w.awaitLeader()
	followers := w.otherNodes(old)
	w.run(50 * millisecond)
	w.crash(old)
	w.run(15 * millisecond)
	for _, id := range followers {
		w.doubt(w.nodes[id])
		w.run(15 * millisecond)
	}

	p := NewPlayer(1 << 20)
	for _, id := range followers {
		recordExcerpts(t, w.nodes[id].transcript, 1, func(b []byte, end *Replica) {
			_, err := p.Play(b)
			require.NoError(t, err)
			require.Equal(t, end.AppendState(nil), p.Replica().AppendState(nil))
		})
		require.Equal(t, w.leader().r.Ballot(), p.Replica().Ballot())
		require.NotEqual(t, old.id, p.Replica().Ballot().Node())
	}
}

func TestCanonicalEncodingCoversEveryWatchdogField(t *testing.T) {
	var w Watchdog
	v := reflect.ValueOf(&w).Elem()
	for i := range v.NumField() {
		field := v.Type().Field(i)
		if field.Name == "replica" {
			continue
		}
		before := w.AppendState(nil)
		mutateScalar(reflect.NewAt(field.Type, unsafe.Pointer(v.Field(i).UnsafeAddr())).Elem())
		require.NotEqual(t, before, w.AppendState(nil), field.Name)
	}
}
