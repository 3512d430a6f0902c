package serve

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/internal/sysmem"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// spaceFlags say how much a node accepts and stores, and which history. Names and meanings are
// etcd's.
type spaceFlags struct {
	quota, requestBytes cli.Size
	txnOps              int
	mode, retention     string
}

func (f *spaceFlags) define(flags *pflag.FlagSet) {
	flags.Var(&f.quota, "quota-backend-bytes",
		"`SIZE` of the store, with its history and overhead, beyond which the cluster refuses "+
			"writes, as in 8GB; 0: 2 GiB; below 0: no bound. A container's memory limit lowers it")
	f.requestBytes = kv.MaxCommandBytes
	flags.Var(&f.requestBytes, "max-request-bytes",
		"largest `SIZE` of a request that this node accepts, up to 128MiB")
	flags.IntVar(&f.txnOps, "max-txn-ops", kv.MaxTxnOps,
		"largest `NUMBER` of operations in a transaction that this node accepts")
	flags.StringVar(&f.mode, "auto-compaction-mode", "periodic",
		"what --auto-compaction-retention counts: `periodic` is time, revision is revisions")
	flags.StringVar(&f.retention, "auto-compaction-retention", "0",
		"`HISTORY` that the leader keeps when it compacts by itself: as 72h or 30m, a number "+
			"of hours, or of revisions; 0: it never does")
}

// limits returns the limits of a request.
func (f *spaceFlags) limits() (etcd.Limits, error) {
	l := etcd.Limits{MaxTxnOps: f.txnOps, MaxRequestBytes: int(f.requestBytes)}
	switch {
	case f.requestBytes < 1 || f.requestBytes > kv.MaxLargeBytes:
		return l, fmt.Errorf("--max-request-bytes %d: from 1 to 128MiB is expected", f.requestBytes)
	case f.txnOps < 1 || f.txnOps > kv.MaxLargeOps:
		return l, fmt.Errorf("--max-txn-ops %d: from 1 to %d is expected", f.txnOps, kv.MaxLargeOps)
	}
	return l, nil
}

// fill sets what the flags say.
func (f *spaceFlags) fill(c *node.Config) error {
	c.QuotaBytes, c.MemoryBytes = int64(f.quota), sysmem.Limit()
	count, err := strconv.ParseInt(f.retention, 10, 64)
	kept, notTime := time.ParseDuration(f.retention)
	switch f.mode {
	case "revision":
		if err != nil || count < 0 {
			return fmt.Errorf("--auto-compaction-retention %q: a number of revisions is expected, "+
				"since --auto-compaction-mode is revision", f.retention)
		}
		c.KeepRevisions = count
	case "periodic":
		const most = 100 * 365 * 24
		if err == nil && count <= most {
			kept, notTime = time.Duration(count)*time.Hour, nil
		}
		if notTime != nil || kept != 0 && kept < time.Second || kept > most*time.Hour {
			return fmt.Errorf("--auto-compaction-retention %q: a time like 72h, of a second or "+
				"more, or a number of hours is expected", f.retention)
		}
		c.KeepFor = kept
	default:
		return errors.New("--auto-compaction-mode " + strconv.Quote(f.mode) +
			": periodic or revision is expected")
	}
	return nil
}
