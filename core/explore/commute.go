package explore

// neighbourhood holds the known deliveries that start or end in one local state.
type neighbourhood struct {
	incoming []deliveryAt // deliveries that lead to this state
	outgoing []cause      // deliveries that have an effect in this state
}

// deliveryAt is a message delivery in a given local state.
type deliveryAt struct {
	local int32
	cause cause
}

// findIndependent looks for pairs of message deliveries that give the same result in either order.
// It is called once the effect of delivery c in local state l has been computed, and compares every
// pair for which both orders may now be known.
func (a *actor) findIndependent(l int32, c cause) {
	e := a.knownEffect(l, c)
	if e == nil || a.base.scene.Once {
		return
	}
	for len(a.neighbours) < len(a.locals) {
		a.neighbours = append(a.neighbours, neighbourhood{})
	}
	at := &a.neighbours[l]
	for _, x := range at.incoming {
		a.checkCommute(x.local, x.cause, c)
	}
	for _, d := range at.outgoing {
		a.checkCommute(l, c, d)
	}
	at.outgoing = append(at.outgoing, c)
	// A delivery that leaves the local state unchanged is already listed in at.outgoing.
	if e.next != l {
		next := &a.neighbours[e.next]
		next.incoming = append(next.incoming, deliveryAt{l, c})
	}
}

// checkCommute records that deliveries c and d commute in local state l, if both orders are known
// to give the same local state and the same messages. It ignores deliveries that produce trace
// records for the checks. It does nothing while the node's bit sets are too small to hold all known
// messages.
func (a *actor) checkCommute(l int32, c, d cause) {
	e, f := a.knownEffect(l, c), a.knownEffect(l, d)
	if c == d || e == nil || f == nil || len(a.base.messageIDs.messages) > 64*len(a.inbox) {
		return
	}
	then, instead := a.knownEffect(e.next, d), a.knownEffect(f.next, c)
	// Deliveries that produce trace records never count as commuting, because the checker may
	// depend on the order of the records.
	if then == nil || instead == nil || then.next != instead.next ||
		e.recordList|f.recordList|then.recordList|instead.recordList != 0 {
		return
	}
	for w := range uint32(len(a.inbox)) {
		if a.masks[e.mask+w]|a.masks[then.mask+w] != a.masks[f.mask+w]|a.masks[instead.mask+w] {
			return
		}
	}
	a.independent[int(e.mask)+d.arg()/64] |= 1 << (d.arg() % 64)
	a.independent[int(f.mask)+c.arg()/64] |= 1 << (c.arg() % 64)
}

// knownEffect returns the effect of delivery c in local state l, or nil if it has none or the
// effect has not been computed.
func (a *actor) knownEffect(l int32, c cause) *effect {
	if n, _ := a.effectIndex.get(uint32(l), uint32(c)); n != 0 && c.kind() == causeDeliver {
		return &a.effects[n]
	}
	return nil
}

// deliveryEffect returns the effect of message m in local state l. The message must be known to
// have an effect there.
func (a *actor) deliveryEffect(l int32, m int) *effect {
	r := &a.reactionCache[int(l)*len(a.inbox)+m/64]
	return &a.effects[a.reactionEffects[r.effectIndex(1<<(m%64))]]
}
