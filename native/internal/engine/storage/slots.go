package storage

import "github.com/synodlab/synod/core/paxos"

// Slots maps each slot to the last log record that holds an entry for it. It takes 8 bytes per
// slot.
type Slots struct {
	// The pages are in a map, because the slots of a restored cluster may start anywhere.
	lsnPages map[paxos.Slot]*[slotsPerIndexPage]paxos.LSN
	maxSlot  paxos.Slot // the highest slot in any record
}

const slotsPerIndexPage = 4096

// Add adds the next log record to the index.
func (ss *Slots) Add(rec *paxos.Record) {
	if rec.Kind != paxos.Accepted && rec.Kind != paxos.Chosen {
		return
	}

	var page *[slotsPerIndexPage]paxos.LSN
	for i := range rec.Entries {
		s := rec.Span.Lo + paxos.Slot(i)
		ss.maxSlot = max(ss.maxSlot, s)
		if page == nil || s%slotsPerIndexPage == 0 {
			page = ss.lsnPageForSlot(s)
		}
		page[s%slotsPerIndexPage] = rec.LSN
	}
}

// lsnPageForSlot returns the page for slot s, which it creates if necessary.
func (ss *Slots) lsnPageForSlot(s paxos.Slot) *[slotsPerIndexPage]paxos.LSN {
	if ss.lsnPages == nil {
		ss.lsnPages = map[paxos.Slot]*[slotsPerIndexPage]paxos.LSN{}
	}

	page := ss.lsnPages[s/slotsPerIndexPage]
	if page == nil {
		page = new([slotsPerIndexPage]paxos.LSN)
		ss.lsnPages[s/slotsPerIndexPage] = page
	}
	return page
}

// Of returns the LSN of the last record with an entry for s, or 0 if there is none.
func (ss *Slots) Of(s paxos.Slot) paxos.LSN {
	if page := ss.lsnPages[s/slotsPerIndexPage]; page != nil {
		return page[s%slotsPerIndexPage]
	}
	return 0
}

// dropLSNPagesUpTo forgets the pages that hold no slot above to.
func (ss *Slots) dropLSNPagesUpTo(to paxos.Slot) {
	for i := range ss.lsnPages {
		if i < (to+1)/slotsPerIndexPage {
			delete(ss.lsnPages, i)
		}
	}
}
