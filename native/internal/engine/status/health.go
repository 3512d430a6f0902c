package status

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
)

// loopStallTimeout is the time without an iteration after which the event loop counts as stuck. It
// normally runs at least twice a second.
const loopStallTimeout = 10 * time.Second

// A Source adds the conditions of a layer above the engine to those found so far. It is called from
// any goroutine, including the event loop, and must not block.
type Source = func(*health.Set)

// AddSource adds a source of conditions, until remove is called. Any goroutine may call both.
func (r *Reporter) AddSource(s Source) (remove func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sources = append(slices.Clip(r.sources), &s)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.sources = slices.DeleteFunc(slices.Clone(r.sources),
			func(other *Source) bool { return other == &s })
	}
}

// Health is like Status, but its Conditions are complete. Any goroutine may call it.
func (r *Reporter) Health(now time.Time) *Status {
	r.mu.Lock()
	s := r.lastStatus
	sources := r.sources
	r.mu.Unlock()
	s.Conditions = slices.Clip(s.Conditions)
	s.Conditions.AddIf(now.Sub(s.Updated) > loopStallTimeout, health.LoopStalled)
	for _, add := range sources {
		(*add)(&s.Conditions)
	}
	return &s
}

// NextUpdate returns a channel that is closed when the event loop next updates the conditions. It
// does so after each urgent change, and otherwise twice a second. Waiting for that is quicker than
// polling, and does not wake an idle process. Any goroutine may call it.
func (r *Reporter) NextUpdate() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.nextUpdate == nil {
		r.nextUpdate = make(chan struct{})
	}
	return r.nextUpdate
}

// Report returns the node's own report.
func (s *Status) Report() *health.Report {
	r := &health.Report{
		Node:       s.Node,
		Conditions: s.Conditions,
		Links:      s.Links,
		SlowLinks:  s.SlowLinks,
	}
	if lag, known := s.replicaLag(s.Updated); known {
		r.ReplicaLagMS = new(lag.Milliseconds())
	}
	return r
}

// replicaLag returns the age of the oldest acknowledged write that this replica may lack.
func (s *Status) replicaLag(now time.Time) (lag time.Duration, known bool) {
	return max(now.Sub(s.CompleteAt), 0), s.Replica && !s.CompleteAt.IsZero()
}

// Observed returns the cluster as this node sees it, from the reports that its peers send.
func (s *Status) Observed() *health.Cluster {
	c := &health.Cluster{Founded: s.Founded(), Quorum: max(s.Prepare, s.Accept)}
	if s.Leader != paxos.NoNode {
		c.Leader = s.Leader
	}
	for i := range s.Members {
		line := &s.Members[i]
		m := c.Add(line.Node, line.Life != 0, line.Witness)
		m.Replica = line.Replica
		m.Report = health.ReportOf(m.Node, s.PeerReports)
		if m.Node == s.Node {
			m.Report = s.Report()
			m.Answered = true
		}
	}
	return c
}

// WriteHealth answers a request for /healthz. The response lists the node's problems, whether or
// not they fail the check.
func (s *Status) WriteHealth(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	lines := s.Conditions.Problems().Lines()
	if s.Conditions.Fails(health.Healthz) {
		w.WriteHeader(http.StatusServiceUnavailable)
	} else {
		lines = slices.Insert(lines, 0, fmt.Sprintf("ok: node %d leads", s.Leader))
	}
	_, _ = w.Write([]byte(strings.Join(lines, "\n") + "\n"))
}
