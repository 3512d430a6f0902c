package engine

import (
	"context"
	"errors"
	"time"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/internal/engine/status"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/metric"
)

// Status returns a copy of the node's status. It reflects every request that the node has answered.
func (n *Node) Status() status.Status { return n.loop.statusReporter.Status() }

// Health returns the node's status with all of its conditions.
func (n *Node) Health() *status.Status { return n.loop.statusReporter.Health(n.cfg.Env.Now()) }

// Conditions returns those conditions.
func (n *Node) Conditions() health.Set { return n.Health().Conditions }

// NewestRevisions returns the first and the latest evidence of the cluster's revision.
func (n *Node) NewestRevisions() (atStart, lately status.NewestRevision) {
	return n.loop.statusReporter.NewestRevisions()
}

// CurrentAt implements base.Health.
func (n *Node) CurrentAt() time.Time { return n.loop.statusReporter.CurrentAt() }

// NextUpdate returns a channel that is closed when the conditions are next updated.
func (n *Node) NextUpdate() <-chan struct{} { return n.loop.statusReporter.NextUpdate() }

// AddConditions adds a source of conditions, until remove is called.
func (n *Node) AddConditions(s status.Source) (remove func()) {
	return n.loop.statusReporter.AddSource(s)
}

// SetClockTolerance makes the node report a peer whose clock is ahead by more than d.
func (n *Node) SetClockTolerance(d time.Duration) { n.loop.statusReporter.SetClockTolerance(d) }

// ClusterName returns Config.Cluster.
func (n *Node) ClusterName() string { return n.cfg.Cluster }

// CaughtUp reports whether this node has caught up with its cluster at least once since Open.
func (n *Node) CaughtUp() bool { return n.loop.readiness.CaughtUp() }

// Network returns the node's end of its connections.
func (n *Node) Network() base.Network { return n.loop.network }

// Space returns the disk space monitor. Callers may use only those of its methods that are
// documented as safe for any goroutine.
func (n *Node) Space() *storage.Space { return n.loop.storage.Space }

// Repairing reports whether a damaged file is being replaced.
func (n *Node) Repairing() bool { return n.loop.storage.Repair.Active.Load() }

// LogStatus describes the log.
func (n *Node) LogStatus() disk.Status { return n.loop.storage.Log.Status() }

// DiskID returns the identity of the data directory.
func (n *Node) DiskID() disk.ID { return n.loop.storage.Log.ID() }

// Roster returns what the node knows about the disks of its peers.
func (n *Node) Roster() *peer.Roster { return n.loop.roster }

// Counters returns the node's counters.
func (n *Node) Counters() *base.Counters { return n.loop.counters }

// Pending returns the numbers of commands and of reads that have no answer yet.
func (n *Node) Pending() (commands, reads int64) {
	return n.loop.clients.Commands.Load(), n.loop.clients.Reads.Load()
}

// Leads reports whether this node is the leader. The channel is closed at the next change.
func (n *Node) Leads() (bool, <-chan struct{}) { return n.loop.statusReporter.Leads() }

// LeaderChanges returns the number of leader changes that this node has seen.
func (n *Node) LeaderChanges() uint64 { return n.loop.statusReporter.LeaderChanges() }

// Collect reports the metrics that do not depend on the machine.
func (n *Node) Collect(out metric.Sink) { n.loop.metrics.Collect(out) }

// ErrNoFlight reports that a node was opened without a flight recorder.
var ErrNoFlight = errors.New("node: the flight recorder is off")

// recorderFlushTimeout is how long FlightFiles waits for the newest events to be written.
const recorderFlushTimeout = time.Second

// FlightFiles flushes the flight recorder, and returns the names of its files.
func (n *Node) FlightFiles() ([]string, error) {
	f := n.loop.flightRecorder
	if f == nil {
		return nil, ErrNoFlight
	}
	ctx, cancel := n.cfg.Env.WithTimeout(context.Background(), recorderFlushTimeout)
	defer cancel()
	// The recording matters most when a node hangs, so after a timeout return the files without the
	// newest events instead of an error.
	_ = n.callInLoop(ctx, func(c *request.Call) { f.Flush(func() { c.Answer(nil, nil) }) })
	return f.Store.Names(), nil
}

// ReadFlightFile returns a file that FlightFiles has named. If a newer file has replaced it since,
// the error wraps fs.ErrNotExist.
func (n *Node) ReadFlightFile(name string) ([]byte, error) {
	if n.loop.flightRecorder == nil {
		return nil, ErrNoFlight
	}
	return n.loop.flightRecorder.Store.Read(name)
}

// WrittenFlightRecording returns what the flight recorder has written so far, which is the part
// that would survive a kill. The simulator calls it, because its recorders have no files.
func (n *Node) WrittenFlightRecording() (r flight.Recording) {
	f := n.loop.flightRecorder
	if f == nil {
		return r
	}
	for _, name := range f.Store.Names() {
		if b, err := f.Store.Read(name); err == nil {
			r.Add(name, b)
		}
	}
	return r
}

// HasSideFile reports whether a file written by SaveSideFile still exists and is still valid. Older
// releases do not keep such files up to date, so HasSideFile removes the file if an older release
// has used the directory since. It must be called before Run.
func (n *Node) HasSideFile(name string) bool {
	s := n.loop.storage
	if _, err := s.SideFiles.Load(name); err != nil {
		return false
	}
	if s.Upgraded {
		s.SideFiles.Set(name, nil)
	}
	return !s.Upgraded
}

// SideFiles returns the owner of the small files, which the caller may use only before Run.
func (n *Node) SideFiles() *storage.SideFiles { return n.loop.storage.SideFiles }

// SaveSideFile writes a small file into the data directory in the background.
func (n *Node) SaveSideFile(name string, b []byte) {
	n.inbox.queueCall(func() { n.loop.storage.SideFiles.Set(name, b) })
}

// Machine returns the state machine, which may be used only within Read and ReadStale.
func (n *Node) Machine() base.Machine { return n.loop.stateMachine }
