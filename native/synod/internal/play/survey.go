package play

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
)

// surveyTimeout is shorter than the time that the page waits for cluster.json.
const surveyTimeout = 2 * time.Second

// A nodeView is the part of a node's cluster.json that `synod play` passes on to the page.
type nodeView struct {
	Observer paxos.NodeID       `json:"observer,omitempty"`
	Health   *health.Assessment `json:"health,omitempty"` // nil if no node has answered
	Space    json.RawMessage    `json:"space,omitempty"`
}

// survey returns the view of the best informed node: the leader, or else the first that votes.
func (c *localCluster) survey(ctx context.Context) (best nodeView) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	views := make(chan nodeView, len(c.nodes))
	for _, n := range c.nodes {
		go func() { views <- c.viewOf(ctx, n) }()
	}
	for range c.nodes {
		switch v := <-views; {
		case v.Health == nil:
		case v.Health.Leader == v.Observer:
			return v
		case best.Health == nil || v.rank() < best.rank():
			best = v
		}
	}
	return best
}

func (c *localCluster) viewOf(ctx context.Context, n *localNode) (v nodeView) {
	if c.nodePID(n) == 0 || n.frozen.Load() {
		return nodeView{}
	}
	if body, err := n.get(ctx, "/cluster.json"); err != nil || json.Unmarshal(body, &v) != nil {
		return nodeView{}
	}
	return v
}

func (v nodeView) rank() int {
	if v.lacksVote(v.Observer) {
		return maxNodeCount + int(v.Observer)
	}
	return int(v.Observer)
}

func (v nodeView) lacksVote(id paxos.NodeID) bool {
	return v.Health != nil && slices.ContainsFunc(v.Health.Problems.Failing(health.Votes),
		func(c health.Condition) bool { return c.Node == id })
}

// leader returns the leader's number if the leader itself has answered, or else 0.
func (v nodeView) leader() int {
	if v.Health == nil || v.Health.Leader != v.Observer {
		return 0
	}
	return int(v.Observer)
}

// isWhole reports whether the cluster survives as many failures as its size allows.
func (c *localCluster) isWhole(v nodeView) bool {
	return v.leader() != 0 && v.Health.Survives >= (len(c.nodes)-1)/2 &&
		!slices.ContainsFunc(v.Health.Problems, func(p health.Condition) bool {
			return p.Severity == health.Critical
		}) &&
		// With an even number of nodes, one could be missing from the count above.
		!slices.ContainsFunc(v.Health.Members, func(m health.MemberState) bool { return !m.Known })
}

// lostMajority returns "stopped" if too few voters are running, "destroyed" if starting the others
// would not help, and otherwise "".
func (c *localCluster) lostMajority(v nodeView) string {
	var disks, running int
	for _, n := range c.nodes {
		if !v.lacksVote(paxos.NodeID(n.id)) {
			disks++
			if c.nodePID(n) != 0 {
				running++
			}
		}
	}
	switch half := len(c.nodes) / 2; {
	case running > half || v.leader() != 0:
		return ""
	case disks > half:
		return "stopped"
	}
	return "destroyed"
}

// get returns the body of a successful response from the node's HTTP port.
func (n *localNode) get(ctx context.Context, path string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.http+path, nil)
	if err != nil {
		return nil, err
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("node %d answers %s with %s", n.id, path, answer.Status)
	}
	return io.ReadAll(answer.Body)
}
