package kv

// The bounds of a lease's time to live, in seconds. As in etcd, a shorter TTL is raised to the
// minimum and a longer one is refused.
const (
	MinLeaseTTL = 2
	MaxLeaseTTL = 9_000_000_000
)

// Lease limits the lifetime of the keys attached to it: they are deleted when the lease ends.
//
// The store has no clock. It numbers every grant and renewal, and the leader measures the time
// since it learned of the latest one. After TTL seconds, the leader proposes OpLeaseExpire with
// that number. If the lease was renewed in the meantime, its number has changed and the command has
// no effect on it. Expiry is therefore decided by the log, never by the clock of the replica that
// applies the command (B-36).
type Lease struct {
	ID  int64 // not 0
	TTL int64 // seconds from a grant or renewal until expiry
	// Renewal is the number of the lease's latest grant or renewal. These numbers increase, and are
	// unique across all leases.
	Renewal uint64
}

func (l *Lease) validateArgs() Code {
	if l.TTL > MaxLeaseTTL {
		return LeaseTTLTooLarge
	}
	return OK
}

func lessByLeaseID(a, b *Lease) bool           { return a.ID < b.ID }
func lessByLeaseRenewalOrder(a, b *Lease) bool { return a.Renewal < b.Renewal }

// lease returns the lease of that id, nil if there is none.
func (s *Store) lease(id int64) *Lease {
	s.leaseSearchKey.ID = id
	l, _ := s.leases.Get(&s.leaseSearchKey)
	return l
}

// Lease returns the lease of that id, and whether there is one.
func (s *Store) Lease(id int64) (Lease, bool) {
	if l := s.lease(id); l != nil {
		return *l, true
	}
	return Lease{}, false
}

// LeasesRenewedAfter iterates over the leases whose Renewal is greater than renewal, in Renewal
// order. Pass the highest number that you have seen to visit only the leases granted or renewed
// since. A server that has just started timing leases passes 0 and gives every lease its full TTL.
// The store must not be modified during the iteration.
func (s *Store) LeasesRenewedAfter(renewal uint64) func(yield func(Lease) bool) {
	return func(yield func(Lease) bool) {
		if renewal == ^uint64(0) {
			return
		}
		s.leasesByRenewal.Ascend(&Lease{Renewal: renewal + 1}, func(l *Lease) bool {
			return yield(*l)
		})
	}
}

// runLeaseOp executes one of the lease operations.
func (s *Store) runLeaseOp(r *Request, out *Response) {
	switch r.Op {
	case OpLeaseGrant:
		s.runLeaseGrant(r.Lease, out)
	case OpLeaseRevoke:
		s.endLease(s.lease(r.Lease.ID), out)
	case OpLeaseKeepAlive:
		s.runKeepAlive(r.Leases, out)
	case OpLeaseExpire:
		s.runLeaseExpireCommand(r.Leases, out)
	case OpLeaseTimeToLive:
		s.runLeaseTTLQuery(r.Lease.ID, r.Keys, out)
	case OpLeases:
		s.runLeaseList(out)
	}
}

func (s *Store) checkLeaseGrant(l *Lease) Code {
	switch {
	case l.ID != 0 && s.lease(l.ID) != nil:
		return LeaseExists
	case s.leases.Len() >= s.limits.Leases && s.featureLevel < LargeLevel:
		return TooManyLeases
	}
	return OK
}

func (s *Store) runLeaseGrant(l Lease, out *Response) {
	// The id depends on the state alone, so that every replica chooses the same one (B-32).
	if l.ID == 0 {
		l.ID = s.unusedLeaseID()
	}
	l.TTL = max(l.TTL, MinLeaseTTL)
	out.Leases = []Lease{s.renewLease(l)}
}

// unusedLeaseID returns an unused lease id. The ids are pseudo-random, so they are very unlikely to
// collide with the id of an ended lease or with the sequential ids that a client might choose.
func (s *Store) unusedLeaseID() int64 {
	for {
		s.leaseIDCounter++
		if id := int64(mixHashBits(s.leaseIDCounter) >> 1); id != 0 && s.lease(id) == nil {
			return id
		}
	}
}

// renewLease stores l with the next renewal number, replacing any lease with the same id.
func (s *Store) renewLease(l Lease) Lease {
	if old := s.lease(l.ID); old != nil {
		s.removeLease(old)
	}
	s.leaseRenewalCounter++
	l.Renewal = s.leaseRenewalCounter
	s.leases.Set(&l)
	s.leasesByRenewal.Load(&l)
	s.contentDigest += l.digest()
	return l
}

// removeLease removes a lease but does not delete the keys attached to it.
func (s *Store) removeLease(l *Lease) {
	s.leases.Delete(l)
	s.leasesByRenewal.Delete(l)
	s.contentDigest -= l.digest()
}

// runKeepAlive renews those of the requested leases that exist.
func (s *Store) runKeepAlive(asked []Lease, out *Response) {
	out.Leases = make([]Lease, len(asked))
	for i := range asked {
		out.Leases[i].ID = asked[i].ID
		if l := s.lease(asked[i].ID); l != nil {
			out.Leases[i] = s.renewLease(*l)
		}
	}
}

// runLeaseExpireCommand ends each lease in due that has not been renewed since the expiry was
// proposed. It deletes the keys of all these leases in one revision.
func (s *Store) runLeaseExpireCommand(due []Lease, out *Response) {
	for i := range due {
		// A lease survives if a renewal precedes this command in the log, even if the leader had
		// not seen the renewal when it proposed the expiry (B-36).
		if l := s.lease(due[i].ID); l != nil && l.Renewal == due[i].Renewal {
			out.Leases = append(out.Leases, *l)
			s.endLease(l, out)
		}
	}
}

// endLease removes a lease, deletes its keys, and adds their number to out.Count.
func (s *Store) endLease(l *Lease, out *Response) {
	s.removeLease(l)
	for more := true; more; {
		var batch deleteBatch
		s.eachLeasedKey(l.ID, batch.add)
		more = s.deleteKeys(&batch, out)
	}
}

// eachLeasedKey calls visit with the current version of each key attached to a lease, in key order,
// until visit returns false.
func (s *Store) eachLeasedKey(id int64, visit func(*keyVersion) bool) {
	// The search value has an empty key, so the search begins at the lease's first key.
	s.versionSearchKey.lease = id
	s.leasedKeys.Ascend(&s.versionSearchKey, func(v *keyVersion) bool {
		return v.lease == id && visit(v)
	})
}

func (s *Store) runLeaseTTLQuery(id int64, keys bool, out *Response) {
	l := s.lease(id)
	if l == nil {
		out.Leases = []Lease{{ID: id, TTL: -1}}
		return
	}
	out.Leases = []Lease{*l}
	if !keys {
		return
	}
	s.eachLeasedKey(id, func(v *keyVersion) bool {
		if !s.mayHold(1) {
			out.Keys = nil
			s.omit(out, Range{})
			return false
		}
		out.Keys = append(out.Keys, v.key())
		return true
	})
}

func (s *Store) runLeaseList(out *Response) {
	if !s.mayHold(int64(s.leases.Len())) {
		s.omit(out, Range{})
		return
	}
	s.leases.Scan(func(l *Lease) bool {
		out.Leases = append(out.Leases, *l)
		return true
	})
}
