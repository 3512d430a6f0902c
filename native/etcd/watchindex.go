package etcd

import (
	"cmp"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/adt"

	"github.com/synodlab/synod/core/kv"
)

// watchIndex finds the up-to-date watchers of a key. Watchers with identical requests form a group,
// so an event costs one search for groups, plus one message per watcher.
type watchIndex struct {
	groupsByKey map[string][]*watchGroup // groups that watch a single key
	rangeTree   adt.IntervalTree         // each value is a *[]*watchGroup for a range
	// To find or delete a range, the tree visits all ranges that overlap it. Its values are
	// therefore also in a map, and a range stays for a while after its last group has left.
	groupsByRange    map[adt.Interval]*[]*watchGroup
	unusedRangeCount int // number of empty lists

	// A search of rangeTree reuses these fields, so that an event that nobody watches costs no
	// memory.
	searchKey      intervalSearchKey
	matchedGroups  []*watchGroup
	collectMatches adt.IntervalVisitor // appends to matchedGroups
}

func newWatchIndex() *watchIndex {
	x := &watchIndex{
		groupsByKey:   map[string][]*watchGroup{},
		rangeTree:     adt.NewIntervalTree(),
		groupsByRange: map[adt.Interval]*[]*watchGroup{},
	}
	x.collectMatches = func(v *adt.IntervalValue) bool {
		x.matchedGroups = append(x.matchedGroups, *v.Val.(*[]*watchGroup)...)
		return true
	}
	return x
}

// watchGroup is a set of watchers that want the same events.
type watchGroup struct {
	kv.Watch
	watchers []*watcher

	// These hold the events that are currently being distributed to the group, and their size.
	events     []*mvccpb.Event
	eventBytes int
}

// rangeBound is an end of a watched range. The empty bound is greater than all keys.
type rangeBound string

// Compare implements adt.Comparable.
func (b rangeBound) Compare(c adt.Comparable) int {
	other, ok := c.(rangeBound)
	switch {
	case !ok:
		return -c.(*intervalSearchKey).compare(b)
	case b == "" || other == "":
		return cmp.Compare(len(other), len(b))
	}
	return cmp.Compare(b, other)
}

// intervalSearchKey is a point between a key and the next possible key. It is therefore strictly
// inside every range that contains the key.
type intervalSearchKey struct{ key []byte }

// Compare implements adt.Comparable. c must be a rangeBound.
func (k *intervalSearchKey) Compare(c adt.Comparable) int { return k.compare(c.(rangeBound)) }

func (k *intervalSearchKey) compare(b rangeBound) int {
	if b == "" || string(k.key) < string(b) {
		return -1
	}
	return 1
}

// watchKeyInterval converts the range of w to a tree interval. An End of "\x00" means that the
// range has no upper bound.
func watchKeyInterval(w *kv.Watch) adt.Interval {
	if len(w.End) == 1 && w.End[0] == 0 {
		return adt.Interval{Begin: rangeBound(w.Key), End: rangeBound("")}
	}
	return adt.Interval{Begin: rangeBound(w.Key), End: rangeBound(w.End)}
}

// watchGroupsForRange returns the groups that watch the same key or range as w, regardless of their
// filters.
func (idx *watchIndex) watchGroupsForRange(w *kv.Watch) []*watchGroup {
	if len(w.End) == 0 {
		return idx.groupsByKey[string(w.Key)]
	}
	if list := idx.groupsByRange[watchKeyInterval(w)]; list != nil {
		return *list
	}
	return nil
}

// setWatchGroupsForRange sets the list of groups that watch the same key or range as w.
func (idx *watchIndex) setWatchGroupsForRange(w *kv.Watch, groups []*watchGroup) {
	switch {
	case len(w.End) > 0:
		idx.setRangeGroups(watchKeyInterval(w), groups)
	case len(groups) > 0:
		idx.groupsByKey[string(w.Key)] = groups
	default:
		delete(idx.groupsByKey, string(w.Key))
	}
}

func (idx *watchIndex) setRangeGroups(keys adt.Interval, groups []*watchGroup) {
	list := idx.groupsByRange[keys]
	if list == nil {
		list = new([]*watchGroup)
		idx.insertRange(keys, list)
	} else if len(*list) == 0 {
		idx.unusedRangeCount--
	}
	*list = groups
	if len(groups) == 0 {
		idx.unusedRangeCount++
	}
	if 2*idx.unusedRangeCount > len(idx.groupsByRange) {
		idx.dropUnusedRanges()
	}
}

func (idx *watchIndex) insertRange(keys adt.Interval, list *[]*watchGroup) {
	idx.groupsByRange[keys] = list
	idx.rangeTree.Insert(keys, list)
}

// dropUnusedRanges rebuilds the tree from the ranges that are still watched.
func (idx *watchIndex) dropUnusedRanges() {
	old := idx.groupsByRange
	idx.rangeTree = adt.NewIntervalTree()
	idx.groupsByRange = map[adt.Interval]*[]*watchGroup{}
	idx.unusedRangeCount = 0
	for keys, list := range old {
		if len(*list) > 0 {
			idx.insertRange(keys, list)
		}
	}
}

func (idx *watchIndex) add(w *watcher) {
	groups := idx.watchGroupsForRange(&w.Watch)
	for _, g := range groups {
		if g.NoPut == w.NoPut && g.NoDelete == w.NoDelete && g.PrevKV == w.PrevKV {
			w.joinGroup(g)
			return
		}
	}
	g := &watchGroup{Watch: w.Watch}
	w.joinGroup(g)
	idx.setWatchGroupsForRange(&w.Watch, append(groups, g))
}

func (idx *watchIndex) remove(w *watcher) {
	g := w.group
	last := len(g.watchers) - 1
	moved := g.watchers[last]
	g.watchers[w.indexInGroup] = moved
	moved.indexInGroup = w.indexInGroup
	g.watchers[last] = nil
	g.watchers = g.watchers[:last]
	w.group = nil
	if last > 0 {
		return
	}
	var rest []*watchGroup
	for _, other := range idx.watchGroupsForRange(&w.Watch) {
		if other != g {
			rest = append(rest, other)
		}
	}
	idx.setWatchGroupsForRange(&w.Watch, rest)
}

// allGroups returns a new list of all groups.
func (idx *watchIndex) allGroups() (all []*watchGroup) {
	for _, groups := range idx.groupsByKey {
		all = append(all, groups...)
	}
	for _, groups := range idx.groupsByRange {
		all = append(all, *groups...)
	}
	return all
}

// visitGroupsForKey calls f with each group that watches a key.
func (idx *watchIndex) visitGroupsForKey(key []byte, f func(*watchGroup)) {
	for _, g := range idx.groupsByKey[string(key)] {
		f(g)
	}
	if idx.rangeTree.Len() == 0 {
		return
	}
	idx.searchKey.key = key
	idx.rangeTree.Visit(adt.Interval{Begin: &idx.searchKey, End: &idx.searchKey},
		idx.collectMatches)
	for _, g := range idx.matchedGroups {
		f(g)
	}
	clear(idx.matchedGroups)
	idx.searchKey.key = nil
	idx.matchedGroups = idx.matchedGroups[:0]
}

// joinGroup puts w into a group.
func (w *watcher) joinGroup(g *watchGroup) {
	w.group = g
	w.indexInGroup = len(g.watchers)
	g.watchers = append(g.watchers, w)
}
