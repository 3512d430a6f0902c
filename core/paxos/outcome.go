package paxos

// A Refusal is the reason why a replica refused a request. The zero value, Taken, means that it did
// not refuse.
type Refusal uint8

// The possible refusals. A refused command has no effect, so it is safe to retry.
const (
	Taken     Refusal = iota // not refused; a command's outcome is reported later, once
	NotLeader                // this node is not the leader; try the node that Leader returns
	Electing                 // no leader is ready yet; retry later
	Full                     // too much is in flight; retry when some commands have finished
	TooLarge                 // Data exceeds Limits.EntryBytes
	Duplicate                // a command with the same identity is in flight on this node
	Malformed                // Client is 0, Kind is not Value, or the members are invalid
	Stale                    // the configuration to replace is no longer the newest
)

var refusalNames = [...]string{
	"taken", "not leader", "electing", "full", "too large", "duplicate", "malformed", "stale",
}

// String returns a short description of the refusal.
func (r Refusal) String() string {
	if int(r) < len(refusalNames) {
		return refusalNames[r]
	}
	return "?"
}

// An Outcome is the final result of a proposed command.
type Outcome uint8

// The outcomes.
const (
	Decided Outcome = 1 + iota // the command was chosen in its assigned slot
	Lost                       // a different entry was chosen in the command's slot
	Unknown                    // a snapshot replaced the slot, so this node cannot tell (B-22)
	// the membership change was chosen, but had no effect, because another change came first
	Superseded
)

// A Fate reports the outcome of one command that Propose or Reconfigure took on this node. For a
// configuration, Client is the leader's ballot and Seq is the slot.
type Fate struct {
	Kind    Kind // Value or Configure
	Client  uint64
	Seq     uint64
	Slot    Slot // the slot assigned to the command
	Outcome Outcome
}

// pendingCommands tracks this node's commands in flight, indexed by slot and by identity.
type pendingCommands struct {
	bySlot           []pendingCommand
	slotMask         Slot
	hashTable        []uint32 // by identity, with linear probing; holds 1 + position in bySlot
	count            int      // number of commands in flight
	outcomes         []Fate   // outcomes found since the last Drain
	returnedOutcomes []Fate   // outcomes that the last Drain returned
}

type pendingCommand struct {
	slot        Slot // 0 if unused
	client, seq uint64
	hashBucket  uint32 // position in the hash table where probing starts
	kind        Kind
}

// init empties pc and sizes it for the given maximum number of commands in flight.
func (pc *pendingCommands) init(window int) {
	*pc = pendingCommands{
		bySlot:           reuseSlice(pc.bySlot, window),
		slotMask:         Slot(window - 1),
		hashTable:        reuseSlice(pc.hashTable, 2*window),
		outcomes:         reuseSlice(pc.outcomes, window)[:0],
		returnedOutcomes: reuseSlice(pc.returnedOutcomes, window)[:0],
	}
	clear(pc.bySlot)
	clear(pc.hashTable)
}

// hashBucket returns the position in the hash table where probing starts for a command.
func (pc *pendingCommands) hashBucket(client, seq uint64) uint32 {
	h := (client*0x9e3779b97f4a7c15 ^ seq) * 0xbf58476d1ce4e5b9
	return uint32(h^h>>32) & pc.hashMask()
}

// hashMask returns the bit mask that wraps a position in the hash table.
func (pc *pendingCommands) hashMask() uint32 { return uint32(len(pc.hashTable) - 1) }

// has reports whether a command with the same identity as e is in flight.
func (pc *pendingCommands) has(e *Entry) bool {
	for i := pc.hashBucket(e.Client, e.Seq); pc.hashTable[i] != 0; i = (i + 1) & pc.hashMask() {
		m := &pc.bySlot[pc.hashTable[i]-1]
		if m.client == e.Client && m.seq == e.Seq && m.kind == e.Kind {
			return true
		}
	}
	return false
}

// canTrackSlot reports whether there is space to track a command in slot s.
func (pc *pendingCommands) canTrackSlot(s Slot) bool { return pc.bySlot[s&pc.slotMask].slot == 0 }

