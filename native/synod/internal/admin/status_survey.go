package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
)

const (
	// statusTimeout is the timeout for a request to a node. It allows for the five round trips
	// of a new connection on a slow link. downNodeStatusTimeout is for a node that no other hears.
	statusTimeout, downNodeStatusTimeout = 15 * time.Second, 3 * time.Second
)

// A survey holds the answers of a cluster's nodes.
type survey struct {
	first   *adminapi.MemberAnswer // from the endpoint
	answers map[uint8]*adminapi.MemberAnswer
	errs    map[uint8]error
	local   localFiles
}

// surveyCluster queries the node at the endpoint, and then every other member.
func (f *statusFlags) surveyCluster(ctx context.Context) (*survey, error) {
	if err := f.chooseEndpoint(ctx); err != nil {
		return nil, err
	}
	began := time.Now()
	s, err := f.askMembers(ctx, downNodeStatusTimeout, nil)
	if err != nil || time.Since(began) < downNodeStatusTimeout {
		return s, err
	}
	// The first answers are old by now. New ones also show whether a slow node is still running.
	if s, err = f.askMembers(ctx, statusTimeout, s.errs); err != nil {
		return nil, err
	}
	c, down := s.cluster(0), maps.Clone(s.errs)
	for _, m := range c.Members {
		// A node whose peers relay a problem, such as a lack of connections, may never answer.
		if c.Running().Has(m.Node) && (m.Report == nil || len(m.Report.Conditions) == 0) {
			delete(down, uint8(m.Node))
		}
	}
	if len(down) == len(s.errs) {
		return s, nil
	}
	return f.askMembers(ctx, statusTimeout, down)
}

// askMembers asks each member once, except for those that have already failed to answer.
func (f *statusFlags) askMembers(ctx context.Context, limit time.Duration,
	failed map[uint8]error) (*survey, error) {
	first, err := f.queryNode(ctx, f.endpoint, statusTimeout)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", f.endpoint, errorWithHint(err))
	}
	s := &survey{first: first, answers: map[uint8]*adminapi.MemberAnswer{},
		errs: map[uint8]error{}}
	maps.Copy(s.errs, failed)
	var asked paxos.NodeSet
	if first.Self != nil {
		s.answers[first.Self.Node], asked = first, asked.With(paxos.NodeID(first.Self.Node))
	}
	var mu sync.Mutex
	for range 2 { // the leader may know members that the first node does not
		var all sync.WaitGroup
		for _, m := range s.bestInformed().Members {
			if m.Witness || asked.Has(paxos.NodeID(m.Node)) || failed[m.Node] != nil {
				continue
			}
			if len(m.Clients) > 0 {
				asked = asked.With(paxos.NodeID(m.Node))
			}
			all.Go(func() {
				answer, err := f.queryMember(ctx, &m, limit)
				mu.Lock()
				defer mu.Unlock()
				if s.errs[m.Node] = err; err == nil {
					s.answers[m.Node] = answer
					delete(s.errs, m.Node)
				}
			})
		}
		all.Wait()
	}
	return s, nil
}

// queryMember tries a node's addresses in order, and returns the first response.
func (f *statusFlags) queryMember(ctx context.Context, m *adminapi.MemberLine,
	limit time.Duration) (*adminapi.MemberAnswer, error) {
	failure := errors.New("it has not advertised a client address")
	for _, address := range m.Clients {
		switch answer, err := f.queryNode(ctx, address, limit); {
		case err != nil:
			failure = explainMemberError(address, err)
		// If the nodes advertise a load balancer or loopback, one would otherwise count for all.
		case answer.Self != nil && answer.Self.Node != m.Node:
			failure = fmt.Errorf("node %d answers at %s", answer.Self.Node, address)
		default:
			return answer, nil
		}
	}
	return nil, failure
}

func (f *statusFlags) queryNode(ctx context.Context, address string,
	limit time.Duration) (*adminapi.MemberAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return sendMemberRequest(ctx, &f.connection, address, &adminapi.MemberRequest{Op: "list"})
}

// bestInformed returns the answer with the newest configuration, preferably from the leader.
func (s *survey) bestInformed() *adminapi.MemberAnswer {
	rank := func(a *adminapi.MemberAnswer) []uint64 {
		if a.Self == nil || a.Leader != a.Self.Node {
			return []uint64{uint64(a.Era), uint64(min(a.Leader, 1))}
		}
		return []uint64{uint64(a.Era), 2, a.Self.Chosen} // a deposed leader has the shorter log
	}
	best := s.first
	for _, id := range slices.Sorted(maps.Keys(s.answers)) {
		if a := s.answers[id]; (best.Era == 0 || sameCluster(best, a)) &&
			slices.Compare(rank(a), rank(best)) > 0 {
			best = a
		}
	}
	return best
}

// sameCluster reports whether the node that gave answer b is known to be in the cluster of a.
func sameCluster(a, b *adminapi.MemberAnswer) bool {
	if a.Self != nil && b.Self != nil && a.Self.Cluster != "" && b.Self.Cluster != "" {
		return a.Self.Cluster == b.Self.Cluster
	}
	// Releases up to 0.5 do not report the cluster's ID.
	return slices.ContainsFunc(a.Members, func(m adminapi.MemberLine) bool {
		return m.Disk == diskOf(b)
	})
}

// diskOf returns the disk of the node that gave an answer, or "" if that is unknown.
func diskOf(a *adminapi.MemberAnswer) string {
	for _, m := range a.Members {
		if a.Self != nil && m.Node == a.Self.Node && m.Up {
			return m.Disk
		}
	}
	return ""
}
