package keychanges

import (
	"context"
	"errors"

	"github.com/synodlab/synod/core/kv"
)

// leaseState is what a plan knows about the lease of an old pair.
//
// The API does not say when a lease was granted, so a lease that ended and was granted again looks
// as if it had never ended. But a lease deletes its keys when it ends. A key that is still attached
// therefore proves that the lease has existed ever since that key was written.
type leaseState struct {
	checked, ended bool
	proof          []byte // the key that is such a proof, or nil
	since          int64  // the revision at which the proof was written
}

// mayBeReused reports whether a client chose a lease's ID, and so may choose it again. The random
// IDs that a node picks are almost never this small.
func mayBeReused(id int64) bool { return id < 1<<32 }

// leaseObstacle returns the reason why e's lease prevents a write, or else a pending status.
func (p *Plan) leaseObstacle(e *entry) Status {
	if e.old == nil || e.old.Lease == 0 {
		return ToRecreate
	}
	switch l := p.leases[e.old.Lease]; {
	case l == nil: // the key had its old pair when the plan was made
	case l.ended:
		return LeaseEnded
	case mayBeReused(e.old.Lease) && (l.proof == nil || l.since > e.oldUntil):
		return LeaseUnproven
	}
	return ToRecreate
}

// checkLeases asks the cluster about those leases of the entries' old pairs that are due.
func (p *Plan) checkLeases(ctx context.Context, entries []*entry,
	due func(*leaseState) bool) error {
	done := map[int64]bool{}
	for _, e := range entries {
		if e.old == nil || e.old.Lease == 0 || e.isOld || done[e.old.Lease] {
			continue
		}
		id := e.old.Lease
		done[id] = true
		if p.leases[id] == nil {
			p.leases[id] = new(leaseState)
		}
		if l := p.leases[id]; due(l) {
			if err := p.checkLease(ctx, id, l); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *Plan) checkLease(ctx context.Context, id int64, l *leaseState) error {
	l.checked = true
	if l.proof != nil {
		// This run may have rewritten the proof, but only after it had checked the lease.
		mod, err := p.attachedAt(ctx, l.proof, id)
		if err != nil || mod == l.since || p.own[mod] != 0 {
			return err
		}
		l.proof = nil
	}

	exists, keys, err := p.cluster.lease(ctx, id, mayBeReused(id))
	if errors.Is(err, ErrDenied) { // the lease has keys that the user may not read
		return nil
	} else if err != nil {
		return err
	}
	l.ended = l.ended || !exists

	const maxCandidates = 16
	for _, key := range keys[:min(len(keys), maxCandidates)] {
		mod, err := p.attachedAt(ctx, key, id)
		if err != nil {
			return err
		}
		if mod != 0 && (l.proof == nil || mod < l.since) {
			l.proof = key
			l.since = mod
		}
	}

	return nil
}

// attachedAt returns the revision at which a key was written, or 0 if it does not have this lease.
func (p *Plan) attachedAt(ctx context.Context, key []byte, lease int64) (int64, error) {
	r, err := p.cluster.read(ctx, kv.Range{Key: key, KeysOnly: true})
	if err != nil || len(r.KVs) == 0 || r.KVs[0].Lease != lease {
		return 0, err
	}
	return r.KVs[0].Mod, nil
}
