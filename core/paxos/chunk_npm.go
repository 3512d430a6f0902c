//go:build npm

package paxos

// payloadChunkBytes is smaller in the npm package, because Open allocates four chunks, and dozens
// of replicas share the 128 MB of a Cloudflare isolate. The size does not affect a replica's
// behavior.
const payloadChunkBytes = 16 << 10
