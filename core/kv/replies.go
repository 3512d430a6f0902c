package kv

// cachedReply is the stored response to one command of a session.
type cachedReply struct {
	seq            uint64
	responseDigest uint64 // of the response
	response       []byte // encoded, and never changed; nil if it was longer than Limits.ReplyBytes
}

// repliesPerPage is the number of consecutive sequence numbers that share a page.
const repliesPerPage = 32

// replyCachePage holds the replies of a session that have the same value of seq/repliesPerPage, in
// ascending order. It is never empty. A page is the unit of copy-on-write between clones.
type replyCachePage struct {
	cowOwner copyOnWriteOwner
	replies  []cachedReply
}

func (p *replyCachePage) pageNumber() uint64 { return p.replies[0].seq / repliesPerPage }

// findReplyCachePage returns the index of the page for seq and whether that page exists. If it does
// not, the index is the position at which it would be inserted.
func (s *clientSession) findReplyCachePage(seq uint64) (i int, found bool) {
	number := seq / repliesPerPage
	lo := 0
	hi := len(s.replyPages)
	for mid := hi - 1; lo < hi; mid = (lo + hi) / 2 { // try the last page first
		switch at := s.replyPages[mid].pageNumber(); {
		case at == number:
			return mid, true
		case at < number:
			lo = mid + 1
		default:
			hi = mid
		}
	}
	return lo, false
}

// firstReplyFromSeq returns the first reply whose sequence number is seq or higher, nil if there is
// none.
func (s *clientSession) firstReplyFromSeq(seq uint64) *cachedReply {
	i, _ := s.findReplyCachePage(seq)
	for _, p := range s.replyPages[i:] {
		for j := range p.replies {
			if p.replies[j].seq >= seq {
				return &p.replies[j]
			}
		}
	}
	return nil
}

// mutableReplyCachePage returns page i of the session's replies for writing. It first copies the
// page if it may be shared with a clone of the store.
func (s *clientSession) mutableReplyCachePage(i int) *replyCachePage {
	if p := s.replyPages[i]; p.cowOwner != s.cowOwner {
		replies := append(make([]cachedReply, 0, len(p.replies)+1), p.replies...)
		s.replyPages[i] = &replyCachePage{cowOwner: s.cowOwner, replies: replies}
	}
	return s.replyPages[i]
}

// addReply stores r. The session must not already have a reply with its sequence number.
func (s *clientSession) addReply(r cachedReply) {
	i, found := s.findReplyCachePage(r.seq)
	if !found {
		capacity := 1 // size the page like the previous one, since a client may skip numbers
		if i > 0 {
			capacity = len(s.replyPages[i-1].replies)
		}
		s.replyPages = append(s.replyPages, nil)
		copy(s.replyPages[i+1:], s.replyPages[i:])
		s.replyPages[i] = &replyCachePage{
			cowOwner: s.cowOwner,
			replies:  make([]cachedReply, 0, capacity),
		}
	}
	p := s.mutableReplyCachePage(i)
	p.replies = append(p.replies, r)
	for j := len(p.replies) - 1; j > 0 && p.replies[j-1].seq > r.seq; j-- {
		p.replies[j-1], p.replies[j] = r, p.replies[j-1]
	}
}

// dropReplies drops the replies up to sequence number last, and returns the sum of their digests.
func (s *clientSession) dropReplies(last uint64) (sum uint64) {
	for len(s.replyPages) > 0 && s.replyPages[0].replies[0].seq <= last {
		p := s.mutableReplyCachePage(0)
		sum += p.replies[0].digestWithClient(s.client)
		p.replies[0].response = nil
		p.replies = p.replies[1:]
		if len(p.replies) == 0 {
			s.replyPages[0] = nil
			s.replyPages = s.replyPages[1:]
		}
	}
	return sum
}

// maxReplySizeForSlab is the size up to which replies share an allocation. It covers those of most
// writes.
const maxReplySizeForSlab = 32

// allocReply returns memory for a reply. Replies are forgotten in roughly the order of their
// arrival, so those that share an allocation do not keep it alive for long.
func (s *clientSession) allocReply(bytes int) []byte {
	if bytes > maxReplySizeForSlab {
		return make([]byte, bytes)
	}
	if bytes > len(s.replyBuffer) {
		s.replyBuffer = make([]byte, bytes*int(min(s.highestSeq, repliesPerPage)))
	}
	b := s.replyBuffer[:bytes:bytes]
	s.replyBuffer = s.replyBuffer[bytes:]
	return b
}
