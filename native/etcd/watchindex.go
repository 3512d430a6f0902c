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
	keys   map[string][]*watchGroup // groups that watch a single key
	ranges adt.IntervalTree         // groups that watch a range; each value is a *[]*watchGroup
	// To find or delete a range, the tree visits all ranges that overlap it. Its values are
	// therefore also in a map, and a range stays for a while after its last group has left.
	lists      map[adt.Interval]*[]*watchGroup
	emptyLists int // number of empty lists

	// A search of ranges reuses these fields, so that an event that nobody watches costs no memory.
	probe   keyProbe
	found   []*watchGroup
	collect adt.IntervalVisitor // appends to found
}

func newWatchIndex() *watchIndex {
	x := &watchIndex{keys: map[string][]*watchGroup{}, ranges: adt.NewIntervalTree(),
		lists: map[adt.Interval]*[]*watchGroup{}}
	x.collect = func(v *adt.IntervalValue) bool {
		x.found = append(x.found, *v.Val.(*[]*watchGroup)...)
		return true
	}
	return x
}

// watchGroup is a set of watchers that want the same events.
type watchGroup struct {
	kv.Watch
	watchers []*watcher

	// These hold the events that are currently being distributed to the group, and their size.
	events []*mvccpb.Event
	bytes  int
}

// rangeBound is an end of a watched range. The empty bound is greater than all keys.
type rangeBound string

// Compare implements adt.Comparable.
func (b rangeBound) Compare(c adt.Comparable) int {
	other, ok := c.(rangeBound)
	switch {
	case !ok:
		return -c.(*keyProbe).compare(b)
	case b == "" || other == "":
		return cmp.Compare(len(other), len(b))
	}
	return cmp.Compare(b, other)
}

// keyProbe is a point between a key and the next possible key. It is therefore strictly inside
// every range that contains the key.
type keyProbe struct{ key []byte }

// Compare implements adt.Comparable. c must be a rangeBound.
func (p *keyProbe) Compare(c adt.Comparable) int { return p.compare(c.(rangeBound)) }

func (p *keyProbe) compare(b rangeBound) int {
	if b == "" || string(p.key) < string(b) {
		return -1
	}
	return 1
}

// interval converts the range of w to a tree interval. An End of "\x00" means that the range has no
// upper bound.
func interval(w *kv.Watch) adt.Interval {
	if len(w.End) == 1 && w.End[0] == 0 {
		return adt.Interval{Begin: rangeBound(w.Key), End: rangeBound("")}
	}
	return adt.Interval{Begin: rangeBound(w.Key), End: rangeBound(w.End)}
}

// groupsFor returns the groups that watch the same key or range as w, regardless of their filters.
func (x *watchIndex) groupsFor(w *kv.Watch) []*watchGroup {
	if len(w.End) == 0 {
		return x.keys[string(w.Key)]
	}
	if list := x.lists[interval(w)]; list != nil {
		return *list
	}
	return nil
}

// setGroups sets the list of groups that watch the same key or range as w.
func (x *watchIndex) setGroups(w *kv.Watch, groups []*watchGroup) {
	switch {
	case len(w.End) > 0:
		x.replaceRange(interval(w), groups)
	case len(groups) > 0:
		x.keys[string(w.Key)] = groups
	default:
		delete(x.keys, string(w.Key))
	}
}

func (x *watchIndex) replaceRange(keys adt.Interval, groups []*watchGroup) {
	list := x.lists[keys]
	if list == nil {
		list = new([]*watchGroup)
		x.insert(keys, list)
	} else if len(*list) == 0 {
		x.emptyLists--
	}
	if *list = groups; len(groups) == 0 {
		x.emptyLists++
	}
	if 2*x.emptyLists > len(x.lists) {
		x.dropUnused()
	}
}

func (x *watchIndex) insert(keys adt.Interval, list *[]*watchGroup) {
	x.lists[keys] = list
	x.ranges.Insert(keys, list)
}

// dropUnused rebuilds the tree from the ranges that are still watched.
func (x *watchIndex) dropUnused() {
	old := x.lists
	x.ranges, x.lists, x.emptyLists = adt.NewIntervalTree(), map[adt.Interval]*[]*watchGroup{}, 0
	for keys, list := range old {
		if len(*list) > 0 {
			x.insert(keys, list)
		}
	}
}

func (x *watchIndex) add(w *watcher) {
	groups := x.groupsFor(&w.Watch)
	for _, g := range groups {
		if g.NoPut == w.NoPut && g.NoDelete == w.NoDelete && g.PrevKV == w.PrevKV {
			w.join(g)
			return
		}
	}
	g := &watchGroup{Watch: w.Watch}
	w.join(g)
	x.setGroups(&w.Watch, append(groups, g))
}

func (x *watchIndex) remove(w *watcher) {
	g := w.group
	last := len(g.watchers) - 1
	moved := g.watchers[last]
	g.watchers[w.groupIndex], moved.groupIndex = moved, w.groupIndex
	g.watchers[last] = nil
	g.watchers, w.group = g.watchers[:last], nil
	if last > 0 {
		return
	}
	var rest []*watchGroup
	for _, other := range x.groupsFor(&w.Watch) {
		if other != g {
			rest = append(rest, other)
		}
	}
	x.setGroups(&w.Watch, rest)
}

// visit calls f with each group that watches a key.
func (x *watchIndex) visit(key []byte, f func(*watchGroup)) {
	for _, g := range x.keys[string(key)] {
		f(g)
	}
	if x.ranges.Len() == 0 {
		return
	}
	x.probe.key = key
	x.ranges.Visit(adt.Interval{Begin: &x.probe, End: &x.probe}, x.collect)
	for _, g := range x.found {
		f(g)
	}
	clear(x.found)
	x.probe.key, x.found = nil, x.found[:0]
}

// join puts w into a group.
func (w *watcher) join(g *watchGroup) {
	w.group, w.groupIndex = g, len(g.watchers)
	g.watchers = append(g.watchers, w)
}
