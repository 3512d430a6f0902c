package kv

// MaxMemoBytes is the maximum size of the memo, a string of cluster metadata; see [Store.Memo].
const MaxMemoBytes = 32 << 10

// metadataFeatureLevel is the feature level that introduces the memo (a replicated string of
// cluster metadata).
const metadataFeatureLevel = 2

// MemoChange is the argument of OpMemo, a compare-and-swap: if the memo equals Old, it is set to
// New. Response.Succeeded reports whether it was set.
type MemoChange struct{ Old, New []byte }

// Memo returns the memo, a replicated string in which the servers keep metadata about their
// cluster. The store does not interpret it. It is not visible as a key, changing it creates no
// revision, and a Builder does not copy it.
func (s *Store) Memo() string { return s.clusterMetadata }

// compareAndSwapMetadata executes OpMemo, a compare-and-swap on the cluster's metadata string. It
// ignores alarms, because resolving an alarm may require replacing a member, which updates that
// metadata.
func (s *Store) compareAndSwapMetadata(c *MemoChange, dst []byte) []byte {
	out := Response{Op: OpMemo, Revision: s.revision, Succeeded: s.clusterMetadata == string(c.Old)}
	if out.Succeeded {
		s.setClusterMetadata(c.New)
	}
	return AppendResponse(dst, &out)
}

func (s *Store) setClusterMetadata(memo []byte) {
	s.clusterMetadata = string(memo)
	s.metadataDigest = uint64(digest(chunkKindHeader).addBytes(memo))
}

func (dec *decoder) clusterMetadata() []byte {
	b := dec.bytes("a memo")
	if len(b) > MaxMemoBytes {
		dec.fail("a memo of at most 32768 bytes")
	}
	return b
}
