// Package events reads the lines that a flight recorder has written, and compares the clocks of the
// nodes that wrote them.
//
// Package trace reads the same lines into a log for diagrams, but drops the heartbeats. This
// package keeps every line in 56 bytes, because heartbeats are the evidence for who was running,
// and who heard whom.
package events

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/synodlab/synod/core/trace"
)

// The texts of the notes that a recorder writes, besides those of package trace. They are stored in
// files, so they must not change.
const (
	// Starts takes the place of a restart event if the node's log is empty.
	Starts = "starts"
	// Stops precedes the crash event of a process that ends in an orderly way. If an error has
	// stopped the node, a colon and that error follow.
	Stops = "stops"
	// Says is followed by a health condition that has just begun. From format 2 on, the field
	// "condition" of this note and the next two has its name, and then any node or link that it is
	// about, as in "link_broken 1-3".
	Says = "says: "
	// StillSays is followed by a health condition that persists.
	StillSays = "still says: "
	// NoLongerSays is followed by a health condition that has just ended.
	NoLongerSays = "no longer says: "
	// Wakes is the first event after the node has not run for a while. Its value is that duration.
	Wakes = "wakes after a gap of"
	// Idle marks that the recorder is leaving out heartbeats. Its ballot is the leader's. It is
	// written at once, so the next lines in the file can be a few seconds older.
	Idle = "is idle"
	// Repeated ends the note of a Configure event that only repeats the configuration in a new file.
	Repeated = ", as before"
)

// Format is the version of the lines that a recorder writes. It is in the field "format" of a
// process's first event, and of each repeated configuration. Releases up to 0.11 write format 1,
// which has no such field. It has only some health conditions, without their names or their ends,
// and its configurations lack the field "witnesses".
const Format = 2

// MarkInterval is the time between two Idle marks.
const MarkInterval = time.Minute

// A Time is a number of microseconds, either as a duration or since 1970.
type Time int64

// These are units of Time.
const (
	Millisecond Time = 1000
	Second           = 1000 * Millisecond
)

// TimeOf converts a duration.
func TimeOf(d time.Duration) Time { return Time(d.Microseconds()) }

// Duration converts t to a duration.
func (t Time) Duration() time.Duration { return time.Duration(t) * time.Microsecond }

// A Ballot is a round, an incarnation and a node, packed so that a later ballot is greater.
type Ballot int64

// Owner returns the node that leads, or campaigns, with the ballot.
func (b Ballot) Owner() uint8 { return uint8(b) }

// Round returns the first part of the ballot.
func (b Ballot) Round() int64 { return int64(b >> 24) }

// An Event is one line of a recording.
type Event struct {
	At     Time
	Ballot Ballot // 0 if there is none; in a Configure event, the number of the configuration
	Number uint32 // counts the events of a process, apart from most notes
	ID     uint32 // of a message
	Every  uint32 // the node was recording one command out of this many, or all if it is 0
	// Delay is 1 + the milliseconds that a delivered message took, or 0 if its send is not recorded.
	// Align sets it.
	Delay uint32

	offset uint32 // of the line in the recording
	texts  uint32 // 1 + an index into Stream.texts, or 0

	// Slot holds the low bits of the slot, or of a message's first slot. Slots is their number.
	Slot  uint32
	Slots uint16

	Kind     trace.Kind
	IsBeat   bool  // the message is a heartbeat
	IsAccept bool  // the message asks for a vote
	Peer     uint8 // the other end of a message, or the node that a note is about
	Format   uint8 // 0 if the line does not say
}

// A Stream holds the events of one node, in the order of its files.
type Stream struct {
	Node    uint8 // 0 if there are no events
	Events  []Event
	Skipped int // damaged lines
	// Ahead is the offset of the node's clock, which Align has subtracted from the events' times.
	Ahead Time

	lines []byte
	texts []texts
}

// texts holds the fields that are kept only for notes and configurations.
type texts struct{ note, value, condition, witnesses string }

// Parse reads the lines of a recording, which it retains. They must be shorter than 4 GiB in all.
func Parse(lines []byte) *Stream {
	s := &Stream{lines: lines, Events: make([]Event, 0, bytes.Count(lines, []byte(`"kind"`)))}
	offset := 0
	for line := range bytes.Lines(lines) {
		if f, ok := parseLine(line); ok {
			s.add(&f, offset)
		} else {
			s.Skipped++
		}
		offset += len(line)
	}
	return s
}

