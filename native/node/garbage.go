package node

// A collection is worth its time once compaction has freed minGarbageBytes, and one part in
// garbageShare of the store.
const minGarbageBytes, garbageShare = 32 << 20, 16

// compactedGarbage decides when to collect the values that compaction has freed. Until they are
// collected, new values need new memory. Go does not move objects, so that memory can never be
// returned: a few values stay in each part of it.
type compactedGarbage struct {
	peakBytes int64 // the largest size of the store since the last collection was due
}

// collectionDue notes the size of the store, and reports whether to collect garbage now.
func (g *compactedGarbage) collectionDue(storeBytes int64, sweeping bool) bool {
	g.peakBytes = max(g.peakBytes, storeBytes)
	if sweeping || g.peakBytes-storeBytes < max(minGarbageBytes, g.peakBytes/garbageShare) {
		return false
	}
	g.peakBytes = storeBytes
	return true
}
