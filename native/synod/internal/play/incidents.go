package play

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/election"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/timeline"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	// incidentMargin is how much an incident shows of the time before a change, and after the
	// cluster has settled.
	incidentMargin = time.Second
	// incidentReach is how far an incident reaches back to include earlier changes, so that a kill
	// and the restart that follows it are shown together.
	incidentReach = time.Minute
	// incidentPatience is how long an incident waits for a cluster that does not settle.
	incidentPatience = 10 * time.Second
	// outageMargin lets the nodes notice that they have lost their majority.
	outageMargin = 2 * time.Second
)

// Incident is the answer to POST /incidents/N.
type Incident struct {
	// The trace has the timeline, the account, and as many events as fit into a link.
	SharedTrace
	Account   []flight.Line      `json:"account"`
	Timeline  *timeline.Timeline `json:"timeline,omitempty"`
	Elections []Election         `json:"elections"` // oldest first
}

// An Election is the replay of one election, and the trace that stores it.
type Election struct {
	SharedTrace
	Replay election.Replay `json:"replay"`
}

// A SharedTrace is a trace that the page can send as a link or as a file.
type SharedTrace struct {
	Trace  string `json:"trace"`  // JSON lines
	Notice string `json:"notice"` // see cli.SensitiveNotice
}

// An incident is the period of a step, or of other changes to the cluster. Its trace is merged
// once, when the period ends, because a later step may wipe a node's recording.
type incident struct {
	id     int
	from   time.Time
	cancel context.CancelFunc
	merged chan struct{} // closed when the next two fields are set
	result Incident
	err    error
}

// A change is something that happens to the cluster outside the steps.
type change struct {
	at time.Time // when it was noticed
	// If a process has ended, these are its node and the time of its start.
	endedNode int
	startedAt time.Time
}

// byHand is the key of the incident that no step has caused.
const byHand = ""

// incidents keeps the latest incident of each step, and the latest one outside the steps.
type incidents struct {
	cluster *localCluster

	mu       sync.Mutex
	latest   map[string]*incident // by the name of the step
	count    int
	isHeld   bool     // the changes belong to a step or a reset
	changes  []change // since the last step
	leader   int      // as of leaderAt, or 0 after a change
	leaderAt time.Time
}

func newIncidents(c *localCluster) *incidents {
	return &incidents{cluster: c, latest: map[string]*incident{}}
}

// hold ignores all changes until endStep or clear is called.
func (all *incidents) hold() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.isHeld = true
	all.changes = nil
	all.leader = 0
	all.drop(byHand)
}

// endStep starts to merge the trace of a step, and returns the number of its incident.
func (all *incidents) endStep(name string, began time.Time, pause election.Pause, failed bool) int {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.isHeld = false
	// A kill by hand may have interrupted the step, and makes sense only together with its fault.
	if failed {
		all.changes = []change{{at: began}}
	}
	return all.open(name, began, pause, func(context.Context) {})
}

// clear forgets the incidents of a cluster that has been replaced.
func (all *incidents) clear() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.isHeld = false
	all.changes = nil
	for name := range all.latest {
		all.drop(name)
	}
}

// noteRestart begins an incident, because a node has a new process.
func (all *incidents) noteRestart() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.noteChange(change{at: time.Now()})
}

// noteExit begins an incident, because a node's process has ended.
func (all *incidents) noteExit(node int, startedAt time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.noteChange(change{at: time.Now(), endedNode: node, startedAt: startedAt})
}

// noteLeader begins an incident if the leader has changed although all processes still exist. It
// may have been suspended from a terminal, or asked to hand over.
func (all *incidents) noteLeader(leader int) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if leader == 0 || all.isHeld {
		return
	}

	if all.leader != 0 && all.leader != leader && time.Since(all.leaderAt) < incidentReach {
		all.noteChange(change{at: all.leaderAt})
	}
	all.leader = leader
	all.leaderAt = time.Now()
}

func (all *incidents) noteChange(latest change) {
	if all.isHeld {
		return
	}
	all.leader = 0
	all.changes = slices.DeleteFunc(all.changes, func(earlier change) bool {
		return latest.at.Sub(earlier.at) > incidentReach
	})
	all.changes = append(all.changes, latest)
	all.open(byHand, all.changes[0].at.Add(-incidentMargin), election.Pause{}, all.cluster.awaitSettled)
}

