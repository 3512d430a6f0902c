package kv

// MaxMemoBytes bounds the memo.
const MaxMemoBytes = 32 << 10

// memoLevel is the feature level that brings it.
const memoLevel = 2

// MemoChange is what OpMemo asks for: the memo becomes New if it is Old. Response.Succeeded tells
// whether it was.
type MemoChange struct{ Old, New []byte }

// Memo returns what the drivers have agreed on about their cluster. The store does not read it, no
// key or revision shows it, and a Builder leaves it out.
func (s *Store) Memo() string { return s.memo }

// executeMemo heeds no alarm: to replace a member may be the way out of one.
func (s *Store) executeMemo(c *MemoChange, dst []byte) []byte {
	out := Response{Op: OpMemo, Revision: s.revision, Succeeded: s.memo == string(c.Old)}
	if out.Succeeded {
		s.setMemo(c.New)
	}
	return AppendResponse(dst, &out)
}

func (s *Store) setMemo(memo []byte) {
	s.memo, s.memoSum = string(memo), uint64(digest(kindHead).bytes(memo))
}

func (c *cursor) memo() []byte {
	b := c.bytes("a memo")
	if len(b) > MaxMemoBytes {
		c.fail("a memo of at most 32768 bytes")
	}
	return b
}
