//go:build !npm

package paxos

// payloadChunkBytes is the size of a chunk, unless the whole buffer is smaller or one payload
// is larger.
const payloadChunkBytes = 1 << 20
