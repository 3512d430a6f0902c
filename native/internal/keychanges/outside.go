package keychanges

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/synodlab/synod/core/kv"
)

// outsideTimeout is short, because the plan does not follow the history meanwhile.
const outsideTimeout = 5 * time.Second

// WarnOfOtherKeys warns if the mistake also wrote keys outside the prefix, as far as the history is
// available and the user may read it. c must not be the plan's own Cluster, whose watch stays open.
func (p *Plan) WarnOfOtherKeys(ctx context.Context, c Cluster, log io.Writer) {
	if p.Prefix == "" || len(p.Mistake) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, outsideTimeout)
	defer cancel()

	var deletions, puts int
	var example []byte
	left := p.Mistake.bounds()
	count := func(events []kv.Event) error {
		for _, e := range events {
			if !p.Mistake.has(e.KV.Mod) || bytes.HasPrefix(e.KV.Key, []byte(p.Prefix)) {
				continue
			}
			if example == nil {
				example = e.KV.Key
			}
			if e.Delete {
				deletions++
			} else {
				puts++
			}
		}
		return nil
	}

	var err error
	if p.usedBackup {
		saved := p.Backup.Stats().Revision
		err = changesIn(p.Backup, watchOf(""), span{left.first, min(left.last, saved)}, count)
		left.first = max(left.first, saved+1)
	}
	amount := ""
	if errors.Join(err, c.changes(ctx, watchOf(""), left, count)) != nil {
		amount = "at least "
	}

	if example != nil {
		fmt.Fprintf(log, "synod: warning: outside the prefix, the mistake deleted %s%s and wrote %d, such as %s; a shorter --prefix reverts them too\n",
			amount, countKeys(deletions), puts, excerpt(example))
	}
}
