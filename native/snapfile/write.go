package snapfile

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/bolt"
	"github.com/synodlab/synod/native/internal/pbwire"
)

// A File is a store's snapshot file, laid out and ready to be written.
type File struct{ db *bolt.File }

// New lays out the snapshot file for a store. The store must not be modified until WriteTo has
// returned, so pass a copy, which is cheap to make. Stores with the same revision, compaction,
// leases and users produce identical files.
func New(s *kv.Store) (*File, error) {
	c := storeBuckets{history: s.History(), compactRevision: s.Stats().CompactRevision}
	for l := range s.LeasesRenewedAfter(0) {
		c.leases = append(c.leases, l)
	}
	slices.SortFunc(c.leases, func(a, b kv.Lease) int {
		return cmp.Compare(uint64(a.ID), uint64(b.ID))
	})
	a := authBuckets(s.Auth().Accounts())
	none := func(func(key, value []byte) error) error { return nil }
	db, err := bolt.NewFile([]bolt.Bucket{
		{Name: alarmBucket, Pairs: none},
		{Name: authBucket, Pairs: a.putSettings},
		{Name: rolesBucket, Pairs: a.putRoles},
		{Name: usersBucket, Pairs: a.putUsers},
		{Name: clusterBucket, Pairs: none},
		{Name: keyBucket, Pairs: c.putKeyVersions},
		{Name: leaseBucket, Pairs: c.putLeases},
		{Name: membersBucket, Pairs: none},
		{Name: removedMembersBucket, Pairs: none},
		{Name: metaBucket, Pairs: c.putMeta},
	})
	return &File{db}, err
}

// Bytes returns the size of the file, including its checksum.
func (f *File) Bytes() int64 { return f.db.Bytes() + sha256.Size }

// WriteTo writes the file to w. It holds only a few pages in memory, and needs no temporary file.
func (f *File) WriteTo(w io.Writer) (int64, error) {
	sum := sha256.New()
	n, err := f.db.WriteTo(io.MultiWriter(w, sum))
	if err != nil {
		return n, err
	}
	more, err := w.Write(sum.Sum(nil))
	return n + int64(more), err
}

// storeBuckets holds the data for the key, lease and meta buckets.
type storeBuckets struct {
	history         func(func(kv.Position, kv.Event) bool)
	leases          []kv.Lease
	compactRevision int64
}

func (b *storeBuckets) putKeyVersions(put func(key, value []byte) error) (err error) {
	var place, value []byte
	var pair mvccpb.KeyValue // it is on the heap, so all versions share it
	for at, e := range b.history {
		pair = mvccpb.KeyValue{Key: e.KV.Key}
		if !e.Delete {
			pair = mvccpb.KeyValue{
				Key:            e.KV.Key,
				Value:          e.KV.Value,
				Lease:          e.KV.Lease,
				CreateRevision: e.KV.Create,
				ModRevision:    e.KV.Mod,
				Version:        e.KV.Version,
			}
		}
		size := pbwire.Size(&pair)
		value = slices.Grow(value[:0], size)[:size]
		if _, err = pbwire.MarshalExact(&pair, value); err != nil {
			return err
		}
		place = appendRevisionKey(place[:0], at, e.Delete)
		if err = put(place, value); err != nil {
			return err
		}
	}
	return nil
}

func (b *storeBuckets) putLeases(put func(key, value []byte) error) error {
	for i := range b.leases {
		l := &b.leases[i]
		id := binary.BigEndian.AppendUint64(nil, uint64(l.ID))
		if err := put(id, appendLease(nil, l)); err != nil {
			return err
		}
	}
	return nil
}

func (b *storeBuckets) putMeta(put func(key, value []byte) error) error {
	if b.compactRevision >= 0 {
		rev := appendRevisionKey(nil, kv.Position{Revision: b.compactRevision}, false)
		for _, key := range [...]string{finishedCompactRevKey, scheduledCompactRevKey} {
			if err := put([]byte(key), rev); err != nil {
				return err
			}
		}
	}
	return put([]byte(storageVersionKey), []byte(Version))
}
