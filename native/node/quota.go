package node

import (
	"sync/atomic"

	"github.com/synodlab/synod/core/kv"
)

// What the store takes in memory besides keys and values.
const (
	versionOverhead = 80
	keyOverhead     = 70
)

// quotaFile is in a data directory whose store has been within its quota, overhead included.
// Earlier versions counted only keys and values. A store that they filled keeps being counted that
// way until it fits, or an upgrade alone would stop all writes.
const (
	quotaFile = "QUOTA"
	quotaText = "synod quota 1\nThe quota of this directory counts the overhead of each version.\n"
)

// quota decides whether this node has room for a command. It is never used while commands are
// applied, so nodes may differ.
type quota struct {
	configured int64 // negative for no bound
	bytes      int64 // the same, or less if the process has little memory
	// countsOverhead is false while only keys and values are counted, against the configured bound.
	countsOverhead atomic.Bool
	warned         lastWarning
}

// baseMemory is what a node needs whatever its store holds.
const baseMemory = 128 << 20

func (q *quota) set(configured, memory int64) {
	q.configured, q.bytes = configured, configured
	// While a node installs a snapshot it holds two stores, and the collector needs some room too.
	if fits := max(memory-baseMemory, memory/4) * 2 / 5; memory > 0 && (configured < 0 ||
		fits < configured) {
		q.bytes = fits
	}
}

// weight returns what a store counts for, overhead included.
func weight(s *kv.Stats) int64 {
	return s.Bytes + versionOverhead*s.Versions + keyOverhead*s.Keys + leaseBytes*int64(s.Leases)
}

// QuotaNeeded returns the least Config.QuotaBytes that a store with these counts fits into.
func QuotaNeeded(s kv.Stats) int64 { return weight(&s) }

// fits reports whether the store is within the quota after so many bytes more, overhead included.
func (q *quota) fits(s *kv.Stats, added int64) bool {
	return q.bytes < 0 || weight(s)+added < q.bytes
}

// hasRoom reports whether so many bytes may be added to the store.
func (n *Node) hasRoom(s *kv.Stats, added int64) bool {
	q := &n.quota
	if q.countsOverhead.Load() {
		return q.fits(s, added)
	}
	if q.fits(s, 0) {
		// The store of a new disk may fit only because most of it has not arrived yet.
		if n.engine.CaughtUp() && !q.countsOverhead.Swap(true) {
			n.engine.KeepFile(quotaFile, []byte(quotaText))
		}
		return q.fits(s, added)
	}
	if q.warned.isDue(n.cfg.Now()) {
		n.cfg.Logger.Warn("the store takes more memory than its quota allows; until it fits, only "+
			"keys and values are counted, as in earlier versions: compact, or raise the quota",
			"bytes", weight(s), "quota", q.bytes)
	}
	return q.configured < 0 || s.Bytes+added < q.configured
}

// countsAsBefore reports whether the store is tolerated only because an earlier version filled it.
func (q *quota) countsAsBefore(s *kv.Stats) bool {
	return !q.countsOverhead.Load() && !q.fits(s, 0)
}
