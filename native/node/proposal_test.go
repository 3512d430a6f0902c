package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// noPeers are the other nodes of a node that was not founded yet.
func noPeers() *peers {
	return newPeers(&Config{Election: time.Second}, clock{time.Now()}, recording.New(nil),
		newMetrics())
}

// oneForwarded are proposals of which one was sent to node 2.
func oneForwarded() (*proposals, *proposal) {
	k := newProposals(new(Config), clock{time.Now()}, newReads(noPeers()), new(pending),
		func() uint64 { return 8 })
	p := &proposal{state: forwarded, ballot: paxos.NewBallot(1, 1, 2)}
	p.id, p.leader = frame.ID{Client: 7, Seq: 1}, 2
	p.answer = make(chan commandResult, 1)
	k.client = 7
	k.own[p.id] = p
	return k, p
}

func TestACommandThatDidNotEndWellAtItsLeaderIsGivenToAnother(t *testing.T) {
	for fate, doubtful := range map[frame.Fate]bool{
		frame.Refused: false, frame.Lost: false, frame.Unknown: true,
	} {
		k, p := oneForwarded()
		k.onForwardResult(1, 2, &frame.Frame{ID: p.id, Fate: fate})
		require.Equal(t, waiting, p.state)
		require.Equal(t, []*proposal{p}, k.queue)
		require.Equal(t, doubtful, p.doubtful)
	}
}

func TestOnlyACommandThatHasNoEffectForSureIsSaidToHaveNone(t *testing.T) { // B-22
	for doubtful, want := range map[bool]error{false: ErrNoLeader, true: ErrUnknownOutcome} {
		k, p := oneForwarded()
		p.doubtful = doubtful
		k.requeue(p, 0)
		k.give(p.deadline + 2*paxos.Time(leaderWait))
		err := (<-p.answer).err
		require.ErrorIs(t, err, want)
		require.Equal(t, !doubtful, errors.Is(err, ErrNoLeader))

		k, p = oneForwarded()
		p.doubtful = doubtful
		k.requeue(p, 0)
		k.stop()
		require.Equal(t, doubtful, errors.Is((<-p.answer).err, ErrUnknownOutcome))
	}
}

func TestWhatNobodyWaitsForIsNotSentAgain(t *testing.T) {
	k, p := oneForwarded()
	p.deadline = paxos.Never
	p.abandoned.Store(true)
	k.checkTimeouts(1)
	require.Empty(t, k.own)
}

func TestACommandThatTheStoreRefusesForItsIdentityGetsAnother(t *testing.T) {
	var forgotten kv.Response
	forgotten.Code = kv.SessionExpired
	refusal := kv.AppendResponse(nil, &forgotten)

	k, p := oneForwarded()
	k.onExecuted(p.id, refusal)
	require.Equal(t, []*proposal{p}, k.queue)
	require.Empty(t, k.own)
	k.identify(p)
	require.EqualValues(t, 8, p.id.Client)

	// An earlier copy may have been executed before the store forgot it.
	k, p = oneForwarded()
	p.doubtful = true
	k.onExecuted(p.id, refusal)
	require.Equal(t, refusal, (<-p.answer).response)
	require.Empty(t, k.queue)
}

func TestWhatAnotherThanTheLeaderSaysOfACommandCountsForNothing(t *testing.T) {
	for _, f := range []frame.Fate{frame.Refused, frame.Lost, frame.Unknown} {
		k, p := oneForwarded()
		k.onForwardResult(1, 3, &frame.Frame{ID: p.id, Fate: f})
		require.Equal(t, forwarded, p.state)
		require.Empty(t, p.answer)
	}
}