func (s *Stream) add(f *fields, offset int) {
	e := Event{
		At:       Time(parseNumber(f.At)),
		Ballot:   parseBallot(f.Ballot),
		Number:   uint32(parseNumber(f.Event)),
		ID:       uint32(parseNumber(f.ID)),
		Every:    uint32(parseNumber(f.Every)),
		Kind:     kindsByName[string(f.Kind)],
		Peer:     parseNode(f.To),
		IsBeat:   string(f.Message) == "beat",
		IsAccept: string(f.Message) == "accept",
		Slot:     uint32(parseNumber(f.Slot)),
		Slots:    uint16(min(max(parseNumber(f.Slots), 1), math.MaxUint16)),
		Format:   uint8(min(parseNumber(f.Format), math.MaxUint8)),
		offset:   uint32(offset),
	}

	switch e.Kind {
	case trace.Deliver:
		e.Peer = parseNode(f.From)
	case trace.Note, trace.Configure:
		s.texts = append(s.texts, texts{
			note:      string(f.Note),
			value:     string(f.Value),
			condition: string(f.Condition),
			witnesses: string(f.Witnesses),
		})
		e.texts = uint32(len(s.texts))
	}

	if s.Node == 0 {
		s.Node = parseNode(f.Node)
	}
	s.Events = append(s.Events, e)
}

var kindsByName = func() map[string]trace.Kind {
	kinds := map[string]trace.Kind{}
	for kind := trace.Send; kind <= trace.Violation; kind++ {
		kinds[kind.String()] = kind
	}
	return kinds
}()

// Note returns the text of a note, or the quorums of a Configure event.
func (s *Stream) Note(e *Event) string {
	if e.texts == 0 {
		return ""
	}
	return s.texts[e.texts-1].note
}

// Value returns the value of a note, or the voters of a Configure event.
func (s *Stream) Value(e *Event) string {
	if e.texts == 0 {
		return ""
	}
	return s.texts[e.texts-1].value
}

// Condition returns the field "condition" of a note; see Says.
func (s *Stream) Condition(e *Event) string {
	if e.texts == 0 {
		return ""
	}
	return s.texts[e.texts-1].condition
}

// Witnesses returns the voters of a Configure event that are witnesses. Format 1 does not name them.
func (s *Stream) Witnesses(e *Event) (ids []uint8) {
	if e.texts == 0 {
		return nil
	}
	for name := range strings.FieldsSeq(s.texts[e.texts-1].witnesses) {
		ids = append(ids, parseNode([]byte(name)))
	}
	return ids
}

// IsMark reports whether an event is an Idle mark.
func (s *Stream) IsMark(e *Event) bool { return e.Kind == trace.Note && s.Note(e) == Idle }

// IsBookkeeping reports whether an event only repeats the state of its node.
func (s *Stream) IsBookkeeping(e *Event) bool {
	note := s.Note(e)
	if e.Kind == trace.Configure {
		return strings.HasSuffix(note, Repeated)
	}
	return note == Idle || strings.HasPrefix(note, StillSays)
}

// BeginsProcess reports whether an event is the first of a process.
func (s *Stream) BeginsProcess(e *Event) bool {
	return e.Kind == trace.Restart || (e.Kind == trace.Note && s.Note(e) == Starts)
}

// AppendLine appends the line of an event, with the time that the event has now.
func (s *Stream) AppendLine(dst []byte, e *Event) []byte {
	line, _, _ := bytes.Cut(s.lines[e.offset:], []byte("\n"))

	// Package trace takes the last of two fields with one name.
	dst = append(dst, line[:max(bytes.LastIndexByte(line, '}'), 0)]...)
	dst = append(dst, `,"at":`...)
	dst = strconv.AppendInt(dst, int64(e.At), 10)
	return append(dst, "}\n"...)
}

// parseNode returns the node with the given name, or 0.
func parseNode(name []byte) uint8 {
	n, ok := parseDigits(name)
	if !ok || n > 255 {
		return 0
	}
	return uint8(n)
}

// parseBallot parses round.incarnation.node, or a plain number. It returns 0 for anything else.
func parseBallot(text []byte) Ballot {
	first, rest, hasParts := bytes.Cut(text, []byte("."))
	round, ok := parseDigits(first)
	if !ok {
		return 0
	}
	if !hasParts {
		return Ballot(round)
	}

	second, third, _ := bytes.Cut(rest, []byte("."))
	incarnation, _ := parseDigits(second)
	packed := trace.Parts(uint64(round), uint16(incarnation), parseNode(third))
	if packed == trace.NoNumber {
		return 0
	}
	return Ballot(-packed)
}
