package explore

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// actor is one node and all the local states in which the search has found it. Local states are
// numbered from 0, the initial state. The node's process, disk and timers live in a private
// simulation in which no other node runs. To return to a local state, the actor replays the events
// that first led to it, in a new simulation if necessary.
type actor struct {
	base            *modelBase
	node            sim.Node
	locals          []localState
	index           map[string]int32
	effects         []effect        // index 0 means that the event has no effect
	effectIndex     pairMap         // maps (local state, cause) to an index in effects
	inbox           []uint64        // set of messages addressed to this node
	reactionCache   []reactions     // by local state and by group of 64 messages
	reactionEffects []uint32        // indexes in effects; each reactions value owns a range
	masks           []uint64        // for each effect: the set of messages that it sends
	independent     []uint64        // for each effect: the deliveries that commute with it
	neighbours      []neighbourhood // by local state

	world        *sim.World
	currentLocal int32 // the local state that the simulation is in
	bytes        []byte
	path         []int32
	sent         []int32 // messages sent by the current event
	flight       int
	injecting    bool
	observing    bool // keep each new effect in observations, for the symmetry check
	observations []observation
}

// localState is a local state of an actor: the event that first led to it, and the timers and
// writes that are pending in it.
type localState struct {
	parent     int32
	cause      cause
	up         bool
	timers     uint32 // set of running timers
	writes     int    // number of pending disk writes
	predicates uint64 // bit set of the condition predicates that hold in this state
}

// effect is the result of one event at an actor.
type effect struct {
	next       int32
	recordList uint32  // ID of the list of trace records that it produces; 0 if none
	mask       uint32  // offset of its sets in actor.masks and actor.independent
	sends      []int32 // IDs of the messages that it sends
}

// reactions caches the effects of delivering a group of 64 messages to an actor in one local state.
// Each bit of a field represents one message.
type reactions struct {
	known        uint64 // messages whose effect has been computed
	effective    uint64 // messages that have an effect
	changesState uint64 // messages that change the local state
	emitsRecords uint64 // messages that produce trace records for the checks
	offset       uint32 // offset of the live messages' effects in actor.reactionEffects
}

// cause encodes an event at a node. The high bits hold its kind, and the low bits an argument.
type cause uint32

const (
	causeDeliver cause = iota << causeShift // argument: the message ID
	causeStart                              // argument: an index in modelBase.starts
	causeFire                               // argument: the timer
	causeSync
	causeCrash   // argument: how many pending writes survive
	causeRestart // argument: as for causeCrash, if the node is up
	causeSuspect // argument: the suspected node
)

const causeShift = 26

func (c cause) kind() cause { return c >> causeShift << causeShift }
func (c cause) arg() int    { return int(c & (1<<causeShift - 1)) }

func newActor(st *modelBase, n sim.Node) *actor {
	a := &actor{base: st, node: n, index: map[string]int32{}, effects: make([]effect, 1)}
	a.resetWorld()
	a.internLocal(0, 0)
	return a
}

// resetWorld starts a new simulation for the actor, which puts the node in its initial local state.
func (a *actor) resetWorld() {
	a.world, a.currentLocal = a.base.scene.Begin(a.world), 0
	// If delivered messages stay in the network, a request can be delivered any number of times.
	// Identical replies would then pile up while waiting for a disk write, and each would create
	// another local state. Keep makes the simulator drop such duplicates.
	if !a.base.scene.Once {
		a.world.Keep()
	}
	a.base.countReplays(len(a.base.log.Records) + len(a.base.scene.Place.Nodes))
	a.world.Hooks = sim.Hooks{Sent: func(flight int) {
		// Do not count a message that a.deliver injects as sent by this actor: it comes from
		// another node.
		if a.injecting {
			a.flight = flight
			return
		}
		a.sent = append(a.sent, a.base.messageIDs.intern(a.world.Message(flight)))
	}}
}

