package paxos

// A lease lets a leader answer reads without a round trip to the acceptors. An acceptor that
// confirms a read round refuses promises to other nodes for a while, so no other node can become
// leader during that time.
//
// Leases depend on clocks for safety, so they are off unless Config.Lease is set. Each node uses
// its own clock: the leader measures from before its request, and the acceptor from its reply.
// Config.Drift must cover the difference in their clock rates (B-43).
//
// A lease blocks only Prepare messages. A node that sends an Accept or a Read has already won an
// election. Its prepare quorum overlaps the quorum that granted the lease, and the shared member
// waited for the lease to expire.
//
// An acceptor forgets its leases when it restarts, so it waits for one full lease period before it
// promises anything. A new configuration ends the lease, because its members have not granted it.
type lease struct {
	until        Time   // when this leader's lease expires; 0 if it has none
	holder       Ballot // the ballot to which this acceptor last granted a lease
	grantedUntil Time   // this acceptor refuses promises to other nodes until this time
}

// grantLease grants a lease, starting now, to the leader at ballot b.
func (r *Replica) grantLease(b Ballot) {
	if r.config.Lease > 0 {
		r.lease.holder, r.lease.grantedUntil = b, r.now+r.config.Lease
	}
}

// leasedToOther reports whether this acceptor has granted an unexpired lease to a node other than
// the owner of b. If so, it must not promise b yet.
func (r *Replica) leasedToOther(b Ballot) bool {
	l := &r.lease
	return r.now < l.grantedUntil && (l.holder.Node() != b.Node() || l.holder.Life() != b.Life())
}

// releaseLease cancels the lease granted to the leader at ballot b, which has transferred its
// leadership to this node.
func (r *Replica) releaseLease(b Ballot) {
	if r.lease.holder == b {
		r.lease.grantedUntil = 0
	}
}

// usesLeases reports whether this node may hold a lease as the leader. A witness does not honor
// leases, and would promise to the other replica immediately, so a cluster with a witness has none.
func (r *Replica) usesLeases() bool { return r.config.Lease > 0 && r.standby.witnesses == 0 }

// renewLease starts a read round at every heartbeat, so that a healthy leader's lease never
// expires.
func (r *Replica) renewLease() {
	if r.usesLeases() && r.reader.n == 0 && r.knowsAllChosen() {
		r.reader.readsWaiting = true
	}
}

// extendLease extends the leader's lease after a quorum has confirmed the read round that started
// at the given time.
func (r *Replica) extendLease(began Time) {
	if r.usesLeases() {
		// Measure from the start of the round and subtract the drift, so that the lease expires
		// here before it expires on any acceptor (B-43).
		r.lease.until = max(r.lease.until, began+r.config.Lease-r.config.Drift)
	}
}

// holdsLease reports whether this leader may answer reads without contacting the acceptors.
func (r *Replica) holdsLease() bool {
	return r.config.Lease > 0 && r.now < r.lease.until && r.knowsAllChosen()
}
