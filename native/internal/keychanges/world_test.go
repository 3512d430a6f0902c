package keychanges

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
)

// An actor is the author of a revision.
type actor int

const (
	byClient actor = iota
	byMistake
	byRevert
)

// A version is one write of a key, as the model remembers it.
type version struct {
	revision int64
	by       actor
	pair     *kv.KeyValue // nil for a deletion
	grant    int          // which grant of the pair's lease ID it was attached to
}

// world is a Cluster on a real store, with other clients and faults. It also keeps the whole truth,
// which no compaction removes.
type world struct {
	*rand.Rand
	store    *kv.Store
	versions map[string][]version
	grants   map[int64]int // how often each lease ID has been granted
	leases   []int64
	log      []string

	busy, faulty, compacting bool // what may happen during each call
	maxOps                   int
	quota                    int64
	forbidden                string    // a key that the user may not write
	delayed                  [][]write // transactions with an unknown outcome that are on their way
	commits                  int
}

const testPrefix, testCluster = "/a/", 1

var testKeys = []string{"/a", "/a/", "/a/1", "/a/2", "/a/3", "/a/4\x1b[2J", "/a/\xff\xff", "/a0"}

func newWorld(seed uint64) *world {
	return &world{Rand: rand.New(rand.NewPCG(seed, 0)), store: kv.New(kv.Limits{}),
		versions: map[string][]version{}, grants: map[int64]int{}, maxOps: kv.MaxTxnOps}
}

func (w *world) revision() int64   { return w.store.Stats().Revision }
func (w *world) oneIn(n int) bool  { return w.IntN(n) == 0 }
func (w *world) randomKey() []byte { return []byte(testKeys[w.IntN(len(testKeys))]) }

func (w *world) execute(by actor, r kv.Request) (response kv.Response) {
	before := w.revision()
	if err := kv.DecodeResponse(w.store.Apply(kv.AppendRequest(nil, &r), nil),
		&response); err != nil {
		panic(err)
	}
	_ = changesIn(w.store, watchOf(""), span{before + 1, w.revision()}, func(all []kv.Event) error {
		for _, e := range all {
			key := string(e.KV.Key)
			w.versions[key] = append(w.versions[key],
				version{e.KV.Mod, by, pairAfter(e), w.grants[e.KV.Lease]})
			w.logf("%d by %d: %q = %q, lease %d", e.KV.Mod, by, key, e.KV.Value, e.KV.Lease)
		}
		return nil
	})
	return response
}

func (w *world) logf(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf(format, args...))
}

func (w *world) randomPut(key []byte) kv.Request {
	put := kv.Put{Key: key, Value: fmt.Appendf(nil, "v%d", w.revision()+1)}
	if len(w.leases) > 0 && w.oneIn(3) {
		put.Lease = w.leases[w.IntN(len(w.leases))]
	}
	return kv.Request{Op: kv.OpPut, Put: put}
}

// act makes a random write. Every value is unique, so that the checks can tell where it came from.
func (w *world) act(by actor) {
	switch key, n := w.randomKey(), w.IntN(20); {
	case n < 7:
		w.execute(by, w.randomPut(key))
	case n < 9:
		w.execute(by, kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: key}})
	case n < 11:
		w.putAndDelete(by, key)
	case n < 14:
		txn := new(kv.Txn)
		for _, key := range testKeys {
			if w.oneIn(2) {
				txn.Success = append(txn.Success, w.randomPut([]byte(key)))
			}
		}
		w.execute(by, kv.Request{Op: kv.OpTxn, Txn: txn})
	case by == byMistake && n < 19:
		w.execute(by, kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: key, End: []byte{0}}})
	case n < 17:
		w.grant(1<<40 + int64(len(w.grants))) // as a node would pick it
	case n < 18:
		w.grant(7)
	case len(w.leases) > 0:
		i := w.IntN(len(w.leases))
		id := w.leases[i]
		w.leases = slices.Delete(w.leases, i, i+1)
		w.logf("lease %d ends", id)
		w.execute(by, kv.Request{Op: kv.OpLeaseRevoke, Lease: kv.Lease{ID: id}})
		if id == 7 {
			w.grant(7)
		}
	}
}

func (w *world) putAndDelete(by actor, key []byte) {
	w.execute(by, w.randomPut(key))
	w.execute(by, kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: key}})
}

