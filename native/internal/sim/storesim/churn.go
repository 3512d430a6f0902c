package storesim

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/sim"
)

// churnKeys is the number of keys that one churning transaction writes. It is several times what a
// command sweeps, and the transaction still fits into one log entry.
const churnKeys = 300

// churnPrefix is the first byte of the keys that churning writes. Their values have no tags.
const churnPrefix = 'c'

// churn sends a short command that changes many keys at once. Some of these commands also have a
// response that is too large to encode, which the reference store encodes all the same.
func (w *kvWorkload) churn(ctx context.Context, p *sim.Process) {
	from := []byte{churnPrefix}
	end := []byte{churnPrefix + 1}
	var ops []kv.Request
	for i := range churnKeys {
		ops = append(ops,
			kv.Request{Op: kv.OpPut, Put: kv.Put{Key: fmt.Appendf(nil, "%c%d", churnPrefix, i)}})
	}
	switch w.world.Random.IntN(16) {
	case 0:
		ops = []kv.Request{{Op: kv.OpDelete, Delete: kv.Delete{Key: from, End: end, PrevKV: true}}}
	case 1:
		list := kv.Request{Op: kv.OpRange, Range: kv.Range{Key: from, End: end}}
		ops = slices.Insert(ops, churnKeys/2, slices.Repeat([]kv.Request{list}, 25)...)
	}
	_, _ = kvNodeOfProcess(p).Do(ctx,
		encodeRequest(kv.Request{Op: kv.OpTxn, Large: true, Txn: &kv.Txn{Success: ops}}))
}

// checkStoreIsBounded checks that compaction keeps up with the writes. While the store is sweeping,
// it must free versions at least as fast as it gains them. It therefore never holds much more than
// the longest history that the clients have left uncompacted.
func (w *kvWorkload) checkStoreIsBounded() {
	stats := w.referenceStore.Stats()
	events := w.expectedWatchEvents
	compacted := sort.Search(len(events), func(i int) bool {
		return events[i].KV.Mod >= stats.CompactRevision
	})
	w.longestHistory = max(w.longestHistory, len(events)-compacted)
	// The leader proposes sweeps only after it has executed the writes that need them, and by then
	// further windows of writes may be ahead of the sweeps.
	inFlight := 4 * w.world.Plan.Limits.Window * churnKeys
	if most := len(w.eventsByKey) + 2*w.longestHistory + inFlight; stats.Versions > int64(most) {
		w.world.Fail("bounded store",
			"the store holds %d versions, although at most %d changes were ever uncompacted",
			stats.Versions, w.longestHistory)
	}
}
