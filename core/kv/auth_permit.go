package kv

import "bytes"

// Caller identifies the user who made a request. The server has already verified the identity. The
// zero Caller is anonymous.
type Caller struct {
	User    string
	Epoch   uint64 // User.Epoch of the password used; 0 if a certificate names the user
	Trusted bool   // the request comes from the server itself, which has every permission
}

// Knows returns OK if c is authenticated or authentication is disabled. As in etcd, a name from a
// certificate counts as authenticated even if no such user exists.
func (a *Auth) Knows(c Caller) Code {
	_, _, code := a.resolveCaller(c)
	return code
}

// IsRoot returns OK if c has every permission, and otherwise the code that explains why not.
func (a *Auth) IsRoot(c Caller) Code {
	u, root, code := a.resolveCaller(c)
	switch {
	case root || code != OK:
		return code
	case u == nil:
		return UserNotFound
	}
	return PermissionDenied
}

func (a *Auth) resolveCaller(c Caller) (u *User, root bool, code Code) {
	switch {
	case !a.Enabled() || c.Trusted:
		return nil, true, OK
	case c.User == "":
		return nil, false, UserEmpty
	}
	u = a.User(c.User)
	if c.Epoch != 0 && (u == nil || u.Epoch != c.Epoch) {
		return nil, false, InvalidToken
	}
	return u, u.Has(Root), OK
}

// Permits returns OK if r.Caller is currently allowed to execute r, and otherwise the refusal code.
// Apply, Read and Query call it themselves. A server must call it before it calls Range or Watch on
// behalf of a client.
func (s *Store) Permits(r *Request) Code {
	if !s.auth.Enabled() {
		return OK
	}
	if r.Caller == (Caller{}) {
		// The servers propose these operations themselves. They leave the caller empty, because a
		// command that names a caller works only once the cluster is at feature level 2.
		switch r.Op {
		case OpCompact, OpHash, OpLeaseKeepAlive, OpLeaseExpire, OpLevel, OpAlarm, OpMemo, OpPart:
			return OK
		}
	}
	u, root, code := s.auth.resolveCaller(r.Caller)
	if root || code != OK || s.userMayExecute(u, r) {
		return code
	}
	return PermissionDenied
}

// userMayExecute reports whether u, who is not root, may execute r. Operations that are not listed
// here are reserved for root.
func (s *Store) userMayExecute(u *User, r *Request) (all bool) {
	a := s.auth
	switch r.Op {
	case OpRange:
		return a.permitsRange(u, MayRead, r.Range.Key, r.Range.End)
	case OpPut:
		// Attaching a key to a lease requires write access to all of the lease's keys. Otherwise u
		// could attach a key that the lease's owner may not delete, and the owner could then no
		// longer revoke the lease.
		p := &r.Put
		return a.permitsRange(u, MayWrite, p.Key, nil) &&
			s.permitsAllKeysOfLease(u, MayWrite, p.Lease) &&
			(!p.PrevKV || a.permitsRange(u, MayRead, p.Key, nil))
	case OpDelete:
		d := &r.Delete
		return a.permitsRange(u, MayWrite, d.Key, d.End) &&
			(!d.PrevKV || a.permitsRange(u, MayRead, d.Key, d.End))
	case OpTxn:
		return r.Txn == nil || s.userMayExecuteTxn(u, r.Txn)
	case OpLeaseGrant:
		return true
	case OpLeaseRevoke:
		return s.permitsAllKeysOfLease(u, MayWrite, r.Lease.ID)
	case OpLeaseTimeToLive:
		return !r.Keys || s.permitsAllKeysOfLease(u, MayRead, r.Lease.ID)
	case OpLeaseKeepAlive:
		all = true
		for _, l := range r.Leases {
			all = all && s.permitsAllKeysOfLease(u, MayWrite, l.ID)
		}
	case OpLeases:
		all = true
		for l := range s.LeasesRenewedAfter(0) {
			all = all && s.permitsAllKeysOfLease(u, MayRead, l.ID)
		}
	case OpAlarm:
		return r.ReadOnly()
	}

	return all
}

// userMayExecuteTxn reports whether u may execute t. It checks both branches, regardless of which
// will run.
func (s *Store) userMayExecuteTxn(u *User, t *Txn) bool {
	for i := range t.Compare {
		if c := &t.Compare[i]; !s.auth.permitsRange(u, MayRead, c.Key, c.End) {
			return false
		}
	}
	for _, branch := range [2][]Request{t.Success, t.Failure} {
		for i := range branch {
			if !s.userMayExecute(u, &branch[i]) {
				return false
			}
		}
	}
	return true
}

// permitsAllKeysOfLease reports whether u has the given access to every key attached to a lease.
// Every put with a lease calls it, so it skips the keys that the same permission covers.
func (s *Store) permitsAllKeysOfLease(u *User, access Access, id int64) bool {
	const maxSteps = 16 // beyond this many keys, a new search is faster
	if id == 0 {
		return true
	}

	s.versionSearchKey.lease = id // with an empty key, the search begins at the lease's first key
	for from := &s.versionSearchKey; ; {
		var permitted *keyRange
		all := true
		steps := 0
		s.leasedKeys.Ascend(from, func(v *keyVersion) bool {
			if v.lease != id {
				return false
			}
			steps++
			if permitted == nil || bytes.Compare(v.key(), permitted.to) >= 0 {
				permitted = s.auth.rangeContaining(u, access, v.key())
				steps = 0
				all = permitted != nil
			}
			return all && permitted.to != nil && steps < maxSteps
		})

		if steps < maxSteps {
			return all
		}
		from = newKeyVersion(permitted.to, nil)
		from.lease = id
	}
}

// rangeContaining returns a key range that contains key and to which a role of u has the given
// access, or nil if there is none. u may be nil.
func (a *Auth) rangeContaining(u *User, access Access, key []byte) *keyRange {
	if u == nil {
		return nil
	}
	for _, name := range u.Roles {
		if s := a.Role(name).rangeContaining(access, key); s != nil {
			return s
		}
	}
	return nil
}

// permitsRange reports whether the roles of a user, together, give access to a whole range.
func (a *Auth) permitsRange(u *User, access Access, key, end []byte) bool {
	for {
		s := a.rangeContaining(u, access, key)
		if s == nil {
			return false
		}
		if s.to == nil || (!isUnboundedRangeEnd(end) && s.endsAtOrAfter(end)) {
			return true
		}
		key = s.to // another role may cover the rest of the range
	}
}

// authorizeAndExecute checks the caller's permissions and then executes s.scratchRequest. Unlike
// execute, it also handles OpAuth, OpMemo and OpPart.
func (s *Store) authorizeAndExecute(dst []byte) []byte {
	r := &s.scratchRequest
	if code := s.Permits(r); code != OK {
		return s.appendErrorResponse(dst, code)
	}
	if r.Op == OpMemo {
		return s.compareAndSwapMetadata(r.Memo, dst)
	}
	if r.Op == OpPart {
		return s.executeCommandPart(r.Part, dst)
	}
	if r.Op != OpAuth {
		return s.execute(dst)
	}
	// Alarms do not block OpAuth, because root must be able to log in to clear them.
	var code Code
	s.auth, code = s.auth.With(r.Auth)
	return AppendResponse(dst, &Response{Code: code, Op: OpAuth, Revision: s.revision})
}
