package scenario

import (
	"math/bits"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// matcher is a message selector, prepared for one run.
type matcher struct {
	kinds  uint64 // a bit set of message types
	fields []Field
	n      uint64 // the n of #n, or 0
	from   uint64 // a bit set of senders, or anyNode
	to     uint64 // a bit set of receivers, or anyNode
}

const (
	anyNode = ^uint64(0)
	anyKind = ^uint64(0)
)

// matcher prepares a selector. It fails if the protocol has no such message type.
func (r *Run) matcher(s *Selector) (matcher, *Error) {
	m := matcher{kinds: r.kindSet(s.Kind), fields: s.Fields, n: s.N, from: anyNode, to: anyNode}
	if m.kinds == 0 {
		return m, r.errorAt(s.Pos, "`"+r.Protocol.Name+"` has no message `"+s.Kind+"`",
			syntax.QuoteAll(kindNames(r.Protocol)))
	}
	if s.Ends && !s.AnyFrom {
		m.from = r.nodeSet(s.From)
	}
	if s.Ends && !s.AnyTo {
		m.to = r.nodeSet(s.To)
	}
	return m, nil
}

func kindNames(p *protocols.Protocol) []string {
	names := make([]string, len(p.Kinds))
	for i := range names {
		names[i] = p.Kinds[i].Name
	}
	return names
}

func (r *Run) nodeSet(names []string) uint64 {
	var set uint64
	for _, name := range names {
		set |= 1 << r.node(name)
	}
	return set
}

// kindSet returns the set of message types that word refers to. An exact name takes precedence over
// synonyms and other notations. For example, `learn` is the message of that name if the protocol
// has one, and `accepted` otherwise.
func (r *Run) kindSet(word string) uint64 {
	var named, meant uint64
	for i, k := range r.Protocol.Kinds {
		if strings.EqualFold(k.Name, word) {
			named |= 1 << i
		}
	}
	if strings.EqualFold(word, sim.Ping) && r.Scenario.Header.Detector.Kind == DetectorPings {
		// Include the failure detector's pings, so that a scenario can cause a suspicion by
		// dropping them.
		named |= 1 << len(r.Protocol.Kinds)
	}
	if named != 0 {
		return named
	}
	for i, k := range r.Protocol.Kinds {
		if k.Words.Is(word) || SameKind(k.Name, word) {
			meant |= 1 << i
		}
	}
	return meant
}

// kind returns the message type with index i. The index after the protocol's own types is the
// failure detector's ping.
func (r *Run) kind(i uint8) *protocols.Kind {
	if int(i) < len(r.Protocol.Kinds) {
		return &r.Protocol.Kinds[i]
	}
	return &pingKind
}

var pingKind = protocols.Kind{Name: sim.Ping}

// message holds the fields that a selector can match. It is built from a message in flight or from
// a trace record.
type message struct {
	kind       uint8
	from, to   sim.Node
	n, na, seq int64
	max        int64
	v, va      sim.Value
	h          sim.History
}

func messageFromFlight(m *sim.Message) message {
	return message{kind: m.Kind, from: m.From, to: m.To, n: m.N, na: m.NA, seq: m.Seq, max: m.Max,
		v: m.V, va: m.VA, h: m.H}
}

func messageFromRecord(r *trace.Record) message {
	return message{kind: r.Type - 1, from: r.From, to: r.To, n: r.Ballot, na: r.VBallot,
		max: r.VBallot, seq: r.Slot, v: r.Value, va: r.VValue, h: r.State}
}

// matches reports whether m matches s, ignoring any #n in the selector.
func (r *Run) matches(s *matcher, m *message) bool {
	if s.kinds>>m.kind&1 == 0 || s.from>>m.from&1 == 0 || s.to>>m.to&1 == 0 {
		return false
	}
	for i := range s.fields {
		if !r.fieldFits(&s.fields[i], m) {
			return false
		}
	}
	return true
}

func (r *Run) fieldFits(f *Field, m *message) bool {
	if f.Value == "_" {
		return true
	}
	r.cost += costOfCondition
	for _, name := range r.kind(m.kind).Fields {
		if (f.Name == "" || f.Name == name) && r.fieldIs(name, m, f.Value) {
			return true
		}
	}
	return false
}

// fieldIs reports whether the named field of m has the value that text denotes.
func (r *Run) fieldIs(name string, m *message, text string) bool {
	switch name {
	case "n":
		return numberIs(m.n, text)
	case "n_a":
		return numberIs(m.na, text)
	case "seq":
		return numberIs(m.seq, text)
	case "max":
		return numberIs(m.max, text)
	case "v":
		return m.v == 0 && isNone(text) || r.refersTo(text, m.v)
	case "v_a":
		return m.va == 0 && isNone(text) || r.refersTo(text, m.va)
	case "state": // matches the state in a reply, or the command that it answers
		return m.h == 0 && isNone(text) || r.refersTo(text, m.v) || r.showsState(text, m.h)
	}
	return false
}

// showsState reports whether text lists exactly the executed commands in h, ignoring spaces.
func (r *Run) showsState(text string, h sim.History) bool {
	// A history with more commands than the text has bytes cannot match. This test avoids
	// formatting a long history on every call.
	if h == 0 || int(r.Log.Histories.Len(h)) > len(text) {
		return false
	}
	r.cost += costOfCondition*int(r.Log.Histories.Len(h)) + len(text)
	var names, words []byte
	for _, v := range r.Log.Histories.Append(nil, h) {
		names = append(names, r.Log.Names.Bytes(v)...)
		words = append(words, r.commandText(v)...)
	}
	return sameText(text, names) || sameText(text, words)
}

func numberIs(n int64, text string) bool {
	if n == sim.NoNumber {
		return isNone(text) || text == "-1"
	}
	x, err := strconv.ParseInt(text, 10, 64)
	return err == nil && x == n
}

func isNone(text string) bool { return text == "nil" || text == "⊥" || text == "none" }

// isMatchingEvent reports whether rec is an event of the given kind for a matching message. A
// node's messages to itself count only if the selector asks for exactly those, because a claim such
// as `sent accept = 2` is normally about network traffic.
func (r *Run) isMatchingEvent(s *matcher, kind trace.Kind, rec *trace.Record) bool {
	if rec.Kind != kind || rec.From == rec.To && !s.toSelf() {
		return false
	}
	m := messageFromRecord(rec)
	return r.matches(s, &m)
}

// hasKind reports whether rec concerns a message type that s selects. It is small enough to be
// inlined, so scans of the whole trace call it before the more expensive Run.isMatchingEvent.
func (s *matcher) hasKind(rec *trace.Record) bool { return s.kinds>>(rec.Type-1)&1 == 1 }

// toSelf reports whether s selects the messages of one node to itself, and no others.
func (s *matcher) toSelf() bool { return s.from == s.to && bits.OnesCount64(s.from) == 1 }

// sendCounter counts the matching messages sent so far, reading each trace record once.
type sendCounter struct {
	cursor int
	n      uint64
	id     uint32 // the ID of the selector's n-th message, or 0 if it has not been sent
}

func (r *Run) countSent(c *sendCounter, s *matcher) uint64 {
	r.cost += costOfCondition * (len(r.Log.Records) - c.cursor)
	for ; c.cursor < len(r.Log.Records); c.cursor++ {
		rec := &r.Log.Records[c.cursor]
		if s.hasKind(rec) && r.isMatchingEvent(s, trace.Send, rec) {
			if c.n++; c.n == s.n {
				c.id = rec.Message
			}
		}
	}
	return c.n
}

// nthMessageID returns the ID of the s.n-th matching message ever sent, or 0 if it has not been
// sent yet.
func (r *Run) nthMessageID(s *matcher) uint32 {
	var n uint64
	r.cost += costOfPoll * len(r.Log.Records)
	for i := range r.Log.Records {
		if rec := &r.Log.Records[i]; s.hasKind(rec) && r.isMatchingEvent(s, trace.Send, rec) {
			if n++; n == s.n {
				return rec.Message
			}
		}
	}
	return 0
}

// oldestInFlight returns the index of the oldest message in flight that matches s and satisfies
// want, or -1 if there is none.
func (r *Run) oldestInFlight(s *matcher, want func(*sim.Flight) bool) int {
	id := uint32(0)
	if s.n > 0 {
		if id = r.nthMessageID(s); id == 0 {
			return -1
		}
	}
	found := -1
	r.World.Flights(func(i int, f *sim.Flight) bool {
		r.cost += costOfPoll
		m := messageFromFlight(&f.Message)
		if (id == 0 || f.Message.ID == id) && want(f) && r.matches(s, &m) {
			found = i
			return false
		}
		return true
	})
	return found
}
