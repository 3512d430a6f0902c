package play

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	// minTourNodes is the size of the smallest cluster that survives a failure.
	minTourNodes = 3
	// settleTimeout is how long a step waits for nodes that have only just started.
	settleTimeout = 5 * time.Second
)

var (
	errKeepsData = errors.New(
		"the steps write keys and damage files, so they never touch a --data-dir; run `synod play` without one")
	errTooFewNodes = errors.New(
		"the steps need a cluster that survives a failure; run `synod play` with at least 3 nodes")
)

// A tour carries out the page's actions on the cluster, one at a time.
type tour struct {
	cluster *localCluster

	acting  sync.Mutex // held during an action; guards the next two fields
	latest  *step
	started int

	mu    sync.Mutex
	steps []*step // the latest run of each step, oldest first
}

// TourReport describes the steps in cluster.json.
type TourReport struct {
	Temporary   bool         `json:"temporary"`             // the cluster may be reset
	Unavailable string       `json:"unavailable,omitempty"` // why no step can ever run
	Lost        string       `json:"lost,omitempty"`        // see lostMajority
	Steps       []StepReport `json:"steps"`
	// Incident is the number of the latest incident, if it has begun since the last step.
	Incident int `json:"incident,omitempty"`
}

func (t *tour) report(v nodeView) TourReport {
	r := TourReport{
		Temporary: t.cluster.isTemporary(),
		Steps:     []StepReport{},
		Lost:      t.cluster.lostMajority(v),
		Incident:  t.cluster.incidents.latestByHand(),
	}
	if err := t.checkAvailable(); err != nil {
		r.Unavailable = err.Error()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.steps {
		r.Steps = append(r.Steps, s.progress())
	}
	return r
}

func (t *tour) checkAvailable() error {
	switch {
	case !t.cluster.isTemporary():
		return errKeepsData
	case len(t.cluster.nodes) < minTourNodes:
		return errTooFewNodes
	}
	return nil
}

// start begins a step, which then runs in the background.
func (t *tour) start(name string) error {
	if err := t.checkAvailable(); err != nil {
		return err
	}
	t.acting.Lock()
	defer t.acting.Unlock()
	if t.latest != nil {
		if r := t.latest.progress(); r.Result == nil && r.Error == "" {
			return errors.New("another step is still running")
		}
	}
	leader, err := t.awaitWholeCluster()
	if err != nil {
		return err
	}
	// The client uses a node that stays up, so that the pause is the cluster's and not its own.
	c := t.cluster
	s := &step{
		fault:   faults[name],
		cluster: c,
		ended:   make(chan struct{}),
		victim:  c.nodes[leader%len(c.nodes)],
		through: c.nodes[leader-1],
	}
	if s.hitsLeader {
		s.victim, s.through = s.through, s.victim
	}
	t.latest = s
	t.started++
	s.writer.prefix = fmt.Sprintf("play/%d/", t.started)
	s.writer.began = time.Now()
	s.report = StepReport{
		Name:    name,
		Phase:   "writing",
		Node:    s.victim.id,
		Through: s.through.id,
		Prefix:  s.writer.prefix,
		Chart:   []int{},
	}
	var ctx context.Context
	ctx, s.cancel = context.WithCancelCause(c.ctx)
	c.incidents.hold()
	go s.run(ctx)

	t.mu.Lock()
	defer t.mu.Unlock()
	t.steps = append(slices.DeleteFunc(t.steps, func(earlier *step) bool {
		return earlier.progress().Name == name
	}), s)
	return nil
}

// awaitWholeCluster returns the leader. A step on top of another fault could destroy the majority.
func (t *tour) awaitWholeCluster() (leader int, err error) {
	c := t.cluster
	ctx, cancel := context.WithTimeoutCause(c.ctx, settleTimeout,
		errors.New("a step needs a healthy cluster with all its nodes running"))
	defer cancel()
	err = poll(ctx, func() bool {
		v := c.survey(ctx)
		leader = v.leader()
		return c.isWhole(v) && c.allRun()
	})
	return leader, err
}

// interrupt ends any running step, whose figures the action would falsify, and runs the action.
func (t *tour) interrupt(action func() error) error {
	t.acting.Lock()
	defer t.acting.Unlock()
	if t.latest != nil {
		t.latest.cancel(errors.New("you stopped or restarted a node during the step"))
		<-t.latest.ended
	}
	return action()
}

// reset replaces a temporary cluster with an empty one at the same addresses.
func (t *tour) reset() error {
	c := t.cluster
	if !c.isTemporary() {
		return errors.New("`synod play` never deletes a --data-dir")
	}
	return t.interrupt(func() error {
		c.incidents.hold()
		defer c.incidents.clear()

		t.mu.Lock()
		t.steps = nil
		t.mu.Unlock()
		for _, n := range c.nodes {
			if err := c.killNode(n); err != nil {
				return err
			}
			if err := os.RemoveAll(nodeDataDir(c.dir, n.id)); err != nil {
				return err
			}
		}
		c.evidence.clear()
		return c.startAll(c.ctx)
	})
}
