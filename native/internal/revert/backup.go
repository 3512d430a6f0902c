package revert

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/snapfile"
)

// ErrForeignBackup means that a backup contradicts the cluster's data.
var ErrForeignBackup = errors.New("the backup is from another cluster, or from before this one " +
	"was restored")

// ReadBackup loads a snapshot file, which may be gzipped. It reports its progress, from 0 to 1.
func ReadBackup(name string, progress func(float64)) (*kv.Store, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(err, errors.New("not a regular file"))
	}
	size := info.Size()
	if packed, err := gzip.NewReader(file); err == nil {
		// A database needs random access.
		if file, err = os.CreateTemp("", "synod-revert-"); err != nil {
			return nil, err
		}
		_ = os.Remove(file.Name()) // if the system allows it, even a crash leaves nothing behind
		defer func() { _, _ = file.Close(), os.Remove(file.Name()) }()
		if size, err = io.Copy(file, packed); err != nil {
			return nil, fmt.Errorf("it cannot be unpacked: %w", err)
		}
	}
	s, _, err := snapfile.Read(file, size, snapfile.Options{Progress: progress}, node.NewBuilder())
	return s, err
}

// pairIn returns the pair that a store has for a key, or nil.
func pairIn(s *kv.Store, key []byte) (pair *kv.KeyValue) {
	s.Range(&kv.Range{Key: key}, func(p *kv.KeyValue) { pair = new(*p) })
	return pair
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

// checkBackup compares a backup with the cluster, because the file does not name its cluster. A
// pair that is older than the backup must be in the backup. The backup is confirmed if there is
// such a pair, and no contradiction. now is the cluster's revision.
func checkBackup(ctx context.Context, c Cluster, w kv.Watch, backup *kv.Store,
	now int64) (confirmed bool, err error) {
	saved := backup.Stats().Revision
	if saved > now {
		return false, fmt.Errorf("%w: it is at revision %d, and the cluster only at %d",
			ErrForeignBackup, saved, now)
	}
	var differs []byte
	var pairs int64
	compare := func(pair *kv.KeyValue) {
		if pairs++; pair.Create > saved {
			return
		}
		b, unchanged := pairIn(backup, pair.Key), pair.Mod <= saved
		if b == nil || b.Create != pair.Create ||
			unchanged && (b.Mod != pair.Mod || !bytes.Equal(b.Value, pair.Value)) {
			differs = pair.Key
		}
		confirmed = confirmed || unchanged
	}
	err = scan(ctx, c, w, saved, compare)
	count := backup.Range(&kv.Range{Key: w.Key, End: w.End, CountOnly: true}, nil).Count
	if err == nil && pairs != count {
		return false, fmt.Errorf("%w: it has %d keys under the prefix, and the cluster had %d at "+
			"the same revision", ErrForeignBackup, count, pairs)
	} else if errors.Is(err, errReadCompacted) {
		err = scan(ctx, c, w, 0, compare)
	}
	if err != nil {
		return false, err
	}
	// The mistake may have left nothing under the prefix, so look at other keys too. Two clusters
	// with a common past differ in the keys that were written last.
	all := watchOf("")
	sample, err := c.read(ctx, kv.Range{Key: all.Key, End: all.End, MaxMod: saved, Limit: 32,
		Target: kv.SortByMod, Order: kv.SortDescend})
	if err == nil {
		for i := range sample.KVs {
			compare(&sample.KVs[i])
		}
	} else if !errors.Is(err, errDenied) && !errors.Is(err, errTooLarge) {
		return false, err
	}
	if differs != nil {
		return false, fmt.Errorf("%w: they disagree about the key %q at revision %d",
			ErrForeignBackup, differs, saved)
	}
	return confirmed, nil
}
