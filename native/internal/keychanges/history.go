package keychanges

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/revtime"
	"github.com/synodlab/synod/native/internal/who"
)

const (
	// A watch reads only forward, so the newest versions are found by bisection. One step reads about
	// as many events as are still wanted, within these bounds.
	minEventsPerStep = 64
	maxEventsPerStep = 1 << 14
	maxBytesPerStep  = 2 << 20
)

var errStepIsFull = errors.New("enough events for one step")

// Times says how a listing finds the times of revisions, and which times it selects.
type Times struct {
	// Ask returns the clock of the cluster with the given ID, or nil if it has none. Ask itself may
	// be nil.
	Ask func(ctx context.Context, cluster uint64) *revtime.Clock
	// Since and Until, unless they are zero, leave out the revisions that are known to be earlier or
	// later.
	Since, Until time.Time
}

// selectRevisions returns the clock, and the revisions up to now that t selects.
func (t *Times) selectRevisions(ctx context.Context, c Cluster,
	now int64) (clock *revtime.Clock, s span) {
	if t.Ask != nil {
		clock = t.Ask(ctx, c.id())
	}
	s.first, s.last = clock.Between(1, now, t.Since, t.Until)
	return clock, s
}

// describe returns the period as the end of a sentence, or "" if there is none. It includes the
// dates, because a bare time of day may have meant yesterday.
func (t *Times) describe() (text string) {
	if !t.Since.IsZero() {
		text += " since " + revtime.Format(t.Since)
	}
	if !t.Until.IsZero() {
		text += " until " + revtime.Format(t.Until)
	}
	return text
}

// HistoryOptions selects the versions of a [History].
type HistoryOptions struct {
	Key      string
	IsPrefix bool
	Limit    int // 0 means all
	Times
	// AskAuthors returns the known authors of some revisions of the cluster with the given ID. It
	// returns nil if the user may not see authors. AskAuthors itself may be nil.
	AskAuthors func(ctx context.Context, cluster uint64, revisions []int64) map[int64]who.Client
}

// A History lists the versions of a key, or of the keys under a prefix, newest first.
type History struct {
	HistoryOptions
	clock    *revtime.Clock
	authors  map[int64]who.Client // nil if they are not shown
	now      int64
	versions []kv.Event
	more     bool  // the limit has cut the list off
	cutAt    int64 // the compaction that has removed some of the selected history, or 0

	cluster Cluster
	watch   kv.Watch
}

// ReadHistory reads the selected versions. Its time grows with their number, and with the logarithm
// of the length of the history.
func ReadHistory(ctx context.Context, c Cluster, o HistoryOptions) (*History, error) {
	h := &History{HistoryOptions: o, cluster: c, watch: kv.Watch{Key: []byte(o.Key)}}
	if o.IsPrefix {
		h.watch = watchOf(o.Key)
	}

	var err error
	if h.now, err = currentRevision(ctx, c, h.watch); err != nil {
		return nil, err
	}
	var selected span
	h.clock, selected = o.selectRevisions(ctx, c, h.now)

	if err := h.readBackward(ctx, selected); err != nil {
		return nil, err
	}
	if h.cutAt != 0 && !h.more {
		if err := h.readSurvivors(ctx, selected); err != nil {
			return nil, err
		}
	}

	if o.AskAuthors != nil && len(h.versions) > 0 {
		revisions := make([]int64, len(h.versions))
		for i, e := range h.versions {
			revisions[i] = e.KV.Mod
		}
		h.authors = o.AskAuthors(ctx, c.id(), slices.Compact(revisions))
	}
	return h, nil
}

// authorOf returns the author of a version, or the zero Client if authors are not shown.
func (h *History) authorOf(e kv.Event) who.Client {
	author, isKnown := h.authors[e.KV.Mod]
	if h.authors != nil && !isKnown {
		author.Kind = who.Unknown
	}
	return author
}

