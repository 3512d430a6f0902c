package paxos

// A Proposer drives one ballot: phase 1 over the open slots, then phase 2.
//
// It counts a promise when the acceptor's parts cover all that was asked (B-24 of
// library/pitfalls), and counts acceptors, not messages (B-17), only in answers to exactly its
// ballot and life (B-16). Of what was reported it keeps the value of the highest ballot in each
// slot; those must be proposed again at its own ballot, even if they were probably chosen (P2c,
// B-25), and slots below the highest reported one for which nothing was reported get a Noop (B-26).
//
// Its memory for reports is bounded, and the reports of a quorum may together exceed it. It then
// keeps those of the lowest slots and proposes in no others. Once these are chosen, its owner
// begins a higher ballot for the rest (B-59).
//
// It need not be an acceptor itself. Its owner must not let it begin a ballot twice, across
// restarts too: begin above every ballot that was ever promised here or seen.
type Proposer struct {
	node        NodeID
	incarnation Life
	eras        *eras // that govern the slots above the prefix; a replica's own

	ballot       Ballot
	ready        bool
	limit        Slot           // phase 1 is complete in each configuration of a slot below it
	phase1From   Slot           // first slot that phase 1 asks for
	prefix       Slot           // every slot up to it is known to be chosen
	behind       Slot           // a promise showed this chosen prefix, above ours
	incarnations [MaxNodes]Life // of each node, in which it said what is recorded here
	covered      [MaxNodes]Slot // end of the slots that each node's promise covers
	promised     NodeSet
	reported     Slot // highest slot that any promise reported
	horizon      Slot // reports from this slot on were dropped for lack of room; else Forever
	adopted      *ring

	next        Slot // first slot without a proposal
	chosen      Slot // every slot below it is chosen
	match       [MaxNodes]Slot
	aboveChosen NodeSet // includes every node whose match is above chosen
}

// NewProposer returns a proposer without a ballot. It is the only allocation.
func NewProposer(node NodeID, life Life, members Members, limits Limits) (*Proposer, error) {
	p := &Proposer{}
	if err := p.Renew(node, life, members, limits); err != nil {
		return nil, err
	}
	return p, nil
}

// Renew makes p what NewProposer returns, in the memory that it has. After an error it is as it
// was.
func (p *Proposer) Renew(node NodeID, life Life, members Members, limits Limits) error {
	if err := limits.check(); err != nil {
		return err
	}
	if members.voters == 0 {
		return errNoVoters
	}
	all := p.eras
	if all == nil {
		all = &eras{}
	}
	*all = firstEra(&members, Slot(limits.Window))
	p.init(node, life, all, &limits)
	return nil
}

// init makes p a proposer without a ballot.
func (p *Proposer) init(node NodeID, life Life, all *eras, limits *Limits) {
	*p = Proposer{node: node, incarnation: life, eras: all, horizon: Forever,
		adopted: reuseRing(p.adopted, adoptedLimits(limits))}
}

// adoptedLimits gives the reports of several acceptors more room than one acceptor has, so that
// phase 1 rarely needs more than one piece.
func adoptedLimits(l *Limits) *Limits {
	wide := *l
	wide.WindowBytes += max(wide.WindowBytes/2, wide.largest())
	return &wide
}

// Begin starts phase 1 at ballot b for the slots above the chosen prefix. It reports false, and
// changes nothing, if b is not this node's own or not above the ballots begun before (B-15).
func (p *Proposer) Begin(b Ballot, prefix Slot) bool {
	if b.Node() != p.node || b.Life() != p.incarnation || b <= p.ballot {
		return false
	}
	p.ballot, p.ready, p.limit = b, false, 0
	p.phase1From, p.prefix, p.behind = prefix+1, prefix, 0
	p.promised, p.reported, p.horizon = 0, 0, Forever
	p.next, p.chosen = 0, 0
	for i := range p.covered {
		p.covered[i] = p.phase1From
	}
	p.adopted.reset(prefix)
	return true
}

// Ballot returns the ballot begun last, 0 if none.
func (p *Proposer) Ballot() Ballot { return p.ballot }

// Ready reports whether phase 1 was complete. A configuration that became known since may need more
// promises before a slot that it governs can be proposed.
func (p *Proposer) Ready() bool { return p.ready }

// Promises returns the acceptors whose promises are complete.
func (p *Proposer) Promises() NodeSet { return p.promised }

// Reported returns the highest slot that any promise reported, 0 if none did.
func (p *Proposer) Reported() Slot { return p.reported }

// Horizon returns the first slot whose reports did not fit into memory, or Forever if all did.
// Nothing can be proposed from that slot on at this ballot.
func (p *Proposer) Horizon() Slot { return p.horizon }

