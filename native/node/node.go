package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/wire"
)

// Node is one member of a cluster, running. Its methods may be called from many goroutines.
type Node struct {
	cfg      Config
	clock    clock
	log      *disk.Log
	peers    *wire.Peers
	inbox    *inbox
	machine  *stateMachine
	reporter *reporter
	roster   *roster
	metrics  *metrics
	ready    *readiness
	terms    *terms
	room     *diskRoom
	flight   *flightRecorder

	renewals  renewals     // leases that clients keep alive together
	pending   pending      // commands without an answer
	reading   atomic.Int64 // reads without an answer
	forwarded atomic.Int64 // commands of peers whose fate is open
	raising   atomic.Bool  // raiseAlarmSoon is at work
	toldFull  lastWarning  // that there is no room, and no alarm
	toldAlarm lastWarning  // that another alarm could not be raised

	stop    context.CancelFunc
	stopped context.Context // done when the loop is to end
	work    sync.WaitGroup  // all goroutines but the loop
	done    chan struct{}   // closed when everything has ended
	err     error           // why, if not by Close; read after done
}

// Open starts a node: it reads its log, and begins to dial its peers; [Node.Peers] must be served
// where they dial it. The error is of c itself, of the disk (*disk.LockedError, *disk.CorruptError,
// the system's), a *MismatchError or a *LevelError.
func Open(c Config) (*Node, error) {
	if err := checkSystem(); err != nil {
		return nil, err
	}
	if err := c.fill(); err != nil {
		return nil, err
	}
	n := &Node{cfg: c, clock: clock{time.Now()}, inbox: newInbox(), machine: newStateMachine(),
		metrics: newMetrics(), ready: newReadiness(), terms: new(terms), done: make(chan struct{})}
	n.stopped, n.stop = context.WithCancel(context.Background())
	l, err := newLoop(n)
	if err != nil {
		return nil, err
	}
	n.log, n.reporter, n.roster = l.journal.log, l.reporter, l.founding.roster
	n.room = l.room
	if err := errors.Join(l.restart(), n.openPeers()); err != nil {
		return nil, errors.Join(err, l.replica.Close(), n.log.Close())
	}
	l.peers.wire, l.peers.shakeHands = n.peers, func() { n.work.Go(n.peers.Refresh) }
	l.addresses.load()
	l.reporter.refresh(n.machine.stats(), n.ready.is())
	if lost := l.peers.unlocated(); len(lost) > 0 {
		c.Logger.Warn("no address is known of some members, so this node waits for them to come: "+
			"--peers says where they are", "nodes", strings.Trim(fmt.Sprint(lost), "[]"))
	}
	l.beginFlight(n)
	n.work.Go(l.journal.sync)
	n.work.Go(l.supplier.run)
	n.work.Go(l.snapshots.writer.Run)
	n.work.Go(l.fetcher.Run)
	n.work.Go(l.sideFiles.run)
	go n.run(l)
	for id, address := range c.Peers {
		if id != c.Node {
			_ = n.peers.Connect(uint8(id), c.peerURL(address)) // not closed: no error
		}
	}
	return n, nil
}

func (n *Node) openPeers() (err error) {
	r := n.roster
	n.peers, err = wire.NewPeers(wire.Config{
		Hello:   r.ownHello,
		Judge:   r.judge,
		Admit:   r.admit,
		Prefers: r.prefers,
		OnPing:  n.metrics.onRoundTrip,
		OnHello: func(h wire.Hello) {
			n.inbox.put(func(b *batch) { b.hellos = append(b.hellos, h) })
		},
		Receive: n.inbox.receive, OnFrame: n.inbox.onFrame,
		TLS: n.cfg.PeerTLS, PlainToo: n.cfg.PlainPeers,
		Logger: n.cfg.Logger,
		OnDuplicate: func(why string) {
			n.inbox.put(func(b *batch) { b.duplicate = why })
		},
	})
	return err
}

// run is the loop and its end.
func (n *Node) run(l *loop) {
	err := l.run(n.stopped.Done())
	if err != nil {
		n.cfg.Logger.Error("the node stops", "err", err)
	}
	n.inbox.close() // so that no request comes behind those that are answered now
	if err == nil {
		err = l.writePrefix()
	}
	l.stop()
	l.events.stopped(err)
	n.flight.close()
	n.stop()
	l.journal.close()
	l.supplier.close()
	l.snapshots.writer.Close()
	l.fetcher.Close()
	l.sideFiles.close()
	n.work.Wait() // the log is in use until then
	n.peers.Close()
	n.err = errors.Join(err, l.replica.Close(), n.log.Close())
	close(n.done)
}

// background runs work until it is cancelled, or the node stops.
func (n *Node) background(work func(context.Context)) context.CancelFunc {
	ctx, cancel := context.WithCancel(n.stopped)
	n.work.Go(func() { work(ctx) })
	return cancel
}

// Close stops the node and returns when it has stopped: commands that wait are answered with
// ErrStopped, those under way with ErrUnknownOutcome, and the log is closed. It returns the error
// that had stopped the node before, if one had.
func (n *Node) Close() error {
	n.stop()
	<-n.done
	return n.err
}

// Done is closed when the node has stopped; Err then tells why.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err is why the node has stopped: nil after Close, or if it still runs.
func (n *Node) Err() error {
	select {
	case <-n.done:
		return n.err
	default:
		return nil
	}
}

// Peers is the handler of the peer listener, to be served at wire.PeerPath without HTTP/2.
func (n *Node) Peers() http.Handler { return n.peers }

// send gives a frame of a snapshot to a peer. What is lost is asked for again.
func (n *Node) send(to paxos.NodeID, frame []byte) { _ = n.peers.Send(uint8(to), wire.Bulk, frame) }
