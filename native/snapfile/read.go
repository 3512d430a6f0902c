package snapfile

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/bolt"
	"github.com/synodlab/synod/native/internal/pbwire"
)

// Options control how Read reads a file. The zero value restores the data as it was saved.
type Options struct {
	// SkipHashCheck accepts a file whose trailing SHA-256 is wrong or missing, such as the database
	// file of a stopped etcd.
	SkipHashCheck bool
	// BumpRevision is added to the store's revision. You need neither it nor MarkCompacted with
	// node.Restore, which raises the revision above all that clients have seen.
	BumpRevision int64
	// MarkCompacted compacts the history at the resulting revision, which forces all earlier
	// watches to start over.
	MarkCompacted bool
	// SkipKeys decodes every version of every key, but leaves them out of the store. It verifies a
	// file of any size with little memory.
	SkipKeys bool
	// Progress, if not nil, is called periodically with the completed fraction, from 0 to 1.
	Progress func(share float64)
}

// Contents summarizes a snapshot file for display.
type Contents struct {
	Version  string // the etcd storage version; "" before 3.6
	Versions int64  // number of stored versions of all keys, including deletions
	Store    kv.Stats
	// LargestPair is the size of the largest key with its value, and MostPuts is the largest number
	// of puts in one revision. They show which request limits the new cluster needs, because
	// clients will probably send such requests again.
	LargestPair, MostPuts int
	LeftOut               []string // one sentence for each kind of data that was not imported
}

// Read returns these errors for a file that is not a valid snapshot.
var (
	ErrNoSum    = errors.New("the file does not end with a SHA-256 checksum: it is truncated, or is not a backup")
	ErrWrongSum = errors.New("the SHA-256 checksum does not match: the file is damaged")
	ErrNotEtcd  = errors.New("the file is a bbolt database, but does not come from etcd")
)

// Read loads a snapshot file into a builder, and returns the resulting store. It needs little more
// memory than the store itself, and terminates on any input.
func Read(r io.ReaderAt, size int64, o Options, b *kv.Builder) (*kv.Store, *Contents, error) {
	// A database consists of whole pages. As in etcd, 32 extra bytes at the end are taken to be the
	// checksum.
	const sector = 512
	summed := size%sector == sha256.Size
	if summed {
		size -= sha256.Size
	}
	if !summed && !o.SkipHashCheck {
		return nil, nil, ErrNoSum
	}

	c := &progressReader{source: r, totalBytes: size, onProgress: o.Progress}
	if !o.SkipHashCheck {
		c.totalBytes *= 2
		if err := verifyChecksum(c, size); err != nil {
			return nil, nil, err
		}
	}

	db, err := bolt.Open(c, size)
	if err != nil {
		return nil, nil, err
	}

	l := &storeLoader{db: db, builder: b, summary: new(Contents), skipKeys: o.SkipKeys}
	s, err := l.load(&o)
	return s, l.summary, err
}

func verifyChecksum(r io.ReaderAt, size int64) error {
	sum := sha256.New()
	want := make([]byte, sha256.Size)
	if _, err := io.CopyBuffer(struct{ io.Writer }{sum}, io.NewSectionReader(r, 0, size),
		make([]byte, 1<<20)); err != nil {
		return err
	}
	if _, err := r.ReadAt(want, size); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if !bytes.Equal(want, sum.Sum(nil)) {
		return ErrWrongSum
	}
	return nil
}

// progressReader is an io.ReaderAt that reports progress as it reads.
type progressReader struct {
	source                io.ReaderAt
	bytesRead, totalBytes int64
	onProgress            func(float64)
}

func (r *progressReader) ReadAt(b []byte, at int64) (int, error) {
	n, err := r.source.ReadAt(b, at)
	const step = 4 << 20
	before := r.bytesRead
	r.bytesRead += int64(n)
	if r.onProgress != nil && before/step != r.bytesRead/step {
		r.onProgress(min(1, float64(r.bytesRead)/float64(r.totalBytes)))
	}
	return n, err
}

