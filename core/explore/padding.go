package explore

// cacheLinePadding separates data that different workers write, to prevent false sharing. It spans
// two 64-byte cache lines, because processors often fetch lines in pairs.
type cacheLinePadding [128]byte

// makeCachePaddedWords returns a slice of words that shares no cache line with other data.
func makeCachePaddedWords(words int) []uint64 {
	const between = len(cacheLinePadding{}) / 8
	// Pad both ends, because other data may precede or follow the allocation.
	return make([]uint64, between+words+between)[between:][:words:words]
}
