package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

func setOf(nodes ...paxos.NodeID) (set paxos.NodeSet) {
	for _, id := range nodes {
		set = set.With(id)
	}
	return set
}

// mesh runs the policies of all voters of an idle cluster, and carries out their decisions. At
// first, node 1 leads and all links are good.
type mesh struct {
	policies map[paxos.NodeID]*Policy
	common   View // the part that all views share

	reaches   map[paxos.NodeID]paxos.NodeSet
	stalls    map[paxos.NodeID]paxos.NodeSet
	unhealthy paxos.NodeSet
	silent    paxos.NodeSet // their reports do not arrive

	bytesPerSecond uint64 // the rate at which every node sends

	delays [paxos.MaxNodes]time.Duration // a good link's round trip has the greater one of its ends
}

func newMesh(size int, election time.Duration) *mesh {
	m := &mesh{
		policies: map[paxos.NodeID]*Policy{},
		common:   View{Leader: 1, Prepare: size/2 + 1, Accept: size/2 + 1},
		reaches:  map[paxos.NodeID]paxos.NodeSet{},
	}
	for id := paxos.NodeID(1); int(id) <= size; id++ {
		m.policies[id] = New(id, 0, election, 0)
		m.common.Voters = m.common.Voters.With(id)
	}
	m.common.Heard = m.common.Voters
	m.heal()
	return m
}

func (m *mesh) heal() {
	for id := range m.policies {
		m.reaches[id] = m.common.Voters.Without(id)
	}
}

// slowLink makes both ends of a link find it slow.
func (m *mesh) slowLink(a, b paxos.NodeID) {
	m.reaches[a] = m.reaches[a].Without(b)
	m.reaches[b] = m.reaches[b].Without(a)
}

func (m *mesh) slowNode(id paxos.NodeID) {
	for other := range m.policies {
		m.slowLink(id, other)
	}
}

func (m *mesh) viewOf(id paxos.NodeID) *View {
	v := m.common
	v.Heard = v.Heard.Without(id)
	v.Candidates = v.Heard
	v.Reaches = m.reaches[id]
	v.Stalls = m.stalls[id]
	for other := range m.policies {
		v.RoundTrips[other] = paxos.Time(time.Second)
		if v.Reaches.Has(other) {
			v.RoundTrips[other] = paxos.Time(time.Millisecond + max(m.delays[id], m.delays[other]))
		}
	}
	v.Healthy = !m.unhealthy.Has(id)
	return &v
}

// run advances the time until a leader hands over, but at most by limit.
func (m *mesh) run(limit time.Duration) (next paxos.NodeID, took time.Duration) {
	for next = paxos.NoNode; next == paxos.NoNode && took < limit; {
		m.common.Now += base.StatusPeriod
		took += time.Duration(base.StatusPeriod)
		m.common.SentBytes += m.bytesPerSecond * uint64(base.StatusPeriod) / uint64(time.Second)
		for from, sender := range m.policies {
			for to, receiver := range m.policies {
				if from != to && !m.silent.Has(from) {
					receiver.OnFitness(m.common.Now, from, sender.Fitness(m.viewOf(from)))
				}
			}
		}
		for id, p := range m.policies {
			if successor, _ := p.Decide(m.viewOf(id)); successor != paxos.NoNode {
				next = successor
			}
		}
	}
	if next != paxos.NoNode {
		m.common.Leader = next
	}
	return next, took
}

// Every combination of slow links is compared with a plain count of each voter's good links.
func TestLeaderHandsOverExactlyIfOnlyAnotherVoterHasAFastQuorum(t *testing.T) {
	for size := 1; size <= 5; size++ {
		var links [][2]paxos.NodeID
		for a := paxos.NodeID(1); int(a) <= size; a++ {
			for b := paxos.NodeID(1); b < a; b++ {
				links = append(links, [2]paxos.NodeID{a, b})
			}
		}
		for slow := range 1 << len(links) {
			m, goodLinks := newMesh(size, time.Second), map[paxos.NodeID]int{}
			for i, ends := range links {
				if slow>>i&1 != 0 {
					m.slowLink(ends[0], ends[1])
				} else {
					goodLinks[ends[0]]++
					goodLinks[ends[1]]++
				}
			}
			fast := filterNodes(m.common.Voters, func(id paxos.NodeID) bool {
				return goodLinks[id] >= size/2
			})

			next, _ := m.run(6 * time.Second)
			if fast == 0 || fast.Has(1) {
				require.Equal(t, paxos.NoNode, next, "%d voters, slow links %b", size, slow)
			} else {
				require.True(t, fast.Has(next), "%d voters, slow links %b", size, slow)
			}
		}
	}
}