// Behind returns a chosen prefix above this proposer's own that a promise showed, 0 if none did.
// That acceptor's promise does not count before Learned tells that this prefix was reached.
func (p *Proposer) Behind() Slot { return p.behind }

// Prepare makes out the 1a for node to: a promise is asked for the slots that its parts do not
// cover yet.
func (p *Proposer) Prepare(to NodeID, out *Message) {
	*out = Message{
		Kind: Prepare, From: p.node, To: to, Life: p.incarnation, Ballot: p.ballot,
		Span: Span{max(p.covered[to&(MaxNodes-1)], p.prefix+1), Forever}, Chosen: p.prefix,
	}
	if out.Span.Lo == Forever { // complete: asked again, all is asked
		out.Span.Lo = p.prefix + 1
	}
}

// Learned tells that every slot up to prefix is chosen, and known where this proposer runs.
func (p *Proposer) Learned(prefix Slot) {
	if prefix <= p.prefix {
		return
	}
	p.prefix = prefix
	p.adopted.release(prefix)
	if p.ready {
		p.chosen = max(p.chosen, prefix+1)
		p.next = max(p.next, prefix+1)
	}
	if p.behind <= prefix {
		p.behind = 0
	}
	if p.limit != Forever || p.eras.n > 1 {
		p.updateLimit()
	}
}

// Promise takes in one part of a promise and reports whether it was the one that completed phase 1.
// Parts may come in any order and more than once; a part that leaves a gap to those before does not
// count, and is asked for again. m is borrowed until Promise returns.
//
// A complete promise counts in every configuration that names its node in its life, also in one
// that becomes known later.
func (p *Proposer) Promise(m *Message) (ready bool) {
	if m.Kind != Promise || !p.answered(m) || !p.checkIncarnation(m.From, m.Life) ||
		p.promised.Has(m.From) {
		return false
	}
	// Of slots that it knows to be chosen an acceptor reports nothing: they must be fetched (B-33).
	if m.Chosen > p.prefix {
		p.behind = max(p.behind, m.Chosen)
		return false
	}
	if !p.validPart(m) {
		return false
	}
	p.adopt(m)
	if m.Span.Lo <= max(p.covered[m.From], p.prefix+1) {
		p.covered[m.From] = max(p.covered[m.From], m.Span.Hi)
	}
	if p.covered[m.From] != Forever {
		return false
	}
	p.promised = p.promised.With(m.From)
	return p.updateLimit()
}

// updateLimit finds how far phase 1 is complete: up to the first slot whose configuration lacks a
// prepare quorum. It reports whether phase 1 is complete now, for every slot, and was not before.
func (p *Proposer) updateLimit() bool {
	was := p.limit
	p.limit = Forever
	for i := p.eras.index(p.prefix + 1); i < p.eras.n; i++ {
		if p.countPromises(&p.eras.list[i].Members) < p.eras.list[i].Members.Prepare() {
			p.limit = p.eras.list[i].From
			break
		}
	}
	switch {
	case p.limit != Forever && !p.ready:
		p.limit = 0 // a slot is not proposed before all can be
	case p.limit == Forever && !p.ready && p.ballot != 0:
		p.ready = true
		p.chosen, p.next = p.prefix+1, p.prefix+1
		for i := range p.match {
			p.match[i] = p.chosen
		}
	}
	return p.limit == Forever && was != Forever
}

// countPromises returns how many members of m promised in full, each in the life that m names.
func (p *Proposer) countPromises(m *Members) (n int) {
	for v := p.promised.Next(0); v != NoNode; v = p.promised.Next(v + 1) {
		if m.Names(v, p.incarnations[v]) {
			n++
		}
	}
	return n
}

// answered reports whether m answers this ballot, from a voter, to this life.
func (p *Proposer) answered(m *Message) bool {
	return m.Ballot == p.ballot && p.ballot != 0 && m.To == p.node && m.Echo == p.incarnation &&
		m.From < MaxNodes && p.eras.names(m.From, m.Life, p.prefix+1)
}

// checkIncarnation reports whether life is the newest known of node n. A newer life than before is
// another acceptor, which promised and accepted nothing: what was recorded of n is forgotten.
func (p *Proposer) checkIncarnation(n NodeID, life Life) bool {
	if life > p.incarnations[n] {
		p.incarnations[n] = life
		p.covered[n], p.match[n] = p.phase1From, 0
		p.promised = p.promised.Without(n)
	}
	return life == p.incarnations[n]
}

// validPart judges a part of a promise: no acceptor can have accepted at our ballot before phase 1
// is complete, and none may report what our window cannot hold.
func (p *Proposer) validPart(m *Message) bool {
	n := Slot(len(m.Entries))
	if m.Span.Lo == 0 || m.Span.Hi < m.Span.Lo || Slot(m.Span.Len()) < n {
		return false
	}
	if n == 0 {
		return true
	}
	if m.VBallot == 0 || m.VBallot >= p.ballot && m.VBallot != Certain {
		return false
	}
	return m.Span.Lo+n <= p.adopted.top() && p.adopted.limits.batch(m.Entries)
}

