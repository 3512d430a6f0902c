package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func (w *network) suspect(nd *simNode, n NodeID) {
	if w.recording {
		nd.transcript.Suspect(w.clock(nd), n)
	}
	nd.r.Suspect(w.clock(nd), n)
	w.drain(nd)
}

func (w *network) campaigns() (n uint64) {
	for _, nd := range w.nodes {
		n += nd.r.Counter(Campaigns)
	}
	return n
}

// crashLeaderNoticeably crashes the leader, and tells each follower at a random time after the
// leader's last message has arrived.
func (w *network) crashLeaderNoticeably() {
	old := w.awaitLeader()
	w.crash(old)
	w.run(w.maxLatency)
	for _, i := range w.rng.Perm(len(w.nodes)) {
		if nd := w.nodes[i]; nd.up {
			w.suspect(nd, old.id)
			w.run(w.randomDelay(w.maxLatency))
		}
	}
}

func TestSuspectedLeaderIsReplacedAtOnceByOneCandidate(t *testing.T) {
	for seed := range int64(200) {
		w := networkWithNewestRules(t, 3+int(seed%3), 0b11111, seed)
		w.fifo = true
		// The followers learn of these commands at different times, so their prefixes may differ.
		for range seed % 4 {
			w.propose(w.awaitLeader())
			w.run(w.randomDelay(2 * w.maxLatency))
		}
		before := w.campaigns()
		w.crashLeaderNoticeably()
		w.timeToCommit(25 * millisecond)
		w.run(500 * millisecond)
		require.Equal(t, before+1, w.campaigns(), "seed %d", seed)
	}
}

func TestSuspicionNeverDeposesALeaderThatAQuorumHears(t *testing.T) {
	for seed := range int64(40) {
		w := networkWithNewestRules(t, 3+2*int(seed%2), 0b11111, seed)
		leader, before := w.awaitLeader(), w.campaigns()
		var doubters NodeSet
		for i := range len(w.nodes) / 2 {
			doubters = doubters.With(NodeID((int(leader.id) + 1 + i) % len(w.nodes)))
		}
		if seed%4 < 2 {
			w.cut = func(from, to NodeID) bool {
				return (from == leader.id && doubters.Has(to)) ||
					(to == leader.id && doubters.Has(from))
			}
		}
		for range 100 {
			for n := doubters.Next(0); n != NoNode; n = doubters.Next(n + 1) {
				w.suspect(w.nodes[n], leader.id)
			}
			w.run(w.randomDelay(10 * millisecond))
		}
		require.Same(t, leader, w.leader())
		require.Equal(t, before, w.campaigns())
	}
}

func TestSuspicionDoesNotShortenALease(t *testing.T) {
	for seed := range int64(20) {
		w := networkWithNewestRules(t, 3, 0b111, seed)
		w.lease = 70 * millisecond
		for _, nd := range w.nodes {
			w.crash(nd)
			w.start(nd)
		}
		w.commit(1)
		w.run(50 * millisecond)
		old := w.awaitLeader()
		w.cut = func(from, to NodeID) bool { return from == old.id || to == old.id }
		w.run(w.maxLatency)
		require.True(t, old.r.holdsLease())
		for _, nd := range w.nodes {
			w.suspect(nd, old.id)
		}
		for w.now < old.r.lease.expiresAt {
			require.Same(t, old, w.leader())
			w.run(millisecond)
		}
		w.timeToCommit(300 * millisecond)
	}
}

func TestTimeoutAppliesIfTheFirstSuccessorFailsToo(t *testing.T) {
	for seed := range int64(20) {
		w := networkWithNewestRules(t, 5, 0b11111, seed)
		old := w.awaitLeader()
		w.crash(w.nodes[(old.id+1)%2]) // it is still reachable as far as its peers know
		w.crashLeaderNoticeably()
		w.timeToCommit(250 * millisecond)
	}
}

func TestSuspicionIsIgnoredUnderEarlierRules(t *testing.T) {
	w := networkWithNewestRules(t, 3, 0, 1)
	w.crashLeaderNoticeably()
	w.run(50 * millisecond)
	require.Nil(t, w.leader())
}
