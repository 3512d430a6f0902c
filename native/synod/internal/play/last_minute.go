package play

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// recordingTimeout is how long a node may take to send its recording, before its files are read.
const recordingTimeout = 3 * time.Second

// LastMinute is the answer to POST /last-minute.
type LastMinute struct {
	Trace  string `json:"trace"`  // JSON lines
	Link   string `json:"link"`   // a fragment; it may hold only a part of the trace
	Notice string `json:"notice"` // see cli.SensitiveNotice
}

// serveLastMinute merges the nodes' recordings as `synod trace` does.
func (c *localCluster) serveLastMinute(w http.ResponseWriter, r *http.Request) {
	recordings, err := c.recordings(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}

	t := flight.Merge(recordings, time.Minute)
	link, _ := cli.TraceLink(t.Log, "")
	w.Header().Set("Content-Type", "application/json")
	// fails only if the client has gone
	_ = json.NewEncoder(w).Encode(LastMinute{
		Trace:  string(t.Lines()),
		Link:   link,
		Notice: cli.SensitiveNotice(cli.SensitiveContents(t.Log)),
	})
}

// recordings returns the recordings of all nodes that have one.
func (c *localCluster) recordings(ctx context.Context) ([]*flight.Recording, error) {
	recordings := make([]*flight.Recording, len(c.nodes))
	failures := make([]error, len(c.nodes))
	var all sync.WaitGroup
	for i, n := range c.nodes {
		all.Go(func() { recordings[i], failures[i] = c.recordingOf(ctx, n) })
	}
	all.Wait()
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	// A node whose disk was wiped has no recording, and the account says so.
	recordings = slices.DeleteFunc(recordings, func(r *flight.Recording) bool { return r == nil })
	if len(recordings) == 0 {
		return nil, fmt.Errorf("no node has a recording: %w", errors.Join(failures...))
	}
	return recordings, nil
}

// recordingOf returns the recording of a node, whether it is running, frozen or dead.
func (c *localCluster) recordingOf(ctx context.Context, n *localNode) (*flight.Recording, error) {
	// Only the node itself has the events that it has not written yet.
	if c.nodePID(n) != 0 && !n.frozen.Load() {
		if r, err := n.downloadRecording(ctx); err == nil && r.Node() != 0 {
			return r, nil
		}
	}
	// Testing the directory's lock instead could keep a restarting node from taking it.
	isDead := c.nodePID(n) == 0
	return remote.ReadFlightFiles(nodeDataDir(c.dir, n.id), isDead)
}

func (n *localNode) downloadRecording(ctx context.Context) (*flight.Recording, error) {
	conn, err := n.dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, recordingTimeout)
	defer cancel()
	return remote.DownloadRecording(ctx, conn)
}
