package serve

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/synodlab/synod/native/internal/sysmem"
	"github.com/synodlab/synod/native/node"
)

// spaceFlags say how much a node stores, and which history. Names and meanings are etcd's.
type spaceFlags struct {
	quota           int64
	mode, retention string
}

func (f *spaceFlags) define(flags *pflag.FlagSet) {
	flags.Int64Var(&f.quota, "quota-backend-bytes", 0,
		"how many `BYTES` the store may take, with its history and overhead, before the cluster "+
			"refuses writes; 0: 2 GiB; below 0: no bound. A container's memory limit lowers it")
	flags.StringVar(&f.mode, "auto-compaction-mode", "periodic",
		"what --auto-compaction-retention counts: `periodic` is time, revision is revisions")
	flags.StringVar(&f.retention, "auto-compaction-retention", "0",
		"`HISTORY` that the leader keeps when it compacts by itself: as 72h or 30m, a number "+
			"of hours, or of revisions; 0: it never does")
}

// fill sets what the flags say.
func (f *spaceFlags) fill(c *node.Config) error {
	c.QuotaBytes, c.MemoryBytes = f.quota, sysmem.Limit()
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
