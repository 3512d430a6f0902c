package snapfile

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/bolt"
)

func apply(t testing.TB, s *kv.Store, r kv.Request) {
	var out kv.Response
	require.NoError(t, kv.DecodeResponse(s.Apply(kv.AppendRequest(nil, &r), nil), &out))
	require.Equal(t, kv.OK, out.Code)
}

func put(key, value string, lease int64) kv.Request {
	return kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte(key), Value: []byte(value),
		Lease: lease}}
}

// populatedStore returns a store with every kind of data that a file can hold.
func populatedStore(t testing.TB) *kv.Store {
	s := kv.New(kv.Limits{})
	for _, id := range []int64{300, -5, 7} {
		apply(t, s, kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{ID: id, TTL: 60 + id%7}})
	}
	for i := range 2_000 {
		apply(t, s, put(fmt.Sprint("key ", i%700), strings.Repeat("v", i%50), 7*int64(i%2)))
	}
	apply(t, s, kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: []byte("key 1"),
		End: []byte("key 2")}})
	apply(t, s, kv.Request{Op: kv.OpCompact, Revision: 1_500})
	apply(t, s, put("last", strings.Repeat("long", 5_000), 300))
	return s
}

func encodeStore(t testing.TB, s *kv.Store) []byte {
	f, err := New(s)
	require.NoError(t, err)
	var b bytes.Buffer
	n, err := f.WriteTo(&b)
	require.NoError(t, err)
	require.EqualValues(t, f.Bytes(), n)
	require.EqualValues(t, b.Len(), n)
	return b.Bytes()
}

func read(b []byte, o Options) (*kv.Store, *Contents, error) {
	return Read(bytes.NewReader(b), int64(len(b)), o, kv.NewBuilder(kv.Limits{}))
}

// readAllAt returns the encoded response to a read of all pairs at a revision.
func readAllAt(s *kv.Store, revision int64) []byte {
	r := kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte{0}, End: []byte{0},
		Revision: revision}}
	return s.Read(kv.AppendRequest(nil, &r), nil)
}

func TestStoreRoundTripsThroughASnapshotFile(t *testing.T) {
	s := populatedStore(t)
	file := encodeStore(t, s)
	again, held, err := read(file, Options{})
	require.NoError(t, err)
	require.Equal(t, file, encodeStore(t, again))
	require.Equal(t, s.Stats().Revision, again.Stats().Revision)
	require.Equal(t, s.Stats().CompactRevision, again.Stats().CompactRevision)
	for _, revision := range []int64{1_500, 1_700, 2_002, 2_003} {
		require.Equal(t, readAllAt(s, revision), readAllAt(again, revision))
	}
	for l := range s.LeasesRenewedAfter(0) {
		restored, found := again.Lease(l.ID)
		require.True(t, found)
		require.Equal(t, l.TTL, restored.TTL)
	}
	require.Equal(t, Version, held.Version)
	require.Empty(t, held.LeftOut)

	empty, _, err := read(encodeStore(t, kv.New(kv.Limits{})), Options{})
	require.NoError(t, err)
	require.Equal(t, kv.New(kv.Limits{}).Stats(), empty.Stats())
}

// TestSnapshotsSavedByEtcdAreReadable reads files saved from real etcd servers, all after the same
// commands: puts, deletions, a transaction, a lease, a compaction at revision 6, a role and a user.
func TestSnapshotsSavedByEtcdAreReadable(t *testing.T) {
	files, err := filepath.Glob("testdata/etcd-*.db.gz")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, name := range files {
		file := unzipped(t, name)
		s, held, err := read(file, Options{})
		require.NoError(t, err, name)
		require.EqualValues(t, 12, held.Store.Revision)
		require.EqualValues(t, 6, held.Store.CompactRevision)
		require.Empty(t, held.LeftOut)
		require.Len(t, s.Auth().Accounts().Users, 1)
		require.Len(t, s.Auth().Accounts().Roles, 1)
		var lease kv.Lease
		for lease = range s.LeasesRenewedAfter(0) {
			require.EqualValues(t, 600, lease.TTL)
		}
		pair := func(key, value string, create, mod, version int64) kv.KeyValue {
			return kv.KeyValue{Key: []byte(key), Value: []byte(value), Create: create, Mod: mod,
				Version: version}
		}
		leased := pair("leased", "x", 8, 8, 1)
		leased.Lease = lease.ID
		c, d := pair("c", "1", 6, 6, 1), pair("d", "1", 6, 6, 1)
		for revision, want := range map[int64][]kv.KeyValue{
			6:  {c, d},
			7:  {pair("a", "3", 7, 7, 1), c, d},
			9:  {pair("a", "3", 7, 7, 1), c, d, pair("e", "1", 9, 9, 1), leased},
			10: {pair("a", "3", 7, 7, 1), c, d, leased},
			12: {pair("a", "4", 7, 11, 2), c, d, leased,
				pair("long", strings.Repeat("y", 5_000), 12, 12, 1)},
		} {
			var out kv.Response
			require.NoError(t, kv.DecodeResponse(readAllAt(s, revision), &out))
			require.Equal(t, want, out.KVs, "%s at %d", name, revision)
		}
		// The database file of a stopped etcd has no trailing checksum.
		database := file[:len(file)-sha256.Size]
		_, _, err = read(database, Options{})
		require.ErrorIs(t, err, ErrNoSum)
		copied, _, err := read(database, Options{SkipHashCheck: true})
		require.NoError(t, err)
		require.Equal(t, s.Hash(), copied.Hash())
	}
}

