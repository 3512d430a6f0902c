package keychanges

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/revtime"
)

// A change summarizes a revision, or a series of revisions that deleted one key each.
type change struct {
	span
	revisions, deleted, changed, created int
	example                              []byte
}

// add adds the counts of another change, each multiplied by factor.
func (c *change) add(other change, factor int) {
	c.revisions += factor * other.revisions
	c.deleted += factor * other.deleted
	c.changed += factor * other.changed
	c.created += factor * other.created
}

// Deletions of one key each are taken for a loop, and shown as one change, if there are at least
// minSeries of them, each within maxSeriesStep revisions of the last, with no other write under the
// prefix in between.
const minSeries, maxSeriesStep = 10, 100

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
	{5, func(c change) int64 { return c.last }},
}

// A Listing holds the largest and the latest changes under a prefix.
type Listing struct {
	prefix    string
	top       [len(rankings)][]change
	series    []change // the latest deletions of one key each
	total     change
	complete  bool     // list every revision by itself
	all       []change // only if complete is set
	times     Times
	clock     *revtime.Clock
	selected  span // the revisions that Options.Times selects
	now       int64
	compacted int64 // where the cluster's history is compacted, or 0
	backup    span  // the history of the backup; zero without one
}

// List reads the history of o.Prefix from the cluster, and any older history from o.Backup. If
// complete is set, the listing has every revision that wrote under the prefix.
func List(ctx context.Context, c Cluster, o Options, complete bool) (*Listing, error) {
	l := &Listing{prefix: o.Prefix, complete: complete, times: o.Times}
	w := watchOf(o.Prefix)
	backup := o.Backup
	var err error
	if l.now, err = currentRevision(ctx, c, w); err != nil {
		return nil, err
	}

	l.clock, l.selected = o.Times.selectRevisions(ctx, c, l.now)
	from := l.selected.first
	if backup != nil {
		if err := o.checkBackup(ctx, c, l.now); err != nil {
			return nil, err
		}
		l.backup = span{max(1, backup.Stats().CompactRevision), backup.Stats().Revision}
	}

	for {
		var compacted compactedError
		err := c.changes(ctx, w, span{from, l.selected.last}, func(events []kv.Event) error {
			from = events[0].KV.Mod + 1
			return l.add(events)
		})
		l.endSeries()
		if !errors.As(err, &compacted) {
			return l, err
		}

		l.compacted = int64(compacted)
		if backup != nil {
			older := span{max(from, l.backup.first), min(l.compacted-1, l.backup.last, l.selected.last)}
			if err := changesIn(backup, w, older, l.add); err != nil {
				return nil, err
			}
			l.endSeries()
		}
		from = l.compacted
	}
}

func (l *Listing) add(events []kv.Event) error {
	c := change{
		span:      span{events[0].KV.Mod, events[0].KV.Mod},
		revisions: 1,
		example:   events[0].KV.Key,
	}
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
	l.total.add(c, 1)

	if l.complete {
		l.all = append(l.all, c)
		return nil
	}

	single := len(events) == 1 && c.deleted == 1
	if n := len(l.series); !single || (n > 0 && c.first > l.series[n-1].last+maxSeriesStep) {
		l.endSeries()
	}
	if single {
		l.series = append(l.series, c)
	} else {
		l.rank(c)
	}
	return nil
}

func (l *Listing) endSeries() {
	if n := len(l.series); n >= minSeries {
		l.rank(change{
			span:      span{l.series[0].first, l.series[n-1].last},
			revisions: n,
			deleted:   n,
			example:   l.series[0].example,
		})
	} else {
		for _, c := range l.series {
			l.rank(c)
		}
	}
	l.series = l.series[:0]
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
	if l.complete {
		return l.all
	}
	all := slices.Concat(l.top[:]...)
	slices.SortFunc(all, func(a, b change) int { return cmp.Compare(a.first, b.first) })
	return slices.CompactFunc(all, func(a, b change) bool { return a.first == b.first })
}

// Print writes the listing as a table, and says what to do next.
func (l *Listing) Print(out io.Writer) {
	if l.total.revisions == 0 {
		fmt.Fprintf(out, "The remaining history has no change to %s%s.\n", describePrefix(l.prefix),
			l.times.describe())
	} else {
		l.printTable(out)
	}
	if l.compacted == 0 {
		return
	}
	if l.backup.last == 0 {
		fmt.Fprintf(out, "\nThe history is compacted at revision %d. If the mistake is not after that, add --backup.\n",
			l.compacted)
		return
	}
	if l.backup.first > 1 {
		fmt.Fprintf(out, "\nThe backup's history starts at revision %d. If the mistake is not after that, use an earlier backup.\n",
			l.backup.first)
	}
	if l.backup.last+1 < l.compacted {
		fmt.Fprintf(out, "\nThe changes of %s are in neither the backup nor the cluster's history."+
			"\nIf the mistake is among them, use a later backup, or --revision unknown.\n",
			span{l.backup.last + 1, l.compacted - 1}.describe())
	}
}

func (l *Listing) printTable(out io.Writer) {
	rows := l.changes()
	rest := l.total
	title := "The changes"
	for _, c := range rows {
		rest.add(c, -1)
	}
	if rest.revisions > 0 {
		title = "The largest and the latest changes"
	}

	fmt.Fprintf(out, "%s to %s%s, up to revision %d:\n\n", title, describePrefix(l.prefix),
		l.times.describe(), l.selected.last)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	printRow := func(name string, c change, time, last string) {
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%s\t%s\n", name, c.deleted, c.changed, c.created, time, last)
	}

	fmt.Fprintln(table, "REVISION\tDELETED\tCHANGED\tCREATED\tTIME\tFIRST KEY")
	for _, c := range rows {
		printRow(c.span.String(), c, l.clock.At(c.first).String(), excerpt(c.example))
	}
	if rest.revisions > 0 {
		printRow("not shown", rest, "",
			fmt.Sprintf("(%d of %d revisions)", rest.revisions, l.total.revisions))
		printRow("total", l.total, "", "(add --list-all to see every revision)")
	}
	_ = table.Flush() // the caller's writer records errors

	fmt.Fprintln(out, "\nAdd --revision with one of these, to see what a revert would change.")
}
