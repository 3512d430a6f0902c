//go:build !npm

package paxos

// chunkBytes is the size of a chunk, unless the whole buffer is smaller or one payload is larger.
const chunkBytes = 1 << 20
