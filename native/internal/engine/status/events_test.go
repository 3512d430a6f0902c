package status

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/wire"
)

// Nodes may sample commands at different rates. A command that is sampled at the lowest of those
// rates is sampled by all of the nodes.
func TestBusyNodeSamplesCommandsThenResumesFullTracing(t *testing.T) {
	v := NewEvents(&base.Config{Feed: wire.NewFeed(wire.FeedOptions{})}, new(base.Turn))
	v.adaptSampleRateToLoad(eventBudgetPerPeriod * 7)
	require.EqualValues(t, 8, v.sampleStride)
	v.rateBudget = 1 << 20
	shown := 0
	for s := uint64(1); s <= 80; s++ {
		if v.passesSamplingAndRateLimit(s, 1) {
			require.Zero(t, s%8)
			shown++
		}
	}
	require.Equal(t, 10, shown)
	require.True(t, v.passesSamplingAndRateLimit(14, 3))
	require.False(t, v.passesSamplingAndRateLimit(17, 7))
	for range 3 * quietPeriodsToSampleMore {
		v.adaptSampleRateToLoad(eventBudgetPerPeriod / 2)
	}
	require.EqualValues(t, 1, v.sampleStride)
	accepted := paxos.Message{Kind: paxos.Accepted, From: 1, To: 2, Span: paxos.Span{Lo: 1, Hi: 9}}
	for _, want := range [][3]uint64{{9, 0, 9}, {13, 9, 4}, {13, 13, 1}} {
		accepted.Span.Hi = paxos.Slot(want[0])
		first, n := v.slotsOfMessage(trace.Send, &accepted)
		require.Equal(t, want, [3]uint64{want[0], first, n})
	}
}

func TestElectionEventsAreExemptFromTheTraceRateLimit(t *testing.T) {
	v := NewEvents(new(base.Config), new(base.Turn))
	v.flightRecorder = new(Flight)
	v.rateBudget, v.sampleStride = 0, maxSampleStride
	v.awaitingSync = make([]eventAwaitingSync, maxUnsyncedEvents)
	for i := range v.awaitingSync {
		v.awaitingSync[i].slot = maxSampleStride
	}
	for _, kind := range []paxos.Kind{paxos.Beat, paxos.Prepare, paxos.Promise, paxos.Nack} {
		v.Message(trace.Send, 1, &paxos.Message{Kind: kind})
	}
	v.Write(&paxos.Record{Kind: paxos.Promised, LSN: 1})
	v.Durable(1)
	v.Configured(new(paxos.Governed))
	v.Note("installs a snapshot")
	require.Regexp(t, `^.*prepare.*\n.*promise.*\n.*nack.*\n.*promise.*\n.*configure.*\n.*installs`,
		string(v.flightRecorder.eventLines))
}

func TestRecordedConfigurationNamesItsWitness(t *testing.T) {
	v := NewEvents(&base.Config{Node: 1}, &base.Turn{Wall: time.Unix(1, 0)})
	v.flightRecorder = new(Flight)
	for _, thirdDisk := range []paxos.DiskID{{3}, paxos.WitnessDisk(3)} {
		members, err := paxos.NewMembers(2, 2,
			paxos.Member{Node: 1, Life: 1, Disk: paxos.DiskID{1}},
			paxos.Member{Node: 2, Life: 1, Disk: paxos.DiskID{2}},
			paxos.Member{Node: 3, Life: 1, Disk: thirdDisk})
		require.NoError(t, err)
		v.Configured(&paxos.Governed{Members: members})
	}

	recorded := events.Parse(v.flightRecorder.eventLines)
	require.Len(t, recorded.Events, 2)
	require.Empty(t, recorded.Witnesses(&recorded.Events[0]))
	require.Equal(t, []uint8{3}, recorded.Witnesses(&recorded.Events[1]))
}

func TestSamplingDoesNotHideAPeerThatSendsNoHeartbeats(t *testing.T) {
	turn := new(base.Turn)
	v := NewEvents(&base.Config{Beat: 100 * time.Millisecond}, turn)
	v.flightRecorder = new(Flight)
	v.sampleStride = maxSampleStride
	deliver := func(from paxos.NodeID, kind paxos.Kind) {
		v.Message(trace.Deliver, 1, &paxos.Message{Kind: kind, From: from, Round: 1})
	}

	for step := range 200 {
		turn.Now += paxos.Time(10 * time.Millisecond)
		deliver(1, paxos.ReadOK)
		deliver(2, paxos.ReadOK)
		if step%20 == 0 {
			deliver(2, paxos.Beat)
		}
	}

	lines := string(v.flightRecorder.eventLines)
	require.Equal(t, 6, strings.Count(lines, `"from":"1"`))
	require.Equal(t, 10, strings.Count(lines, `"from":"2"`), "its heartbeats are enough")
}

func TestRecordingBufferIsBoundedOnASlowDisk(t *testing.T) {
	f := Flight{Store: flight.Open("", 32<<10, nil, nil)}
	require.True(t, f.queueRecordedData(flight.Part{Bytes: make([]byte, 8<<10), Begins: true}))
	require.False(t, f.queueRecordedData(flight.Part{Bytes: []byte{1}}))
}

func TestEveryDoubtIsRecordedWithItsLengthAndEndsWithTheNextMessage(t *testing.T) {
	v := NewEvents(&base.Config{Node: 2}, new(base.Turn))
	v.flightRecorder = new(Flight)
	v.reportedFaults.seenPeers = v.reportedFaults.seenPeers.With(1)
	v.recordEarlySuspicion(1, "")
	v.LeaderSilent(1, 163*time.Millisecond)
	v.Message(trace.Deliver, 1, &paxos.Message{Kind: paxos.Beat, From: 1, To: 2})
	require.Regexp(t, `^.*suspects.*\n.*"163ms".*suspects.*\n.*trusts.*\n.*beat`,
		string(v.flightRecorder.eventLines))
}
