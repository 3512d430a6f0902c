package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestTableKeepsItsPromises(t *testing.T) {
	require.Len(t, kindsByName, len(Table), "a name is used twice")
	for _, k := range Table {
		require.Regexp(t, "^[a-z_]+$", k.Name)
		require.NotEmpty(t, k.What, k.Name)
		require.NotEmpty(t, k.Do, k.Name)
		require.NotContains(t, k.Do, "etcdctl")
		require.NotContains(t, k.Do, "RESULTS", "deleting that file can split equal nodes")
		require.NotContains(t, k.WithoutLeader, "synod member")
		require.Equal(t, k.Name == LoopStalled || k.Name == DiskStalled, k.Fails&NotStalled != 0,
			"%s: /livez fails only where a restart helps", k.Name)
		if k.Scope == OfPeer || k.Severity != Critical {
			require.Zero(t, k.Fails&(Healthz|Readyz|NoAlarm|GRPC|Unimpaired|Writes), k.Name)
		}
		if k.Fails&Reads != 0 {
			require.NotZero(t, k.Fails&Healthz, k.Name)
		}
	}
	for _, refusal := range []Name{AlarmNoSpace, ClusterOutOfSpace, NeededDiskFull, Overloaded} {
		require.False(t, Set{refusal.New()}.Fails(Healthz|Readyz|GRPC|Unimpaired), refusal)
	}
}

// A change alters a healthy cluster, in which node 1 leads.
type change func(*Cluster)

func newCluster(size int, changes ...change) *Cluster {
	c := &Cluster{Founded: true, Leader: 1, Quorum: size/2 + 1}
	for id := range paxos.NodeID(size) {
		m, others := c.Add(id+1, true, false), (^paxos.NodeSet(0)).Without(id+1)
		m.Answered, m.Report = true, &Report{Links: Links{Heard: others, Connected: others}}
	}
	for _, apply := range changes {
		apply(c)
	}
	return c
}

func cut(from, to paxos.NodeID) change {
	return func(c *Cluster) {
		if r := c.member(from).Report; r != nil {
			l := &r.Links
			l.Connected, l.Unreached = l.Connected.Without(to), l.Unreached.With(to)
		}
		if r := c.member(to).Report; r != nil {
			r.Links.Heard, r.Links.Silent = r.Links.Heard.Without(from), r.Links.Silent.With(from)
		}
	}
}

func unresolved(from paxos.NodeID, peers ...paxos.NodeID) change {
	return func(c *Cluster) {
		links := &c.member(from).Report.Links
		for _, id := range peers {
			links.Unresolved = links.Unresolved.With(id)
		}
	}
}

func unknown(id paxos.NodeID) change {
	return func(c *Cluster) { c.member(id).Answered, c.member(id).Report = false, nil }
}

func down(id paxos.NodeID) change {
	return func(c *Cluster) {
		unknown(id)(c)
		for _, m := range c.Members {
			cut(m.Node, id)(c)
			cut(id, m.Node)(c)
		}
	}
}

func has(id paxos.NodeID, n Name) change { return says(id, n.New()) }

func says(id paxos.NodeID, found Condition) change {
	return func(c *Cluster) { c.member(id).Report.Conditions.Add(found) }
}

func wiped(id paxos.NodeID) change { return func(c *Cluster) { c.Add(id, false, false) } }
func quorum(size int) change       { return func(c *Cluster) { c.Quorum = size } }
func noLeader(c *Cluster)          { c.Leader = 0 }
func witness3(c *Cluster)          { *c.member(3) = Member{Node: 3, Voter: true, Witness: true} }
func learner4(c *Cluster)          { c.member(4).Voter, c.Quorum = false, 2 }

