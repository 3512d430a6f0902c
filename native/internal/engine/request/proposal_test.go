package request

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// testCodec treats commands that begin with an exclamation mark as urgent.
type testCodec struct{ base.Codec }

func (testCodec) IsUrgent(command []byte) bool { return len(command) > 0 && command[0] == '!' }

// newTestReads returns the Reads of a node whose cluster is not bootstrapped yet.
func newTestReads() *Reads {
	turn := &base.Turn{Wall: time.Now(), Random: rand.New(rand.NewPCG(1, 1))}
	cfg := &base.Config{Node: 3, Election: time.Second, Codec: testCodec{},
		Logger: slog.New(slog.DiscardHandler)}
	c := base.Context{Config: cfg, Turn: turn, Core: recording.New(nil),
		Counters: new(base.Counters)}
	p := peer.NewPeers(c, paxos.DiskID{3})
	return NewReads(c, p, peer.NewPairs(c, p, func() bool { return false }),
		new(Clients), new(apply.Queue))
}

// answerOf delivers the queued answers, and returns the Call of request r, or nil if r has no
// answer.
func answerOf(clients *Clients, r *request) *Call {
	if all := clients.TakeAnswers(); all != nil {
		all.Deliver()
	}
	if call := r.waiter.(*Call); base.Closed(call.done) {
		return call
	}
	return nil
}

// oneForwardedProposal returns a Proposals with a single command, which has been forwarded to node
// 2.
func oneForwardedProposal() (*Proposals, *Proposal) {
	reads := newTestReads()
	c := base.Context{Config: reads.cfg, Turn: reads.loopTurn, Core: reads.core,
		Counters: reads.counters}
	k := NewProposals(c, reads.peers, reads, reads.clients, reads.applyQueue,
		&storage.Storage{Journal: new(storage.Journal)})
	p := &Proposal{state: proposalForwarded, ballot: paxos.NewBallot(1, 1, 2)}
	p.id, p.leader, p.waiter = frame.ID{Client: 7, Seq: 1}, 2, NewCall()
	k.clientID, k.lastDispatched = 7, p
	k.inFlight.add(p)
	return k, p
}

func execute(k *Proposals, p *Proposal, r base.Result) {
	k.OnExecuted(&paxos.Entry{Client: p.id.Client, Seq: p.id.Seq}, &r)
}

func TestCommandIsRequeuedAfterFailedForwarding(t *testing.T) {
	for outcome, inDoubt := range map[frame.Outcome]bool{
		frame.Refused: false, frame.Lost: false, frame.Unknown: true,
	} {
		k, p := oneForwardedProposal()
		k.OnForwardResult(2, &frame.Frame{ID: p.id, Outcome: outcome})
		require.Equal(t, proposalQueued, p.state)
		require.Equal(t, []*Proposal{p}, slices.Collect(k.queue.all()))
		require.Equal(t, inDoubt, p.inDoubt)
	}
}

func TestCommandIsReportedAsNotAppliedOnlyWhenCertain(t *testing.T) { // B-22
	for inDoubt, want := range map[bool]error{
		false: base.ErrNoLeader, true: base.ErrUnknownOutcome,
	} {
		k, p := oneForwardedProposal()
		p.inDoubt = inDoubt
		k.requeue(p)
		k.CheckTimeouts(p.deadline + 2*paxos.Time(base.LeaderWait))
		err := answerOf(k.clients, &p.request).err
		require.ErrorIs(t, err, want)
		require.Equal(t, !inDoubt, errors.Is(err, base.ErrNoLeader))

		k, p = oneForwardedProposal()
		p.inDoubt = inDoubt
		k.requeue(p)
		k.Stop()
		err = answerOf(k.clients, &p.request).err
		require.Equal(t, inDoubt, errors.Is(err, base.ErrUnknownOutcome))
	}
}

func TestAbandonedCommandIsNotResent(t *testing.T) {
	k, p := oneForwardedProposal()
	p.deadline = paxos.Never
	p.waiter.(*Call).abandoned.Store(true)
	network := new(queueingNetwork)
	k.peers.SetNetwork(network)
	k.CheckTimeouts(1)
	require.Zero(t, k.inFlight.count)

	withdrawal, err := frame.Decode(network.last)
	require.NoError(t, err)
	require.Equal(t, p.id, withdrawal.ID)
	require.Zero(t, withdrawal.TimeLeft)
}

