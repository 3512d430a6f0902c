package paxos

// A Learner implements the learner role of Paxos: it finds out which entries are chosen. It has two
// ways to do so. It counts Accepted messages from distinct acceptors, separately for each slot and
// ballot (B-17, B-20). It also processes Chosen messages, which either carry the chosen entries, or
// confirm the entries that were accepted at exactly the message's ballot (B-28).
//
// It counts votes for up to four ballots per slot, and forgets the lowest ballot if there are more.
// That can delay learning, but cannot lead to a wrong result.
type Learner struct {
	members     Members
	log         *logRing
	tallies     []voteTally
	chosenSlots []Slot // a ring buffer that holds s if slot s is chosen and its entry is in log
}

// A voteTally is the set of acceptors that voted in one slot at one ballot.
type voteTally struct {
	slot   Slot
	ballot Ballot
	voters NodeSet
}

const talliesPerSlot = 4

// NewLearner returns a learner that knows of no chosen entry. It allocates the learner's memory up
// front.
func NewLearner(members Members, limits Limits) (*Learner, error) {
	l := &Learner{}
	if err := l.Renew(members, limits); err != nil {
		return nil, err
	}
	return l, nil
}

// Renew resets l to the state that NewLearner returns, reusing its memory. If Renew returns an
// error, l is unchanged.
func (l *Learner) Renew(members Members, limits Limits) error {
	if err := limits.validate(); err != nil {
		return err
	}
	if members.voters == 0 {
		return errNoVoters
	}

	*l = Learner{
		members:     members,
		log:         reuseLogRing(l.log, &limits),
		tallies:     reuseSlice(l.tallies, limits.Window*talliesPerSlot),
		chosenSlots: reuseSlice(l.chosenSlots, limits.Window),
	}
	clear(l.tallies)
	clear(l.chosenSlots)
	return nil
}

// Prefix returns the highest slot up to which every slot is known to be chosen (B-29).
func (l *Learner) Prefix() Slot { return l.log.chosenPrefix }

// Chosen reports whether the learner knows the entry chosen in slot s, and if so stores it in e.
// The entry's Data is valid until the next call to Learn. The learner forgets slots that are far
// below the prefix.
func (l *Learner) Chosen(s Slot, e *Entry) bool {
	c := l.log.headerForSlot(s)
	undecided := s > l.log.chosenPrefix && l.chosenSlots[s&l.log.slotMask] != s
	if c == nil || undecided {
		return false
	}
	*e = *l.log.entry(s)
	return true
}

// Learn processes an Accepted or Chosen message and returns the chosen prefix. An Accepted message
// counts as a vote, and also supplies the value if it carries entries. Malformed messages and votes
// from non-voters are ignored. Learn does not retain m.
func (l *Learner) Learn(m *Message) (prefix Slot) {
	carries := len(m.Entries) > 0
	malformed := (carries && !l.log.limits.hasValidEntryPerSlot(m)) ||
		m.Span.Lo == 0 || m.Span.Hi < m.Span.Lo
	switch {
	case malformed:
		return l.log.chosenPrefix
	case m.Kind == Accepted && m.Ballot != 0 && l.members.Names(m.From, m.Life):
		l.onAccepted(m, carries)
	case m.Kind == Chosen && carries:
		for i := range m.Entries {
			l.storeEntry(m.Span.Lo+Slot(i), Certain, &m.Entries[i])
		}
	case m.Kind == Chosen:
		l.markChosen(m)
	}

	l.advanceChosenPrefix()
	return l.log.chosenPrefix
}

// onAccepted counts the votes in one Accepted message.
func (l *Learner) onAccepted(m *Message, carries bool) {
	end := min(m.Span.Hi, l.log.windowEnd())
	for s := max(m.Span.Lo, l.log.lastReleasedSlot+1); s < end; s++ {
		if carries {
			l.storeEntry(s, m.Ballot, &m.Entries[s-m.Span.Lo])
		}
		if l.countVote(s, m.Ballot, m.From) < l.members.Accept() {
			continue
		}

		// A quorum has voted at this ballot. Any entry accepted at this ballot or a higher one is
		// the chosen value, but an entry from a lower ballot may not be.
		if c := l.log.headerForSlot(s); c != nil && c.ballot >= m.Ballot {
			l.chosenSlots[s&l.log.slotMask] = s
		}
	}
}

// storeEntry saves e for slot s unless the slot has an entry with an equal or higher ballot. If b
// is Certain, it also marks the slot as chosen.
func (l *Learner) storeEntry(s Slot, b Ballot, e *Entry) {
	if !l.log.inWindow(s) {
		return
	}

	if c := l.log.headerForSlot(s); c == nil || c.ballot < b {
		if !l.log.put(s, b, 0, e) {
			return
		}
	}

	if b == Certain {
		l.chosenSlots[s&l.log.slotMask] = s
	}
}

// countVote adds a vote and returns how many acceptors have voted in slot s at ballot b.
func (l *Learner) countVote(s Slot, b Ballot, from NodeID) int {
	i := int(s&l.log.slotMask) * talliesPerSlot
	row := l.tallies[i : i+talliesPerSlot]
	low := &row[0]

	for j := range row {
		t := &row[j]
		// Votes at different ballots must not be added together, because a value is chosen only
		// when a quorum accepts it at one ballot (B-20).
		if t.slot == s && t.ballot == b {
			t.voters = t.voters.With(from)
			return t.voters.Len()
		}

		if t.slot != s {
			*t = voteTally{}
		}
		if t.ballot < low.ballot {
			low = t
		}
	}

	if low.ballot > b {
		return 0
	}
	*low = voteTally{slot: s, ballot: b, voters: NodeSet(0).With(from)}
	return 1
}

// markChosen marks as chosen the slots in m.Span whose entries were accepted at exactly m's ballot.
// An entry from another ballot may differ from the chosen one (B-28).
func (l *Learner) markChosen(m *Message) {
	end := min(m.Span.Hi, l.log.windowEnd())
	for s := max(m.Span.Lo, l.log.lastReleasedSlot+1); s < end; s++ {
		if c := l.log.headerForSlot(s); c != nil && c.ballot == m.Ballot {
			l.chosenSlots[s&l.log.slotMask] = s
		}
	}
}

// advanceChosenPrefix moves the chosen prefix over the consecutive slots that are marked as chosen.
func (l *Learner) advanceChosenPrefix() {
	for s := l.log.chosenPrefix + 1; l.chosenSlots[s&l.log.slotMask] == s; s++ {
		l.log.chosenPrefix = s
	}
	l.log.releaseThrough(l.log.chosenPrefix)
}
