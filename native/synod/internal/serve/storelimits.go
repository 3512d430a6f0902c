package serve

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/internal/sysmem"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// storeLimitFlags limit the store's features, its size, its history and its requests. Those that
// etcd has too have the same names.
type storeLimitFlags struct {
	quotaBytes, maxRequestBytes      cli.Size
	maxTxnOps                        int
	maxWriteWork, historyMinimum     time.Duration
	compactionMode, historyRetention string
}

func (f *storeLimitFlags) register(flags *pflag.FlagSet) {
	flags.Var(&f.quotaBytes, "quota-backend-bytes",
		"refuse writes when the in-memory store, including history and overhead, exceeds `SIZE`, such as 8GB; 0 means 2 GiB, and a negative value means no limit; a container's memory limit lowers the quota")
	f.maxRequestBytes = kv.MaxCommandBytes
	flags.Var(&f.maxRequestBytes, "max-request-bytes",
		"maximum `SIZE` of a request that this node accepts, up to 128MiB")
	flags.IntVar(&f.maxTxnOps, "max-txn-ops", kv.MaxTxnOps,
		"maximum `NUMBER` of comparisons, and of operations in each branch, that this node accepts in a transaction, up to 1048576")
	flags.DurationVar(&f.maxWriteWork, "max-write-work", time.Second,
		"refuse a write if every node would spend more than this `DURATION` reading keys for it, or if its response would not fit in this node's memory; 0 lifts both limits")
	flags.StringVar(&f.compactionMode, cli.RetentionModeFlag, cli.PeriodicMode,
		"`MODE` of --auto-compaction-retention: periodic for a duration, or revision for a number of revisions")
	flags.StringVar(&f.historyRetention, cli.RetentionFlag, "0",
		"how much `HISTORY` automatic compaction keeps: a duration like 72h or 30m, or a number of hours (of revisions in revision mode); 0 disables this regular compaction")
	flags.DurationVar(&f.historyMinimum, "auto-compaction-minimum", 0,
		"above 95% of the quota, compact the oldest history until the store is below 80%, but keep at least this `DURATION` of it; 0 turns this off, so writes stop instead")
}

// requestLimits validates and returns the request limits.
func (f *storeLimitFlags) requestLimits() (etcd.Limits, error) {
	l := etcd.Limits{MaxTxnOps: f.maxTxnOps, MaxRequestBytes: int(f.maxRequestBytes)}
	switch {
	case f.maxRequestBytes < 1 || f.maxRequestBytes > kv.MaxLargeBytes:
		return l, fmt.Errorf("--max-request-bytes %d: must be from 1 to 128MiB", f.maxRequestBytes)
	case f.maxTxnOps < 1 || f.maxTxnOps > kv.MaxLargeOps:
		return l, fmt.Errorf("--max-txn-ops %d: must be from 1 to %d", f.maxTxnOps, kv.MaxLargeOps)
	}
	return l, nil
}

// applyToNodeConfig validates the flags that the node enforces, and copies them into c.
func (f *storeLimitFlags) applyToNodeConfig(c *node.Config) error {
	c.QuotaBytes = int64(f.quotaBytes)
	c.MemoryBytes = sysmem.Limit()
	c.OwnsProcess = true
	if f.maxWriteWork < 0 {
		return fmt.Errorf("--max-write-work %v: must not be negative", f.maxWriteWork)
	}
	c.MaxWriteWork = cmp.Or(f.maxWriteWork, -1)

	if err := cli.CheckHistoryMinimum(f.historyMinimum); err != nil {
		return err
	}
	c.KeepAtLeast = f.historyMinimum

	kept, err := cli.ParseRetention(f.compactionMode, f.historyRetention)
	c.KeepFor = kept.Period
	c.KeepRevisions = kept.Revisions
	return err
}
