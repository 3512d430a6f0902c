package play

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/electionreplay"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/timeline"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	// incidentPatience is how long the first merge waits for a cluster that does not settle.
	incidentPatience = 10 * time.Second
	// outageMargin lets the nodes notice that they have lost their majority.
	outageMargin = 2 * time.Second
	// An incident that goes on is merged again when it has grown by this fraction of its length.
	// A merge costs more the longer the incident is, and keeps the nodes' recorders awake.
	growthPerMerge = 1.0 / 50
)

// Incident is the answer to POST /incidents/N.
type Incident struct {
	// The trace has the timeline, the account, and as many events as fit into a link.
	SharedTrace
	Account   []flight.Line      `json:"account"`
	Timeline  *timeline.Timeline `json:"timeline,omitempty"`
	Elections []Election         `json:"elections"` // oldest first
	// Ongoing says that the incident is not over, so that a later request gets more of it.
	Ongoing bool `json:"ongoing,omitempty"`
}

// An Election is the replay of one election, and the trace that stores it.
type Election struct {
	SharedTrace
	Replay electionreplay.Replay `json:"replay"`
}

// A SharedTrace is a trace that the page can send as a link or as a file.
type SharedTrace struct {
	Trace  string `json:"trace"`  // JSON lines
	Notice string `json:"notice"` // see cli.SensitiveNotice
}

// An incident is the period of a step, or of other changes to the cluster. Its trace grows until it
// is over, and never changes afterwards.
type incident struct {
	cluster *localCluster
	id      int
	from    time.Time
	pause   electionreplay.Pause
	ctx     context.Context // ends when another incident replaces this one
	cancel  context.CancelFunc
	ready   chan struct{} // closed after the first merge

	mu       sync.Mutex // held during a merge; guards the following fields
	isOver   bool
	mergedAt time.Time
	result   Incident
	err      error
}

// begin merges the incident for the first time, once the cluster has reacted to the change.
func (in *incident) begin() {
	in.cluster.awaitSettled(in.ctx)
	in.mergeFirst()
}

func (in *incident) mergeFirst() {
	defer close(in.ready)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.merge()
}

// refresh merges the incident again, because the state of the cluster has changed.
func (in *incident) refresh() {
	in.mu.Lock()
	defer in.mu.Unlock()
	// If the first merge is still to come, it will include the change.
	if !in.mergedAt.IsZero() && !in.isOver {
		in.merge()
	}
}

// finish merges the incident for the last time, shortly after the cluster has recovered.
func (in *incident) finish() {
	sleep(in.ctx, incidentMargin)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.isOver = true
	if !in.mergedAt.IsZero() {
		in.merge()
	}
}

// await returns the incident. If that goes on, the result reaches almost to the present.
func (in *incident) await(ctx context.Context) (Incident, error) {
	select {
	case <-in.ready:
	case <-ctx.Done():
		return Incident{}, ctx.Err()
	}

	in.mu.Lock()
	defer in.mu.Unlock()
	growth := time.Since(in.mergedAt)
	hasGrown := growth > incidentMargin &&
		growth.Seconds() > growthPerMerge*in.mergedAt.Sub(in.from).Seconds()
	if in.err != nil || (!in.isOver && hasGrown) {
		in.merge()
	}
	return in.result, in.err
}

// merge reads the recordings, and replaces the result. The caller holds in.mu.
func (in *incident) merge() {
	recordings, err := in.cluster.recordings(in.ctx)
	in.err = err
	if err == nil {
		in.result = describeIncident(recordings, in.from, in.pause)
		in.result.Ongoing = !in.isOver
	}
	in.mergedAt = time.Now()
}

func describeIncident(recordings []*flight.Recording, from time.Time, pause electionreplay.Pause) Incident {
	t := flight.MergeSince(recordings, from)
	_, excerpt := cli.TraceLink(t.Log, "")
	result := Incident{
		SharedTrace: newSharedTrace(excerpt.Lines, t.Log),
		Account:     flight.AccountOf(t.Log),
		Timeline:    t.Timeline,
		Elections:   []Election{},
	}
	for _, e := range electionreplay.Find(t, from, pause) {
		lines := (&flight.Trace{Log: e.Log}).Lines()
		result.Elections = append(result.Elections, Election{newSharedTrace(lines, e.Log), e.Replay})
	}
	return result
}

func newSharedTrace(lines []byte, log *trace.Log) SharedTrace {
	return SharedTrace{string(lines), cli.SensitiveNotice(cli.SensitiveContents(log))}
}

// awaitSettled waits until the running nodes follow a leader, or cannot have one.
func (c *localCluster) awaitSettled(ctx context.Context) {
	patience, cancel := context.WithTimeout(ctx, incidentPatience)
	defer cancel()
	margin := incidentMargin
	// A cluster that does not settle has an incident too.
	_ = poll(patience, func() bool {
		v := c.survey(patience)
		if c.lostMajority(v) != "" {
			margin = outageMargin
			return true
		}
		return v.leader() != 0 && !slices.ContainsFunc(c.nodes, func(n *localNode) bool {
			return c.isStarting(patience, n)
		})
	})
	sleep(ctx, margin)
}

// sleep waits for a duration, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// isStarting reports whether a node answers, but does not follow a leader yet.
func (c *localCluster) isStarting(ctx context.Context, n *localNode) bool {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	// A process that was suspended from a terminal may never answer.
	return c.nodePID(n) != 0 && !n.isHealthy(ctx) && ctx.Err() == nil
}
