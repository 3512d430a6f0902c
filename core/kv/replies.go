package kv

// reply is the stored response to one command of a session.
type reply struct {
	seq      uint64
	digest   uint64 // of the response
	response []byte // encoded, and never changed; nil if it was longer than Limits.ReplyBytes
}

// repliesPerPage is the number of consecutive sequence numbers that share a page.
const repliesPerPage = 32

// replyPage holds the replies of a session that have the same value of seq/repliesPerPage, in
// ascending order. It is never empty. A page is the unit of copy-on-write between clones.
type replyPage struct {
	owner   owner
	replies []reply
}

func (p *replyPage) number() uint64 { return p.replies[0].seq / repliesPerPage }

// pageOf returns the index of the page for seq and whether that page exists. If it does not, the
// index is the position at which it would be inserted.
func (k *session) pageOf(seq uint64) (i int, found bool) {
	number, lo, hi := seq/repliesPerPage, 0, len(k.pages)
	for mid := hi - 1; lo < hi; mid = (lo + hi) / 2 { // try the last page first
		switch at := k.pages[mid].number(); {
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

// replyFrom returns the first reply whose sequence number is seq or higher, nil if there is none.
func (k *session) replyFrom(seq uint64) *reply {
	i, _ := k.pageOf(seq)
	for _, p := range k.pages[i:] {
		for j := range p.replies {
			if p.replies[j].seq >= seq {
				return &p.replies[j]
			}
		}
	}
	return nil
}

// mutablePage returns page i of the session's replies for writing. It first copies the page if it
// may be shared with a clone of the store.
func (k *session) mutablePage(i int) *replyPage {
	if p := k.pages[i]; p.owner != k.owner {
		replies := append(make([]reply, 0, len(p.replies)+1), p.replies...)
		k.pages[i] = &replyPage{owner: k.owner, replies: replies}
	}
	return k.pages[i]
}

// add stores r. The session must not already have a reply with its sequence number.
func (k *session) add(r reply) {
	i, found := k.pageOf(r.seq)
	if !found {
		capacity := 1 // size the page like the previous one, since a client may skip numbers
		if i > 0 {
			capacity = len(k.pages[i-1].replies)
		}
		k.pages = append(k.pages, nil)
		copy(k.pages[i+1:], k.pages[i:])
		k.pages[i] = &replyPage{owner: k.owner, replies: make([]reply, 0, capacity)}
	}
	p := k.mutablePage(i)
	p.replies = append(p.replies, r)
	for j := len(p.replies) - 1; j > 0 && p.replies[j-1].seq > r.seq; j-- {
		p.replies[j-1], p.replies[j] = r, p.replies[j-1]
	}
}

// dropReplies drops the replies up to sequence number last, and returns the sum of their digests.
func (k *session) dropReplies(last uint64) (sum uint64) {
	for len(k.pages) > 0 && k.pages[0].replies[0].seq <= last {
		p := k.mutablePage(0)
		sum += p.replies[0].sum(k.client)
		p.replies[0].response = nil
		if p.replies = p.replies[1:]; len(p.replies) == 0 {
			k.pages[0] = nil
			k.pages = k.pages[1:]
		}
	}
	return sum
}

// shortReplyBytes is the size up to which replies share an allocation. It covers those of most
// writes.
const shortReplyBytes = 32

// allocate returns memory for a reply. Replies are forgotten in roughly the order of their arrival,
// so those that share an allocation do not keep it alive for long.
func (k *session) allocate(bytes int) []byte {
	if bytes > shortReplyBytes {
		return make([]byte, bytes)
	}
	if bytes > len(k.replyBuffer) {
		k.replyBuffer = make([]byte, bytes*int(min(k.highestSeq, repliesPerPage)))
	}
	b := k.replyBuffer[:bytes:bytes]
	k.replyBuffer = k.replyBuffer[bytes:]
	return b
}
