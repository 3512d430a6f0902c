package request

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

const (
	// recencyReadInterval is the time between the reads of a replica that keeps up. For one that
	// lags, it grows to a share of the lag, so that few reads are pending however long that is.
	recencyReadInterval = paxos.Time(time.Second)
	recencyLagShare     = 8
	// recencySaveInterval is how often the result is saved, which costs a sync.
	recencySaveInterval = paxos.Time(5 * time.Second)
)

// Recency measures how recent the state of a replica is. Once a linearizable read has completed, the
// node has every write that was acknowledged before the read began. Unlike a leader's heartbeat, that
// holds however long the network has delayed a message, and it needs only this node's clock.
//
// It does nothing on other nodes.
type Recency struct {
	cfg      *base.Config
	loopTurn *base.Turn
	core     *recording.Core
	reads    *Reads
	storage  *storage.Storage

	pending    []timedRead // oldest first
	nextReadAt paxos.Time

	completeAt time.Time
	latest     storage.Recency

	unsaved    storage.Recency // it is saved once the record unsavedLSN is durable
	unsavedLSN paxos.LSN
	nextSaveAt paxos.Time
}

type timedRead struct {
	*Read
	beganAt   paxos.Time
	beganWall time.Time
}

// NewRecency returns a Recency that knows nothing yet.
func NewRecency(c base.Context, reads *Reads, s *storage.Storage) *Recency {
	return &Recency{cfg: c.Config, loopTurn: c.Turn, core: c.Core, reads: reads, storage: s}
}

// Load resumes from the saved result, after the log has been replayed.
func (r *Recency) Load() {
	if !r.cfg.Replica {
		return
	}
	r.latest = r.storage.LoadRecency()
	// After the clock was set back, the data would look more recent than it is.
	if at := r.latest.CompleteAt(r.core.Prefix()); at.Before(r.loopTurn.Wall) {
		r.completeAt = at
	}
}

// CompleteAt returns the time before which this node has every acknowledged write, or the zero time
// if that is unknown.
func (r *Recency) CompleteAt() time.Time { return r.completeAt }

// Work collects the reads that have ended, starts another if one is due, and saves the result.
func (r *Recency) Work() {
	if !r.cfg.Replica {
		return
	}
	now := r.loopTurn.Now

	for len(r.pending) > 0 && r.pending[0].ended {
		if read := r.pending[0]; read.err == nil {
			r.completeAt = read.beganWall
			r.latest = storage.Recency{UnixMilli: read.beganWall.UnixMilli(), Slot: read.index}
		}
		r.pending = r.pending[1:]
	}

	isDue := now >= r.nextReadAt
	if len(r.pending) > 0 {
		newest := r.pending[len(r.pending)-1].beganAt
		isDue = isDue && now-newest >= (now-r.pending[0].beganAt)/recencyLagShare
	}
	if isDue && r.core.LiveLeader() != paxos.NoNode {
		r.pending = append(r.pending, timedRead{r.reads.enqueueWithoutDeadline(), now, r.loopTurn.Wall})
		r.nextReadAt = now + recencyReadInterval
	}

	r.save(now)
}

// save waits for the log, because the file would say nothing after a crash that loses its slot.
func (r *Recency) save(now paxos.Time) {
	if r.unsavedLSN == 0 && r.latest != r.unsaved && now >= r.nextSaveAt {
		r.unsaved = r.latest
		r.unsavedLSN = r.core.Written()
		r.nextSaveAt = now + recencySaveInterval
	}
	if r.unsavedLSN != 0 && r.core.Durable() >= r.unsavedLSN {
		r.storage.SaveRecency(r.unsaved)
		r.unsavedLSN = 0
	}
}