// open replaces an incident with one that lasts until wait returns.
func (all *incidents) open(name string, from time.Time, pause election.Pause,
	wait func(context.Context)) int {
	all.drop(name)
	all.count++
	ctx, cancel := context.WithCancel(all.cluster.ctx)
	in := &incident{id: all.count, from: from, cancel: cancel, merged: make(chan struct{})}
	all.latest[name] = in
	changes := slices.Clone(all.changes)

	go func() {
		defer close(in.merged)
		defer cancel()
		wait(ctx)
		in.result, in.err = all.cluster.incidentSince(ctx, from, changes, pause)
	}()
	return in.id
}

func (all *incidents) drop(name string) {
	if in := all.latest[name]; in != nil {
		in.cancel()
		delete(all.latest, name)
	}
}

// latestByHand returns the number of the incident since the last step, or 0.
func (all *incidents) latestByHand() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	if in := all.latest[byHand]; in != nil {
		return in.id
	}
	return 0
}

func (all *incidents) find(id string) *incident {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, in := range all.latest {
		if strconv.Itoa(in.id) == id {
			return in
		}
	}
	return nil
}

// serve answers when the incident has been merged.
func (all *incidents) serve(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	in := all.find(id)
	if in != nil {
		select {
		case <-in.merged:
		case <-r.Context().Done():
			return
		}
	}

	switch {
	case in == nil || all.find(id) == nil:
		// This is no failure: a second kill replaces the incident that the page is waiting for.
		w.WriteHeader(http.StatusNoContent)
	case in.err != nil:
		http.Error(w, in.err.Error(), http.StatusConflict)
	default:
		w.Header().Set("Content-Type", "application/json")
		// fails only if the client has gone
		_ = json.NewEncoder(w).Encode(in.result)
	}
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

	select {
	case <-time.After(margin):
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

// incidentSince merges the recordings from the given time on, or from a recent death among the
// changes if that is earlier.
func (c *localCluster) incidentSince(ctx context.Context, from time.Time, changes []change,
	pause election.Pause) (Incident, error) {
	recordings, err := c.recordings(ctx)
	if err != nil {
		return Incident{}, err
	}

	t, from := mergeSince(from, changes, recordings)
	picture, err := flight.TimelineOf(t.Log)
	if err != nil {
		return Incident{}, err
	}

	_, excerpt := cli.TraceLink(t.Log, "")
	result := Incident{
		SharedTrace: newSharedTrace(excerpt.Lines, t.Log),
		Account:     flight.AccountOf(t.Log),
		Timeline:    picture,
		Elections:   []Election{},
	}
	for _, e := range election.Find(t.Log, t.Began, from, pause) {
		lines := (&flight.Trace{Log: e.Log}).Lines()
		result.Elections = append(result.Elections,
			Election{newSharedTrace(lines, e.Log), e.Replay})
	}
	return result, nil
}

// mergeSince returns the trace of an incident, and the start of its period.
func mergeSince(from time.Time, changes []change,
	recordings []*flight.Recording) (*flight.Trace, time.Time) {
	history, _ := flight.Reconstruct(recordings)
	from = reachBackToDeaths(from, changes, history)

	// Merge counts back from the newest event. If no node has survived, that may even precede from.
	newest := time.UnixMicro(int64(history.End()))
	return flight.Merge(recordings, max(newest.Sub(from), incidentMargin)), from
}

// reachBackToDeaths moves the start of the period back to include the crash of each process that
// exited, unless it recorded nothing for incidentReach. A trace uses the time when a process was
// last active as the time of its crash. That can be long before the exit if the process was
// suspended, or if the exit was noticed late.
func reachBackToDeaths(from time.Time, changes []change, history *account.History) time.Time {
	for _, c := range changes {
		for _, death := range history.Deaths(uint8(c.endedNode)) {
			diedAt := time.UnixMicro(int64(death))
			belongs := diedAt.After(c.startedAt) && c.at.Sub(diedAt) < incidentReach
			if earlier := diedAt.Add(-incidentMargin); belongs && earlier.Before(from) {
				from = earlier
			}
		}
	}
	return from
}

func newSharedTrace(lines []byte, log *trace.Log) SharedTrace {
	return SharedTrace{string(lines), cli.SensitiveNotice(cli.SensitiveContents(log))}
}
