package revert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/synodlab/synod/core/kv"
)

// A change summarizes a revision, or a series of revisions that deleted one key each.
type change struct {
	span
	deleted, changed, created int
	example                   []byte
}

// rankings select the changes to list, each with the highest scores. One ranking would not do,
// because a large import would hide a smaller deletion.
var rankings = [...]struct {
	length int
	score  func(change) int64 // 0 excludes the change
}{
	{8, func(c change) int64 { return int64(c.deleted) }},
	{4, func(c change) int64 { return int64(c.changed) }},
	{3, func(c change) int64 { return int64(c.created) }},
	{4, func(c change) int64 { return c.last * int64(min(1, c.deleted)) }},
	{3, func(c change) int64 { return c.last * int64(min(1, (c.changed+c.created)/2)) }},
}

// A Listing holds the largest and the latest changes under a prefix.
type Listing struct {
	prefix    string
	top       [len(rankings)][]change
	series    change // the latest deletions of one key each
	now       int64
	compacted int64 // where the cluster's history is compacted, or 0
	backup    span  // the history of the backup; zero without one
}

// List reads the history of a prefix from the cluster, and any older history from backup, which
// may be nil.
func List(ctx context.Context, c Cluster, prefix string, backup *kv.Store) (*Listing, error) {
	l, w := &Listing{prefix: prefix}, watchOf(prefix)
	var err error
	if l.now, err = currentRevision(ctx, c, w); err != nil {
		return nil, err
	}
	from := int64(1)
	if backup != nil {
		if _, err := checkBackup(ctx, c, w, backup, l.now); err != nil {
			return nil, err
		}
		l.backup = span{max(1, backup.Stats().CompactRevision), backup.Stats().Revision}
	}
	for {
		var compacted compactedError
		err := c.changes(ctx, w, span{from, l.now}, func(events []kv.Event) error {
			from = events[0].KV.Mod + 1
			return l.add(events)
		})
		if l.endSeries(); !errors.As(err, &compacted) {
			return l, err
		}
		l.compacted = int64(compacted)
		if backup != nil {
			older := span{max(from, l.backup.first), min(l.compacted-1, l.backup.last)}
			if err := changesIn(backup, w, older, l.add); err != nil {
				return nil, err
			}
			l.endSeries()
		}
		from = l.compacted
	}
}

func (l *Listing) add(events []kv.Event) error {
	c := change{span: span{events[0].KV.Mod, events[0].KV.Mod}, example: events[0].KV.Key}
	for _, e := range events {
		switch {
		case e.Delete:
			c.deleted++
		case e.KV.Version > 1:
			c.changed++
		default:
			c.created++
		}
	}
	switch {
	case len(events) > 1 || c.deleted == 0:
		l.endSeries()
		l.rank(c)
	case l.series.deleted == 0:
		l.series = c
	default:
		l.series.last = c.last
		l.series.deleted++
	}
	return nil
}

func (l *Listing) endSeries() {
	l.rank(l.series)
	l.series = change{}
}

func (l *Listing) rank(c change) {
	for i, r := range rankings {
		top, score := l.top[i], r.score(c)
		at := len(top)
		for at > 0 && r.score(top[at-1]) <= score { // the later change wins a tie
			at--
		}
		if score > 0 && at < r.length {
			l.top[i] = slices.Insert(top[:min(len(top), r.length-1)], at, c)
		}
	}
}

// changes returns the selected changes in order.
func (l *Listing) changes() []change {
	all := slices.Concat(l.top[:]...)
	slices.SortFunc(all, func(a, b change) int { return cmp.Compare(a.first, b.first) })
	return slices.CompactFunc(all, func(a, b change) bool { return a.first == b.first })
}

// Print writes the listing as a table, and says what to do next.
func (l *Listing) Print(out io.Writer) {
	if all := l.changes(); len(all) == 0 {
		fmt.Fprintf(out, "The history has no change to %s.\n", describePrefix(l.prefix))
	} else {
		fmt.Fprintf(out, "The largest and the latest changes to %s, up to revision %d:\n\n",
			describePrefix(l.prefix), l.now)
		table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "REVISION\tDELETED\tCHANGED\tCREATED\tFIRST KEY")
		for _, c := range all {
			fmt.Fprintf(table, "%v\t%d\t%d\t%d\t%s\n", c.span, c.deleted, c.changed, c.created,
				excerpt(c.example))
		}
		_ = table.Flush() // the caller's writer records errors
		fmt.Fprintln(out, "\nAdd --revision with one of these, to see what a revert would change.")
	}
	switch {
	case l.compacted == 0:
	case l.backup.last == 0:
		fmt.Fprintf(out, "\nThe history is compacted at revision %d. If the mistake is not after "+
			"that, add --backup.\n", l.compacted)
	case l.backup.last+1 < l.compacted:
		fmt.Fprintf(out, "\nThe changes of revision %v are in neither the backup nor the "+
			"cluster's history.\nIf the mistake is among them, use a later backup, or "+
			"--revision unknown.\n", span{l.backup.last + 1, l.compacted - 1})
	}
}
