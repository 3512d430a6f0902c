package paxos

// A lease lets a leader answer reads without a round: acceptors that answered a round promise
// nothing to another node for a while, so nobody else can lead meanwhile. It is off unless
// Config.Lease says how long, because it is as safe as the clocks are: each node measures on its
// own, from before the question at the leader and from the answer at the acceptor, and Config.Drift
// must cover how far their rates differ (B-43 of library/pitfalls).
//
// Only a Prepare is refused for a lease. A node that sends an Accept or a Read leads already: the
// quorum that promised shares a member with the one that granted the lease, and that member waited
// for the lease to end.
//
// An acceptor that restarts has forgotten the leases that it granted, so it waits for a whole lease
// before it promises anything. A configuration that becomes known ends the lease: its members have
// granted nothing.
type lease struct {
	until        Time   // a leader may answer reads alone until then; 0: it has no lease
	holder       Ballot // the ballot to which this acceptor last granted a lease
	grantedUntil Time   // this acceptor promises nothing to other nodes until then
}

// grantLease promises the leader at ballot b, whose round is answered now, a lease from now on.
func (r *Replica) grantLease(b Ballot) {
	if r.config.Lease > 0 {
		r.lease.holder, r.lease.grantedUntil = b, r.now+r.config.Lease
	}
}

// leasedToOther reports whether another node holds a lease of this acceptor, which forbids to
// promise b yet.
func (r *Replica) leasedToOther(b Ballot) bool {
	l := &r.lease
	return r.now < l.grantedUntil && (l.holder.Node() != b.Node() || l.holder.Life() != b.Life())
}

// releaseLease ends the lease of the leader at ballot b: it gave up in favour of this node.
func (r *Replica) releaseLease(b Ballot) {
	if r.lease.holder == b {
		r.lease.grantedUntil = 0
	}
}

// renewLease begins a round with every beat, so that the lease does not end while the leader lives.
func (r *Replica) renewLease() {
	if r.config.Lease > 0 && r.reader.n == 0 && r.knowsAllChosen() {
		r.reader.readsWaiting = true
	}
}

// extendLease extends the leader's lease: a quorum answered the round that began at that time.
func (r *Replica) extendLease(began Time) {
	// A witness grants no lease: it would promise to the other machine at once.
	if r.config.Lease > 0 && r.standby.witnesses == 0 {
		r.lease.until = max(r.lease.until, began+r.config.Lease-r.config.Drift)
	}
}

// holdsLease reports whether this leader may answer reads without a round.
func (r *Replica) holdsLease() bool {
	return r.config.Lease > 0 && r.now < r.lease.until && r.knowsAllChosen()
}
