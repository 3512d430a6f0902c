package explore

// deliveryEdges holds the known deliveries that start or end in one local state.
type deliveryEdges struct {
	incoming []deliveryInState // deliveries that lead to this state
	outgoing []nodeEvent       // deliveries that have an effect in this state
}

// deliveryInState is a message delivery in a given local state.
type deliveryInState struct {
	localState int32
	event      nodeEvent
}

// findCommutingDeliveries looks for pairs of message deliveries that give the same result in either
// order. It is called once the effect of delivery c in local state l has been computed, and
// compares every pair for which both orders may now be known.
func (a *nodeActor) findCommutingDeliveries(l int32, c nodeEvent) {
	e := a.cachedEffect(l, c)
	if e == nil || a.model.scene.Once {
		return
	}
	for len(a.deliveryGraph) < len(a.localStates) {
		a.deliveryGraph = append(a.deliveryGraph, deliveryEdges{})
	}
	at := &a.deliveryGraph[l]
	for _, x := range at.incoming {
		a.checkCommute(x.localState, x.event, c)
	}
	for _, d := range at.outgoing {
		a.checkCommute(l, c, d)
	}
	at.outgoing = append(at.outgoing, c)
	// A delivery that leaves the local state unchanged is already listed in at.outgoing.
	if e.nextState != l {
		next := &a.deliveryGraph[e.nextState]
		next.incoming = append(next.incoming, deliveryInState{l, c})
	}
}

// checkCommute records that deliveries c and d commute in local state l, if both orders are known
// to give the same local state and the same messages. It ignores deliveries that produce trace
// records for the checks. It does nothing while the node's bit sets are too small to hold all known
// messages.
func (a *nodeActor) checkCommute(l int32, c, d nodeEvent) {
	e, f := a.cachedEffect(l, c), a.cachedEffect(l, d)
	if c == d || e == nil || f == nil ||
		len(a.model.messageIDs.messages) > 64*len(a.inboundMessageMask) {
		return
	}
	then, instead := a.cachedEffect(e.nextState, d), a.cachedEffect(f.nextState, c)
	// Deliveries that produce trace records never count as commuting, because the checker may
	// depend on the order of the records.
	if then == nil || instead == nil || then.nextState != instead.nextState ||
		e.traceRecords|f.traceRecords|then.traceRecords|instead.traceRecords != 0 {
		return
	}
	for w := range uint32(len(a.inboundMessageMask)) {
		if a.sentMessageMasks[e.messageMaskOffset+w]|a.sentMessageMasks[then.messageMaskOffset+w] !=
			a.sentMessageMasks[f.messageMaskOffset+w]|
				a.sentMessageMasks[instead.messageMaskOffset+w] {
			return
		}
	}
	a.commutingDeliveries[int(e.messageMaskOffset)+d.arg()/64] |= 1 << (d.arg() % 64)
	a.commutingDeliveries[int(f.messageMaskOffset)+c.arg()/64] |= 1 << (c.arg() % 64)
}

// cachedEffect returns the effect of delivery c in local state l, or nil if it has none or the
// effect has not been computed.
func (a *nodeActor) cachedEffect(l int32, c nodeEvent) *eventEffect {
	if n, _ := a.effectIndex.get(uint32(l), uint32(c)); n != 0 && c.kind() == eventDeliver {
		return &a.eventEffects[n]
	}
	return nil
}

// deliveryEffect returns the effect of message m in local state l. The message must be known to
// have an effect there.
func (a *nodeActor) deliveryEffect(l int32, m int) *eventEffect {
	r := &a.deliveryCache[int(l)*len(a.inboundMessageMask)+m/64]
	return &a.eventEffects[a.deliveryEffectIDs[r.effectIndex(1<<(m%64))]]
}
