package play

import (
	"context"
	"slices"
	"time"

	"github.com/synodlab/synod/native/internal/health"
)

// This file decides when an incident outside the steps begins, and when it is over.

const (
	// watchInterval is the time between two surveys, if no page asks for more.
	watchInterval = time.Second
	// incidentMargin is how much an incident shows of the time before a change, and after the
	// cluster has settled.
	incidentMargin = time.Second
	// suspicionTime is how long a node can be silent before a survey shows that.
	suspicionTime = 3 * time.Second
	// incidentReach is how long after its end an incident is continued by another change.
	incidentReach = time.Minute
)

// A clusterState is the part of a survey that matters to an incident.
type clusterState struct {
	leader     int  // 0 if none has answered
	isDegraded bool // it has no leader, or a node is stopped or silent
	isWhole    bool // all nodes run, vote and are healthy
}

// A period is the time of an incident outside the steps.
type period struct {
	from time.Time // zero if there has been no incident since the last step
	to   time.Time // zero while the incident goes on
}

func (p period) goesOn() bool { return !p.from.IsZero() && p.to.IsZero() }

// watch surveys the cluster until it is closed. A suspended process sends its parent no signal that
// Go reports, and no page may be open to notice it.
func (c *localCluster) watch() {
	for ; c.ctx.Err() == nil; sleep(c.ctx, watchInterval) {
		c.observe(c.ctx)
	}
}

// observe surveys the cluster, and tells the incidents what it has found.
func (c *localCluster) observe(ctx context.Context) nodeView {
	askedAt := time.Now()
	v := c.survey(ctx)
	// A survey that its caller has abandoned has not waited for the answers.
	if ctx.Err() != nil {
		return v
	}

	isSilent := func(m health.MemberState) bool { return !m.Running }
	state := clusterState{leader: v.leader()}
	state.isDegraded = state.leader == 0 || !c.allRun() || slices.ContainsFunc(v.Health.Members, isSilent)
	state.isWhole = !state.isDegraded && c.isWhole(v)
	c.incidents.noteState(state, askedAt)
	return v
}

// noteState begins or ends an incident, after a survey that began at the given time.
func (all *incidents) noteState(state clusterState, at time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	// A slow survey may describe the time before a change that is already known.
	if all.isHeld || at.Before(all.stateAt) {
		return
	}
	// The nodes of a new cluster take a moment to find each other.
	if all.stateAt.IsZero() && state.isDegraded {
		return
	}

	before := all.state
	beforeAt := all.stateAt
	all.state = state
	all.stateAt = at

	hasNewLeader := before.leader != 0 && before.leader != state.leader
	switch in := all.latest[byHand]; {
	case !all.period.goesOn():
		if state.isDegraded || hasNewLeader {
			all.noteChange(beforeAt.Add(-suspicionTime))
		}
	case state.isWhole:
		all.period.to = time.Now()
		go in.finish()
	case state != before:
		go in.refresh()
	}
}

// noteProcessChange begins or continues an incident, because a process has ended or restarted.
func (all *incidents) noteProcessChange() {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.isHeld {
		return
	}
	all.state = clusterState{isDegraded: true}
	all.stateAt = time.Now()
	all.noteChange(all.stateAt)
}

// noteChange replaces the incident outside the steps with one that includes the given time.
func (all *incidents) noteChange(at time.Time) {
	continues := all.period.goesOn() || at.Sub(all.period.to) < incidentReach
	if !continues {
		all.period.from = at.Add(-incidentMargin)
		all.cluster.evidence.releaseEvents()
	}
	all.period.to = time.Time{}

	in := all.replace(byHand, all.period.from)
	go in.begin()
}
