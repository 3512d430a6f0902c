package remote

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
)

// A Survey holds the answers of a cluster's nodes.
type Survey struct {
	First     *adminapi.MemberAnswer
	Answers   map[uint8]*adminapi.MemberAnswer
	Errs      map[uint8]error // from the listed addresses; an endpoint may still have answered
	Endpoints []EndpointResult
}

// An EndpointResult is what one address in --endpoint has answered.
type EndpointResult struct {
	Address string
	Answer  *adminapi.MemberAnswer // nil if Err is not
	Err     error
}

// A Scope reports whether a survey asks a member.
type Scope func(*adminapi.MemberLine) bool

// AllMembers is the Scope that skips no member.
func AllMembers(*adminapi.MemberLine) bool { return true }

// AllButReplicas is the Scope for questions about the voters, which must not wait for a replica.
func AllButReplicas(m *adminapi.MemberLine) bool { return !m.Replica }

// AskMembers asks each member in scope and each endpoint once, except for those that have already
// failed to answer. It begins with the node at start, and updates the endpoints in place.
func (f *Flags) AskMembers(ctx context.Context, start string, scope Scope, limit time.Duration,
	failed map[uint8]error, endpoints []EndpointResult) (*Survey, error) {
	query := f.QueryOnce(ctx)
	first, err := query(start, RequestTimeout)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", start, ErrorWithHint(err))
	}

	s := &Survey{
		First:     first,
		Answers:   map[uint8]*adminapi.MemberAnswer{},
		Errs:      map[uint8]error{},
		Endpoints: endpoints,
	}
	maps.Copy(s.Errs, failed)

	s.Answers[first.Self.Node] = first
	asked := paxos.NodeSet(0).With(paxos.NodeID(first.Self.Node))

	var mu sync.Mutex
	var all sync.WaitGroup
	for i := range endpoints {
		if e := &endpoints[i]; e.Err == nil {
			all.Go(func() { e.Answer, e.Err = query(e.Address, limit) })
		}
	}

	for range 2 { // the leader may know members that the first node does not
		for _, m := range s.BestInformed().Members {
			if m.Witness || !scope(&m) || asked.Has(paxos.NodeID(m.Node)) || failed[m.Node] != nil {
				continue
			}
			if len(m.Clients) > 0 {
				asked = asked.With(paxos.NodeID(m.Node))
			}

			all.Go(func() {
				answer, err := QueryMember(query, &m, limit)
				mu.Lock()
				defer mu.Unlock()
				s.Errs[m.Node] = err
				if err == nil {
					s.Answers[m.Node] = answer
					delete(s.Errs, m.Node)
				}
			})
		}

		all.Wait()
		s.AdoptEndpoints()
	}

	return s, nil
}

// BestInformed returns the answer with the newest configuration, preferably from the leader.
func (s *Survey) BestInformed() *adminapi.MemberAnswer {
	rank := func(a *adminapi.MemberAnswer) []uint64 {
		if a.Leader != a.Self.Node {
			return []uint64{uint64(a.Era), uint64(min(a.Leader, 1))}
		}
		return []uint64{uint64(a.Era), 2, a.Self.Chosen} // a deposed leader has the shorter log
	}
	best := s.First
	for _, id := range slices.Sorted(maps.Keys(s.Answers)) {
		if a := s.Answers[id]; (best.Era == 0 || SameCluster(best, a)) &&
			slices.Compare(rank(a), rank(best)) > 0 {
			best = a
		}
	}
	return best
}

// AdoptEndpoints lets the endpoints answer for members that their listed addresses did not reach.
func (s *Survey) AdoptEndpoints() {
	for _, e := range s.Endpoints {
		a := e.Answer
		best := s.BestInformed()
		if a == nil || DifferentClusters(best, a) || isDisplaced(a, best) {
			continue
		}
		if known := s.Answers[a.Self.Node]; known == nil || DifferentClusters(best, known) {
			s.Answers[a.Self.Node] = a
		}
	}
}

// isDisplaced reports whether the cluster is connected to another disk with the number of a's node.
func isDisplaced(a, best *adminapi.MemberAnswer) bool {
	return slices.ContainsFunc(best.Members, func(m adminapi.MemberLine) bool {
		return m.Node == a.Self.Node && m.Up && m.Disk != DiskOf(a)
	})
}