// track starts tracking e, which was assigned the free slot s.
func (pc *pendingCommands) track(s Slot, e *Entry) {
	m := &pc.bySlot[s&pc.slotMask]
	i := pc.hashBucket(e.Client, e.Seq)
	m.slot = s
	m.client = e.Client
	m.seq = e.Seq
	m.hashBucket = i
	m.kind = e.Kind

	for pc.hashTable[i] != 0 {
		i = (i + 1) & pc.hashMask()
	}
	pc.hashTable[i] = 1 + uint32(s&pc.slotMask)
	pc.count++
}

// finishChosenSlot records the outcome of this node's command in slot s, if there is one, now that
// entry e is chosen there. If e is a membership change, took says whether it was valid and will
// take effect.
func (pc *pendingCommands) finishChosenSlot(s Slot, e *Entry, took bool) {
	m := &pc.bySlot[s&pc.slotMask]
	if m.slot != s {
		return
	}

	switch {
	// Another leader may have filled the slot with its own entry. Without this comparison, the
	// client would be told that a lost command had succeeded (B-22).
	case e.Kind != m.kind || e.Client != m.client || e.Seq != m.seq:
		pc.finish(m, Lost)
	case m.kind == Configure && !took:
		pc.finish(m, Superseded)
	default:
		pc.finish(m, Decided)
	}
}

// markOutcomesUnknownThrough gives the outcome Unknown to the commands in slots up to s, because a
// snapshot has replaced those slots.
func (pc *pendingCommands) markOutcomesUnknownThrough(s Slot) {
	for i := range pc.bySlot {
		if m := &pc.bySlot[i]; m.slot != 0 && m.slot <= s {
			pc.finish(m, Unknown)
		}
	}
}

// finish records the outcome of m and stops tracking it. pc.outcomes cannot overflow, because at
// most Limits.Window commands can end between two calls to Drain, and each ends only once.
func (pc *pendingCommands) finish(m *pendingCommand, o Outcome) {
	n := len(pc.outcomes)
	pc.outcomes = pc.outcomes[:n+1]
	fate := &pc.outcomes[n]
	fate.Kind = m.kind
	fate.Client = m.client
	fate.Seq = m.seq
	fate.Slot = m.slot
	fate.Outcome = o
	pc.untrack(m)
}

// cancel stops tracking the command in slot s without reporting an outcome. It is used when a
// reserved slot could not be filled.
func (pc *pendingCommands) cancel(s Slot) { pc.untrack(&pc.bySlot[s&pc.slotMask]) }

// untrack stops tracking m.
func (pc *pendingCommands) untrack(m *pendingCommand) {
	s := m.slot
	m.slot = 0
	pc.count--
	pc.removeFromHashTable(s, m.hashBucket)
}

// takeOutcomes returns the outcomes recorded since the previous call. The result is valid until the
// next call.
func (pc *pendingCommands) takeOutcomes() []Fate {
	if len(pc.outcomes) == 0 {
		return nil // no buffer is returned, so there is no need to swap them
	}
	pc.outcomes, pc.returnedOutcomes = pc.returnedOutcomes[:0], pc.outcomes
	return pc.returnedOutcomes
}

// removeFromHashTable deletes slot s from the hash table, starting the search at bucket. It shifts
// later elements back so that the probe sequence has no gap.
func (pc *pendingCommands) removeFromHashTable(s Slot, bucket uint32) {
	index := pc.hashTable
	mask := pc.hashMask()
	p := 1 + uint32(s&pc.slotMask)
	gap := bucket
	for index[gap] != p {
		gap = (gap + 1) & mask
	}

	for i := (gap + 1) & mask; index[i] != 0; i = (i + 1) & mask {
		o := &pc.bySlot[index[i]-1]
		fromBucket := (i - o.hashBucket) & mask
		fromGap := (i - gap) & mask
		if fromBucket >= fromGap {
			index[gap] = index[i]
			gap = i
		}
	}
	index[gap] = 0
}
