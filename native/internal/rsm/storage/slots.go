package storage

import "github.com/synodlab/synod/core/paxos"

// Slots maps each slot to the last log record that holds an entry for it. It takes 8 bytes per
// slot.
type Slots struct {
	// The pages are in a map, because the slots of a restored cluster may start anywhere.
	pages   map[paxos.Slot]*[pageSlots]paxos.LSN
	maxSlot paxos.Slot // the highest slot in any record
}

const pageSlots = 4096

// Add adds the next log record to the index.
func (x *Slots) Add(rec *paxos.Record) {
	if rec.Kind != paxos.Accepted && rec.Kind != paxos.Chosen {
		return
	}
	var page *[pageSlots]paxos.LSN
	for i := range rec.Entries {
		s := rec.Span.Lo + paxos.Slot(i)
		x.maxSlot = max(x.maxSlot, s)
		if page == nil || s%pageSlots == 0 {
			page = x.page(s)
		}
		page[s%pageSlots] = rec.LSN
	}
}

// page returns the page for slot s, which it creates if necessary.
func (x *Slots) page(s paxos.Slot) *[pageSlots]paxos.LSN {
	if x.pages == nil {
		x.pages = map[paxos.Slot]*[pageSlots]paxos.LSN{}
	}
	page := x.pages[s/pageSlots]
	if page == nil {
		page = new([pageSlots]paxos.LSN)
		x.pages[s/pageSlots] = page
	}
	return page
}

// Of returns the LSN of the last record with an entry for s, or 0 if there is none.
func (x *Slots) Of(s paxos.Slot) paxos.LSN {
	if page := x.pages[s/pageSlots]; page != nil {
		return page[s%pageSlots]
	}
	return 0
}

// release forgets the pages that hold no slot above to.
func (x *Slots) release(to paxos.Slot) {
	for i := range x.pages {
		if i < (to+1)/pageSlots {
			delete(x.pages, i)
		}
	}
}
