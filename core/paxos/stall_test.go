package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// heartbeatPeers drives node 0 of a three-node cluster. Its peers send heartbeats but never reply
// to anything.
type heartbeatPeers struct {
	*Replica
	clock       Time
	prefix      Slot    // the chosen prefix that the peers announce
	fetchedFrom NodeSet // peers that were sent a Fetch
}

// newHeartbeatPeers gives the cluster a prepare quorum of one, so that node 0 can lead by itself.
func newHeartbeatPeers(t *testing.T) *heartbeatPeers {
	g := Genesis{Name: "test", Prepare: 1, Accept: 3, Limits: OneSlot(64)}
	g.Founders[0], g.Founders[1], g.Founders[2] = DiskID{1}, DiskID{2}, DiskID{3}
	r, err := Open(&Config{Genesis: g, Life: 1, Disk: DiskID{1}})
	require.NoError(t, err)
	r.Start(0)
	return &heartbeatPeers{Replica: r}
}

// heartbeat advances the time by one heartbeat interval. Node 2 is always heard last.
func (p *heartbeatPeers) heartbeat() {
	p.clock += p.config.Beat
	for n := NodeID(1); n <= 2; n++ {
		p.Step(p.clock, &Message{Kind: Beat, From: n, Life: 1, Chosen: p.prefix,
			Round: 1 << statusHeardNodesShift})
	}
	p.Tick(p.clock)
	for _, m := range p.Drain().Send {
		if m.Kind == Fetch {
			p.fetchedFrom = p.fetchedFrom.With(m.To)
		}
	}
	p.Persisted(p.Written())
}

func TestLaggingNodeFetchesFromAnotherPeerIfOneStalls(t *testing.T) {
	p := newHeartbeatPeers(t)
	p.prefix = 5
	for range 10 {
		p.heartbeat()
	}
	require.True(t, p.fetchedFrom.Has(1) && p.fetchedFrom.Has(2), "it asked only %b", p.fetchedFrom)
}

func TestLeaderWaitsLongerForVotesAfterATimeout(t *testing.T) {
	p := newHeartbeatPeers(t)
	term := func() (heartbeats int) {
		for p.Role() != Leader {
			p.heartbeat()
		}
		p.Propose(&Entry{Kind: Value, Client: 1, Seq: 1}) // later ballots propose it again
		for ; p.Role() == Leader; heartbeats++ {
			p.heartbeat()
		}
		return heartbeats
	}
	first := term()
	require.Greater(t, term(), 2*first)
	for range 10 {
		require.LessOrEqual(t, term(), 2*slowDiskTimeoutFactor*first, "the timeout is capped")
	}
}

func TestElectionTimerStartsOnlyOnceASlowPromiseIsDelivered(t *testing.T) {
	p := newHeartbeatPeers(t)
	p.Step(0, &Message{Kind: Prepare, From: 1, Life: 1, Ballot: NewBallot(1, 1, 1),
		Span: Span{1, Forever}})
	p.Carries(1, 0, 1) // the link to the candidate stays busy, at an unknown rate
	for p.clock < 5*p.config.Election {
		p.heartbeat()
	}
	require.Equal(t, Follower, p.Role())
	p.Carries(1, 0, 0)
	p.heartbeat()
	require.Zero(t, p.Counter(Campaigns), "the candidate has had no time to say that it won")
	for p.clock < 7*p.config.Election {
		p.heartbeat()
	}
	require.NotZero(t, p.Counter(Campaigns))
}
