package keychanges

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/kv"
)

// maxBatchBytes bounds a transaction of several keys. Together with the default limit on
// operations, it keeps each transaction short, and valid at every feature level.
const maxBatchBytes = 256 << 10

// stopTimeout is how long a canceled run waits for the cluster. It ends well before a supervisor
// would kill the process, which could then not report what it has written.
const stopTimeout = 5 * time.Second

// Apply writes the pending keys, and reports the completed fraction after each transaction. When
// ctx ends, it first tries for a few seconds to finish the current transaction, and any deletion
// that a race requires.
func (p *Plan) Apply(ctx context.Context, progress func(float64)) error {
	extended, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopTimeout, giveUp) })()

	err := p.writePending(extended, ctx, progress)
	if err != nil && extended.Err() != nil {
		return ctx.Err()
	}
	return err
}

// writePending calls the cluster with ctx, and begins no further transaction once stopped has ended.
func (p *Plan) writePending(ctx, stopped context.Context, progress func(float64)) error {
	if err := p.CatchUp(ctx); err != nil {
		return err
	}

	limit := kv.MaxTxnOps
	for next := 0; ; {
		for next < len(p.sorted) && !p.status(p.sorted[next]).pending() {
			next++
		}
		progress(float64(next) / float64(max(1, len(p.sorted))))
		if next == len(p.sorted) {
			return p.settle(ctx)
		} else if err := stopped.Err(); err != nil {
			return cmp.Or(p.settle(ctx), err)
		} else if err := p.retract(ctx); err != nil {
			return err
		}

		batch := p.nextBatch(p.sorted[next:], limit)
		// A put fails if its lease has ended, but not if the ID has been granted again since.
		err := p.checkLeases(ctx, batch,
			func(l *leaseState) bool { return !l.checked || l.proof != nil })
		if err != nil {
			return err
		}

		writes := p.writesFor(batch)
		if len(writes) == 0 {
			continue
		}

		switch err := p.commit(ctx, writes); {
		case err == nil:
			limit = min(limit+1+limit/8, kv.MaxTxnOps)
		case !errors.Is(err, errNoLease) && !errors.Is(err, errTooLarge) &&
			!errors.Is(err, ErrDenied):
			return err
		case len(writes) > 1: // the refusal does not name the key, so narrow it down
			limit = len(writes) / 2
		case errors.Is(err, errNoLease):
			p.leases[writes[0].pair.Lease].ended = true
		case errors.Is(err, ErrDenied):
			p.entries[string(writes[0].key)].outcome = Denied
		default:
			p.entries[string(writes[0].key)].outcome = TooLarge
		}
	}
}

// settle ends a run. A transaction with an unknown outcome may have taken effect late.
func (p *Plan) settle(ctx context.Context) error {
	if len(p.inDoubt) > 0 {
		if err := p.CatchUp(ctx); err != nil {
			return err
		}
	}
	return p.retract(ctx)
}

// nextBatch returns the first pending entries that fit into a transaction.
func (p *Plan) nextBatch(entries []*entry, limit int) (batch []*entry) {
	const maxLookahead = 16 * kv.MaxTxnOps // so that retries do not search a long list again
	size := 0
	for _, e := range entries[:min(len(entries), maxLookahead)] {
		if !p.status(e).pending() {
			continue
		}
		size += 2 * len(e.key)
		if e.old != nil {
			size += len(e.old.Value)
		}
		if len(batch) == limit || (len(batch) > 0 && size > maxBatchBytes) {
			break
		}
		batch = append(batch, e)
	}
	return batch
}

func (p *Plan) writesFor(batch []*entry) (writes []write) {
	for _, e := range batch {
		if p.status(e).pending() {
			writes = append(writes, write{e.key, e.mod, e.old})
		}
	}
	return writes
}

// commit tries a transaction once, and catches up with the history. If it returns nil, the entries
// show whether the transaction took effect, and the caller may send it again if not.
func (p *Plan) commit(ctx context.Context, writes []write) error {
	revision, err := p.cluster.commit(ctx, writes)
	if errors.Is(err, errUnknownOutcome) || errors.Is(err, context.Canceled) {
		p.inDoubt = append(p.inDoubt, writes)
	}
	if err != nil && !mayRetry(err) {
		return err
	}
	if revision != 0 {
		p.markWritten(writes, revision)
		err = p.followAcrossGaps(ctx, revision)
	} else {
		err = p.CatchUp(ctx)
	}
	if err != nil { // not wrapped, so that it cannot be taken for a refusal of the writes
		return fmt.Errorf("reading the history: %v", err)
	}
	return nil
}

func (p *Plan) markWritten(writes []write, revision int64) {
	p.own[revision] = revision
	for _, w := range writes {
		if e := p.entries[string(w.key)]; sameContent(w.pair, e.old) {
			e.outcome = Reverted
		}
	}
}

// recognize reports whether this run wrote a revision. It settles a transaction whose outcome was
// unknown if the revision has exactly its writes.
func (p *Plan) recognize(events []kv.Event) bool {
	revision := events[0].KV.Mod
	if p.own[revision] != 0 {
		return true
	}
	i := slices.IndexFunc(p.inDoubt, func(writes []write) bool {
		return p.conditionsHold(writes) &&
			slices.EqualFunc(writes, events, func(w write, e kv.Event) bool {
				return bytes.Equal(w.key, e.KV.Key) && sameContent(w.pair, pairAfter(e))
			})
	})
	if i >= 0 {
		p.markWritten(p.inDoubt[i], revision)
		p.inDoubt = slices.Delete(p.inDoubt, i, i+1)
	}
	return i >= 0
}

func (p *Plan) conditionsHold(writes []write) bool {
	return !slices.ContainsFunc(writes,
		func(w write) bool { return p.entries[string(w.key)].mod != w.ifMod })
}

// observeOwn applies a revision that this run wrote to the entries.
func (p *Plan) observeOwn(events []kv.Event) {
	revision := events[0].KV.Mod
	if p.streak == 0 {
		p.streak = revision
	}
	p.own[revision] = p.streak
	for _, event := range events {
		e := p.entries[string(event.KV.Key)]
		e.set(pairAfter(event))
		// The condition held despite a conflict, so the key was written and deleted again.
		if p.conflicts(e) && !event.Delete {
			e.outcome = WrittenSince
			p.raced = append(p.raced, write{key: e.key, ifMod: revision})
		}
	}
}

// retract deletes the keys that this run recreated just after another client had deleted them.
func (p *Plan) retract(ctx context.Context) error {
	for len(p.raced) > 0 {
		if next := p.raced[:1:1]; !p.conditionsHold(next) {
			p.raced = p.raced[1:] // it is deleted, or another client has written it once more
		} else if err := p.commit(ctx, next); err != nil {
			return err
		}
	}
	return nil
}

// Undo returns the revisions that undo this run if they are reverted under the same prefix. They
// include no write of another client to those keys.
func (p *Plan) Undo() Revisions {
	var spans []span
	for last, first := range p.own {
		spans = append(spans, span{first, last})
	}
	return union(spans)
}

// InDoubt reports whether a transaction with an unknown outcome has taken effect unseen, or could
// still do so.
func (p *Plan) InDoubt() bool { return slices.ContainsFunc(p.inDoubt, p.conditionsHold) }
