package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine"
)

// This file restarts a node after a passing write error. The restart happens within the process, so
// it needs no supervisor, and cannot pick up another binary or other settings.

const (
	// The pause after a failed start doubles from minRetryPause to maxRetryPause.
	minRetryPause = 250 * time.Millisecond
	maxRetryPause = 2 * time.Second
	// After quickRestarts in a row, the time for which a node stays up doubles from minUptime to
	// maxUptime. Each restart breaks all connections, including that of a backup. The count begins
	// again once a node has run for stableUptime.
	quickRestarts = 3
	minUptime     = 20 * time.Second
	maxUptime     = 5 * time.Minute
	stableUptime  = 10 * time.Minute
	// restartPatience limits each wait of the shutdown before a restart. The node cannot finish its
	// clients' writes anyway, and the cluster may be waiting for its vote.
	restartPatience = 200 * time.Millisecond
)

// errRestart reports that a server has shut down in order to start again.
var errRestart = errors.New("the node restarts")

// restartBackoff decides how long a node stays up before its next restart.
type restartBackoff struct {
	inARow int
	uptime time.Duration
}

// noteRestart records the restart of a node that has run for the given time.
func (b *restartBackoff) noteRestart(ran time.Duration) {
	if ran >= stableUptime {
		b.inARow = 0
	}
	b.inARow++
	if b.inARow < quickRestarts {
		b.uptime = minRetryPause
	} else {
		b.uptime = min(max(2*b.uptime, minUptime), maxUptime)
	}
}

// serveUntilStopped runs one server after another, until ctx is done or one has to stop for good.
func (sc *serverConfig) serveUntilStopped(ctx context.Context, out io.Writer) error {
	var backoff restartBackoff
	var wait time.Duration
	var lastFailure string
	for {
		began := time.Now()
		started, err := sc.serveOnce(ctx, out, backoff.uptime)

		wait = min(max(2*wait, minRetryPause), maxRetryPause)
		switch {
		case err == errRestart:
			freeOSMemory() // there may not be enough for two stores
			ran := time.Since(began)
			// Only a node that has stopped by itself ends early, which counts as a failed start.
			wait = min(backoff.uptime, maxRetryPause) - ran
			backoff.noteRestart(ran)
			sc.restarts++
			err = nil
			lastFailure = ""
		case started || !sc.isRestart():
			return err
		// No error of a restart is final, because a disk that fails again can look like any damage.
		case err.Error() != lastFailure:
			lastFailure = err.Error()
			sc.log.Error("the node cannot restart yet, and keeps trying; check the disk",
				"err", err)
		}

		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
		if ctx.Err() != nil {
			return err
		}
	}
}

// serveOnce starts a server, and returns when it has shut down. It does not shut it down for a
// restart before minRunTime has passed.
func (sc *serverConfig) serveOnce(ctx context.Context, out io.Writer,
	minRunTime time.Duration) (started bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := sc.checkSameDisk(); err != nil {
		return false, err
	}
	own := *sc // the server adds references to itself, which must not outlive it
	own.ports = slices.Clone(sc.ports)
	s, err := own.startServer(ctx)
	if err != nil {
		return false, err
	}
	sc.logs.spareDisk(sc.node.Dir, engine.Of(s.node).Space())
	defer sc.logs.sharedSpace.Store(nil) // it would keep the stopped node in memory
	restarted := sc.isRestart()
	if restarted {
		sc.log.Warn("the node has restarted after a write error; check the disk",
			"restarts", sc.restarts, "stays_up_for", minRunTime)
	} else {
		raiseTimerSlack()
		fmt.Fprintln(out, s.startupLine())
		sc.prepareForRestarts(s)
	}
	s.notifySystemd(daemon.SdNotifyReady + "\nSTATUS=" + s.startupLine())

	restartable := make(chan struct{})
	go func() {
		if engine.Of(s.node).AwaitRestartable(ctx, minRunTime) == nil {
			close(restartable)
		}
	}()
	err = s.waitAndShutDown(ctx, restartable, restarted)
	// The node may learn this while it shuts down. Exiting would let a supervisor restart it.
	if err == errRestart && engine.Of(s.node).Duplicated() {
		sc.log.Error("the node does not restart, because another process uses a copy of its directory; stop this process")
		<-ctx.Done()
	}
	return true, err
}

// closeForRestart shuts the server down, and returns errRestart. It does not tell the service
// manager that it is stopping, because that would then kill the process.
func (s *server) closeForRestart() error {
	s.notifySystemd("STATUS=restarting after a write error")
	s.log.Warn("restarting the node", "err", s.close(restartPatience))
	return errRestart
}

// prepareForRestarts makes later servers use the disk and the addresses of the first one, even if
// the system or the parent process has chosen its ports.
func (sc *serverConfig) prepareForRestarts(first *server) {
	sc.diskID = engine.Of(first.node).DiskID()
	sc.inheritSockets = false
	sc.ports = slices.Clone(first.ports)
	for i, port := range sc.ports {
		sc.ports[i].address, sc.ports[i].listener = port.listener.Addr().String(), nil
	}
}

// restartsMetric returns the counter of restarts. The node's own metrics begin at zero after each.
func (sc *serverConfig) restartsMetric() prometheus.Collector {
	counter := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "synod_write_error_restarts_total",
		Help: "Number of times that this process has restarted its node after a write error.",
	})
	counter.Add(float64(sc.restarts))
	return counter
}

func (sc *serverConfig) isRestart() bool { return sc.diskID != disk.ID{} }

// checkSameDisk keeps a restart away from any other directory than the one that the node has left.
// An operator may well unmount a failing disk, and the node would then start without its data.
func (sc *serverConfig) checkSameDisk() error {
	if !sc.isRestart() {
		return nil
	}
	files, err := disk.ReadOnly(sc.node.Dir)
	if err != nil {
		return err
	}
	if id, _ := disk.HeaderIn(files); id != sc.diskID {
		return fmt.Errorf(
			"%s has no readable log of disk %s; to use another disk, stop this process and start it again",
			sc.node.Dir, sc.diskID)
	}
	return nil
}