// TestALeadersDeathLeavesNoClientInDoubt kills one leader after the other under load. Each client
// of the others counts its puts, and the store counts those that it executed.
func TestALeadersDeathLeavesNoClientInDoubt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	var puts [24]int64
	key := func(i int) string { return fmt.Sprint("client ", i) }
	for range 2 {
		dies := c.leader()
		var clients sync.WaitGroup
		var under atomic.Int64
		over := make(chan struct{})
		for i := range puts {
			n := c.nodes[(dies+paxos.NodeID(i%2))%3+1]
			clients.Go(func() {
				for done := false; !done; {
					select {
					case <-over:
						done = true // and one more, to the new leader
					default:
					}
					// As patient as etcdctl, on a machine that may be busy.
					ctx, cancel := context.WithTimeout(t.Context(), patience)
					_, err := n.Do(ctx, put(key(i), "v"))
					cancel()
					if err != nil {
						t.Error(err)
						return
					}
					puts[i]++
					under.Add(1)
				}
			})
		}
		c.eventually("load", func() bool { return under.Load() > 200 })
		c.stop(dies)
		c.leader()
		before := under.Load()
		c.eventually("load on the new leader", func() bool { return under.Load() > before+200 })
		close(over)
		clients.Wait()
		c.start(dies)
	}
	c.sameState()
	for i, count := range puts {
		require.Equal(t, count, read(t, c.nodes[1], get(key(i))).KVs[0].Version, "each once")
	}
}

func TestACommandThatWasGivenUpAsLostIsStillAnsweredByItsExecution(t *testing.T) {
	k, p := oneForwarded()
	k.onForwardResult(1, 2, &frame.Frame{ID: p.id, Fate: frame.Lost})
	k.onExecuted(p.id, []byte("response"))
	require.Equal(t, "response", string((<-p.answer).response))
	k.give(2)
	require.Empty(t, k.queue, "it is not given out a second time")
}

func TestPeersWaitWhileTheInboxIsFull(t *testing.T) {
	in := newInbox()
	large := make([]byte, inboxBytes)
	in.receive(1, 1, large)
	came := make(chan struct{})
	go func() {
		in.receive(1, 1, []byte("one more"))
		close(came)
	}()
	select {
	case <-came:
		t.Fatal("there was no room")
	case <-time.After(50 * time.Millisecond):
	}
	require.Len(t, in.take(new(batch)).packets, 1)
	<-came
	b := in.take(new(batch))
	require.Equal(t, "one more", string(b.data[b.packets[0].lo:b.packets[0].hi]))

	in.receive(1, 1, large)
	go in.close()
	in.receive(1, 1, large) // returns, since the node stops
	require.False(t, in.put(func(*batch) {}))
}

func TestWhatWaitsIsBoundedInNumberAndInBytes(t *testing.T) {
	var n pending
	require.True(t, n.admit(2*pendingBytes), "one is let in whatever its size")
	require.False(t, n.admit(1))
	n.dismiss(2 * pendingBytes)
	for range pendingCommands {
		require.True(t, n.admit(pendingBytes/pendingCommands))
	}
	require.False(t, n.admit(0))
	n.dismiss(pendingBytes / pendingCommands)
	require.False(t, n.admit(pendingBytes/pendingCommands+1))
	require.True(t, n.admit(pendingBytes/pendingCommands))
}

func TestALargeAnswerIsNotKept(t *testing.T) {
	t.Parallel()
	m := newStateMachine()
	apply := func(seq uint64, r kv.Request) []byte {
		return m.apply(&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: seq, Data: encode(r)})
	}
	large := kv.Put{Key: []byte("a"), Value: make([]byte, keptBytes), PrevKV: true}
	apply(1, kv.Request{Op: kv.OpPut, Put: large})
	require.Greater(t, len(apply(2, kv.Request{Op: kv.OpPut, Put: large})), keptBytes)
	require.LessOrEqual(t, cap(m.buf), keptBytes)
}

func TestAClientIDIsAboveAllThatCameBefore(t *testing.T) {
	for _, highest := range []uint64{0, mint(0, 3), 1 << 63} {
		id := mint(highest, 3)
		require.Greater(t, id, highest)
		require.EqualValues(t, 3, id&15, "two nodes never draw the same")
	}
}

func TestTheStoreKeepsEveryAnswerThatACommandUnderWayMayNeed(t *testing.T) {
	require.Greater(t, storeLimits.Window, pendingCommands)
	s := kv.New(storeLimits)
	for seq := uint64(1); seq <= pendingCommands+1; seq++ {
		s.ApplyOnce(1, seq+1, put("a", "1"), nil)
	}
	require.False(t, expired(s.ApplyOnce(1, 1, put("a", "1"), nil)))
}
