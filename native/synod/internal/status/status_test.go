package status

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/virtualtime"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

type answer = adminapi.MemberAnswer

// healthySurvey returns the answers of three healthy nodes, of which node 2 leads.
func healthySurvey() *survey {
	s := &survey{Survey: &remote.Survey{Answers: map[uint8]*answer{}, Errs: map[uint8]error{}}}
	for id := uint8(1); id <= 3; id++ {
		a := &answer{Era: 1, From: 1, Prepare: 2, Accept: 2, Leader: 2,
			Self: &adminapi.NodeState{Node: id, Version: "v1", Ready: true, Bytes: 3 << 20,
				Quota: 1 << 30, Chosen: 7, Applied: 7, Cluster: "one", ClusterName: "test"}}
		const all = 1<<1 | 1<<2 | 1<<3
		a.Self.Health = &health.Report{Node: paxos.NodeID(id),
			Links: health.Links{Heard: all, Connected: all}}
		for m := uint8(1); m <= 3; m++ {
			a.Members = append(a.Members, adminapi.MemberLine{Node: m, Role: "voter", Life: 1,
				Up: true, Disk: fmt.Sprint("disk", m), Behind: new(int64)})
		}
		s.Answers[id] = a
	}
	s.First = s.Answers[1]
	return s
}

func atAll(change func(*answer)) func(*survey) {
	return func(s *survey) {
		for _, a := range s.Answers {
			change(a)
		}
	}
}

func (s *survey) hideNode3() {
	delete(s.Answers, 3)
	s.Errs[3] = errors.New("timeout")
}

func (s *survey) stopNode3() {
	s.hideNode3()
	atAll(loseLinkToNode3)(s)
}

func loseLinkToNode3(a *answer) {
	a.Members[2].Up = false
	links := &a.Self.Health.Links
	links.Heard = links.Heard.Without(3)
	links.Connected = links.Connected.Without(3)
	links.Unreached = links.Unreached.With(3)
}

func reports(c health.Condition) func(*answer) {
	return func(a *answer) { a.Self.Health.Conditions.Add(c) }
}

// reachNode3AtAnEndpoint lets node 3 answer only at an endpoint, after a fault.
func reachNode3AtAnEndpoint(fault func(*survey), change func(own *adminapi.MemberLine),
) func(*survey) {
	return func(s *survey) {
		atAll(func(a *answer) { a.Members[2].Clients = []string{"old:1"} })(s)
		a := s.Answers[3]
		fault(s)
		change(&a.Members[2])
		s.Endpoints = []remote.EndpointResult{{Address: "new:1", Answer: a}}
		s.AdoptEndpoints()
	}
}

var wipeNode3 = atAll(func(a *answer) {
	a.Members[2].Up = false
	a.Members = append(a.Members,
		adminapi.MemberLine{Node: 3, Role: "learner", Disk: "new", Up: true})
})

