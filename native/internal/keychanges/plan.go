package keychanges

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/synodlab/synod/core/kv"
)

// Options describe a revert.
type Options struct {
	Prefix string
	// Mistake holds the revisions to undo. If it is empty, the mistake is at an unknown revision
	// after the backup, and no later than the compaction of the cluster's history.
	Mistake Revisions
	// Backup is used only if the cluster's history is not enough. It may be nil.
	Backup *kv.Store
	// BackupCluster is the ID of the backup's cluster, or 0 if that is unknown.
	BackupCluster uint64
	// TrustBackup accepts a backup whose cluster is unknown, or has another ID.
	TrustBackup bool
	// Overwrite includes the keys that were written between the mistake and the plan.
	Overwrite bool
	// IncludeUncertain includes the keys that would otherwise be Uncertain.
	IncludeUncertain bool
	// Times applies only to a Listing.
	Times Times
}

// A Status says what a revert does with a key.
type Status uint8

// The first three statuses are those of keys that still have to be written. The statuses from
// WrittenSince on are the reasons for skipping a key.
const (
	ToRecreate Status = iota
	ToChangeBack
	ToDelete
	Reverted  // this run has written the key
	Unchanged // the key is already as it was before the mistake, or as in an older backup
	WrittenSince
	Uncertain // the history that would show whether it is right to write the key is gone
	LeaseEnded
	LeaseUnproven // the lease's ID exists, but may have been granted again
	NoOldValue    // the key is newer than the backup
	Denied
	TooLarge
	statusCount
)

func (s Status) pending() bool { return s <= ToDelete }

// An entry is a key that the mistake wrote, or may have written.
type entry struct {
	key []byte
	old *kv.KeyValue // the pair before the mistake; nil if there was none
	// oldUntil is the last revision at which old's lease is known to have existed.
	oldUntil  int64
	mod       int64 // the revision of the current pair; 0 if there is none
	writtenAt int64 // the last revision outside the mistake that left something other than old
	isOld     bool  // the key is as it was before the mistake
	uncertain bool
	outcome   Status // final unless it is pending, as the zero value is
}

// set records the key's current pair, which is nil if there is none.
func (e *entry) set(pair *kv.KeyValue) {
	e.mod = 0
	e.isOld = sameContent(pair, e.old)
	if pair != nil {
		e.mod = pair.Mod
	}
}

// setLater is like set, for a write that is not part of the mistake. A write that brings back the
// old pair is no conflict, and this is how a plan recognizes the work of an earlier run.
func (e *entry) setLater(pair *kv.KeyValue, revision int64) {
	e.set(pair)
	if !e.isOld {
		e.writtenAt = revision
	}
}

func sameContent(a, b *kv.KeyValue) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Lease == b.Lease && bytes.Equal(a.Value, b.Value)
}

// pairAfter returns the pair that an event leaves, or nil.
func pairAfter(e kv.Event) *kv.KeyValue {
	if e.Delete {
		return nil
	}
	return e.KV
}

// A Plan holds the state of a revert.
type Plan struct {
	Options
	cluster Cluster
	watch   kv.Watch
	seen    int64 // the entries reflect the history up to this revision
	entries map[string]*entry
	sorted  []*entry
	leases  map[int64]*leaseState

	overwriteUntil int64 // writes up to this revision may be overwritten
	usedBackup     bool
	gap            span // the latest revisions that were compacted before the plan saw them

	// own maps each revision that this run wrote to an earlier or equal one, such that only this
	// run wrote under the prefix in between. streak is that value for the revision seen last, or 0.
	own     map[int64]int64
	streak  int64
	inDoubt [][]write // transactions whose outcome is unknown
	raced   []write   // deletions of keys that this run should not have recreated
}

// NewPlan finds out what the mistake did, and what has happened since. It writes nothing.
func NewPlan(ctx context.Context, c Cluster, o Options) (p *Plan, err error) {
	const attempts = 5
	for range attempts {
		p = &Plan{
			Options: o,
			cluster: c,
			watch:   watchOf(o.Prefix),
			entries: map[string]*entry{},
			leases:  map[int64]*leaseState{},
			own:     map[int64]int64{},
		}
		p.watch.PrevKV = true
		if err = p.build(ctx); !errors.Is(err, errReadCompacted) {
			break
		}
	}
	return p, err
}

func (p *Plan) build(ctx context.Context) error {
	now, err := currentRevision(ctx, p.cluster, p.watch)
	if err != nil {
		return err
	}
	mistake := p.Mistake.bounds()
	if mistake.last > now {
		return fmt.Errorf("revision %d does not exist: the cluster is at revision %d",
			mistake.last, now)
	}

	var compacted compactedError
	if len(p.Mistake) > 0 {
		p.seen = mistake.first - 1
		err = p.follow(ctx, mistake.last)
	}
	switch needsBackup := len(p.Mistake) == 0 || errors.As(err, &compacted); {
	case needsBackup && p.Backup == nil:
		return fmt.Errorf("%w, so the cluster no longer has the old values; name a backup with --backup",
			compacted)
	case needsBackup:
		err = p.startFromBackup(ctx, now)
	}

	if err == nil {
		err = p.CatchUp(ctx)
	}
	if err != nil {
		return err
	}

	if p.Overwrite {
		p.overwriteUntil = p.seen
	}
	p.sorted = slices.SortedFunc(maps.Values(p.entries),
		func(a, b *entry) int { return bytes.Compare(a.key, b.key) })
	return p.checkLeases(ctx, p.sorted, func(l *leaseState) bool { return !l.checked })
}