func TestSlowLeaderChoosesTheBestFitSuccessor(t *testing.T) {
	const none = paxos.NoNode
	for name, test := range map[string]struct {
		want   paxos.NodeID
		change func(*mesh)
	}{
		"equal peers":           {2, func(*mesh) {}},
		"own priority":          {2, func(m *mesh) { m.policies[1].priority = 9 }},
		"appointed":             {2, func(m *mesh) { m.policies[1].Appoint(m.common.Now, 1) }},
		"membership change":     {2, func(m *mesh) { m.common.Changing = true }},
		"all machines stuck":    {2, func(m *mesh) { m.common.Stuck = true }},
		"a peer's priority":     {3, func(m *mesh) { m.policies[3].priority = 9 }},
		"one is unwilling":      {3, func(m *mesh) { m.unhealthy = setOf(2) }},
		"both are unwilling":    {2, func(m *mesh) { m.unhealthy = setOf(2, 3) }},
		"one is not heard":      {3, func(m *mesh) { m.common.Heard = setOf(1, 3) }},
		"both lack space":       {none, func(m *mesh) { m.common.LowDisk = setOf(2, 3) }},
		"both are unfit":        {none, func(m *mesh) { m.common.Unfit = setOf(2, 3) }},
		"election needs all":    {2, func(m *mesh) { m.common.Prepare = 3 }},
		"writes need all":       {none, func(m *mesh) { m.common.Accept = 3 }},
		"writes need only one":  {none, func(m *mesh) { m.common.Accept = 1 }},
		"peers disagree":        {none, func(m *mesh) { m.reaches[3] = 0 }},
		"the third has no vote": {none, func(m *mesh) { m.common.Voters = setOf(1, 2) }},
		"unfit or unwilling": {3, func(m *mesh) {
			m.common.Unfit = setOf(2)
			m.unhealthy = setOf(3)
		}},
		"only the peers' pings are slow": {2, func(m *mesh) { m.reaches[1] = setOf(2, 3) }},
		"only its own pings are slow": {2, func(m *mesh) {
			m.heal()
			m.reaches[1] = 0
		}},
		"peers confirm an absence": {none, func(m *mesh) {
			m.reaches[2], m.reaches[3] = confirmsAbsence, confirmsAbsence
		}},
	} {
		m := newMesh(3, time.Second)
		m.run(time.Second)
		m.slowNode(1)
		test.change(m)
		next, _ := m.run(time.Minute)
		require.Equal(t, test.want, next, name)
	}
}

func TestSuccessorMustBeAbleToWinTheElection(t *testing.T) {
	m := newMesh(5, time.Second)
	m.common.Prepare, m.common.Accept = 4, 2
	for _, id := range []paxos.NodeID{1, 4, 5} {
		m.slowNode(id)
	}
	next, _ := m.run(time.Minute)
	require.Equal(t, paxos.NoNode, next)
}

func TestWaitForSlowLinksGrowsWithTheElectionTimeout(t *testing.T) {
	for election, want := range map[time.Duration]time.Duration{
		200 * time.Millisecond: 5 * time.Second,
		time.Second:            5 * time.Second,
		4 * time.Second:        20 * time.Second,
	} {
		m := newMesh(3, election)
		m.slowNode(1)
		_, took := m.run(time.Minute)
		require.Equal(t, want, took)
	}
}

func TestLeaderWaitsLongerOnlyIfItsOwnTrafficHasSurged(t *testing.T) {
	const usual, long = 5 * time.Second, 2 * time.Minute
	for name, test := range map[string]struct {
		before, during uint64
		want           time.Duration
	}{
		"light load":         {0, 50 << 10, usual},
		"steady load":        {1 << 20, 1 << 20, usual},
		"slightly more load": {1 << 20, 3 << 19, usual},
		"import":             {0, 200 << 10, long},
		"import beside load": {1 << 20, 3 << 20, long},
	} {
		// The result must not depend on when the meter's period begins.
		for phase := paxos.Time(0); phase < trafficPeriod; phase += base.StatusPeriod {
			m := newMesh(3, time.Second)
			m.bytesPerSecond = test.before
			m.run(10*time.Second + time.Duration(phase))
			m.bytesPerSecond = test.during
			m.run(2 * time.Second) // no ping has shown the queue yet
			m.slowNode(1)
			_, took := m.run(time.Hour)
			require.Equal(t, test.want, took, name)
		}
	}
}

func TestSurgeIsJudgedByTheNormalRoundTripsToAQuorum(t *testing.T) {
	const usual, long = 5 * time.Second, 2 * time.Minute
	const far, heavy = 200 * time.Millisecond, 1 << 20
	for name, test := range map[string]struct {
		want   time.Duration
		before func(*mesh) // it is followed by a heavy load
		load   time.Duration
	}{
		"import": {long, func(m *mesh) { m.run(time.Minute) }, time.Second},
		"import across regions": {long, func(m *mesh) {
			m.delays[1] = far
			m.run(time.Minute)
		}, time.Second},
		"long import with a short queue": {long, func(m *mesh) {
			m.run(time.Minute)
			m.delays[1] = far
		}, time.Hour},
		"steady load across regions": {usual, func(m *mesh) { m.delays[1] = far }, 10 * time.Second},
		"the routes have grown longer": {usual, func(m *mesh) {
			m.run(time.Minute)
			m.delays[1] = far
			m.run(time.Minute)
		}, 10 * time.Second},
		"the quorum now needs a distant voter": {usual, func(m *mesh) {
			m.delays[4], m.delays[5] = far, far
			m.run(time.Minute)
			m.slowLink(1, 3)
		}, 10 * time.Second},
	} {
		m := newMesh(5, time.Second)
		test.before(m)
		m.bytesPerSecond = heavy
		m.run(test.load)
		for id := paxos.NodeID(3); id <= 5; id++ { // node 2 is the leader's neighbor
			m.slowLink(1, id)
			m.slowLink(2, id)
		}
		_, took := m.run(time.Hour)
		require.Equal(t, test.want, took, name)
	}
}