func TestOnlyVotersThatAreKnownToWorkCount(t *testing.T) {
	for name, c := range map[string]struct {
		*Cluster
		survives  int
		stoppable string
	}{
		"one":                {newCluster(1), 0, ""},
		"two":                {newCluster(2), 0, ""},
		"three":              {newCluster(3), 1, "123"},
		"four":               {newCluster(4), 1, "1234"},
		"five":               {newCluster(5), 2, "12345"},
		"one of three down":  {newCluster(3, down(3)), 0, "3"},
		"one of five down":   {newCluster(5, down(3)), 1, "12345"},
		"flexible quorums":   {newCluster(5, quorum(4), down(3)), 0, "3"},
		"a learner":          {newCluster(4, learner4, down(3)), 0, "34"},
		"a new disk":         {newCluster(3, wiped(3)), 0, "3"},
		"lost votes":         {newCluster(3, has(2, LostVotes)), 0, "2"},
		"lost records":       {newCluster(3, says(1, LostRecords.New().About(2))), 0, "2"},
		"a damaged file":     {newCluster(5, has(2, FileDamaged)), 1, "1345"},
		"just started":       {newCluster(3, has(2, Starting)), 0, "2"},
		"a later release":    {newCluster(3, has(2, "new_name")), 0, "2"},
		"a full store":       {newCluster(3, has(2, AlarmNoSpace)), 1, "123"},
		"an unknown node":    {newCluster(3, unknown(2)), 0, "2"},
		"an unknown leader":  {newCluster(3, unknown(1)), 0, ""},
		"no leader":          {newCluster(3, noLeader), 0, ""},
		"a change":           {newCluster(5, has(1, MembershipChanging)), 0, ""},
		"a one-way link":     {newCluster(3, cut(2, 3)), 0, "23"},
		"a witness":          {newCluster(3, witness3), 1, "123"},
		"a witness down":     {newCluster(3, witness3, down(3)), 0, "3"},
		"a witness cut off":  {newCluster(3, witness3, cut(2, 3)), 0, "23"},
		"a failed write":     {newCluster(3, has(2, FileDamaged), has(2, DiskUnwritable)), 0, "2"},
		"writes on one disk": {newCluster(3, witness3, has(1, SingleCopy)), 0, "2"},
	} {
		stoppable := ""
		for id := range paxos.NodeID(paxos.MaxNodes) {
			if c.CanStop(id) == nil {
				stoppable += fmt.Sprint(id)
			}
		}
		require.Equal(t, c.stoppable, stoppable, name)
		require.Equal(t, c.survives, c.Assess().Survives, name)
	}
}

func TestAssessmentNamesCausesWithPossibleRemedies(t *testing.T) {
	for want, c := range map[string]struct {
		*Cluster
		says, avoids string
	}{
		"node_down":   {newCluster(3, down(3)), "start it", "--join"},
		"link_broken": {newCluster(3, cut(3, 2)), "from node 3 to node 2", "down"},
		"no_leader node_down node_down": {newCluster(3, noLeader, has(1, NoLeader), down(2),
			down(3)), "bring back at least 1 of nodes 2, 3", "member replace"},
		"no_leader new_disk disk_returned": {newCluster(3, noLeader, wiped(2), wiped(3),
			has(2, NotReady), has(3, DiskReturned)), "--survivor", "member replace"},
		"link_broken link_broken": {newCluster(3, cut(3, 1), cut(3, 2), unresolved(3, 1, 2)),
			"node 3 cannot look up the name of node 2", "firewall"},
		"node_down node_down": {newCluster(5, down(4), down(5), unresolved(1, 4)),
			"node 1 cannot look up its name", "link"},
		"no_leader": {newCluster(3, noLeader), "enough voters", "start"},
		"lost_records": {newCluster(3, cut(1, 3), has(3, NoLeader),
			says(1, LostRecords.New().About(3)), says(2, LostRecords.New().About(3))),
			"member replace 3", "network"},
		// Node 2 knows no leader, because it refuses the one that the others follow.
		"no_leader lost_records": {newCluster(3, cut(1, 2), cut(2, 1), has(2, NoLeader),
			says(2, LostRecords.New().About(1).At(2, false))), "member replace 1", "links"},
		"leader_unreachable lost_records": {newCluster(3, has(2, LeaderUnreachable),
			says(2, LostRecords.New().About(1).At(2, false))), "member replace 1", "network"},
		"majority_lost_records": {newCluster(3, has(1, MajorityLostRecords),
			says(1, LostRecords.New().About(3))), "--survivor", "member replace"},
	} {
		problems := c.Assess().Problems
		var names []string
		for _, p := range problems {
			names = append(names, string(p.Name))
		}
		require.Equal(t, want, strings.Join(names, " "))
		require.Contains(t, fmt.Sprint(problems), c.says)
		require.NotContains(t, fmt.Sprint(problems), c.avoids)
	}
}

