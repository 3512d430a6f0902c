package kv

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each benchmark in this file does the same job in a store of the usual size and in one that is ten
// times as large. The two should take about the same time.

func BenchmarkGrowthOfKeys(b *testing.B) {
	for _, n := range []int{20_000, 200_000} {
		s := numberedStore(b, n)
		measure := func(name string, r Request) {
			b.Run(fmt.Sprint(name, "/", n), func(b *testing.B) {
				for b.Loop() {
					require.Equal(b, OK, s.Query(&r).Code)
				}
			})
		}
		page := with(get("k", "l"), func(r *Request) { r.Range.Limit = 500 })
		past := with(page, func(r *Request) { r.Range.Revision = s.revision })
		measure("page", page)
		measure("count", with(page, func(r *Request) { r.Range.CountOnly = true }))
		measure("keys only", with(page, func(r *Request) { r.Range.KeysOnly = true }))
		measure("descending", with(page, func(r *Request) { r.Range.Order = SortDescend }))
		measure("transaction", txn(Txn{Success: []Request{page}}))
		putNumbered(b, s, n, 10_000)
		measure("page before 10000 updates", past)
		for i := range 1000 {
			do(b, s, put(fmt.Sprintf("k%06d+", i*7919%n), "value"))
		}
		measure("page before 1000 creations", past)
		do(b, s, del("k", fmt.Sprintf("k%06d", n-1000)))
		measure("page behind deleted keys", page)
	}
}

// BenchmarkGrowthOfHistory resumes a watch with at most 100 events among many other changes.
func BenchmarkGrowthOfHistory(b *testing.B) {
	const keys = 20_000
	for _, n := range []int{100_000, 1_000_000} {
		s := numberedStore(b, keys)
		from := Position{Revision: s.revision + 1}
		for i := range n {
			do(b, s, put(fmt.Sprint("other", i%5000), "value"))
			if i%(n/100) == 0 {
				do(b, s, put(fmt.Sprintf("k%06d", i/(n/keys)), "value"))
			}
		}
		measure := func(name string, w Watch, want int) {
			b.Run(fmt.Sprint(name, "/", n), func(b *testing.B) {
				for b.Loop() {
					var events []Event
					for at := from; at.Revision <= s.revision; {
						events, at, _ = s.Watch(&w, at, 64<<10, events)
					}
					require.Len(b, events, want)
				}
			})
		}
		measure("key", Watch{Key: toBytes("k010000")}, 1)
		measure("small prefix", Watch{Key: toBytes("k01000"), End: toBytes("k01001")}, 1)
		measure("large prefix", Watch{Key: toBytes("k"), End: toBytes("l")}, 100)
	}
}