func TestStatusListsProblemsWithTheirRemedies(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*survey)
		problems string
		text     string
		survives int
	}{
		"healthy": {func(*survey) {}, "", "healthy: node 2 leads\nthe cluster survives 1 more", 1},
		"down":    {(*survey).stopNode3, "node_down", "leads, and 2 of 3 voters are up", 0},
		"hidden":  {(*survey).hideNode3, "", "node 3: up, but unreachable from here: timeout", 0},
		"wiped":   {wipeNode3, "new_disk", "synod member replace 3", 0},
		"wiped, with automatic replacement": {func(s *survey) {
			wipeNode3(s)
			reports(health.AwaitingVote.Saying("by about noon"))(s.Answers[3])
		}, "awaiting_vote", "by about noon", 0},
		"no leader": {atAll(func(a *answer) {
			a.Leader = 0
			reports(health.NoLeader.New())(a)
		}), "no_leader", "enough voters", 0},
		"a link": {func(s *survey) { loseLinkToNode3(s.Answers[2]) }, "link_broken",
			"from node 2 to node 3", 0},
		"alarm": {atAll(func(a *answer) {
			a.Self.Health.Conditions = health.OfStore(0, a.Self.Quota, true, false)
		}), "alarm_nospace", "synod ctl alarm disarm", 1},
		"behind": {func(s *survey) { reports(health.FarBehind.Saying("9 slots behind"))(s.First) },
			"far_behind", "node 1: 9 slots behind", 0},
		"an upgrade": {func(s *survey) { s.First.Self.Version = "v2" }, "", "finish", 1},
		"a change": {func(s *survey) {
			atAll(func(a *answer) { a.From = 1000 })(s)
			reports(health.MembershipChanging.New())(s.Answers[2])
		}, "", "in progress", 0},
		"flexible quorums": {atAll(func(a *answer) { a.Prepare, a.Accept = 3, 1 }), "", "", 0},
		"a missed change":  {func(s *survey) { s.Answers[2].Era, s.First.Era = 2, 2 }, "", "", 0},
		"behind NAT": {reachNode3AtAnEndpoint((*survey).hideNode3, func(*adminapi.MemberLine) {}),
			"", "[no_answer]", 1},
		"moved": {reachNode3AtAnEndpoint((*survey).stopNode3, func(own *adminapi.MemberLine) {
			own.Peer, own.Clients = "new:2", []string{"new:1"}
		}), "address_changed", "new:1", 0},
		"another cluster at an endpoint": {func(s *survey) {
			s.Answers[3].Self.Cluster = "other"
			reachNode3AtAnEndpoint((*survey).hideNode3,
				func(own *adminapi.MemberLine) { own.Disk = "other" })(s)
		}, "clusters_differ", "new:1", 0},
		"another cluster at an address": {func(s *survey) {
			stranger := s.Answers[3]
			s.stopNode3()
			stranger.Era, stranger.Leader, stranger.Members[2].Disk = 9, 3, "other"
			stranger.Self.Cluster = "other"
			s.Answers[3], s.Errs = stranger, nil
		}, "wrong_cluster", "NOT healthy: node 2 leads", 0},
	} {
		s := healthySurvey()
		c.change(s)
		status, problems := s.status(), ""
		for _, p := range status.Problems {
			problems += string(p.Name)
		}
		var out bytes.Buffer
		status.print(&out)
		require.Equal(t, c.problems, problems, name)
		require.Equal(t, c.problems == "", status.Healthy, name)
		require.Equal(t, c.survives, status.Survives, name)
		require.Contains(t, out.String(), c.text, name)
	}
}

func TestCanStopWaitsForAnAnswerThatHolds(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		fault       func(*survey)
		from, until time.Duration
		takes       time.Duration
	}{
		"healthy":            {takes: confirmationTime},
		"a node returns":     {(*survey).stopNode3, 0, time.Minute, 63 * time.Second},
		"a fault shows late": {(*survey).stopNode3, 2 * time.Second, never, never},
		"no answer":          {(*survey).hideNode3, 0, never, never},
		"a new disk":         {wipeNode3, 0, never, never},
		"an unreported lag":  {func(s *survey) { s.Answers[3].Self.Applied = 6 }, 0, never, never},
		"a witness": {func(s *survey) {
			delete(s.Answers, 3)
			atAll(func(a *answer) { a.Members[2].Witness = true })(s)
		}, 0, never, witnessConfirmationTime},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			began := time.Now()
			ask := func(context.Context) (*survey, error) {
				s := healthySurvey()
				if now := time.Since(began); now >= c.from && now < c.until {
					c.fault(s)
				}
				return s, nil
			}
			took := never
			if awaitStoppable(t.Context(), 1, 5*time.Minute, ask, io.Discard) == nil {
				took = time.Since(began)
			}
			require.Equal(t, c.takes, took, name)
		})
	}
}

func TestWipedNodeIsNotListedAsAVoter(t *testing.T) {
	s := healthySurvey()
	wipeNode3(s)
	members := s.status().Members
	require.True(t, members[1].Voter)
	require.False(t, members[2].Voter)
}

func TestTimeToWaitMattersOnlyWithCanStop(t *testing.T) {
	for canStop, refused := range []bool{false, true} {
		f := statusFlags{canStop: uint8(canStop)}
		f.connection.Register(new(pflag.FlagSet))
		f.waitTimeout = 2 * time.Hour // as from SYNOD_WAIT
		err := f.validate(func(string) bool { return false })
		require.Equal(t, refused, err != nil, "--can-stop %d: %v", canStop, err)
	}
}