func TestMissingLeaderIsNotBlamedOnVotersThatAreRunning(t *testing.T) {
	for name, c := range map[string]struct {
		changes     []change
		why, advice string
	}{
		"two are down": {[]change{down(2), down(3), has(1, LostVotes)},
			"down or unreachable", "bring back"},
		"two are wiped": {[]change{wiped(2), wiped(3)}, "missing from nodes 2, 3", "bring back"},
		"two are damaged": {[]change{has(1, LostVotes), has(3, Salvaging)},
			"damaged files on nodes 1, 3", "all voters are running"},
		"one is damaged, and one is down": {[]change{has(1, LostVotes), down(3)},
			"damaged files on node 1", "bring back node 3"},
		"one is damaged": {[]change{has(1, LostVotes)}, "no election", "wait for the election"},
	} {
		cluster := newCluster(3, append(c.changes, noLeader)...)
		require.Contains(t, cluster.WhyNoLeader(), c.why, name)

		found := cluster.Assess().Problems[0]
		require.Equal(t, NoLeader, found.Name, name)
		require.Contains(t, found.Do, c.advice, name)
		require.Equal(t, strings.Contains(c.why, "damaged"), strings.Contains(found.What, c.why), name)
	}
}

func TestSlowLinkIsOneNoteAndChangesNoVerdict(t *testing.T) {
	slow := func(from, to paxos.NodeID, ms int64) change {
		return func(c *Cluster) {
			r := c.member(from).Report
			r.SlowLinks = append(r.SlowLinks, SlowLink{To: to, RoundTripMS: ms})
		}
	}
	c := newCluster(3, slow(1, 2, 810), slow(2, 1, 790), slow(3, 1, 620))
	found := c.Assess()
	require.True(t, found.Healthy)
	require.Equal(t, 1, found.Survives)
	require.NoError(t, c.CanStop(2))
	require.Len(t, found.Notes, 2)
	for i, roundTrip := range []string{"810 ms", "620 ms"} {
		note := found.Notes[i]
		require.Equal(t, LinkSlow, note.Name)
		require.Equal(t, []paxos.NodeID{1, paxos.NodeID(i + 2)}, []paxos.NodeID{note.From, note.To})
		require.Contains(t, note.What, roundTrip)
	}
}

func TestRemedyDependsOnTheLeaderThatTheAssessmentShows(t *testing.T) {
	for _, k := range Table {
		if k.WithoutLeader == "" {
			continue
		}
		for _, reporterKnowsLeader := range []bool{false, true} {
			report := says(2, k.Name.New().At(2, reporterKnowsLeader))
			problems := newCluster(3, report).Assess().Problems
			require.Equal(t, k.Name.New().At(2, true).Do, problems[0].Do, k.Name)
		}
		problems := newCluster(3, noLeader, says(2, k.Name.New().At(2, false))).Assess().Problems
		require.Equal(t, k.WithoutLeader, problems[1].Do, k.Name)
	}
}

func TestNearlyFullStoreIsANoteWhileAnotherVoterCanCompact(t *testing.T) {
	quota := func(id paxos.NodeID, bytes int64) change {
		return func(c *Cluster) { c.member(id).Quota = bytes }
	}
	for name, c := range map[string]struct {
		other change
		warns bool
	}{
		"the same quota":   {quota(2, 100), false},
		"a smaller quota":  {quota(2, 95), false},
		"a larger quota":   {quota(2, 110), true},
		"an unknown quota": {quota(2, 0), true},
		"no vote":          {wiped(2), true},
		"cut off":          {has(2, NoLeader), true},
		"down":             {down(2), true},
	} {
		found := newCluster(3, has(2, HistoryGivesWay), has(3, StoreNearlyFull), quota(2, 100),
			quota(3, 100), c.other).Assess()
		require.Equal(t, c.warns, found.Problems.Has(StoreNearlyFull), name)
	}
}

// A backup needs a running node, so it cannot follow the step that stops the node.
func TestRemediesSaveWritesBeforeTheyStopANode(t *testing.T) {
	for _, c := range []Condition{WrongCluster.New(), Rival.New(), StoppedByRival.New(),
		MajorityLostRecords.New(), RefusedBootstrap("")} {
		require.Contains(t, c.Do, "`synod backup FILE", c.Name)
		require.NotRegexp(t, "stop (it|all|the).*`synod backup", c.Do, c.Name)
	}
}

func TestClientsThatCheckHealthAvoidAStartingNode(t *testing.T) {
	require.True(t, Set{Starting.New()}.Fails(GRPC))
}