// internLocal returns the ID of the node's current local state. If the state is new, it records
// that event c led to it from parent.
func (a *actor) internLocal(parent int32, c cause) int32 {
	a.bytes = a.world.AppendLocal(a.bytes[:0], a.node)
	if n, ok := a.index[string(a.bytes)]; ok {
		return n
	}
	n := int32(len(a.locals))
	a.index[string(a.bytes)] = n
	l := localState{parent: parent, cause: c, up: a.world.Up(a.node),
		predicates: a.base.histories.conditions.evalLocal(a.world, a.node)}
	for _, x := range a.world.Choices(nil) {
		if x.Node != a.node {
			continue
		}
		switch x.Kind {
		case sim.ChooseFire:
			l.timers |= 1 << x.Timer
		case sim.ChooseCrash:
			// There is a crash choice for each number of surviving writes, so the largest is the
			// number of pending writes.
			l.writes = max(l.writes, x.Keep)
		}
	}
	a.base.hasPendingWrites = a.base.hasPendingWrites || l.writes > 0
	a.locals = append(a.locals, l)
	if n > maxLocals {
		a.base.limitReached = "states of one node: more than 65,536"
	}
	return n
}

// maxLocals is the highest allowed ID of a local state.
const maxLocals = 1<<16 - 1

// replayTo brings the simulated node into local state l by replaying events.
func (a *actor) replayTo(l int32) {
	a.path = a.path[:0]
	for x := l; x != a.currentLocal; x = a.locals[x].parent {
		// A simulation cannot be rewound, so start over if l is not a descendant of the current
		// state.
		if x == 0 {
			a.resetWorld()
			break
		}
		a.path = append(a.path, x)
	}
	for i := len(a.path) - 1; i >= 0; i-- {
		a.runEvent(a.locals[a.path[i]].cause)
		a.base.countReplays(1)
		a.currentLocal = a.path[i]
	}
}

// effect returns the effect of event c in local state l, or nil if it has none. If the effect is
// not cached and view k is read-only, it sets k.cacheMiss and returns nil.
func (a *actor) effect(k *view, l int32, c cause) *effect {
	n, known := a.effectIndex.get(uint32(l), uint32(c))
	if !known {
		if !k.fillsCaches {
			k.cacheMiss = true
			return nil
		}
		n = a.computeEffect(l, c)
		a.effectIndex.put(uint32(l), uint32(c), n)
		// This must follow put, because findIndependent looks up the new effect.
		a.findIndependent(l, c)
		if a.observing {
			a.observations = append(a.observations, observation{l, c, n})
		}
	}
	if n == 0 {
		return nil
	}
	return &a.effects[n]
}

// computeEffect runs event c in local state l. It returns the index of the effect, or 0 if there is
// none.
func (a *actor) computeEffect(l int32, c cause) uint32 {
	if a.base.limitReached != "" {
		return 0
	}
	a.replayTo(l)
	log := a.base.log
	log.Records = log.Records[:0]
	a.sent = a.sent[:0]
	// A refused event changes nothing, so the node is still in state l and a.currentLocal remains
	// valid.
	if a.runEvent(c) != "" {
		return 0
	}
	chain := a.base.histories.internRecords(log.Records, a.node)
	e := effect{next: a.internLocal(l, c), recordList: chain, sends: slices.Clone(a.sent)}
	a.base.fillInboxes()
	a.currentLocal = e.next
	if e.next == l && len(e.sends) == 0 && a.base.histories.isIgnorable(e.recordList) {
		return 0
	}
	a.effects = append(a.effects, e)
	a.buildMasks(len(a.effects) - 1)
	return uint32(len(a.effects) - 1)
}

// runEvent runs event c in the node's simulation. If the event is not possible, it returns the
// reason.
func (a *actor) runEvent(c cause) (refusal string) {
	w, what := a.world, c.arg()
	switch c.kind() {
	case causeDeliver:
		return a.deliver(&a.base.messageIDs.messages[what])
	case causeStart:
		return w.Do(a.node, a.base.starts[what].input())
	case causeFire:
		return w.Fire(a.node, what)
	case causeSync:
		return w.Sync(a.node)
	case causeSuspect:
		return w.Do(a.node, suspicion(sim.Node(what)))
	case causeCrash:
		return w.Take(sim.Choice{Kind: sim.ChooseCrash, Node: a.node, Keep: what})
	}
	if w.Up(a.node) {
		w.Take(sim.Choice{Kind: sim.ChooseCrash, Node: a.node, Keep: what})
	}
	return w.Restart(a.node, a.base.scene.Losing)
}

