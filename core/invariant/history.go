package invariant

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/synodlab/synod/core/paxos"
)

// history records every proposal and durable vote in the cluster, and the entries that those votes
// have chosen.
type history struct {
	window  paxos.Slot
	disks   []*disk
	ballots map[paxos.Ballot]*ballot
	slots   [][]proposal // the proposals for slot s are at index s-1
	chosen  []proposal   // the chosen entries, in slot order
	eras    []era
}

// A diskSet has one bit for each disk.
type diskSet uint64

// maxDisks is the number of disks that fit in a diskSet. A Checker stops checking if it sees more
// disks than that.
const maxDisks = 64

func countDisks(s diskSet) int { return bits.OnesCount64(uint64(s)) }

type disk struct {
	id       paxos.DiskID
	bit      diskSet
	promised paxos.Ballot // the highest ballot in a durable record
	writes   []write      // records that are not durable yet
	reads    []read       // reads that are not confirmed yet

	replaying      bool
	lostVotes      bool       // the replica was told that its disk has lost votes
	lastDelivered  paxos.Slot // the last chosen slot that the replica has returned for execution
	lastSkipped    paxos.Slot // the last slot that the replica skipped by installing a snapshot
	loggedSnapshot paxos.Slot // slot of the last snapshot that the log records as installed
}

// A write describes a log record, leaving out its entries.
type write struct {
	kind   paxos.Kind
	lsn    paxos.LSN
	ballot paxos.Ballot
	span   paxos.Span
}

type read struct {
	ballot   paxos.Ballot
	round    uint64
	minIndex paxos.Slot // the highest slot that any replica had executed when the read began
}

type ballot struct {
	promised       diskSet    // disks with a durable record at exactly this ballot
	firstUnchecked paxos.Slot // first proposed slot that checkCertificate has not checked, or 0

	// The replies that have reached the ballot's owner.
	parts  []promisePart
	rounds map[diskSet]uint64 // the highest read round that each disk has confirmed
}

type proposal struct {
	ballot paxos.Ballot
	entry  paxos.Entry // Data is kept only for a configuration
	digest uint64
	voters diskSet // disks on which the vote is durable
}

// digestOf returns a hash of the whole entry. Unlike Entry.Digest, it covers the payload.
func digestOf(e *paxos.Entry) uint64 {
	const odd = 0x9e3779b97f4a7c15
	h, data := e.Digest(), e.Data
	for ; len(data) >= 8; data = data[8:] {
		h = bits.RotateLeft64(h^binary.LittleEndian.Uint64(data), 29) * odd
	}
	for _, b := range data {
		h = (h ^ uint64(b)) * odd
	}
	return h
}

func newProposal(b paxos.Ballot, e *paxos.Entry) proposal {
	p := proposal{ballot: b, entry: *e, digest: digestOf(e)}
	if p.entry.Data = nil; e.Kind == paxos.Configure {
		p.entry.Data = bytes.Clone(e.Data)
	}
	return p
}

// An era is one cluster configuration, with the first slot to which it applies. Configurations are
// numbered from 1 by their position in history.eras.
type era struct {
	from    paxos.Slot
	members paxos.Members
	voters  diskSet
}

func (h *history) init(g *paxos.Genesis) {
	h.window, h.ballots = paxos.Slot(g.Limits.Window), map[paxos.Ballot]*ballot{}
	founders, _ := g.Members()
	h.addEra(1, &founders)
}

func (h *history) prefix() paxos.Slot { return paxos.Slot(len(h.chosen)) }

func (h *history) findDisk(id paxos.DiskID) *disk {
	for _, d := range h.disks {
		if d.id == id {
			return d
		}
	}
	h.disks = append(h.disks, &disk{id: id, bit: 1 << len(h.disks)})
	return h.disks[len(h.disks)-1]
}

func (h *history) ballot(b paxos.Ballot) *ballot {
	known := h.ballots[b]
	if known == nil {
		known = &ballot{}
		h.ballots[b] = known
	}
	return known
}

// proposal returns the proposal for slot s at ballot b, or nil if there is none.
func (h *history) proposal(s paxos.Slot, b paxos.Ballot) *proposal {
	if s == 0 || s > paxos.Slot(len(h.slots)) {
		return nil
	}
	for i := range h.slots[s-1] {
		if p := &h.slots[s-1][i]; p.ballot == b {
			return p
		}
	}
	return nil
}