func (w *world) grant(id int64) {
	if !slices.Contains(w.leases, id) {
		w.grants[id]++
		w.leases = append(w.leases, id)
		w.execute(byClient, kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{ID: id, TTL: 60}})
	}
}

func (w *world) compact(revision int64) {
	w.logf("compact at %d", revision)
	w.execute(byClient, kv.Request{Op: kv.OpCompact, Revision: revision})
}

// meanwhile is what happens between two calls.
func (w *world) meanwhile() {
	if w.busy && w.oneIn(4) {
		w.act(byClient)
	}
	if w.compacting && w.oneIn(10) {
		w.compact(w.revision())
	}
}

func (w *world) id() uint64 { return testCluster }

func (w *world) space(context.Context) (Space, error) {
	return Space{Used: node.QuotaNeeded(w.store.Stats()), Quota: w.quota}, nil
}

func (w *world) read(_ context.Context, q kv.Range) (*kv.Response, error) {
	w.meanwhile()
	r := w.store.Query(&kv.Request{Op: kv.OpRange, Range: q})
	if r.Code == kv.Compacted {
		return nil, errReadCompacted
	} else if r.Code != kv.OK {
		panic(r.Code)
	}
	return &r, nil
}

func (w *world) changes(_ context.Context, watch kv.Watch, s span,
	visit func([]kv.Event) error) error {
	// Stop halfway, so that a compaction can overtake the reader.
	middle := (s.first + s.last) / 2
	for _, half := range []span{{s.first, middle}, {middle + 1, s.last}} {
		w.meanwhile()
		if err := changesIn(w.store, watch, half, visit); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) lease(_ context.Context, id int64, withKeys bool) (bool, [][]byte, error) {
	w.meanwhile()
	r := w.store.Query(
		&kv.Request{Op: kv.OpLeaseTimeToLive, Lease: kv.Lease{ID: id}, Keys: withKeys})
	return r.Leases[0].TTL > 0, r.Keys, nil
}

func (w *world) commit(_ context.Context, writes []write) (int64, error) {
	w.commits++
	if w.commits > 1e4 {
		panic("the revert does not end")
	}
	// The documented exception: an ID that is granted again between the check and the write.
	reusable := func(x write) bool { return x.pair != nil && x.pair.Lease == 7 }
	if !slices.ContainsFunc(writes, reusable) {
		w.meanwhile()
		if w.busy && w.oneIn(5) {
			w.putAndDelete(byClient, writes[w.IntN(len(writes))].key)
		}
		for _, late := range w.delayed {
			_, _ = w.transact(late)
		}
	}
	w.delayed = nil
	if !w.faulty {
		return w.transact(writes)
	}
	switch w.IntN(10) {
	case 0:
		return 0, errBusy
	case 1:
		return 0, errUnknownOutcome
	case 2:
		_, _ = w.transact(writes)
		return 0, errUnknownOutcome
	case 3:
		if !slices.ContainsFunc(writes, reusable) {
			w.delayed = append(w.delayed, writes)
		}
		return 0, errUnknownOutcome
	}
	return w.transact(writes)
}

func (w *world) transact(writes []write) (int64, error) {
	if len(writes) > w.maxOps {
		return 0, errTooLarge
	}
	txn := new(kv.Txn)
	for _, x := range writes {
		if string(x.key) == w.forbidden {
			return 0, ErrDenied
		}
		txn.Compare = append(txn.Compare,
			kv.Compare{Key: x.key, Target: kv.CompareMod, Number: x.ifMod})
		op := kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: x.key}}
		if x.pair != nil {
			op = kv.Request{Op: kv.OpPut,
				Put: kv.Put{Key: x.key, Value: x.pair.Value, Lease: x.pair.Lease}}
		}
		txn.Success = append(txn.Success, op)
	}
	switch r := w.execute(byRevert, kv.Request{Op: kv.OpTxn, Txn: txn}); {
	case r.Code == kv.LeaseNotFound:
		return 0, errNoLease
	case r.Code != kv.OK:
		panic(r.Code)
	case r.Succeeded:
		return r.Revision, nil
	}
	return 0, nil
}

// at returns the version of a key at a revision. It is zero if the key had not been written yet.
func (w *world) at(key string, revision int64) (found version) {
	for _, v := range w.versions[key] {
		if v.revision <= revision {
			found = v
		}
	}
	return found
}