func unzipped(t testing.TB, name string) []byte {
	f, err := os.Open(name)
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	b, err := io.ReadAll(z)
	require.NoError(t, err)
	return b
}

func TestRevisionCanBeBumpedAndMarkedCompacted(t *testing.T) {
	s := populatedStore(t)
	revision := s.Stats().Revision
	raised, _, err := read(encodeStore(t, s), Options{BumpRevision: 1_000_000, MarkCompacted: true})
	require.NoError(t, err)
	stats := raised.Stats()
	require.Equal(t, revision+1_000_000, stats.Revision)
	require.Equal(t, stats.Revision, stats.CompactRevision)
	require.Equal(t, stats.Keys, stats.Versions, "of the history only the pairs are left")
	_, _, code := raised.Watch(&kv.Watch{Key: []byte("a")}, kv.Position{Revision: revision}, 1, nil)
	require.Equal(t, kv.Compacted, code)
	// The bumped revision must survive saving and reading the store again.
	again, _, err := read(encodeStore(t, raised), Options{})
	require.NoError(t, err)
	require.Equal(t, stats, again.Stats())
}

func TestInvalidSnapshotFileIsRefused(t *testing.T) {
	intact := encodeStore(t, populatedStore(t))
	sealed := func(buckets ...bolt.Bucket) []byte {
		f, err := bolt.NewFile(buckets)
		require.NoError(t, err)
		var b bytes.Buffer
		_, err = f.WriteTo(&b)
		require.NoError(t, err)
		sum := sha256.Sum256(b.Bytes())
		return append(b.Bytes(), sum[:]...)
	}
	with := func(name string, key, value []byte) bolt.Bucket {
		return bolt.Bucket{Name: name, Pairs: func(put func(key, value []byte) error) error {
			return put(key, value)
		}}
	}
	place := appendRevisionKey(nil, kv.Position{Revision: 5}, false)
	last := appendRevisionKey(nil, kv.Position{Revision: math.MaxInt64}, false)
	damaged := bytes.Clone(intact)
	damaged[len(damaged)/2]++
	keys, compact := with(keyBucket, place, nil), []byte(finishedCompactRevKey)
	for want, file := range map[string][]byte{
		ErrWrongSum.Error():           damaged,
		ErrNoSum.Error():              intact[:len(intact)/2/512*512],
		"does not end with a SHA-256": nil,
		bolt.ErrNotBolt.Error():       make([]byte, 512+32),
		ErrNotEtcd.Error():            sealed(with("other", place, place)),
		errInvalidRevisionKey.Error(): sealed(with(keyBucket, []byte("x"), nil)),
		"invalid revision":            sealed(with(keyBucket, last, nil)),
		"CompactRev: the file is dam": sealed(keys, with(metaBucket, compact, last)),
		"revision 5":                  sealed(with(keyBucket, place, []byte("\xff"))),
		"finishedCompactRev":          sealed(keys, with(metaBucket, compact, nil)),
		"a lease":                     sealed(keys, with(leaseBucket, place, []byte("\xff"))),
		"lease 0":                     sealed(keys, with(leaseBucket, place, nil)),
	} {
		o := Options{SkipHashCheck: want == bolt.ErrNotBolt.Error()}
		_, _, err := read(file, o)
		require.ErrorContains(t, err, want)
	}
}

// FuzzRead reads arbitrary databases. Read must terminate, and any store that it returns must be
// valid.
func FuzzRead(f *testing.F) {
	f.Add(encodeStore(f, kv.New(kv.Limits{})))
	f.Add(unzipped(f, "testdata/etcd-3.6.db.gz"))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, _, err := read(b, Options{SkipHashCheck: true})
		if err != nil {
			return
		}
		loader := kv.NewLoader()
		_, err = loader.Write(s.AppendState(nil))
		require.NoError(t, err)
		restored, err := loader.Store()
		require.NoError(t, err)
		require.Equal(t, s.Hash(), restored.Hash())
		again, _, err := read(encodeStore(t, s), Options{})
		require.NoError(t, err)
		require.Equal(t, encodeStore(t, s), encodeStore(t, again))
	})
}