// adopt keeps the reported entries of the highest ballot, in the slots below the horizon.
func (p *Proposer) adopt(m *Message) {
	for i := range m.Entries {
		s := m.Span.Lo + Slot(i)
		if s <= p.prefix || p.ready && s < p.next { // proposed already, and bound by enough reports
			continue
		}
		p.reported = max(p.reported, s)
		if c := p.adopted.cell(s); c == nil || c.ballot < m.VBallot {
			p.keep(s, m.VBallot, &m.Entries[i])
		}
	}
}

// keep stores a report for slot s. While there is no room, it lowers the horizon and drops the
// highest slot. The first open slot always fits, so each ballot can get something chosen.
func (p *Proposer) keep(s Slot, b Ballot, e *Entry) {
	for s < p.horizon && !p.adopted.put(s, b, 0, e) {
		p.horizon = min(p.horizon-1, p.reported)
		p.adopted.remove(p.horizon)
	}
}

// Adopted returns the highest ballot reported for slot s and makes e the entry that must be
// proposed there, whose Data is borrowed until the next Promise or Begin. It returns 0 if nothing
// was reported: e is then a Noop, and the proposer is free to propose in s what it wants,
// provided that s is below the [Proposer.Horizon].
func (p *Proposer) Adopted(s Slot, e *Entry) Ballot {
	c := p.adopted.cell(s)
	if c == nil || s <= p.prefix {
		*e = Entry{Kind: Noop}
		return 0
	}
	*e = *p.adopted.entry(s)
	return c.ballot
}

// Accept makes out the 2a for node to: entries for the slots from lo on. It reports false before
// phase 1 is complete for these slots, if lo is above the first slot without a proposal, and if an
// entry is not the adopted one of a slot that was reported (P2c). Entries of slots that were
// proposed before must be the same again. out borrows entries.
func (p *Proposer) Accept(to NodeID, lo Slot, entries []Entry, out *Message) bool {
	if !p.ready || lo == 0 || lo > p.next || len(entries) == 0 ||
		lo+Slot(len(entries)) > min(p.limit, p.horizon) {
		return false
	}
	for i := range entries {
		s := lo + Slot(i)
		if s > p.reported {
			break
		}
		if c := p.adopted.cell(s); c != nil && s > p.prefix && !p.adopted.same(s, &entries[i]) {
			return false
		}
	}
	hi := lo + Slot(len(entries))
	p.next = max(p.next, hi)
	*out = Message{}
	out.Kind, out.From, out.To, out.Life = Accept, p.node, to, p.incarnation
	out.Ballot, out.Span, out.Chosen, out.Entries = p.ballot, Span{lo, hi}, p.prefix, entries
	return true
}

// Accepted takes in a 2b and returns the slots that became chosen with it, an empty span if none
// did: those of which an accept quorum has all below. What an acceptor states beyond a gap, or of
// slots that were never proposed, does not count. m is borrowed until Accepted returns.
func (p *Proposer) Accepted(m *Message) (chosen Span) {
	if m.Kind != Accepted || !p.answered(m) || !p.ready || m.Span.Hi > p.next {
		return Span{p.chosen, p.chosen}
	}
	return p.count(m.From, m.Life, m.Span)
}

// count credits node n in this life with the run, whose answer was judged. The run must continue
// what the node has, or begin where nothing below it needs the node.
func (p *Proposer) count(n NodeID, life Life, run Span) (chosen Span) {
	was := p.chosen
	n %= MaxNodes
	if run.Lo == 0 || life != p.incarnations[n] && !p.checkIncarnation(n, life) ||
		run.Hi <= p.match[n] {
		return Span{was, was}
	}
	if run.Lo > max(p.match[n], was) && run.Lo > p.eras.first(n, life, was) {
		return Span{was, was}
	}
	p.match[n] = run.Hi
	if run.Hi > was {
		p.aboveChosen = p.aboveChosen.With(n)
		p.advanceChosen()
	}
	return Span{was, p.chosen}
}

// advanceChosen moves chosen over each slot that an accept quorum of its own configuration
// accepted.
func (p *Proposer) advanceChosen() {
	for i := p.eras.index(p.chosen); i < p.eras.n; i++ {
		end := p.eras.end(i)
		m := &p.eras.list[i].Members
		if p.aboveChosen.Len() < m.Accept() {
			return
		}
		p.chosen = m.highestReached(&p.match, &p.incarnations, p.chosen, min(end, p.next))
		if p.chosen == p.next {
			p.aboveChosen = 0
		}
		if p.chosen < end {
			return
		}
	}
}