// wanted returns how many more versions are needed to fill the list and to know whether it is
// complete, but at most the given number.
func (h *History) wanted(most int) int {
	if h.Limit == 0 {
		return most
	}
	return min(h.Limit-len(h.versions)+1, most)
}

// addOlder adds events that are in the order of their writes, and older than all in the list.
func (h *History) addOlder(events []kv.Event) {
	for _, e := range slices.Backward(events) {
		if h.Limit != 0 && len(h.versions) == h.Limit {
			h.more = true
			return
		}
		h.versions = append(h.versions, e)
	}
}

// readBackward adds the events of s that are not compacted.
func (h *History) readBackward(ctx context.Context, s span) error {
	s.first = max(s.first, h.cutAt)
	if s.first > s.last || h.more {
		return nil
	}

	oldest, err := h.readStep(ctx, s)
	var compacted compactedError
	switch {
	case errors.As(err, &compacted):
		h.cutAt = int64(compacted)
		return h.readBackward(ctx, s)
	case errors.Is(err, errStepIsFull):
		rest := span{oldest[len(oldest)-1].KV.Mod + 1, s.last}
		middle := rest.first + (rest.last-rest.first)/2
		for _, half := range []span{{middle + 1, rest.last}, {rest.first, min(middle, rest.last)}} {
			if err := h.readBackward(ctx, half); err != nil {
				return err
			}
		}
	case err != nil:
		return err
	}

	// A compaction may have left a gap between these events and the later ones.
	h.addOlder(slices.DeleteFunc(oldest, func(e kv.Event) bool { return e.KV.Mod < h.cutAt }))
	return nil
}

// readStep returns the events of s. If they are many, it returns only those of the first revisions,
// and errStepIsFull.
func (h *History) readStep(ctx context.Context, s span) (events []kv.Event, err error) {
	maxEvents := max(h.wanted(maxEventsPerStep), minEventsPerStep)
	bytes := 0
	err = h.cluster.changes(ctx, h.watch, s, func(revision []kv.Event) error {
		for _, e := range revision {
			events = append(events, e)
			bytes += e.Bytes()
		}
		if len(events) >= maxEvents || bytes >= maxBytesPerStep {
			return errStepIsFull
		}
		return nil
	})
	return events, err
}

// readSurvivors adds the versions of s that are older than the compaction, but were current then.
func (h *History) readSurvivors(ctx context.Context, s span) error {
	s.last = min(s.last, h.cutAt-1)
	if n := len(h.versions); n > 0 { // they were read before the latest compaction
		s.last = min(s.last, h.versions[n-1].KV.Mod-1)
	}
	if s.first > s.last {
		return nil
	}

	var events []kv.Event
	keep := func(pair *kv.KeyValue) {
		if s.first <= pair.Mod && pair.Mod <= s.last {
			events = append(events, kv.Event{KV: pair})
		}
	}
	if err := h.readPairs(ctx, s, keep); err != nil {
		return err
	}

	slices.SortStableFunc(events, func(a, b kv.Event) int { return cmp.Compare(a.KV.Mod, b.KV.Mod) })
	h.addOlder(events)
	return nil
}

// readPairs passes on the pairs that existed at the compaction, or at least the newest ones in s.
func (h *History) readPairs(ctx context.Context, s span, visit func(*kv.KeyValue)) error {
	// If few pairs are wanted, the node selects them, which is faster than sending all.
	if wanted := h.wanted(maxEventsPerStep); wanted < maxEventsPerStep {
		newest, err := h.cluster.read(ctx, kv.Range{
			Key:      h.watch.Key,
			End:      h.watch.End,
			Revision: h.cutAt,
			MaxMod:   s.last,
			Limit:    int64(wanted),
			Order:    kv.SortDescend,
			Target:   kv.SortByMod,
		})
		if err == nil {
			for i := range newest.KVs {
				visit(&newest.KVs[i])
			}
		}
		if !errors.Is(err, errTooLarge) {
			return err
		}
	}
	return scan(ctx, h.cluster, h.watch, h.cutAt, visit)
}
