package explore

// localStateDeliveryEdges holds the known deliveries that start or end in one local state.
type localStateDeliveryEdges struct {
	incoming []deliveryAtLocalState // deliveries that lead to this state
	outgoing []nodeEvent            // deliveries that have an effect in this state
}

// deliveryAtLocalState is a message delivery in a given local state.
type deliveryAtLocalState struct {
	localState int32
	event      nodeEvent
}

// findCommutingDeliveries looks for pairs of message deliveries that give the same result in either
// order. It is called once the effect of delivery c in local state l has been computed, and
// compares every pair for which both orders may now be known.
func (a *nodeActor) findCommutingDeliveries(l int32, c nodeEvent) {
	e := a.cachedDeliveryEffect(l, c)
	if e == nil || a.model.scene.Once {
		return
	}
	for len(a.deliveryGraph) < len(a.localStates) {
		a.deliveryGraph = append(a.deliveryGraph, localStateDeliveryEdges{})
	}
	at := &a.deliveryGraph[l]
	for _, x := range at.incoming {
		a.markIfDeliveriesCommute(x.localState, x.event, c)
	}
	for _, d := range at.outgoing {
		a.markIfDeliveriesCommute(l, c, d)
	}
	at.outgoing = append(at.outgoing, c)
	// A delivery that leaves the local state unchanged is already listed in at.outgoing.
	if e.nextState != l {
		next := &a.deliveryGraph[e.nextState]
		next.incoming = append(next.incoming, deliveryAtLocalState{l, c})
	}
}

// markIfDeliveriesCommute records that deliveries c and d commute in local state l, if both orders
// are known to give the same local state and the same messages. It ignores deliveries that produce
// trace records for the checks. It does nothing while the node's bit sets are too small to hold all
// known messages.
func (a *nodeActor) markIfDeliveriesCommute(l int32, c, d nodeEvent) {
	e := a.cachedDeliveryEffect(l, c)
	f := a.cachedDeliveryEffect(l, d)
	if c == d || e == nil || f == nil ||
		len(a.model.messageIDs.messages) > 64*len(a.inboundMessageMask) {
		return
	}
	then := a.cachedDeliveryEffect(e.nextState, d)
	instead := a.cachedDeliveryEffect(f.nextState, c)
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
	a.commutingDeliveries[int(e.messageMaskOffset)+d.operand()/64] |= 1 << (d.operand() % 64)
	a.commutingDeliveries[int(f.messageMaskOffset)+c.operand()/64] |= 1 << (c.operand() % 64)
}

// cachedDeliveryEffect returns the effect of delivery c in local state l, or nil if it has none or
// the effect has not been computed.
func (a *nodeActor) cachedDeliveryEffect(l int32, c nodeEvent) *eventEffect {
	if n, _ := a.effectIndex.get(uint32(l), uint32(c)); n != 0 && c.kind() == eventDeliver {
		return &a.eventEffects[n]
	}
	return nil
}

// deliveryEffect returns the effect of message m in local state l. The message must be known to
// have an effect there.
func (a *nodeActor) deliveryEffect(l int32, m int) *eventEffect {
	r := &a.deliveryCache[int(l)*len(a.inboundMessageMask)+m/64]
	return &a.eventEffects[a.deliveryEffectIDs[r.effectIndexOfLowestBit(1<<(m%64))]]
}
