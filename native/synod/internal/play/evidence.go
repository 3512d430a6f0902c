package play

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

const (
	// recordingTimeout is how long a node may take to send its recording, before its files are read.
	recordingTimeout = 3 * time.Second
	// maxKeptBytes limits the events of one node that are kept in memory. An incident that outgrows
	// both this and the node's recorder has a gap between its beginning and its latest events.
	maxKeptBytes = 24 << 20
)

// evidence holds what the nodes' files do not show, or no longer show.
type evidence struct {
	mu       sync.Mutex
	observed [maxNodeCount + 1]account.Observations // by the number of the node
	// kept holds the events that have been read during the latest incident. Its beginning thus
	// survives when a node deletes old files, or loses its disk.
	kept [maxNodeCount + 1][]byte
}

func timeOf(t time.Time) account.Time { return account.Time(t.UnixMicro()) }

// noteStart notes the start of a process, which may be stopped before it records anything.
func (e *evidence) noteStart(n *localNode, at time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.observed[n.id].Starts = append(e.observed[n.id].Starts, timeOf(at))
}

// noteExit notes the end of a process, and keeps its recording in case that is deleted next.
func (c *localCluster) noteExit(n *localNode, at time.Time, state *os.ProcessState) {
	e := &c.evidence
	if r, err := remote.ReadFlightFiles(nodeDataDir(c.dir, n.id), true); err == nil {
		e.complete(n, r, at)
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	exit := account.Exit{At: timeOf(at), IsKilled: state != nil && !state.Exited()}
	if !n.killedAt.IsZero() {
		exit.KilledAt = timeOf(n.killedAt)
	}
	e.observed[n.id].Exits = append(e.observed[n.id].Exits, exit)
}

// noteFault adds a line to the account about the harm that has just been done to a node.
func (e *evidence) noteFault(n *localNode, clause string) {
	e.addRemark(n, account.Remark{At: timeOf(time.Now()), Clause: clause, IsFault: true})
}

// noteRecovery adds a line to the account about the end of that harm.
func (e *evidence) noteRecovery(n *localNode, at time.Time, clause string) {
	e.addRemark(n, account.Remark{At: timeOf(at), Clause: clause})
}

func (e *evidence) addRemark(n *localNode, r account.Remark) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.observed[n.id].Remarks = append(e.observed[n.id].Remarks, r)
}

// complete adds the evidence to a recording that was requested at the given time, and keeps its events.
func (e *evidence) complete(n *localNode, r *flight.Recording, requestedAt time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r.Observed = e.observed[n.id]
	r.Observed.Until = timeOf(requestedAt)

	r.Prepend(e.kept[n.id])
	if len(r.Events) <= maxKeptBytes {
		e.kept[n.id] = r.Events
	}
}

// releaseEvents forgets the events that were kept for an earlier incident.
func (e *evidence) releaseEvents() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.kept[:])
}

// clear forgets everything about a cluster that has been deleted.
func (e *evidence) clear() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.kept[:])
	clear(e.observed[:])
}

// recordings returns the recordings of all nodes that have one, with the evidence about each.
func (c *localCluster) recordings(ctx context.Context) ([]*flight.Recording, error) {
	requestedAt := time.Now()
	recordings := make([]*flight.Recording, len(c.nodes))
	failures := make([]error, len(c.nodes))
	var all sync.WaitGroup
	for i, n := range c.nodes {
		all.Go(func() {
			r, err := c.recordingOf(ctx, n)
			if err != nil {
				r = &flight.Recording{Dead: c.nodePID(n) == 0}
			}
			c.evidence.complete(n, r, requestedAt)
			recordings[i] = r
			failures[i] = err
		})
	}
	all.Wait()
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	// The account names the nodes that have no recording.
	recordings = slices.DeleteFunc(recordings, func(r *flight.Recording) bool { return r.Node() == 0 })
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