// startFromBackup reads the mistake, or the state before it, from the backup. It then continues
// with the cluster's history, at least until the end of the mistake.
func (p *Plan) startFromBackup(ctx context.Context, now int64) error {
	if err := p.checkBackup(ctx, p.cluster, now); err != nil {
		return err
	}

	p.usedBackup = true
	clear(p.entries)
	saved := p.Backup.Stats().Revision
	mistake := p.Mistake.bounds()
	if len(p.Mistake) == 0 {
		mistake = span{now + 1, now} // no history to read from the backup, and all from the cluster
	}
	if err := changesIn(p.Backup, p.watch, span{mistake.first, saved}, p.observe); err != nil {
		return fmt.Errorf("the backup does not have the old values either: %w; use an earlier one",
			err)
	}

	p.seen = saved
	var compacted compactedError
	switch err := p.follow(ctx, mistake.last); {
	case errors.As(err, &compacted) && p.seen > saved:
		return errReadCompacted // a gap can only be bridged from the backup's own revision
	case errors.As(err, &compacted):
		if err := p.bridge(ctx, int64(compacted), p.Backup); err != nil {
			return err
		}
	case err != nil:
		return err
	}

	if len(p.Mistake) == 0 && p.gap == (span{}) {
		return errors.New("no revision since the backup is unknown; leave out --revision to list the changes")
	}

	err := p.follow(ctx, mistake.last)
	if errors.As(err, &compacted) {
		return errReadCompacted
	}
	return err
}

// follow reads the cluster's history up to a revision.
func (p *Plan) follow(ctx context.Context, until int64) error {
	if until <= p.seen {
		return nil
	}
	err := p.cluster.changes(ctx, p.watch, span{p.seen + 1, until}, p.observe)
	if err == nil {
		p.seen = until
	}
	return err
}

// followAcrossGaps is like follow, but continues after a compaction. The plan must have seen the
// whole mistake.
func (p *Plan) followAcrossGaps(ctx context.Context, until int64) error {
	for {
		var compacted compactedError
		if err := p.follow(ctx, until); !errors.As(err, &compacted) {
			return err
		}
		err := p.bridge(ctx, int64(compacted), nil)
		if err != nil && !errors.Is(err, errReadCompacted) {
			return err
		}
	}
}

// CatchUp reads the history up to now. Call it regularly while the plan waits, so that a compaction
// does not remove history that the plan has yet to see.
func (p *Plan) CatchUp(ctx context.Context) error {
	now, err := currentRevision(ctx, p.cluster, p.watch)
	if err != nil {
		return err
	}
	return p.followAcrossGaps(ctx, now)
}

// observe applies the events of one revision to the entries.
func (p *Plan) observe(events []kv.Event) error {
	revision := events[0].KV.Mod
	mistaken := p.Mistake.has(revision)
	if mistaken && slices.ContainsFunc(events, lacksPrev) {
		return compactedError(revision)
	}

	p.seen = revision
	if p.recognize(events) {
		p.observeOwn(events)
		return nil
	}

	p.streak = 0
	for _, event := range events {
		switch e := p.entries[string(event.KV.Key)]; {
		case mistaken && e == nil:
			e = p.add(event.KV.Key, event.Prev, revision)
			e.set(pairAfter(event))
			// A part of the mistake that is in a gap may already have written the key.
			e.uncertain = p.Mistake.hasAny(p.gap.first, p.gap.last) &&
				(e.old == nil || e.old.Mod >= p.Mistake.bounds().first)
		case mistaken:
			e.set(pairAfter(event))
		case e != nil:
			e.setLater(pairAfter(event), revision)
		}
	}

	return nil
}

// lacksPrev reports whether an event replaced a pair that a compaction has removed.
func lacksPrev(e kv.Event) bool { return e.Prev == nil && (e.Delete || e.KV.Version > 1) }

func (p *Plan) add(key []byte, old *kv.KeyValue, oldUntil int64) *entry {
	e := &entry{key: key, old: old, oldUntil: oldUntil}
	p.entries[string(key)] = e
	return e
}

func (p *Plan) conflicts(e *entry) bool { return e.writtenAt > p.overwriteUntil }

func (p *Plan) status(e *entry) Status {
	if !e.outcome.pending() {
		return e.outcome
	}
	if obstacle := p.leaseObstacle(e); !e.isOld && !obstacle.pending() {
		return obstacle
	}
	switch {
	case p.conflicts(e):
		return WrittenSince
	case e.isOld:
		return Unchanged
	case e.uncertain && !p.IncludeUncertain:
		return Uncertain
	case e.old == nil:
		return ToDelete
	case e.mod == 0:
		return ToRecreate
	}
	return ToChangeBack
}

// Counts holds the number of keys with each status.
type Counts [statusCount]int

// Pending returns the number of keys that still have to be written.
func (c Counts) Pending() int { return c[ToRecreate] + c[ToChangeBack] + c[ToDelete] }

// Skipped returns the number of keys that cannot be reverted.
func (c Counts) Skipped() (n int) {
	for _, count := range c[WrittenSince:] {
		n += count
	}
	return n
}

// Counts counts the keys of the plan.
func (p *Plan) Counts() (c Counts) {
	for _, e := range p.sorted {
		c[p.status(e)]++
	}
	return c
}