// queueingNetwork keeps the last frame that was queued for a peer.
type queueingNetwork struct {
	base.Network
	last []byte
}

func (n *queueingNetwork) Queue(_ uint8, f []byte) error {
	n.last = slices.Clone(f)
	return nil
}

func TestCommandWithAnExpiredSessionGetsANewID(t *testing.T) {
	refusal := []byte("expired")

	k, p := oneForwardedProposal()
	execute(k, p, base.Result{Response: refusal, Forgotten: true})
	require.Equal(t, []*Proposal{p}, slices.Collect(k.queue.all()))
	require.Zero(t, k.inFlight.count)
	k.assignID(p)
	require.Greater(t, p.id.Client, uint64(7))

	// An earlier copy may have been executed before the store forgot it.
	k, p = oneForwardedProposal()
	p.inDoubt = true
	execute(k, p, base.Result{Response: refusal, Forgotten: true})
	require.Equal(t, refusal, answerOf(k.clients, &p.request).response)
	require.Zero(t, k.queue.count)
}

func TestForwardResultFromANonLeaderIsIgnored(t *testing.T) {
	for _, f := range []frame.Outcome{frame.Refused, frame.Lost, frame.Unknown} {
		k, p := oneForwardedProposal()
		k.OnForwardResult(3, &frame.Frame{ID: p.id, Outcome: f})
		require.Equal(t, proposalForwarded, p.state)
		require.Nil(t, answerOf(k.clients, &p.request))
	}
}

func TestClientGetsItsResponseIfACommandPresumedLostExecutes(t *testing.T) {
	k, p := oneForwardedProposal()
	k.OnForwardResult(2, &frame.Frame{ID: p.id, Outcome: frame.Lost})
	execute(k, p, base.Result{Response: []byte("response")})
	require.Equal(t, "response", string(answerOf(k.clients, &p.request).response))
	require.Zero(t, k.queue.count, "it is not given out a second time")
}

func TestNewClientIDExceedsAllEarlierOnes(t *testing.T) {
	turn := newTestReads().loopTurn
	for _, highest := range []uint64{0, newClientID(turn, 0, 3), 1 << 63} {
		id := newClientID(turn, highest, 3)
		require.Greater(t, id, highest)
		require.EqualValues(t, 3, id&15, "two nodes never draw the same")
	}
}

func TestRequestsWaitBrieflyForBatchingOnlyWhileABatchIsInFlight(t *testing.T) {
	g := batcher{lastSentAt: 100}
	require.True(t, g.shouldWait(101, 1, true))
	require.False(t, g.shouldWait(g.dueAt(), 1, true))
	require.False(t, g.shouldWait(101, 1, false))
	require.False(t, g.shouldWait(101, MaxBatch, true))
	require.Equal(t, paxos.Never, g.dueAt())
}

func TestChosenMembershipChangeHasAnUnknownOutcomeIfNotDurableInTime(t *testing.T) {
	c := &Change{state: reconfigDecided}
	c.waiter = NewCall()
	k := &Changes{cfg: new(base.Config), peers: new(peer.Peers), pending: []*Change{c},
		clients: new(Clients)}
	k.expireReconfig(paxos.Time(time.Hour), c)
	require.ErrorIs(t, answerOf(k.clients, &c.request).err, base.ErrUnknownOutcome)
}

func TestCanceledCallReturnsAResponseThatAlreadyArrived(t *testing.T) {
	var c base.Config
	require.Error(t, c.Fill()) // it fails for lack of a directory, but sets Env
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 64 { // both channels are ready, and select picks at random
		call := NewCall()
		call.Answer([]byte("7"), nil)
		answer, err := call.Wait(ctx, c.Env, nil)
		require.NoError(t, err)
		require.Equal(t, "7", string(answer))
	}
	call := NewCall()
	r := &request{waiter: call, deadline: 10}
	require.False(t, r.overdue(9))
	_, err := call.Wait(ctx, c.Env, nil)
	require.ErrorIs(t, err, context.Canceled)
	require.True(t, r.overdue(9), "nobody waits for it")
}
