package kv

// session is what is remembered of a client.
type session struct {
	owner  owner
	client uint64
	high   uint64  // the highest sequence number executed
	used   uint64  // the turn of its last command
	pages  []*page // of its replies, ascending
}

func lowerClient(a, b *session) bool { return a.client < b.client }

// ApplyOnce executes the command of (client, seq) like Apply if it was never executed, else appends
// the response that it got then (B-31). A client may have several commands outstanding, executed in
// any order, on two conditions:
//
//   - it uses sequence number n only when every one up to n - Limits.Window has its answer;
//   - its id is higher than that of any client that was evicted before it began, which ids minted
//     from a log position or a clock are. Otherwise it is refused and takes another id.
//
// A command that breaks them is refused with SessionExpired and not executed, by all replicas
// alike: that is also what the late retry of an evicted client gets (B-36). ReplyGone answers the
// repetition of a write whose answer was too long to keep; a read is simply run again. Client 0 and
// sequence number 0 are Malformed.
func (s *Store) ApplyOnce(client, seq uint64, command, dst []byte) []byte {
	return s.apply(client, seq, false, command, dst)
}

// ApplyNext is ApplyOnce for a client whose commands must be executed in the order of their
// sequence numbers even if several are outstanding (B-27): of a session it executes first number 1
// and then only the number that follows the highest one executed. One beyond that is refused with
// OutOfOrder, which is not remembered: the client gives it again when the ones before it have their
// answers.
func (s *Store) ApplyNext(client, seq uint64, command, dst []byte) []byte {
	return s.apply(client, seq, true, command, dst)
}

func (s *Store) apply(client, seq uint64, inOrder bool, command, dst []byte) []byte {
	k, high := s.session(client), uint64(0)
	if k != nil {
		high = k.high
	}
	// SessionExpired comes before OutOfOrder: the state no longer has the number that an evicted
	// client came to, and the client would wait for its turn for ever.
	switch {
	case client == 0 || seq == 0:
		return s.refuse(dst, Malformed)
	case k == nil && client <= s.floor || seq <= s.low(high):
		return s.refuse(dst, SessionExpired)
	case inOrder && seq-1 > high:
		return s.refuse(dst, OutOfOrder)
	}
	// From here on the command counts as a use of its session, whatever the answer is.
	s.turn++
	if k == nil {
		s.makeRoom()
		k = &session{client: client}
	} else {
		s.sum -= k.digest()
	}
	k = s.ownSession(k)
	k.high, k.used = max(high, seq), s.turn
	s.sum += k.digest()
	if seq <= high {
		if old := k.replyFrom(seq); old != nil && old.seq == seq {
			return s.repeat(old, command, dst)
		}
	}
	start := len(dst)
	dst = s.Apply(command, dst)
	s.remember(k, seq, dst[start:])
	return dst
}

// session returns the session of a client, nil if it has none.
func (s *Store) session(client uint64) *session {
	s.sessionProbe.client = client
	k, _ := s.sessions.Get(&s.sessionProbe)
	return k
}

// ownSession returns k if s may write it, else a copy that takes its place in the tree.
func (s *Store) ownSession(k *session) *session {
	if k.owner == s.owner {
		return k
	}
	c := *k
	c.owner, c.pages = s.owner, append([]*page(nil), k.pages...)
	s.sessions.Set(&c)
	return &c
}

// low is the highest sequence number that a client whose highest is high has let go of.
func (s *Store) low(high uint64) uint64 {
	if window := uint64(s.limits.Window); high > window {
		return high - window
	}
	return 0
}

// repeat answers a command that was executed before.
func (s *Store) repeat(old *reply, command, dst []byte) []byte {
	if old.response != nil {
		return append(dst, old.response...)
	}
	// Running a read again changes nothing, and gives an answer that is at least as new.
	if DecodeRequest(command, &s.request) == nil && s.request.ReadOnly() {
		return s.executePermitted(dst)
	}
	return s.refuse(dst, ReplyGone)
}

// remember records that seq was answered with response, which it copies, and forgets what has left
// the client's window.
func (s *Store) remember(k *session, seq uint64, response []byte) {
	given := reply{seq: seq, digest: responseDigest(response)}
	if len(response) <= s.limits.ReplyBytes {
		given.response = make([]byte, len(response))
		copy(given.response, response)
	}
	k.add(given)
	s.sum += given.sum(k.client) - k.forget(s.low(k.high))
}

// makeRoom evicts the session whose last command is the oldest if the table is full. Its id becomes
// the floor for clients not yet known: nothing that it sends later can run again.
func (s *Store) makeRoom() {
	if s.sessions.Len() < s.limits.Sessions {
		return
	}
	var oldest *session
	s.sessions.Scan(func(k *session) bool {
		if oldest == nil || k.used < oldest.used {
			oldest = k
		}
		return true
	})
	s.sum -= oldest.digest() + s.ownSession(oldest).forget(oldest.high)
	s.sessions.Delete(oldest)
	s.floor = max(s.floor, oldest.client)
}
