package paxos

// checkpoint makes a node take a snapshot and delete the records that the snapshot covers.
func (w *network) checkpoint(nd *simNode) {
	var rec Record
	if !nd.r.Checkpoint(&rec) || (nd.snap != nil && nd.snap.Chosen >= rec.Chosen) {
		return
	}
	w.snapshot(nd, &rec)
	if w.recording {
		nd.transcript.Snapshotted(rec.Chosen)
	}
	nd.r.Snapshotted(rec.Chosen)
	keep := 0
	for keep < nd.durableRecords {
		rec := &nd.log[keep]
		if (rec.Kind == Accepted || rec.Kind == Chosen) && rec.Span.Hi > nd.snap.Chosen+1 {
			break
		}
		keep++
	}
	if keep == 0 {
		return
	}
	var header Record
	nd.r.Header(&header)
	header.LSN = nd.log[keep-1].LSN
	header.Entries = cloneEntries(header.Entries)
	nd.header, nd.log = &header, nd.log[keep:]
	nd.durableRecords -= keep
}

// snapshot stores a snapshot on the disk of nd.
func (w *network) snapshot(nd *simNode, rec *Record) {
	own := *rec
	own.Entries = cloneEntries(rec.Entries)
	nd.snap = &own
}

// installSnapshot installs another node's snapshot on nd.
func (w *network) installSnapshot(nd *simNode, rec *Record) {
	if rec.Chosen <= nd.executed {
		return
	}
	w.drain(nd)
	if rec.Chosen <= nd.executed {
		return
	}
	w.snapshot(nd, rec)
	if w.recording {
		nd.transcript.Installed(rec)
	}
	err := nd.r.Installed(rec)
	w.must(err == nil, "node %d: installed: %v", nd.id, err)
	nd.executed = max(nd.executed, rec.Chosen)
	w.drain(nd)
}

// wipe crashes a node and replaces its disk with an empty one.
func (w *network) wipe(nd *simNode) {
	w.crash(nd)
	w.wipedDisks++
	nd.disk = DiskID{byte(nd.id + 1), byte(w.wipedDisks)}
	nd.log, nd.durableRecords, nd.header, nd.snap = nil, 0, nil, nil
}

func (w *network) crash(nd *simNode) {
	nd.up = false
	nd.restarts++
	keep := nd.durableRecords
	// some records may have reached the disk without being reported as durable
	if len(nd.log) > keep {
		keep += w.rng.Intn(len(nd.log) - keep + 1)
	}
	nd.log = nd.log[:keep]
	nd.durableRecords = keep
}

func cloneEntries(es []Entry) []Entry {
	out := make([]Entry, len(es))
	for i, e := range es {
		e.Data = append([]byte(nil), e.Data...)
		out[i] = e
	}
	return out
}

func (w *network) serveCatchUp(nd *simNode, s *Supply) {
	var entries []Entry
	if s.Snapshot {
		w.must(nd.snap != nil && nd.snap.Chosen >= s.Span.Lo, "no snapshot to supply")
		w.pushEvent(simEvent{at: w.now + w.randomDelay(w.maxLatency), to: s.To, snap: nd.snap})
		return
	}
	for slot := s.Span.Lo; slot < s.Span.Hi && len(entries) < w.limits.BatchEntries; slot++ {
		var found *Entry
		for i := len(nd.log) - 1; i >= 0 && found == nil; i-- {
			if rec := &nd.log[i]; rec.Kind != Format && rec.Span.Has(slot) {
				found = &rec.Entries[slot-rec.Span.Lo]
			}
		}
		if found == nil && nd.snap != nil && slot <= nd.snap.Chosen {
			if len(entries) == 0 {
				w.pushEvent(simEvent{at: w.now + w.randomDelay(w.maxLatency),
					to: s.To, snap: nd.snap})
				return
			}
			break
		}
		w.must(found != nil, "the log lacks chosen slot %d", slot)
		entries = append(entries, *found)
		if !w.limits.validBatch(entries) {
			entries = entries[:len(entries)-1]
			break
		}
	}
	var m Message
	w.must(nd.r.Supplied(s, entries, &m), "Supplied refused")
	if w.recording {
		nd.transcript.Supplied(s, entries)
		nd.outputHash.buf = AppendMessage(nd.outputHash.buf[:0], &m)
		nd.outputHash.updateOutputHash()
	}
	w.send(&m)
}
