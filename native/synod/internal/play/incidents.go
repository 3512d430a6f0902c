package play

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/electionreplay"
)

// byHand is the key of the incident that no step has caused.
const byHand = ""

// incidents keeps the latest incident of each step, and the latest one outside the steps.
type incidents struct {
	cluster *localCluster

	mu     sync.Mutex
	latest map[string]*incident // by the name of the step
	count  int
	isHeld bool   // the changes belong to a step or a reset
	period period // of the incident outside the steps

	state   clusterState
	stateAt time.Time // zero until a new cluster has been seen to work
}

func newIncidents(c *localCluster) *incidents {
	return &incidents{cluster: c, latest: map[string]*incident{}}
}

// hold ignores all changes until endStep or clear is called.
func (all *incidents) hold() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.isHeld = true
	all.period = period{}
	all.state = clusterState{}
	all.drop(byHand)
	all.cluster.evidence.releaseEvents()
}

// endStep starts to merge the trace of a step, and returns the number of its incident.
func (all *incidents) endStep(name string, began time.Time, pause electionreplay.Pause, failed bool) int {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.isHeld = false
	all.stateAt = time.Now()
	// The fault that has interrupted a step makes sense only together with the step's own.
	if failed {
		all.period = period{from: began, to: all.stateAt}
	}

	in := all.replace(name, began)
	in.pause = pause
	in.isOver = true
	go in.mergeFirst()
	return in.id
}

// clear forgets the incidents of a cluster that has been replaced.
func (all *incidents) clear() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.isHeld = false
	all.stateAt = time.Time{}
	for name := range all.latest {
		all.drop(name)
	}
}

// replace puts a new incident in the place of the one with the given name.
func (all *incidents) replace(name string, from time.Time) *incident {
	all.drop(name)
	all.count++
	in := &incident{cluster: all.cluster, id: all.count, from: from, ready: make(chan struct{})}
	in.ctx, in.cancel = context.WithCancel(all.cluster.ctx)
	all.latest[name] = in
	return in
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
	var result Incident
	var err error
	if in := all.find(id); in != nil {
		result, err = in.await(r.Context())
	}

	switch {
	case all.find(id) == nil:
		// This is no failure: a second kill replaces the incident that the page is waiting for.
		w.WriteHeader(http.StatusNoContent)
	case err != nil:
		http.Error(w, err.Error(), http.StatusConflict)
	default:
		w.Header().Set("Content-Type", "application/json")
		// fails only if the client has gone
		_ = json.NewEncoder(w).Encode(result)
	}
}
