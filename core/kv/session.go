package kv

// clientSession is the state that the store keeps for one client in order to detect retries.
type clientSession struct {
	cowOwner    copyOnWriteOwner
	client      uint64
	highestSeq  uint64            // the highest sequence number executed
	lastUsed    uint64            // Store.sessionLRUClock at the client's last command
	replyPages  []*replyCachePage // of its replies, ascending
	replyBuffer []byte            // memory for the next short replies, which only the owner may use
}

func lessByClientID(a, b *clientSession) bool { return a.client < b.client }

// ApplyOnce executes the command identified by (client, seq) like Apply. If the command was already
// executed, it appends the original response instead (B-31). A client may have several commands in
// flight, which may be executed in any order, on two conditions:
//
//   - It uses sequence number n only after it has received the responses for all numbers up to n -
//     Limits.Window.
//   - Its id is higher than that of every client evicted before its first command. Ids derived from
//     a log position or a clock have this property. A client that is refused for this reason must
//     take a new id.
//
// Every replica refuses a command that violates these conditions with SessionExpired, without
// executing it. The same happens to a late retry from an evicted client (B-36). If the original
// response was too large to store, a retried write gets ReplyGone and a retried read is executed
// again. Client 0 and sequence number 0 are Malformed.
func (s *Store) ApplyOnce(client, seq uint64, command, dst []byte) []byte {
	return s.applyInSession(client, seq, false, command, dst)
}

// ApplyNext is like ApplyOnce, but executes a client's commands in sequence number order even if
// several are in flight (B-27). A session starts at number 1, and only the successor of the highest
// executed number can run next. A higher number is refused with OutOfOrder. That refusal is not
// stored, so the client can retry once the earlier commands have been answered.
func (s *Store) ApplyNext(client, seq uint64, command, dst []byte) []byte {
	return s.applyInSession(client, seq, true, command, dst)
}

func (s *Store) applyInSession(client, seq uint64, inOrder bool, command, dst []byte) []byte {
	k := s.session(client)
	high := uint64(0)
	if k != nil {
		high = k.highestSeq
	}

	// Check for SessionExpired before OutOfOrder. The store has forgotten an evicted client's
	// sequence number, so that client would otherwise get OutOfOrder forever.
	switch {
	case client == 0 || seq == 0:
		return s.appendErrorResponse(dst, Malformed)
	case (k == nil && client <= s.maxEvictedClient) || seq <= s.lastForgottenRequestSeq(high):
		return s.appendErrorResponse(dst, SessionExpired)
	case inOrder && seq-1 > high:
		return s.appendErrorResponse(dst, OutOfOrder)
	}

	// From here on, the command marks its session as recently used, even if it is then refused.
	s.sessionLRUClock++
	if k == nil {
		s.evictSessionIfFull()
		k = &clientSession{client: client}
	} else {
		s.contentDigest -= k.digest()
	}
	k = s.mutableSession(k)
	s.lastSession = k
	k.highestSeq = max(high, seq)
	k.lastUsed = s.sessionLRUClock
	s.contentDigest += k.digest()

	if seq <= high {
		if old := k.firstReplyFromSeq(seq); old != nil && old.seq == seq {
			return s.appendCachedReply(old, command, dst)
		}
	}

	start := len(dst)
	dst = s.Apply(command, dst)
	s.cacheReply(k, seq, dst[start:])
	return dst
}

// session returns the session of a client, nil if it has none.
func (s *Store) session(client uint64) *clientSession {
	// Commands arrive in runs from one client. A session that this store owns is modified in place,
	// and only the command of another client can evict it, which also replaces s.lastSession.
	if k := s.lastSession; k != nil && k.client == client && k.cowOwner == s.cowOwner {
		return k
	}
	s.sessionSearchKey.client = client
	k, _ := s.sessions.Get(&s.sessionSearchKey)
	return k
}

// mutableSession returns the session k for writing. If k may be shared with a clone of the store,
// it first replaces k with a copy.
func (s *Store) mutableSession(k *clientSession) *clientSession {
	if k.cowOwner == s.cowOwner {
		return k
	}
	c := *k
	c.cowOwner = s.cowOwner
	c.replyPages = append([]*replyCachePage(nil), k.replyPages...)
	c.replyBuffer = nil
	s.sessions.Set(&c)
	return &c
}

// lastForgottenRequestSeq returns the highest sequence number that is too old to be remembered,
// given the highest number that the session has executed. It returns 0 if no number is too old.
func (s *Store) lastForgottenRequestSeq(high uint64) uint64 {
	if window := uint64(s.limits.Window); high > window {
		return high - window
	}
	return 0
}

// appendCachedReply appends the response to a retry of a command that was already executed.
func (s *Store) appendCachedReply(old *cachedReply, command, dst []byte) []byte {
	if old.response != nil {
		return append(dst, old.response...)
	}
	// Running a read again changes nothing, and gives an answer that is at least as new.
	if DecodeRequest(command, &s.scratchRequest) == nil && s.scratchRequest.ReadOnly() {
		return s.authorizeAndExecute(dst)
	}
	return s.appendErrorResponse(dst, ReplyGone)
}

// cacheReply stores a copy of the response to command seq, for retries. It drops the stored
// responses that are no longer among the client's last Limits.Window sequence numbers.
func (s *Store) cacheReply(k *clientSession, seq uint64, response []byte) {
	given := cachedReply{seq: seq, responseDigest: s.bound.digest}
	if !s.bound.streamed {
		given.responseDigest = responseDigest(response)
		if len(response) <= s.limits.ReplyBytes {
			given.response = k.allocReply(len(response))
			copy(given.response, response)
		}
	}
	k.addReply(given)
	s.contentDigest += given.digestWithClient(k.client) -
		k.dropReplies(s.lastForgottenRequestSeq(k.highestSeq))
}

// evictSessionIfFull evicts the least recently used session if the table is full. It raises
// s.maxEvictedClient to that client's id, so that later retries from the client are refused instead
// of executed again.
func (s *Store) evictSessionIfFull() {
	if s.sessions.Len() < s.limits.Sessions {
		return
	}
	var oldest *clientSession
	s.sessions.Scan(func(k *clientSession) bool {
		if oldest == nil || k.lastUsed < oldest.lastUsed {
			oldest = k
		}
		return true
	})
	s.contentDigest -= oldest.digest() + s.mutableSession(oldest).dropReplies(oldest.highestSeq)
	s.sessions.Delete(oldest)
	s.maxEvictedClient = max(s.maxEvictedClient, oldest.client)
}
