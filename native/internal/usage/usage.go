// Package usage sums up the space that the prefixes of a store take, for `synod du`.
//
// It walks the keys once, in order, so that each prefix is complete before the next one begins.
// The sums are therefore exact, and the memory depends only on the requested depth and rows.
package usage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
)

// Method is the gRPC method that takes a Request and returns a Report, each as JSON in a
// BytesValue.
const Method = "/synod.Space/Usage"

const (
	maxDepth, maxRows = 16, 1000
	maxShownBytes     = 256  // of a prefix
	keysPerTurn       = 1024 // after which the walk lets other goroutines run
)

// A Request selects the rows of a Report.
type Request struct {
	Prefix    []byte `json:"prefix"`
	Separator string `json:"separator"`
	Depth     int    `json:"depth"` // levels below Prefix
	Rows      int    `json:"rows"`
}

// DefaultRequest returns the request of a plain `synod du`.
func DefaultRequest() Request { return Request{Separator: "/", Depth: 2, Rows: 20} }

// Check returns an error if the request is out of bounds.
func (r *Request) Check() error {
	switch {
	case r.Depth < 1 || r.Depth > maxDepth:
		return fmt.Errorf("--depth %d: must be from 1 to %d", r.Depth, maxDepth)
	case r.Rows < 1 || r.Rows > maxRows:
		return fmt.Errorf("--rows %d: must be from 1 to %d", r.Rows, maxRows)
	case r.Separator == "":
		return errors.New("--separator must not be empty")
	}
	return nil
}

// A Row describes all keys with a prefix, or a single key. Its sizes are in the quota's units.
type Row struct {
	Prefix       string `json:"prefix"` // shortened, and escaped as in a Go string
	Keys         int64  `json:"keys"`
	LiveBytes    int64  `json:"live_bytes"`
	HistoryBytes int64  `json:"history_bytes"`
	OldVersions  int64  `json:"old_versions"` // replaced values, deleted values and deletions

	raw []byte // the prefix, in the store's memory
}

// Bytes returns the row's share of the quota.
func (r *Row) Bytes() int64 { return r.LiveBytes + r.HistoryBytes }

func (r *Row) formatPrefix() {
	quoted := strconv.Quote(string(r.raw[:min(len(r.raw), maxShownBytes)]))
	r.Prefix = quoted[1 : len(quoted)-1]
	if len(r.raw) > maxShownBytes {
		r.Prefix += "..."
	}
	r.raw = nil
}

// A Report is the result of `synod du`. Scripts rely on its JSON field names.
type Report struct {
	Rows    []Row `json:"rows"`    // largest first; a prefix includes the longer ones below it
	Omitted int   `json:"omitted"` // the number of smaller rows
	Total   Row   `json:"total"`   // of the requested prefix
	// MostRewritten is the row with the most old versions, even if it is too small for Rows. A row
	// gives way to one below it that has more than half of its old versions.
	MostRewritten Row `json:"most_rewritten,omitzero"`

	Revision   int64 `json:"revision"`
	LeaseBytes int64 `json:"lease_bytes"`
	QuotaUsed  int64 `json:"quota_used"` // by the whole store
	Quota      int64 `json:"quota"`      // not positive if there is none
}

// openRow is a row whose keys are still being visited.
type openRow struct {
	Row
	// mostOld is the highest number of old versions among the rows directly below this one, and
	// mostRewritten is that row, or the one to which it has given way.
	mostOld       int64
	mostRewritten Row
}

func (o *openRow) add(r *Row) {
	o.Keys += r.Keys
	o.LiveBytes += r.LiveBytes
	o.HistoryBytes += r.HistoryBytes
	o.OldVersions += r.OldVersions
}

type walker struct {
	Request
	report Report
	open   []openRow // the requested prefix, and then ever longer prefixes of the current key
}

// Measure fills in a report, except for its Quota. The request must be valid, and the store must
// not change meanwhile.
func Measure(ctx context.Context, s *kv.Store, r Request) (*Report, error) {
	stats := s.Stats()
	w := walker{
		Request: r,
		open:    []openRow{{Row: Row{raw: r.Prefix}}},
		report: Report{
			Rows:       []Row{},
			Revision:   stats.Revision,
			QuotaUsed:  node.QuotaNeeded(stats),
			LeaseBytes: node.QuotaNeeded(kv.Stats{Leases: stats.Leases}),
		},
	}

	keys := 0
	s.KeyStats(r.Prefix, func(key []byte, live, history kv.Stats) bool {
		w.visit(Row{
			raw:          key,
			Keys:         live.Keys,
			LiveBytes:    node.QuotaNeeded(live),
			HistoryBytes: node.QuotaNeeded(history),
			OldVersions:  history.Versions,
		})
		keys++
		if keys%keysPerTurn != 0 {
			return true
		}
		runtime.Gosched() // with one core, a write would otherwise wait for a whole time slice
		return ctx.Err() == nil
	})
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	for len(w.open) > 1 {
		w.closeRow()
	}
	w.keepLargest()

	report := &w.report
	report.Total = w.open[0].Row
	report.MostRewritten = w.open[0].mostRewritten
	report.Total.formatPrefix()
	report.MostRewritten.formatPrefix()
	for i := range report.Rows {
		report.Rows[i].formatPrefix()
	}
	return report, nil
}

func (w *walker) innermost() *openRow { return &w.open[len(w.open)-1] }

func (w *walker) visit(key Row) {
	for !bytes.HasPrefix(key.raw, w.innermost().raw) {
		w.closeRow()
	}
	for len(w.open) <= w.Depth {
		// A level has at least one byte before its separator, so a leading slash is not a level.
		start := min(len(w.innermost().raw)+1, len(key.raw))
		i := bytes.Index(key.raw[start:], []byte(w.Separator))
		if i < 0 {
			break
		}
		w.open = append(w.open, openRow{Row: Row{raw: key.raw[:start+i+len(w.Separator)]}})
	}
	if len(w.open) > 1 {
		w.innermost().add(&key)
		return
	}
	// No longer prefix covers this key, so it gets a row of its own.
	w.open = append(w.open, openRow{Row: key})
	w.closeRow()
}

// closeRow adds the innermost open row to its parent and to the report.
func (w *walker) closeRow() {
	done := w.innermost()
	w.open = w.open[:len(w.open)-1]
	parent := w.innermost()
	parent.add(&done.Row)
	if done.OldVersions > parent.mostOld {
		parent.mostOld = done.OldVersions
		parent.mostRewritten = done.Row
		if 2*done.mostOld > done.OldVersions {
			parent.mostRewritten = done.mostRewritten
		}
	}
	w.report.Rows = append(w.report.Rows, done.Row)
	if len(w.report.Rows) >= 2*w.Rows {
		w.keepLargest()
	}
}

func (w *walker) keepLargest() {
	r := &w.report
	slices.SortFunc(r.Rows, func(a, b Row) int {
		return cmp.Or(cmp.Compare(b.Bytes(), a.Bytes()), bytes.Compare(a.raw, b.raw))
	})
	kept := min(len(r.Rows), w.Rows)
	r.Rows, r.Omitted = r.Rows[:kept], r.Omitted+len(r.Rows)-kept
}
