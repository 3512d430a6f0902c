package keychanges

import (
	"context"
	"errors"

	"github.com/synodlab/synod/core/kv"
)

// A gapKey is what can be known about a key at the end of a gap in the history.
type gapKey struct {
	key  []byte
	pair *kv.KeyValue // nil if the key is absent
	// revision is that of the last change. It is 0 if the key is absent, unless the key was deleted
	// at the very end of the gap.
	revision int64
}

// bridge advances the plan to the revision at which the history is compacted, by comparing states.
// backup is the state at p.seen. It may be nil if the plan has seen the whole mistake.
func (p *Plan) bridge(ctx context.Context, end int64, backup *kv.Store) error {
	deletedAtEnd := map[string]int64{}
	err := p.cluster.changes(ctx, p.watch, span{end, end}, func(events []kv.Event) error {
		for _, e := range events {
			// An unknown mistake may be this very revision, so its deletions count as in the gap.
			if e.Delete && (backup == nil || len(p.Mistake) > 0) {
				deletedAtEnd[string(e.KV.Key)] = end
			}
		}
		return nil
	})
	if errors.As(err, new(compactedError)) {
		return errReadCompacted
	} else if err != nil {
		return err
	}

	hidden := span{p.seen + 1, end - 1}
	visited := map[string]bool{}
	visit := func(k gapKey) {
		switch e := p.entries[string(k.key)]; {
		case visited[string(k.key)]:
		case e != nil:
			visited[string(k.key)] = true
			p.updateAcrossGap(e, k, hidden)
		case backup != nil:
			visited[string(k.key)] = true
			p.inferFromBackup(pairIn(backup, k.key), k, hidden)
		}
	}

	err = scan(ctx, p.cluster, p.watch, end,
		func(pair *kv.KeyValue) { visit(gapKey{pair.Key, pair, pair.Mod}) })
	if err != nil {
		return err
	}

	// Every key that has not been visited by now is absent.
	for key := range deletedAtEnd {
		visit(gapKey{key: []byte(key), revision: end})
	}
	for _, e := range p.entries {
		visit(gapKey{key: e.key})
	}
	if backup != nil {
		for _, pair := range rangeIn(backup, kv.Range{Key: p.watch.Key, End: p.watch.End}).KVs {
			visit(gapKey{key: pair.Key})
		}
	}

	p.seen = end
	p.streak = 0
	if hidden.first <= hidden.last {
		p.gap = hidden
	}
	return nil
}

// updateAcrossGap updates the entry of a key that the mistake wrote before the gap.
func (p *Plan) updateAcrossGap(e *entry, k gapKey, hidden span) {
	switch {
	case k.pair != nil && k.revision == e.mod:
	case k.revision == 0 && e.mod == 0: // it may have been written and deleted again
		e.uncertain = e.uncertain || hidden.first <= hidden.last
	case k.revision == 0 && p.Mistake.hasAny(hidden.first, hidden.last):
		e.set(nil)
		e.uncertain = true // either the mistake or another client deleted it
	case k.revision == 0:
		e.setLater(nil, hidden.last)
	case p.Mistake.has(k.revision):
		e.set(k.pair)
		e.uncertain = e.uncertain || !p.Mistake.hasAll(hidden.first, k.revision)
	default:
		e.setLater(k.pair, k.revision)
	}
}

// inferFromBackup adds an entry if the mistake may have written a key during the gap. saved is the
// key's pair in the backup, or nil.
func (p *Plan) inferFromBackup(saved *kv.KeyValue, k gapKey, hidden span) {
	first := p.Mistake.bounds().first
	until := hidden.last
	if k.revision != 0 {
		until = k.revision - 1
	}
	var created int64
	if k.pair != nil {
		created = k.pair.Create
	}
	writtenOnce := k.revision == hidden.first ||
		(saved != nil && created == saved.Create && k.pair.Version == saved.Version+1)
	mayBeHit := !writtenOnce && p.Mistake.hasAny(hidden.first, until)
	if len(p.Mistake) == 0 { // any write since the backup may have been the mistake
		mayBeHit = k.revision == 0 || k.revision >= hidden.first
	}
	hitLast := p.Mistake.has(k.revision)
	hitAtCreation := p.Mistake.has(created)
	if !hitLast && !hitAtCreation && (saved == nil || !mayBeHit) {
		return
	}

	e := p.add(k.key, saved, hidden.first-1)
	stale := false // saved may have been replaced before the mistake
	switch {
	case hitAtCreation && created == first:
		e.old = nil // whatever the backup holds was deleted before the mistake
	case saved == nil && !hitAtCreation:
		e.outcome = NoOldValue
	default:
		stale = !hitLast || (!writtenOnce && first > hidden.first)
	}
	if !hitLast {
		// The mistake may never have written this key. If it is absent, another client may have
		// deleted it on purpose, before or after the mistake.
		e.uncertain = !hitAtCreation || stale
		e.set(nil)
		if k.revision != 0 {
			e.setLater(k.pair, k.revision)
		}
		return
	}
	e.set(k.pair)
	othersMayHaveWritten := !writtenOnce && !p.Mistake.hasAll(max(first, hidden.first), k.revision)
	existedBefore := k.revision == first || (k.pair != nil && created < first)
	e.uncertain = othersMayHaveWritten || (stale && e.old != nil && !existedBefore)
}
