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
	log            *trace.Log
	heartbeatKinds uint64 // the set of heartbeat kinds, as in Options.Beats
	omitted        []bool // by record: whether it is omitted
	// undelivered tracks, for each link, the heartbeats sent since the last one that arrived.
	undelivered map[link]missedHeartbeats
}

type missedHeartbeats struct {
	first uint32 // index of the Send record of the first such heartbeat
	count uint32
}

// markOmitted sets d.Left[i] for each record i that the level of detail omits.
func (d *Diagram) markOmitted(log *trace.Log) {
	s := recordFilter{log: log, heartbeatKinds: d.opt.Beats,
		undelivered: map[link]missedHeartbeats{},
		omitted:     slices.Grow(d.Left[:0], len(log.Records))[:len(log.Records)]}
	clear(s.omitted)
	d.Left = s.omitted
	s.omitRoutine(d.opt.Detail)
	if d.opt.Detail == Story {
		s.revealMissed(&d.noteIDs)
	}
}

func (s *recordFilter) isHeartbeat(r *trace.Record) bool {
	return r.Type != 0 && r.Kind <= trace.Duplicate && s.heartbeatKinds>>(r.Type-1)&1 != 0
}

// omitRoutine marks the unimportant records as omitted: disk syncs, writes that are not lost in a
// crash, and timers and heartbeats that have no visible effect. A cause always precedes its
// effects, so one backward pass is enough.
func (s *recordFilter) omitRoutine(detail Detail) {
	records := s.log.Records
	hasEffect := make([]bool, len(records))
	late := slices.ContainsFunc(records, func(r trace.Record) bool { return r.Kind == trace.Sync })
	var crashed uint64 // nodes that crash before their next sync
	for i := len(records) - 1; i >= 0; i-- {
		r := &records[i]
		beat, node := s.isHeartbeat(r), uint64(1)<<(r.Node%trace.MaxNodes)
		switch {
		case r.Kind == trace.Crash:
			crashed |= node
		case r.Kind == trace.Sync:
			crashed &^= node
			s.omitted[i] = true
		case r.Kind == trace.Write:
			s.omitted[i] = !late || crashed&node == 0
		case r.Kind == trace.Timer:
			s.omitted[i] = !hasEffect[i]
		case beat && detail == Story:
			s.omitted[i] = !hasEffect[i] && (r.Line == 0 || r.Kind == trace.Send)
		}
		if c := int(r.Cause) - 1; c >= 0 && c < i && !s.omitted[i] {
			// r concerns a message, so its cause is that message's Send
			about := beat || r.Kind == trace.Note && r.Message != 0
			hasEffect[c] = hasEffect[c] || about == s.isHeartbeat(&records[c])
		}
	}
}

// revealMissed reveals the lost heartbeats that explain an election or a suspicion. When a node
// suspects a peer or acts on a timeout, the first heartbeat that failed to reach it is made
// visible.
func (s *recordFilter) revealMissed(words *noteIDs) {
	for i := range s.log.Records {
		r := &s.log.Records[i]
		way := link{r.From, r.To}
		switch {
		case s.isHeartbeat(r) && r.Kind == trace.Send:
			u := s.undelivered[way]
			if u.count == 0 {
				u.first = uint32(i)
			}
			u.count++
			s.undelivered[way] = u
		case s.isHeartbeat(r) && r.Kind == trace.Deliver:
			delete(s.undelivered, way)
		case r.Kind == trace.Note && words.kindOf(r.Note) == noteSuspects:
			s.revealFirstMissed(link{r.To, r.Node})
		case r.Kind == trace.Timer && !s.omitted[i]:
			for n := range s.log.Nodes {
				s.revealFirstMissed(link{trace.Node(n), r.Node})
			}
		}
	}
	for i := range s.log.Records {
		r := &s.log.Records[i]
		if c := int(r.Cause) - 1; c >= 0 && c < i && s.isHeartbeat(r) && r.Kind != trace.Send {
			s.omitted[i] = s.omitted[i] && s.omitted[c]
		}
	}
}

// revealFirstMissed makes the first undelivered heartbeat on a link visible. It does so only if at
// least two are undelivered, because a single one may still be in flight.
func (s *recordFilter) revealFirstMissed(way link) {
	if u := s.undelivered[way]; u.count > 1 {
		s.omitted[u.first] = false
	}
}

// placeOmitted gives omitted record i the position of the last visible record. The record still
// takes part in assigning colors to nodes, so that they are the same at every level of detail.
func (d *Diagram) placeOmitted(log *trace.Log, i int) {
	r := &log.Records[i]
	if !d.begun {
		d.moveTo(r.At, i)
	}
	d.owners.observe(log, r, &d.noteIDs)
	if r.Kind != trace.Deliver && r.Kind != trace.Lose {
		d.owners.ownerOf(log, r)
	}
	if r.Kind == trace.Send {
		d.omittedHeartbeats++
	}
	d.omittedRecord = true
	d.arrowOf, d.copyOf = append(d.arrowOf, 0), append(d.copyOf, 0)
	d.X, d.Head = append(d.X, d.lastX()), append(d.Head, d.lastX())
}

// extendPastOmitted extends the time axis to the time of the last record, if the log ends with
// hidden records. The picture would otherwise end at the last visible event.
func (d *Diagram) extendPastOmitted(log *trace.Log) {
	if last := len(log.Records) - 1; d.omittedRecord {
		d.moveTo(log.Records[last].At, last)
		x := max(d.column.base, d.lastX())
		d.X[last], d.Head[last] = x, x
	}
}