func TestLeaderHandsOverIfSlownessOutlastsItsTraffic(t *testing.T) {
	m := newMesh(3, time.Second)
	m.bytesPerSecond = 1 << 20
	m.slowNode(1)
	next, _ := m.run(time.Minute)
	require.Equal(t, paxos.NoNode, next)

	m.bytesPerSecond = 0
	m.common.SentBytes /= 2 // a peer was removed
	next, _ = m.run(6 * time.Second)
	require.EqualValues(t, 2, next)
}

func TestBriefSlownessMovesNoLeader(t *testing.T) {
	m := newMesh(3, time.Second)
	for range 10 {
		m.slowNode(1)
		next, _ := m.run(4 * time.Second)
		require.Equal(t, paxos.NoNode, next)
		m.heal()
		m.run(time.Second)
	}

	// The leader may be the last to notice that a slowness of all links has ended.
	m.slowNode(1)
	m.slowNode(2)
	m.run(time.Minute)
	m.heal()
	m.slowNode(1)
	next, _ := m.run(4 * time.Second)
	require.Equal(t, paxos.NoNode, next)

	// The time for which the leader was frozen does not count either.
	m.common.Now += paxos.Time(time.Minute)
	next, _ = m.run(time.Duration(base.StatusPeriod))
	require.Equal(t, paxos.NoNode, next)
}

func TestReportMustBeRecentWhenTheSlownessBegins(t *testing.T) {
	for silence, want := range map[time.Duration]paxos.NodeID{
		2 * time.Second:  2,
		10 * time.Second: paxos.NoNode,
	} {
		m := newMesh(3, time.Second)
		m.run(time.Second)
		m.silent = setOf(2, 3)
		m.run(silence)
		m.slowNode(1)
		next, _ := m.run(time.Minute)
		require.Equal(t, want, next, silence)
	}
}

func TestPeerWithoutReportsVotesButDoesNotTakeOver(t *testing.T) {
	m := newMesh(3, time.Second)
	m.silent = setOf(2)
	m.slowNode(1)
	next, _ := m.run(time.Minute)
	require.EqualValues(t, 3, next)
}

func TestPauseDoublesWhileSlownessFollowsTheLeadership(t *testing.T) {
	m := newMesh(5, time.Second)
	slowTerm := func() float64 {
		m.heal()
		m.slowNode(m.common.Leader)
		_, took := m.run(time.Hour)
		return took.Seconds()
	}
	for _, seconds := range []float64{5, 10, 20, 40, 80, 160, 320, 640, 640} {
		require.InDelta(t, seconds, slowTerm(), 0.5)
	}

	m.heal()
	m.run(11 * time.Minute)
	for _, seconds := range []float64{5, 10} {
		require.InDelta(t, seconds, slowTerm(), 0.5)
	}
}

func TestOtherLeaderChangesCauseNoPause(t *testing.T) {
	m := newMesh(3, time.Second)
	for n := range paxos.NodeID(9) {
		m.slowNode(m.common.Leader) // it is cut off, and soon resigns
		m.run(2 * time.Second)
		m.heal()
		m.common.Leader = (n+1)%3 + 1
		m.run(time.Second)
	}
	m.slowNode(1)
	_, took := m.run(time.Minute)
	require.Equal(t, 5*time.Second, took)
}

func TestStallsMoveNoLeaderWhileANewDiskWaitsForItsVote(t *testing.T) {
	newCluster := func(autoReplace time.Duration) *mesh {
		m := newMesh(5, time.Second)
		m.stalls = map[paxos.NodeID]paxos.NodeSet{1: m.reaches[1]}
		for id := range m.policies {
			m.policies[id] = New(id, 0, time.Second, autoReplace)
			m.policies[id].ObserveDisks(m.viewOf(id), Disks{Voters: m.common.Voters, New: setOf(5)})
		}
		return m
	}

	m := newCluster(time.Hour)
	next, _ := m.run(time.Minute)
	require.Equal(t, paxos.NoNode, next)

	m.policies[1].ObserveDisks(m.viewOf(1), Disks{Voters: m.common.Voters})
	next, _ = m.run(time.Minute)
	require.NotEqual(t, paxos.NoNode, next, "after the replacement")

	next, _ = newCluster(0).run(time.Minute)
	require.NotEqual(t, paxos.NoNode, next, "without automatic replacement")

	m = newCluster(time.Hour)
	m.slowNode(1)
	next, _ = m.run(time.Minute)
	require.NotEqual(t, paxos.NoNode, next, "with links that are slow throughout")
}
