package node

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/engine"
)

// Node is one running member of a cluster. Its methods may be called from many goroutines.
type Node struct {
	cfg     *base.Config
	quota   quota
	engine  *engine.Node
	machine *stateMachine
	metrics etcdMetrics

	renewals  renewals    // leases that clients keep alive together
	raising   atomic.Bool // onDiverged is raising the alarm
	toldFull  lastWarning // that the quota is used up and no alarm could be raised
	toldAlarm lastWarning // that another alarm could not be raised
}

// Open starts a node: it reads its log, and begins to dial its peers; [Node.Peers] must be served
// where they dial it. The error is of c itself, of the disk (*disk.LockedError, *disk.CorruptError,
// the system's), a *MismatchError or a *LevelError.
func Open(c Config) (*Node, error) {
	cfg, err := c.filled()
	if err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, machine: newStateMachine(cfg), metrics: newEtcdMetrics()}
	n.machine.largeBytes = cmp.Or(c.largeBytes, largeStoreBytes)
	n.quota.set(cmp.Or(c.QuotaBytes, DefaultQuotaBytes), c.MemoryBytes)
	n.machine.compaction.auto = newSchedule(&c, 0)
	n.machine.onBatch = n.metrics.onBatch
	cfg.Dialect.Load = n.machine.load
	cfg.OnSync, cfg.OnPing = n.metrics.onSync, n.metrics.onRoundTrip
	cfg.Dialect.RefuseForSpace, cfg.Dialect.Diverged = n.refuseQueued, n.onDiverged
	terms := &n.machine.terms
	cfg.Dialect.Note = func(unserved paxos.Time) []byte { return terms.note(cfg.Now(), unserved) }
	cfg.Dialect.OnNote = func(note []byte) { terms.hear(cfg.Now(), note) }
	if n.engine, err = engine.Open(cfg, n.machine); err != nil {
		return nil, err
	}
	n.quota.countsOverhead.Store(n.engine.RecallFile(quotaFile))
	n.engine.Run()
	return n, nil
}

func init() {
	engine.OpenStore = func(config any, adjust func(*base.Config)) (any, *engine.Node, error) {
		c := config.(Config)
		c.adjust = adjust
		n, err := Open(c)
		if err != nil {
			return nil, nil, err
		}
		return n, n.engine, nil
	}
}

// Close stops the node and returns when it has stopped: commands that wait are answered with
// ErrStopped, those under way with ErrUnknownOutcome, and the log is closed. It returns the error
// that had stopped the node before, if one had.
func (n *Node) Close() error { return n.engine.Close() }

// Done is closed when the node has stopped; Err then tells why.
func (n *Node) Done() <-chan struct{} { return n.engine.Done() }

// Err is why the node has stopped: nil after Close, or if it still runs.
func (n *Node) Err() error { return n.engine.Err() }

// Peers is the handler of the peer listener, to be served at wire.PeerPath without HTTP/2.
func (n *Node) Peers() http.Handler { return n.engine.Network().(http.Handler) }

// Reconnect closes the connections to all peers. They are made again at once, and their
// certificates are checked again.
func (n *Node) Reconnect() { n.engine.Network().Refresh() }

// CaughtUp reports whether this node has caught up with its cluster at least once since it was
// opened. Until then its store is as old as its disk, and may lack any number of acknowledged
// writes, including changes to users and permissions. A node can still fall behind afterwards:
// only Read and Confirm guarantee a current state.
func (n *Node) CaughtUp() bool { return n.engine.CaughtUp() }

// HandOver has the voter that knows most lead in place of this node, so that clients do not wait
// for an election when it stops. It returns when another node leads and all had time to hear of it,
// when ctx is done, and at once if this node does not lead or reaches no other voter. The node goes
// on as a follower.
func (n *Node) HandOver(ctx context.Context) { n.engine.HandOver(ctx) }

// Settle returns when all requests of this node's clients, and all commands that peers sent here,
// have their answers, or when ctx is done.
func (n *Node) Settle(ctx context.Context) { n.engine.Settle(ctx) }

// Trim releases the memory that many or large commands needed, for the garbage collector to take.
// It is worth calling when the node is idle, and costs little when it is busy.
func (n *Node) Trim() { n.engine.Trim() }

// FlightFiles names the files of the flight recorder, which hold everything up to now. The only
// error is ErrNoFlight.
func (n *Node) FlightFiles() ([]string, error) { return n.engine.FlightFiles() }

// ReadFlightFile returns a file that FlightFiles has named. If a newer file has replaced it since,
// the error wraps fs.ErrNotExist.
func (n *Node) ReadFlightFile(name string) ([]byte, error) { return n.engine.ReadFlightFile(name) }
