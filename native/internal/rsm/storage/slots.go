package storage

import "github.com/synodlab/synod/core/paxos"

// Slots remembers for each slot the last record that names it: 8 bytes a slot.
type Slots struct {
	pages [][]paxos.LSN // nil for those that were released
	top   paxos.Slot    // highest slot that a record names
}

const pageSlots = 4096

// Note takes in the next record.
func (x *Slots) Note(rec *paxos.Record) {
	if rec.Kind != paxos.Accepted && rec.Kind != paxos.Chosen {
		return
	}
	for i := range rec.Entries {
		s := rec.Span.Lo + paxos.Slot(i)
		x.top = max(x.top, s)
		page := x.page(s)
		if *page == nil {
			*page = make([]paxos.LSN, pageSlots)
		}
		(*page)[s%pageSlots] = rec.LSN
	}
}

// page finds the page of slot s. The list of pages, 24 bytes for each 4,096 slots that ever were,
// is not released.
func (x *Slots) page(s paxos.Slot) *[]paxos.LSN {
	for s/pageSlots >= paxos.Slot(len(x.pages)) {
		x.pages = append(x.pages, nil)
	}
	return &x.pages[s/pageSlots]
}

// Of returns the last record that names s, 0 if none does.
func (x *Slots) Of(s paxos.Slot) paxos.LSN {
	if s/pageSlots >= paxos.Slot(len(x.pages)) || x.pages[s/pageSlots] == nil {
		return 0
	}
	return x.pages[s/pageSlots][s%pageSlots]
}

// release forgets the pages that hold no slot above to.
func (x *Slots) release(to paxos.Slot) {
	for i := paxos.Slot(0); i < (to+1)/pageSlots && i < paxos.Slot(len(x.pages)); i++ {
		x.pages[i] = nil
	}
}
