package paxos

// A leaderLease lets a leader answer reads without a round trip to the acceptors. An acceptor that
// confirms a read round refuses promises to other nodes for a while, so no other node can become
// leader during that time.
//
// Leases depend on clocks for safety, so they are off unless Config.Lease is set. Each node uses
// its own clock: the leader measures from before its request, and the acceptor from its reply.
// Config.Drift must cover the difference in their clock rates (B-43).
//
// A lease blocks only promises, without which no other node can propose in the holder's slots. An
// acceptor still answers the Accept and Read messages of a higher ballot. Their sender may have
// been elected by an earlier configuration, whose quorums need not overlap the one that granted the
// lease, so such a message does not show that the lease has ended. Grants therefore accumulate, and
// each binds the acceptor until it expires or its own holder releases it (B-60).
//
// It is enough to check the grants when a promise is made. Any later grant is for the promised
// ballot or a higher one, and the acceptor stops sending a promise once it has made a higher one.
//
// An acceptor forgets its grants when it restarts, so it starts with a grant to an unknown node. A
// new configuration ends the leader's lease, because its members have not granted it.
type leaderLease struct {
	expiresAt     Time   // when this leader's lease expires; 0 if it has none
	lastReadRound uint64 // the last read round that this leader confirmed under its lease

	holder                Ballot // the ballot of this acceptor's last lease grant; 0 if unknown
	grantedUntil          Time   // this acceptor promises only to the holder's node until this time
	earlierGrantsExpireAt Time   // it promises to no node until this time
}

// blocksBallot reports whether the latest grant is unexpired, and is not to the owner of b.
func (l *leaderLease) blocksBallot(b Ballot, now Time) bool {
	return now < l.grantedUntil && (l.holder.Node() != b.Node() || l.holder.Life() != b.Life())
}

// grantLease grants a lease, starting now, to the leader at ballot b.
func (r *Replica) grantLease(b Ballot) {
	if r.config.Lease == 0 {
		return
	}

	l := &r.lease
	if l.blocksBallot(b, r.now) {
		l.earlierGrantsExpireAt = l.grantedUntil
	}
	l.holder = b
	l.grantedUntil = r.now + r.config.Lease
}

// leaseHeldByOther reports whether a node other than the owner of b may hold an unexpired grant
// from this acceptor. If so, the acceptor must not promise b yet.
func (r *Replica) leaseHeldByOther(b Ballot) bool {
	return r.now < r.lease.earlierGrantsExpireAt || r.lease.blocksBallot(b, r.now)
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
func (r *Replica) usesLeases() bool { return r.config.Lease > 0 && r.witnessStandby.witnesses == 0 }

// renewLease starts a read round at every heartbeat, so that a healthy leader's lease never
// expires. The round asks the acceptors even though the lease is still running.
func (r *Replica) renewLease() {
	if r.usesLeases() && r.readRounds.numPending == 0 && r.knowsAllChosenEntries() {
		r.readRounds.readsWaiting = true
		r.readRounds.sendPending = true
	}
}

// extendLease extends the leader's lease after a quorum has confirmed the read round that started
// at the given time.
func (r *Replica) extendLease(began Time) {
	if r.usesLeases() {
		// Measure from the start of the round and subtract the drift, so that the lease expires
		// here before it expires on any acceptor (B-43).
		r.lease.expiresAt = max(r.lease.expiresAt, began+r.config.Lease-r.config.Drift)
	}
}

// holdsLease reports whether this leader may answer reads without contacting the acceptors.
func (r *Replica) holdsLease() bool {
	return r.config.Lease > 0 && r.now < r.lease.expiresAt && r.knowsAllChosenEntries()
}
