package explore

// padding separates data that different workers write, to prevent false sharing. It spans two
// 64-byte cache lines, because processors often fetch lines in pairs.
type padding [128]byte

// paddedWords returns a slice of words that shares no cache line with other data.
func paddedWords(words int) []uint64 {
	const between = len(padding{}) / 8
	// Pad both ends, because other data may precede or follow the allocation.
	return make([]uint64, between+words+between)[between:][:words:words]
}
