package status

import (
	"fmt"
	"maps"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// This file compares the endpoints that the command was given with the member list, which may be
// outdated, or may describe another cluster than some of them.

// isInReport reports whether the node that gave an answer appears among the members.
func (s *survey) isInReport(a *adminapi.MemberAnswer) bool {
	known := s.Answers[a.Self.Node]
	return known != nil && remote.DiskOf(known) == remote.DiskOf(a) &&
		slices.ContainsFunc(s.BestInformed().Members,
			func(m adminapi.MemberLine) bool { return m.Node == a.Self.Node })
}

// endpointConditions reports the endpoints that lead to none of the members.
func (s *survey) endpointConditions() (set health.Set) {
	best := s.BestInformed()
	for _, e := range s.Endpoints {
		switch a := e.Answer; {
		case a == nil && len(s.Errs) > 0: // it is probably a member that is already reported
		case a == nil:
			set.Add(health.EndpointUnused.Saying("the endpoint %s does not answer as a node: %s",
				e.Address, remote.ErrorWithHint(e.Err)))
		case s.isInReport(a):
		case remote.DifferentClusters(best, a):
			set.Add(health.ClustersDiffer.Saying(
				"the endpoint %s is node %d of another cluster (%s) than the one in this report (%s)",
				e.Address, a.Self.Node, describeCluster(a.Self), describeCluster(best.Self)))
		default:
			set.Add(health.EndpointUnused.Saying(
				"the endpoint %s is a node %d that is not connected to this cluster",
				e.Address, a.Self.Node))
		}
	}
	return set
}

func describeCluster(n *adminapi.NodeState) string {
	return fmt.Sprintf("name %q, ID %.16q, revision %d", n.ClusterName, n.Cluster, n.Revision)
}

// hasMoved reports whether a member runs at a peer address that the cluster has not learned.
func (s *survey) hasMoved(listed adminapi.MemberLine) bool {
	a := s.Answers[listed.Node]
	if a == nil || listed.Up {
		return false
	}
	// A peer address alone may differ because of a tunnel or NAT.
	own := remote.OwnLine(a)
	return own.Disk == listed.Disk && own.Peer != listed.Peer && len(listed.Clients) > 0 &&
		!slices.Equal(own.Clients, listed.Clients)
}

// addressConditions reports the members that have answered only at one of the endpoints.
func (s *survey) addressConditions() (set health.Set) {
	errs := maps.Clone(s.Errs)
	for _, listed := range s.BestInformed().Members {
		id := paxos.NodeID(listed.Node)
		a := s.Answers[listed.Node]
		switch {
		case s.hasMoved(listed):
			set.Add(health.AddressChanged.Saying("its peer address is now %s, but the member list still has %s",
				remote.OwnLine(a).Peer, listed.Peer).About(id).At(id, true))
		case a != nil && errs[listed.Node] != nil && len(listed.Clients) > 0:
			set.Add(health.NoAnswer.Saying("it answers, but not at its advertised address: %v",
				errs[listed.Node]).Advising("check the firewall and its --advertise-client").
				About(id))
		}
		delete(errs, listed.Node) // a node with a new disk has two lines
	}
	return set
}