func suspicion(peer sim.Node) sim.Input {
	return sim.Input{Kind: sim.Suspect, Peers: []sim.Node{peer}}
}

// deliver injects message m into the node's simulation and delivers it to the node.
func (a *actor) deliver(m *sim.Message) (refusal string) {
	a.flight, a.injecting = -1, true
	a.world.Convey(*m)
	a.injecting = false
	if a.flight < 0 {
		return "the link is cut"
	}
	return a.world.Deliver(a.flight)
}

// widen resizes the actor's message sets to the given number of words.
func (a *actor) widen(words int) {
	either, width := a.independent, len(a.inbox)
	a.inbox, a.reactionCache, a.reactionEffects = make([]uint64, words), nil, nil
	a.masks, a.independent = nil, nil
	for n := range a.effects {
		was := int(a.effects[n].mask)
		a.buildMasks(n)
		// Keep the bits that record which deliveries commute. They cannot be rebuilt, because two
		// deliveries are compared only once, when their effects first become known.
		copy(a.independent[a.effects[n].mask:], either[was:was+width])
	}
}

// buildMasks allocates the bit sets of effect n, and fills in the set of messages that it sends.
func (a *actor) buildMasks(n int) {
	e := &a.effects[n]
	e.mask = uint32(len(a.masks))
	a.masks = append(a.masks, make([]uint64, len(a.inbox))...)
	a.independent = append(a.independent, make([]uint64, len(a.inbox))...)
	for _, m := range e.sends {
		// Skip m if it does not fit in the set yet. widen rebuilds the sets when they grow.
		if int(m)/64 < len(a.inbox) {
			a.masks[int(e.mask)+int(m)/64] |= 1 << (m % 64)
		}
	}
}

// addToInbox records that message m is addressed to this node.
func (a *actor) addToInbox(m int) { a.inbox[m/64] |= 1 << (m % 64) }

// reactionsTo returns the effects of delivering each of up to 64 messages in local state l. The
// argument word is a bit mask, in which bit i selects the message with ID 64*w+i.
func (a *actor) reactionsTo(k *view, l int32, w int, word uint64) *reactions {
	at := int(l)*len(a.inbox) + w
	if at < len(a.reactionCache) && word&^a.reactionCache[at].known == 0 {
		return &a.reactionCache[at]
	}
	if !k.fillsCaches {
		k.cacheMiss = true
		return &reactions{}
	}
	return a.computeReactions(k, l, w, word)
}

// computeReactions computes and caches the result of reactionsTo.
func (a *actor) computeReactions(k *view, l int32, w int, word uint64) *reactions {
	at := int(l)*len(a.inbox) + w
	for len(a.reactionCache) <= at {
		a.reactionCache = append(a.reactionCache, reactions{})
	}
	r := a.reactionCache[at]
	for unmet := word &^ r.known; unmet != 0; unmet &= unmet - 1 {
		bit := unmet & -unmet
		r.known |= bit
		if a.effect(k, l, causeDeliver|cause(w*64+bits.TrailingZeros64(bit))) != nil {
			r.effective |= bit
		}
	}
	r.offset = uint32(len(a.reactionEffects))
	for live := r.effective; live != 0; live &= live - 1 {
		n, _ := a.effectIndex.get(uint32(l),
			uint32(causeDeliver)|uint32(w*64+bits.TrailingZeros64(live)))
		a.reactionEffects = append(a.reactionEffects, n)
		if a.effects[n].next != l {
			r.changesState |= live & -live
		}
		if a.effects[n].recordList != 0 {
			r.emitsRecords |= live & -live
		}
	}
	a.reactionCache[at] = r
	return &a.reactionCache[at]
}
