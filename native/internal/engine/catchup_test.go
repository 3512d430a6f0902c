package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/wire"
)

func (f *fixture) newCatchUpBuffer() *catchUpBuffer {
	return &catchUpBuffer{core: f.Core, applyQueue: f.queue, peers: f.peers,
		entryBuf: make([]paxos.Entry, 16), drainCore: f.drain,
		nodeOverloaded: func() bool { return false }}
}

func bufferSlots(b *catchUpBuffer, lo, hi paxos.Slot) {
	m := chosenMessage(lo, hi)
	b.add(m, paxos.AppendMessage(nil, m))
}

func TestCatchUpBufferDropsDuplicateAndOutOfOrderMessages(t *testing.T) {
	f := newFixture(t)
	b := f.newCatchUpBuffer()
	bufferSlots(b, 1, 4)
	bufferSlots(b, 1, 4)
	bufferSlots(b, 5, 9)
	require.Len(t, b.messages, 1)
	bufferSlots(b, 3, 6) // overlaps, but brings new slots
	b.deliverToCore(f.Turn.Now)
	require.EqualValues(t, 5, f.Core.Prefix())
	require.Zero(t, b.bytes)
}

func TestCatchUpBufferDropsMessagesWhenFull(t *testing.T) {
	b := newFixture(t).newCatchUpBuffer()
	b.bytes = 2*base.MaxInFlight + 1
	bufferSlots(b, 1, 4)
	require.Empty(t, b.messages)
}

func TestCatchUpBufferDeliversNothingWhileTheNodeIsTooBusy(t *testing.T) {
	f := newFixture(t)
	b, overloaded := f.newCatchUpBuffer(), true
	b.nodeOverloaded = func() bool { return overloaded }
	bufferSlots(b, 1, 4)
	b.deliverToCore(f.Turn.Now)
	require.Zero(t, f.Core.Prefix())
	overloaded = false
	b.deliverToCore(f.Turn.Now)
	require.EqualValues(t, 3, f.Core.Prefix())
}

func TestCatchUpBufferRetriesDeliveryOnlyAfterProgressOrADuplicate(t *testing.T) {
	f := newFixture(t)
	b, offers := f.newCatchUpBuffer(), 0
	b.drainCore = func() { offers++ } // the core's window fills up
	for lo := paxos.Slot(1); lo <= 96; lo += 16 {
		bufferSlots(b, lo, lo+16)
	}
	b.deliverToCore(f.Turn.Now)
	require.NotEmpty(t, b.messages)

	offers = 0
	b.deliverToCore(f.Turn.Now)
	require.Zero(t, offers)
	bufferSlots(b, 1, 2)
	b.deliverToCore(f.Turn.Now)
	require.Equal(t, 1, offers)

	f.drain()
	f.Core.Persisted(f.Core.Written())
	f.drain()
	b.deliverToCore(f.Turn.Now)
	require.EqualValues(t, 96, f.Core.Prefix())
}

func TestCatchUpFetchesOnlyFromTheFirstPeerThatCanAnswer(t *testing.T) {
	f := newFixture(t)
	b := f.newCatchUpBuffer()
	f.network.peers[2].Up = false
	frameFrom := func(id paxos.NodeID) *inputBatch {
		return &inputBatch{frames: []receivedFrame{{from: id}}}
	}

	_, ok := b.makeStartupFetchRequest(
		&inputBatch{handshakes: []wire.Hello{{Node: 2}, {Node: 3}, {Node: 4}}})
	require.False(t, ok)
	_, ok = b.makeStartupFetchRequest(frameFrom(2))
	require.False(t, ok)
	m, ok := b.makeStartupFetchRequest(frameFrom(3))
	require.True(t, ok && m.Kind == paxos.Fetch && m.To == 3)
	_, ok = b.makeStartupFetchRequest(frameFrom(4))
	require.False(t, ok)
}
