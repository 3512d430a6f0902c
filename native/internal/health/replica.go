package health

import (
	"fmt"
	"time"
)

// This file judges replicas, which are learners that are meant never to vote.

// conditionsOfReplica returns the conditions that an observer finds for a running replica.
func (c *Cluster) conditionsOfReplica(m *Member) (s Set) {
	own := m.report().Conditions
	switch {
	case c.isOutOfContact(m):
		s.Add(ReplicaAway.Saying("the replica is running, but has no contact with any voter, and %s",
			m.report().DescribeLag()).Advising(
			"check the network and the firewall in both directions, and the replica's /healthz"))
	case m.Report == nil:
		s.Add(ReplicaBehind.Saying("the replica has not reported whether it is up to date"))
	case own.Has(NotReady, Starting, CatchingUp, FarBehind):
		s.Add(ReplicaBehind.Saying("the replica is not up to date: it %s", m.Report.DescribeLag()))
	}

	if m.Error != "" {
		s.Add(NoAnswer.Saying("up, but unreachable from here: %s", m.Error).Advising(
			"check the firewall and its --advertise-client"))
	}
	return s
}

// isOutOfContact reports whether voters are running, and none of them reaches a replica. Without
// such a voter, the replica is not the one that is missing.
func (c *Cluster) isOutOfContact(replica *Member) bool {
	reporting := c.nodes(func(m *Member) bool { return m.Voter && m.Report != nil })
	inContact := c.nodes(func(m *Member) bool { return m.report().Links.InContactWith(replica.Node) })
	return reporting != 0 && reporting&inContact == 0
}

// DescribeLag says how far a replica is behind, as the predicate of a sentence.
func (r Report) DescribeLag() string {
	if r.ReplicaLagMS == nil {
		return "is behind by an unknown time"
	}
	lag := time.Duration(*r.ReplicaLagMS) * time.Millisecond
	return fmt.Sprintf("is at most %v behind", lag.Truncate(time.Second)+time.Second)
}
