package status

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

const (
	// A new voter repeats its handshakes, and nodes check their links twice a second. Anything that
	// outlasts newVoterTimeout is a fault.
	newVoterTimeout      = 10 * time.Second
	newVoterPollInterval = 100 * time.Millisecond
)

// AwaitNewVoter waits until `synod status` counts on a node that has just got its vote. The node at
// endpoint has answered that change with changed. AwaitNewVoter returns that node's latest list of
// the same members, and what is still in doubt if it gives up.
func AwaitNewVoter(ctx context.Context, connection *remote.Flags, endpoint string,
	changed *adminapi.MemberAnswer, voter uint8) (*adminapi.MemberAnswer, error) {
	election := time.Duration(changed.Self.ElectionMS) * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, base.ScaleTimeout(newVoterTimeout, election))
	defer cancel()

	endpoints := listEndpoints(connection)
	var silent map[uint8]error
	return awaitNewVoter(ctx, changed, paxos.NodeID(voter), func() (*survey, error) {
		began := time.Now()
		answers, err := connection.AskMembers(ctx, endpoint, remote.AllButReplicas,
			remote.DownNodeTimeout, silent, endpoints)
		if err != nil {
			return nil, err
		}
		if time.Since(began) >= remote.DownNodeTimeout {
			silent = answers.Errs // they would hold up every round
		}
		return &survey{Survey: answers}, nil
	})
}

func awaitNewVoter(ctx context.Context, list *adminapi.MemberAnswer, voter paxos.NodeID,
	ask func() (*survey, error)) (*adminapi.MemberAnswer, error) {
	doubt := errors.New("the nodes have not answered in time")
	for began := time.Now(); ; {
		s, err := ask()
		switch {
		case ctx.Err() != nil: // the answers are incomplete
			return list, doubt
		case err != nil:
			return list, err
		case s.BestInformed().Era > list.Era: // status is about a later change by now
			return list, nil
		case s.First.Era < list.Era:
			doubt = errors.New("the change has not reached all nodes")
		default:
			list = s.First
			doubt = s.cluster(0).CheckNewVoter(voter)
		}

		// A node that was removed before has yet to reopen its client port.
		opening := s.failsToAnswer(voter) && time.Since(began) < remote.DownNodeTimeout
		if doubt == nil && !opening {
			return list, nil
		}

		select {
		case <-ctx.Done():
			return list, doubt
		case <-time.After(newVoterPollInterval):
		}
	}
}

// failsToAnswer reports whether a node has advertised a client address, but does not answer.
func (s *survey) failsToAnswer(id paxos.NodeID) bool {
	advertises := func(m adminapi.MemberLine) bool { return m.Node == uint8(id) && len(m.Clients) > 0 }
	return s.Answers[uint8(id)] == nil && slices.ContainsFunc(s.BestInformed().Members, advertises)
}
