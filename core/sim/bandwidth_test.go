package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// kilobyteMessage returns a message of 1000 bytes, which takes 10ms to transmit at 800 kbit/s.
func kilobyteMessage(kind uint8) Message {
	m := NewMessage(kind)
	m.To, m.Body = 1, make([]byte, 1000-frameOverheadBytes)
	return m
}

// arrivalTimes returns the arrival times of the messages of one kind that are in flight to the
// second node.
func arrivalTimes(w *World, kind uint8) (at []Micros) {
	w.Flights(func(_ int, f *Flight) bool {
		if f.Message.Kind == kind && f.Message.To == 1 {
			at = append(at, f.arrivalTime)
		}
		return true
	})
	return at
}

func TestMessagesQueueOnALowBandwidthLink(t *testing.T) {
	w := twoNodeWorld(Settings{Delay: Range{Lo: 2000, Hi: 2000}, Bits: 800_000})
	for range 3 {
		w.Convey(kilobyteMessage(0))
	}
	require.Equal(t, []Micros{12_000, 22_000, 32_000}, arrivalTimes(w, 0))
	require.Equal(t, 3000, w.queuedBytes(w.link(0, 1)))
	require.Zero(t, w.queuedBytes(w.link(1, 0)), "each direction is a link")
	w.Next()
	require.Equal(t, 1800, w.queuedBytes(w.link(0, 1)))
	w.SetBandwidth(0, 1, 0)
	w.Convey(kilobyteMessage(0))
	require.Equal(t, []Micros{22_000, 32_000, 32_000}, arrivalTimes(w, 0), "still in order")
}

func TestHeartbeatsDoNotQueueBehindData(t *testing.T) {
	w := twoNodeWorld(Settings{Bits: 800_000})
	w.controlMessageKinds |= 1 << 1
	w.Convey(kilobyteMessage(0))
	w.Convey(kilobyteMessage(1))
	w.Convey(kilobyteMessage(1))
	w.Convey(kilobyteMessage(0))
	require.Equal(t, []Micros{10_000, 20_000}, arrivalTimes(w, 1))
	require.Equal(t, []Micros{10_000, 40_000}, arrivalTimes(w, 0), "their bytes count")
}

func TestFullSendQueueDropsMessages(t *testing.T) {
	w := twoNodeWorld(Settings{Bits: 800_000, Queue: 2500})
	for range 9 {
		w.Convey(kilobyteMessage(0))
	}
	require.Len(t, arrivalTimes(w, 0), 3)
}

// linkObserver is a test process that implements Sender and records the calls of Carries.
type linkObserver struct {
	selfIgnoringPingPong
	rate   uint64
	queued []int
}

func (m *linkObserver) Carries(to Node, rate uint64, queued int) {
	m.rate, m.queued = rate, append(m.queued, queued)
}

func TestSenderIsNotifiedOfQueuedBytes(t *testing.T) {
	w := twoNodeWorld(Settings{})
	m := &linkObserver{selfIgnoringPingPong: selfIgnoringPingPong{pingPong{self: 0}}}
	w.newProcess = func(Node) Process { return m }
	w.Restart(0, nil)
	require.Empty(t, m.queued, "nothing limits its links")
	w.SetBandwidth(0, 1, 800_000)
	w.Convey(kilobyteMessage(0))
	proposeAtA(w)
	require.EqualValues(t, 100_000, m.rate)
	require.Equal(t, 1000, m.queued[0])
}

func TestStateEncodingIncludesBytesQueuedOnLinks(t *testing.T) {
	a, b := twoNodeWorld(Settings{Bits: 800_000}), twoNodeWorld(Settings{Bits: 800_000})
	for i, w := range []*World{a, b} {
		m := kilobyteMessage(0)
		m.Body = m.Body[i:]
		w.Convey(m)
		for w.oldestInFlight >= 0 { // the link stays busy even though the message is lost
			w.Lose(int(w.oldestInFlight))
		}
	}
	require.NotEqual(t, encodedState(a), encodedState(b))
	a.Now, b.Now = 20_000, 20_000
	require.Equal(t, encodedState(a), encodedState(b), "the links are free")
}
