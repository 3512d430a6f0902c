package keychanges

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/synodlab/synod/core/kv"
)

// These errors refuse a backup. TrustBackup overrides only the second.
var (
	ErrForeignBackup   = errors.New("the backup is from another cluster, or from before this one was restored")
	ErrUntrustedBackup = errors.New("the backup is not known to be from this cluster")
)

// rangeIn reads a local store at its current revision. Store.Range would refuse a key that is
// longer than kv.MaxKeyBytes.
func rangeIn(s *kv.Store, q kv.Range) kv.Response {
	return s.Query(&kv.Request{
		Op:     kv.OpRange,
		Range:  q,
		Large:  true,
		Caller: kv.Caller{Trusted: true},
	})
}

// pairIn returns the pair that a store has for a key, or nil.
func pairIn(s *kv.Store, key []byte) *kv.KeyValue {
	if pairs := rangeIn(s, kv.Range{Key: key}).KVs; len(pairs) > 0 {
		return &pairs[0]
	}
	return nil
}

// changesIn is Cluster.changes for a local store.
func changesIn(store *kv.Store, w kv.Watch, s span, visit func([]kv.Event) error) error {
	for at := (kv.Position{Revision: s.first}); at.Revision <= s.last; {
		events, next, code := store.Watch(&w, at, 1<<20, nil)
		if code == kv.Compacted {
			return compactedError(store.Stats().CompactRevision)
		} else if code != kv.OK {
			return errors.New(code.String())
		}
		for len(events) > 0 && events[0].KV.Mod <= s.last {
			n := lengthOfRevision(events)
			if err := visit(events[:n]); err != nil {
				return err
			}
			events = events[n:]
		}
		at = next
	}
	return nil
}

// lengthOfRevision returns how many events belong to the revision of the first.
func lengthOfRevision(events []kv.Event) (n int) {
	for n < len(events) && events[n].KV.Mod == events[0].KV.Mod {
		n++
	}
	return n
}

// checkBackup returns an error unless the backup belongs to the cluster, whose revision is now.
// Equal data does not show that, because a script fills two clusters with the same revisions.
func (o *Options) checkBackup(ctx context.Context, c Cluster, now int64) error {
	switch err := compareBackup(ctx, c, watchOf(o.Prefix), o.Backup, now); {
	case err != nil || o.TrustBackup:
		return err
	case o.BackupCluster == 0:
		return fmt.Errorf("%w: only a file from `synod backup` names its cluster\n"+
			"if you are sure that it is from this one, add --trust-backup", ErrUntrustedBackup)
	case o.BackupCluster != c.id():
		return fmt.Errorf("%w: it is from cluster %016x, and this is cluster %016x\n"+
			"if this cluster was restored from that one, add --trust-backup", ErrUntrustedBackup,
			o.BackupCluster, c.id())
	}
	return nil
}

// compareBackup looks for a contradiction between a backup and the cluster: a pair that is older
// than the backup must be in the backup. A cluster that was rolled back keeps its ID.
func compareBackup(ctx context.Context, c Cluster, w kv.Watch, backup *kv.Store, now int64) error {
	saved := backup.Stats().Revision
	if saved > now {
		return fmt.Errorf("%w: it is at revision %d, and the cluster only at %d",
			ErrForeignBackup, saved, now)
	}

	var differs []byte
	var pairs int64
	compare := func(pair *kv.KeyValue) {
		pairs++
		if pair.Create > saved {
			return
		}
		b := pairIn(backup, pair.Key)
		unchanged := pair.Mod <= saved
		if b == nil || b.Create != pair.Create ||
			(unchanged && (b.Mod != pair.Mod || !bytes.Equal(b.Value, pair.Value))) {
			differs = pair.Key
		}
	}

	err := scan(ctx, c, w, saved, compare)
	count := rangeIn(backup, kv.Range{Key: w.Key, End: w.End, CountOnly: true}).Count
	if err == nil && pairs != count {
		return fmt.Errorf("%w: it has %d keys under the prefix, and the cluster had %d at the same revision",
			ErrForeignBackup, count, pairs)
	} else if errors.Is(err, errReadCompacted) {
		err = scan(ctx, c, w, 0, compare)
	}
	if err != nil {
		return err
	}

	// The mistake may have left nothing under the prefix, so look at other keys too. Two clusters
	// with a common past differ in the keys that were written last.
	all := watchOf("")
	sample, err := c.read(ctx, kv.Range{
		Key:    all.Key,
		End:    all.End,
		MaxMod: saved,
		Limit:  32,
		Target: kv.SortByMod,
		Order:  kv.SortDescend,
	})
	if err == nil {
		for i := range sample.KVs {
			compare(&sample.KVs[i])
		}
	} else if !errors.Is(err, ErrDenied) && !errors.Is(err, errTooLarge) {
		return err
	}

	if differs != nil {
		return fmt.Errorf("%w: they disagree about the key %q at revision %d",
			ErrForeignBackup, differs, saved)
	}
	return nil
}
