package engine

import (
	"errors"
	"io"

	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// A snapshotProbe finds out whether the snapshot of a machine on disk has any bytes. Such a machine
// needs no Snapshot to restart, so the method may be a stub, and then only the log can fill a new
// database.
type snapshotProbe struct {
	peerProcess uint64 // the process for which the answer is needed, if it is a peer

	started, finished, empty bool
}

// start begins the probe, unless it has begun already.
func (p *snapshotProbe) start(m base.UserMachine, queue *apply.Queue, turn *base.Turn) {
	if p.started {
		return
	}
	p.started = queue.FreezeWith(m.Probe, 0, func(view *snapshot.State) {
		var err error
		turn.Start(&base.Job{
			Kind: base.ExternalJob,
			Work: func() { _, err = view.Frozen.WriteTo(io.Discard) },
			Done: func() error {
				p.finished, p.empty = true, errors.Is(err, base.ErrEmptySnapshot)
				return nil
			},
		})
	})
}