// storeLoader loads a bbolt database into a store.
type storeLoader struct {
	db             *bolt.DB
	builder        *kv.Builder
	summary        *Contents
	skipKeys       bool
	lastRevision   int64 // the latest revision read from the file
	putsInRevision int   // number of puts in that revision
}

func (l *storeLoader) load(o *Options) (*kv.Store, error) {
	if is, err := l.db.Has(keyBucket); err != nil || !is {
		return nil, errors.Join(err, ErrNotEtcd)
	}

	// Load the compaction revision first, so that compacted versions are never stored. Load leases
	// before keys, because keys refer to them.
	for _, b := range [...]struct {
		name  string
		visit func(key, value []byte) error
	}{{metaBucket, l.loadMeta}, {leaseBucket, l.loadLease}, {keyBucket, l.loadKeyVersion}} {
		if err := l.db.Pairs(b.name, b.visit); err != nil {
			return nil, err
		}
	}

	revision := max(l.lastRevision, l.builder.Revision()) + o.BumpRevision
	if o.MarkCompacted {
		l.builder.Compact(revision)
	}
	if err := l.loadAccounts(); err != nil {
		return nil, err
	}

	s, unleased := l.builder.Store(revision)
	l.summary.Store = s.Stats()
	if unleased > 0 {
		l.reportDataNotImported(
			"%d pairs referred to an expired lease, and are kept without a lease", unleased)
	}
	return s, nil
}

func (l *storeLoader) reportDataNotImported(format string, args ...any) {
	l.summary.LeftOut = append(l.summary.LeftOut, fmt.Sprintf(format, args...))
}

func (l *storeLoader) loadMeta(key, value []byte) error {
	switch string(key) {
	case storageVersionKey:
		l.summary.Version = string(value)
	case finishedCompactRevKey, scheduledCompactRevKey:
		// A scheduled compaction already applies to readers, even if etcd had not finished it.
		at, _, err := parseRevisionKey(value)
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		l.builder.Compact(at.Revision)
	}
	return nil
}

func (l *storeLoader) loadLease(_, value []byte) error {
	lease, err := parseLease(value)
	if err != nil {
		return fmt.Errorf("a lease: %w", err)
	}
	if code := l.builder.Lease(lease); code != kv.OK {
		return fmt.Errorf("lease %x: %v", uint64(lease.ID), code)
	}
	return nil
}

func (l *storeLoader) loadKeyVersion(place, value []byte) error {
	at, deleted, err := parseRevisionKey(place)
	if err != nil {
		return err
	}
	var pair mvccpb.KeyValue
	if err := pbwire.Unmarshal(&pair, value); err != nil {
		return fmt.Errorf("revision %d: %w", at.Revision, err)
	}

	if at.Revision != l.lastRevision {
		l.lastRevision = at.Revision
		l.putsInRevision = 0
	}
	if c := l.summary; !deleted {
		l.putsInRevision++
		c.MostPuts = max(c.MostPuts, l.putsInRevision)
		c.LargestPair = max(c.LargestPair, len(pair.Key)+len(pair.Value))
	}
	l.summary.Versions++

	// When etcdutl raises the revision during a restore, it stores a pair without a key.
	if len(pair.Key) == 0 || l.skipKeys {
		return nil
	}

	code := l.builder.Change(at, kv.Event{
		Delete: deleted,
		KV: &kv.KeyValue{
			Key:     pair.Key,
			Value:   pair.Value,
			Create:  pair.CreateRevision,
			Mod:     pair.ModRevision,
			Version: pair.Version,
			Lease:   pair.Lease,
		},
	})
	switch code {
	case kv.OK:
		return nil
	case kv.TooLarge:
		return fmt.Errorf(
			"revision %d: a key of %d bytes with a value of %d bytes is too large; delete it and compact before saving the snapshot",
			at.Revision, len(pair.Key), len(pair.Value))
	}
	return fmt.Errorf("revision %d: %v", at.Revision, code)
}
