package status

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/virtualtime"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// timeToCountOn returns how long it takes until status counts on a new voter, if the survey differs
// from a healthy one for a given time.
func timeToCountOn(t *testing.T, voter paxos.NodeID, differs func(*survey),
	lasts time.Duration) (took time.Duration, doubt error) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), newVoterTimeout)
		defer cancel()
		began := time.Now()
		_, doubt = awaitNewVoter(ctx, healthySurvey().First, voter, func() (*survey, error) {
			s := healthySurvey()
			if time.Since(began) < lasts {
				differs(s)
			}
			return s, nil
		})
		took = time.Since(began)
	})
	return took, doubt
}

func TestNewVoterIsAwaitedUntilStatusCountsOnIt(t *testing.T) {
	links := func(s *survey, id uint8) *health.Links { return &s.Answers[id].Self.Health.Links }
	for name, differs := range map[string]func(*survey){
		"old handshake":      func(s *survey) { links(s, 1).Outdated = 1 << 3 },
		"no link to it":      func(s *survey) { links(s, 1).Connected = 1 << 2 },
		"no link from it":    func(s *survey) { links(s, 3).Connected = 1 << 2 },
		"it is down":         (*survey).stopNode3,
		"it is behind":       func(s *survey) { s.Answers[3].From = 100 },
		"another is behind":  func(s *survey) { s.Answers[1].From = 100 },
		"old members":        atAll(func(a *answer) { a.Era = 0 }),
		"it is catching up":  func(s *survey) { reports(health.CatchingUp.New())(s.Answers[3]) },
		"change in progress": func(s *survey) { reports(health.MembershipChanging.New())(s.Answers[2]) },
	} {
		took, doubt := timeToCountOn(t, 3, differs, time.Second)
		require.NoError(t, doubt, name)
		require.Equal(t, time.Second, took, name)

		took, doubt = timeToCountOn(t, 3, differs, time.Hour)
		require.Error(t, doubt, name)
		require.Equal(t, newVoterTimeout, took, name)
	}
}

func TestClientPortOfANewVoterIsAwaitedBriefly(t *testing.T) {
	closed := func(s *survey) {
		atAll(func(a *answer) { a.Members[2].Clients = []string{"node-3:2379"} })(s)
		s.hideNode3()
	}
	for _, lasts := range []time.Duration{time.Second, time.Hour} {
		took, doubt := timeToCountOn(t, 3, closed, lasts)
		require.NoError(t, doubt)
		require.Equal(t, min(lasts, remote.DownNodeTimeout), took)
	}
}

func TestNewVoterIsNotAwaitedForUnrelatedReasons(t *testing.T) {
	for name, c := range map[string]struct {
		voter   paxos.NodeID
		differs func(*survey)
	}{
		"another node is down":          {1, (*survey).stopNode3},
		"it has no client address":      {3, (*survey).hideNode3},
		"another change has come since": {3, atAll(func(a *answer) { a.Era = 2; a.From = 100 })},
	} {
		took, doubt := timeToCountOn(t, c.voter, c.differs, time.Hour)
		require.NoError(t, doubt, name)
		require.Zero(t, took, name)
	}
}
