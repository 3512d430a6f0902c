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
)

// Options say how a file is read; the zero value is as it was saved.
type Options struct {
	// SkipHashCheck reads a file that has no SHA-256 behind it, as the database of a stopped etcd,
	// or one whose sum is wrong.
	SkipHashCheck bool
	// BumpRevision is added to the revision, so that it does not fall behind what clients saw after
	// the snapshot was saved.
	BumpRevision int64
	// MarkCompacted compacts the history at the revision that results: every watch of before begins
	// anew.
	MarkCompacted bool
	// Progress is told now and then how much is done, of 1; nil is not.
	Progress func(share float64)
}

// Contents is what a file held, for people.
type Contents struct {
	Version  string // of etcd, since 3.6; else ""
	Versions int64  // of all keys, deletions included
	Store    kv.Stats
	// LargestPair is the size of the largest key with its value, and MostPuts the largest number of
	// puts in one revision. Clients will probably send such requests again.
	LargestPair, MostPuts int
	LeftOut               []string // what cannot be taken over, a sentence each
}

// The errors of Read that say what a file is not.
var (
	ErrNoSum = errors.New("there is no SHA-256 behind the database: the file is cut short, or no " +
		"snapshot that etcdctl saved")
	ErrWrongSum = errors.New("its SHA-256 does not fit it: the file is damaged")
	ErrNotEtcd  = errors.New("it is a database of bbolt, but not one of etcd")
)

// Read reads a snapshot file into a builder, and returns the store. It takes the memory of that
// store and little more. Whatever the bytes are, it ends.
func Read(r io.ReaderAt, size int64, o Options, b *kv.Builder) (*kv.Store, *Contents, error) {
	// A database consists of whole pages, so what is behind the last one is the sum, as in etcd.
	const sector = 512
	summed := size%sector == sha256.Size
	if summed {
		size -= sha256.Size
	}
	if !summed && !o.SkipHashCheck {
		return nil, nil, ErrNoSum
	}
	c := &counting{r: r, total: size, report: o.Progress}
	if !o.SkipHashCheck {
		c.total *= 2
		if err := checkSum(c, size); err != nil {
			return nil, nil, err
		}
	}
	db, err := bolt.Open(c, size)
	if err != nil {
		return nil, nil, err
	}
	l := &loader{db: db, b: b, contents: new(Contents)}
	s, err := l.load(&o)
	return s, l.contents, err
}

func checkSum(r io.ReaderAt, size int64) error {
	sum, want := sha256.New(), make([]byte, sha256.Size)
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

// counting tells how much was read.
type counting struct {
	r           io.ReaderAt
	done, total int64
	report      func(float64)
}

func (c *counting) ReadAt(b []byte, at int64) (int, error) {
	n, err := c.r.ReadAt(b, at)
	const step = 4 << 20
	before := c.done
	if c.done += int64(n); c.report != nil && before/step != c.done/step {
		c.report(min(1, float64(c.done)/float64(c.total)))
	}
	return n, err
}

// loader moves a database into a store.
type loader struct {
	db       *bolt.DB
	b        *kv.Builder
	contents *Contents
	last     int64 // revision in the file
	puts     int   // in that revision
}

func (l *loader) load(o *Options) (*kv.Store, error) {
	if is, err := l.db.Has(keyBucket); err != nil || !is {
		return nil, errors.Join(err, ErrNotEtcd)
	}
	// In this order: what is compacted is not even kept, and a pair needs its lease.
	for _, b := range [...]struct {
		name  string
		visit func(key, value []byte) error
	}{{metaBucket, l.meta}, {leaseBucket, l.lease}, {keyBucket, l.version}} {
		if err := l.db.Pairs(b.name, b.visit); err != nil {
			return nil, err
		}
	}
	revision := max(l.last, l.b.Revision()) + o.BumpRevision
	if o.MarkCompacted {
		l.b.Compact(revision)
	}
	if err := l.accounts(); err != nil {
		return nil, err
	}
	s, unleased := l.b.Store(revision)
	l.contents.Store = s.Stats()
	if unleased > 0 {
		l.leaveOut("%d pairs named a lease that had ended: they stay, without one", unleased)
	}
	return s, nil
}

func (l *loader) leaveOut(format string, args ...any) {
	l.contents.LeftOut = append(l.contents.LeftOut, fmt.Sprintf(format, args...))
}

func (l *loader) meta(key, value []byte) error {
	switch string(key) {
	case storageVersion:
		l.contents.Version = string(value)
	case finishedCompact, scheduledCompact:
		// One that was scheduled holds for readers, however far etcd came with it.
		at, _, err := parsePlace(value)
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		l.b.Compact(at.Revision)
	}
	return nil
}

func (l *loader) lease(_, value []byte) error {
	lease, err := parseLease(value)
	if err != nil {
		return fmt.Errorf("a lease: %w", err)
	}
	if code := l.b.Lease(lease); code != kv.OK {
		return fmt.Errorf("lease %x: %v", uint64(lease.ID), code)
	}
	return nil
}

func (l *loader) version(place, value []byte) error {
	at, deleted, err := parsePlace(place)
	if err != nil {
		return err
	}
	var pair mvccpb.KeyValue
	if err := pair.Unmarshal(value); err != nil {
		return fmt.Errorf("revision %d: %w", at.Revision, err)
	}
	if at.Revision != l.last {
		l.last, l.puts = at.Revision, 0
	}
	if c := l.contents; !deleted {
		l.puts++
		c.MostPuts = max(c.MostPuts, l.puts)
		c.LargestPair = max(c.LargestPair, len(pair.Key)+len(pair.Value))
	}
	l.contents.Versions++
	// A file restored with a higher revision has a pair without a key there.
	if len(pair.Key) == 0 {
		return nil
	}
	code := l.b.Change(at, kv.Event{Delete: deleted, KV: &kv.KeyValue{
		Key: pair.Key, Value: pair.Value, Create: pair.CreateRevision, Mod: pair.ModRevision,
		Version: pair.Version, Lease: pair.Lease,
	}})
	switch code {
	case kv.OK:
		return nil
	case kv.TooLarge:
		return fmt.Errorf("revision %d: a key of %d bytes with a value of %d: that is "+
			"too large; delete it and compact before the snapshot is saved", at.Revision,
			len(pair.Key), len(pair.Value))
	}
	return fmt.Errorf("revision %d: %v", at.Revision, code)
}
