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
func (f Refusal) String() string {
	if int(f) < len(refusalNames) {
		return refusalNames[f]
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

// init empties f and sizes it for the given maximum number of commands in flight.
func (f *pendingCommands) init(window int) {
	*f = pendingCommands{
		bySlot: reuseSlice(f.bySlot, window), slotMask: Slot(window - 1),
		hashTable:        reuseSlice(f.hashTable, 2*window),
		outcomes:         reuseSlice(f.outcomes, window)[:0],
		returnedOutcomes: reuseSlice(f.returnedOutcomes, window)[:0],
	}
	clear(f.bySlot)
	clear(f.hashTable)
}

// hashBucket returns the position in the hash table where probing starts for a command.
func (f *pendingCommands) hashBucket(client, seq uint64) uint32 {
	h := (client*0x9e3779b97f4a7c15 ^ seq) * 0xbf58476d1ce4e5b9
	return uint32(h^h>>32) & f.hashMask()
}

// hashMask returns the bit mask that wraps a position in the hash table.
func (f *pendingCommands) hashMask() uint32 { return uint32(len(f.hashTable) - 1) }

// has reports whether a command with the same identity as e is in flight.
func (f *pendingCommands) has(e *Entry) bool {
	for i := f.hashBucket(e.Client, e.Seq); f.hashTable[i] != 0; i = (i + 1) & f.hashMask() {
		m := &f.bySlot[f.hashTable[i]-1]
		if m.client == e.Client && m.seq == e.Seq && m.kind == e.Kind {
			return true
		}
	}
	return false
}

// canTrackSlot reports whether there is space to track a command in slot s.
func (f *pendingCommands) canTrackSlot(s Slot) bool { return f.bySlot[s&f.slotMask].slot == 0 }

// track starts tracking e, which was assigned the free slot s.
func (f *pendingCommands) track(s Slot, e *Entry) {
	m := &f.bySlot[s&f.slotMask]
	i := f.hashBucket(e.Client, e.Seq)
	m.slot, m.client, m.seq, m.hashBucket, m.kind = s, e.Client, e.Seq, i, e.Kind
	for f.hashTable[i] != 0 {
		i = (i + 1) & f.hashMask()
	}
	f.hashTable[i] = 1 + uint32(s&f.slotMask)
	f.count++
}

// finishChosenSlot records the outcome of this node's command in slot s, if there is one, now that
// entry e is chosen there. If e is a membership change, took says whether it was valid and will
// take effect.
func (f *pendingCommands) finishChosenSlot(s Slot, e *Entry, took bool) {
	m := &f.bySlot[s&f.slotMask]
	if m.slot != s {
		return
	}
	switch {
	// Another leader may have filled the slot with its own entry. Without this comparison, the
	// client would be told that a lost command had succeeded (B-22).
	case e.Kind != m.kind || e.Client != m.client || e.Seq != m.seq:
		f.finish(m, Lost)
	case m.kind == Configure && !took:
		f.finish(m, Superseded)
	default:
		f.finish(m, Decided)
	}
}

// markOutcomesUnknownThrough gives the outcome Unknown to the commands in slots up to s, because a
// snapshot has replaced those slots.
func (f *pendingCommands) markOutcomesUnknownThrough(s Slot) {
	for i := range f.bySlot {
		if m := &f.bySlot[i]; m.slot != 0 && m.slot <= s {
			f.finish(m, Unknown)
		}
	}
}

// finish records the outcome of m and stops tracking it. f.outcomes cannot overflow, because at
// most Limits.Window commands can end between two calls to Drain, and each ends only once.
func (f *pendingCommands) finish(m *pendingCommand, o Outcome) {
	n := len(f.outcomes)
	f.outcomes = f.outcomes[:n+1]
	fate := &f.outcomes[n]
	fate.Kind, fate.Client, fate.Seq = m.kind, m.client, m.seq
	fate.Slot, fate.Outcome = m.slot, o
	f.untrack(m)
}

// cancel stops tracking the command in slot s without reporting an outcome. It is used when a
// reserved slot could not be filled.
func (f *pendingCommands) cancel(s Slot) { f.untrack(&f.bySlot[s&f.slotMask]) }

// untrack stops tracking m.
func (f *pendingCommands) untrack(m *pendingCommand) {
	s := m.slot
	m.slot = 0
	f.count--
	f.removeFromHashTable(s, m.hashBucket)
}

// takeOutcomes returns the outcomes recorded since the previous call. The result is valid until the
// next call.
func (f *pendingCommands) takeOutcomes() []Fate {
	if len(f.outcomes) == 0 {
		return nil // no buffer is returned, so there is no need to swap them
	}
	f.outcomes, f.returnedOutcomes = f.returnedOutcomes[:0], f.outcomes
	return f.returnedOutcomes
}

// removeFromHashTable deletes slot s from the hash table, starting the search at bucket. It shifts
// later elements back so that the probe sequence has no gap.
func (f *pendingCommands) removeFromHashTable(s Slot, bucket uint32) {
	index, mask := f.hashTable, f.hashMask()
	p, gap := 1+uint32(s&f.slotMask), bucket
	for index[gap] != p {
		gap = (gap + 1) & mask
	}
	for i := (gap + 1) & mask; index[i] != 0; i = (i + 1) & mask {
		o := &f.bySlot[index[i]-1]
		if (i-o.hashBucket)&mask >= (i-gap)&mask {
			index[gap] = index[i]
			gap = i
		}
	}
	index[gap] = 0
}