func (h *history) addEra(from paxos.Slot, m *paxos.Members) {
	e := era{from: from, members: *m}
	for n := m.Voters().Next(0); n != paxos.NoNode; n = m.Voters().Next(n + 1) {
		e.voters |= h.findDisk(m.Disk(n)).bit
	}
	h.eras = append(h.eras, e)
}

// eraOf returns the cluster configuration that applies to slot s. s must be at most h.window slots
// above the last chosen slot, because the configurations of later slots are not known yet.
func (h *history) eraOf(s paxos.Slot) *era {
	i := len(h.eras) - 1
	for i > 0 && h.eras[i].from > s {
		i--
	}
	return &h.eras[i]
}

// maxPendingEras is the protocol's limit on configurations that are chosen but not yet in effect.
const maxPendingEras = 6

// choose appends p to the chosen entries. If p is a membership change chosen in slot s, it takes
// effect at slot s + h.window. The change is ignored if it was made for an outdated configuration,
// or if maxPendingEras changes are already waiting to take effect.
func (h *history) choose(p proposal) {
	h.chosen = append(h.chosen, p)
	data, s, n := p.entry.Data, h.prefix(), len(h.eras)
	if len(data) < 4 || int(binary.LittleEndian.Uint32(data)) != n ||
		n > maxPendingEras && h.eras[n-maxPendingEras].from > s {
		return
	}
	if m, err := paxos.DecodeMembers(data[4:]); err == nil {
		h.addEra(s+h.window, &m)
	}
}

func (h *history) hasQuorum(s paxos.Slot, p *proposal) bool {
	e := h.eraOf(s)
	return countDisks(p.voters&e.voters) >= e.members.Accept()
}

// noteProposals records that ballot b proposed entries for the slots starting at first, and checks
// that they do not conflict with earlier proposals.
func (c *Checker) noteProposals(b paxos.Ballot, first paxos.Slot, entries []paxos.Entry) {
	if known := c.ballot(b); known.firstUnchecked == 0 || first < known.firstUnchecked {
		known.firstUnchecked = first
	}
	for i := range entries {
		s, digest := first+paxos.Slot(i), digestOf(&entries[i])
		if p := c.proposal(s, b); p != nil {
			if p.digest != digest {
				c.fail("proposal", s, "has a second value at one ballot")
			}
			continue
		}
		if s <= c.prefix() && c.chosen[s-1].ballot < b && c.chosen[s-1].digest != digest {
			c.fail("proposal", s, "proposes another value than the chosen one")
		}
		for paxos.Slot(len(c.slots)) < s {
			c.slots = append(c.slots, nil)
		}
		c.slots[s-1] = append(c.slots[s-1], newProposal(b, &entries[i]))
	}
}

// makeDurable records that the log record w is durable on disk d. If the votes in w complete a
// quorum, it marks their slots as chosen.
func (c *Checker) makeDurable(d *disk, w *write) {
	if w.ballot == 0 {
		return
	}
	d.promised = max(d.promised, w.ballot)
	c.ballot(w.ballot).promised |= d.bit
	if w.kind != paxos.Accepted {
		return
	}
	for s := w.span.Lo; s < w.span.Hi; s++ {
		if p := c.proposal(s, w.ballot); p != nil {
			p.voters |= d.bit
			c.checkQuorums(s)
		}
	}
	for s := c.prefix() + 1; s == c.prefix()+1 && s <= paxos.Slot(len(c.slots)); s++ {
		c.checkQuorums(s)
	}
}

// checkQuorums marks slot s as chosen if a proposal has an accept quorum, and fails if a second
// value has one. It skips a slot whose configuration may still be unknown.
func (c *Checker) checkQuorums(s paxos.Slot) {
	for i := range c.slots[s-1] {
		switch p := &c.slots[s-1][i]; {
		case c.isolated || s > c.prefix()+1 || !c.hasQuorum(s, p):
		case s > c.prefix():
			c.choose(*p)
		case p.digest != c.chosen[s-1].digest:
			c.fail("chosen", s, "completes a quorum for a second value")
		}
	}
}
