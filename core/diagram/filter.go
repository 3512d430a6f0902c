package diagram

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// Detail selects how much of a run is shown. Omitted records take no space. A long interval of them
// is collapsed, and labeled with the number of heartbeats that it hides.
type Detail uint8

// The levels of detail. Significant records are shown at every level: a timer that starts an
// election, the heartbeat whose absence caused it, a heartbeat that the scenario drops, and writes
// that a crash lost.
const (
	All      Detail = iota
	Messages        // omits timers and disk writes
	Story           // also omits heartbeats
)

// recordFilter determines which records of a log are omitted. Whether a timer or a missed heartbeat
// matters depends on later records, so it reads the whole log each time.
type recordFilter struct {
	log             *trace.Log
	heartbeatKinds  uint64 // the set of heartbeat kinds, as in Options.Beats
	omittedByRecord []bool // by record: whether it is omitted
	// missedByLink tracks, for each link, the heartbeats sent since the last one that arrived.
	missedByLink map[networkLink]missedHeartbeats
}

type missedHeartbeats struct {
	firstRecord uint32 // index of the Send record of the first such heartbeat
	count       uint32
}

// markOmittedRecords sets d.Left[i] for each record i that the level of detail omits.
func (d *Diagram) markOmittedRecords(log *trace.Log) {
	s := recordFilter{
		log:             log,
		heartbeatKinds:  d.opt.Beats,
		missedByLink:    map[networkLink]missedHeartbeats{},
		omittedByRecord: slices.Grow(d.Left[:0], len(log.Records))[:len(log.Records)],
	}
	clear(s.omittedByRecord)
	d.Left = s.omittedByRecord
	s.omitBackgroundRecords(d.opt.Detail)
	if d.opt.Detail == Story {
		s.keepRelevantLostHeartbeats(&d.annotationIDs)
	}
}

func (f *recordFilter) isHeartbeat(r *trace.Record) bool {
	return r.Type != 0 && r.Kind <= trace.Duplicate && f.heartbeatKinds>>(r.Type-1)&1 != 0
}

// omitBackgroundRecords marks the unimportant records as omitted: disk syncs, writes that are not
// lost in a crash, and timers and heartbeats that have no visible effect. A cause always precedes
// its effects, so one backward pass is enough.
func (f *recordFilter) omitBackgroundRecords(detail Detail) {
	records := f.log.Records
	hasEffect := make([]bool, len(records))
	late := slices.ContainsFunc(records, func(r trace.Record) bool { return r.Kind == trace.Sync })
	var crashed uint64 // nodes that crash before their next sync
	for i := len(records) - 1; i >= 0; i-- {
		r := &records[i]
		beat := f.isHeartbeat(r)
		node := uint64(1) << (r.Node % trace.MaxNodes)
		switch {
		case r.Kind == trace.Crash:
			crashed |= node
		case r.Kind == trace.Sync:
			crashed &^= node
			f.omittedByRecord[i] = true
		case r.Kind == trace.Write:
			f.omittedByRecord[i] = !late || crashed&node == 0
		case r.Kind == trace.Timer:
			f.omittedByRecord[i] = !hasEffect[i]
		case beat && detail == Story:
			f.omittedByRecord[i] = !hasEffect[i] && (r.Line == 0 || r.Kind == trace.Send)
		}

		if c := int(r.Cause) - 1; c >= 0 && c < i && !f.omittedByRecord[i] {
			// r concerns a message, so its cause is that message's Send
			about := beat || (r.Kind == trace.Note && r.Message != 0)
			hasEffect[c] = hasEffect[c] || about == f.isHeartbeat(&records[c])
		}
	}
}

// keepRelevantLostHeartbeats reveals the lost heartbeats that explain an election or a suspicion.
// When a node suspects a peer or acts on a timeout, the first heartbeat that failed to reach it is
// made visible.
func (f *recordFilter) keepRelevantLostHeartbeats(words *noteIDsByKind) {
	for i := range f.log.Records {
		r := &f.log.Records[i]
		way := networkLink{r.From, r.To}
		switch {
		case f.isHeartbeat(r) && r.Kind == trace.Send:
			u := f.missedByLink[way]
			if u.count == 0 {
				u.firstRecord = uint32(i)
			}
			u.count++
			f.missedByLink[way] = u
		case f.isHeartbeat(r) && r.Kind == trace.Deliver:
			delete(f.missedByLink, way)
		case r.Kind == trace.Note && eventMarkKindByNoteKind[words.kindOf(r.Note)] == Suspects:
			f.keepFirstLostHeartbeat(networkLink{r.To, r.Node})
		case r.Kind == trace.Timer && !f.omittedByRecord[i]:
			for n := range f.log.Nodes {
				f.keepFirstLostHeartbeat(networkLink{trace.Node(n), r.Node})
			}
		}
	}

	for i := range f.log.Records {
		r := &f.log.Records[i]
		if c := int(r.Cause) - 1; c >= 0 && c < i && f.isHeartbeat(r) && r.Kind != trace.Send {
			f.omittedByRecord[i] = f.omittedByRecord[i] && f.omittedByRecord[c]
		}
	}
}

// keepFirstLostHeartbeat makes the first undelivered heartbeat on a link visible. It does so
// only if at least two are undelivered, because a single one may still be in flight.
func (f *recordFilter) keepFirstLostHeartbeat(way networkLink) {
	if u := f.missedByLink[way]; u.count > 1 {
		f.omittedByRecord[u.firstRecord] = false
	}
}

// assignOmittedRecordPosition gives omitted record i the position of the last visible record. The
// record still takes part in assigning colors to nodes, so that they are the same at every level of
// detail.
func (d *Diagram) assignOmittedRecordPosition(log *trace.Log, i int) {
	r := &log.Records[i]
	if !d.timeAxisStarted {
		d.moveToTime(r.At, i)
	}
	d.colorAssigner.observeRecord(log, r, &d.annotationIDs)
	if r.Kind != trace.Deliver && r.Kind != trace.Lose {
		d.colorAssigner.ownerAndHue(log, r)
	}
	if r.Kind == trace.Send {
		d.omittedHeartbeats++
	}
	d.hasOmittedRecords = true
	d.arrowByRecord = append(d.arrowByRecord, 0)
	d.duplicateByRecord = append(d.duplicateByRecord, 0)
	d.X, d.Head = append(d.X, d.lastX()), append(d.Head, d.lastX())
}

// extendAxisToLastRecord extends the time axis to the time of the last record, if the log ends with
// hidden records. The picture would otherwise end at the last visible event.
func (d *Diagram) extendAxisToLastRecord(log *trace.Log) {
	if last := len(log.Records) - 1; d.hasOmittedRecords {
		d.moveToTime(log.Records[last].At, last)
		x := max(d.timeColumn.startX, d.lastX())
		d.X[last] = x
		d.Head[last] = x
	}
}
