package flight

import (
	"bytes"
	"encoding/json"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/synodlab/synod/core/trace"
)

// A Trace is what the nodes of a cluster did, in an order in which it can have happened.
type Trace struct {
	Log     *trace.Log
	Began   time.Time // when the log's time is 0, by the clock of the first node
	Nodes   []Summary // of the recordings, in their order
	Skipped int       // lines that are damaged, or more than a log holds
}

// A Summary says what a trace has of one node.
type Summary struct {
	Events   int
	From, To time.Time     // what its recording covers, by the clock of the first node
	Ahead    time.Duration // its own clock; 0 unless messages seemed to arrive before they left
	Every    int           // at its busiest it kept one command in so many

	parts []part // by its own clock
}

// part says that a node kept one command in so many from a time on.
type part struct {
	from  int64
	every int
}

// head is what is read of a line here; package trace reads the rest.
type head struct {
	At    int64  `json:"at"`
	Node  string `json:"node"`
	Kind  string `json:"kind"`
	Every int    `json:"every"`
}

// Node returns the number of the node that made the recording, 0 if no event tells.
func (r *Recording) Node() uint8 {
	for line := range bytes.Lines(r.Events) {
		var h head
		if json.Unmarshal(line, &h) == nil {
			n, _ := strconv.ParseUint(h.Node, 10, 8)
			return uint8(n)
		}
	}
	return 0
}

// Merge orders the events of recordings, each of another node, by happened-before, and keeps the
// last span of them; 0 is all.
func Merge(recordings []*Recording, span time.Duration) *Trace {
	var names []string
	for _, rec := range recordings {
		names = append(names, strconv.Itoa(int(rec.Node())))
	}
	r := trace.NewReader(names...)
	r.Whole = true
	t := new(Trace)
	for _, rec := range recordings {
		t.Nodes = append(t.Nodes, rec.tell(r, span))
	}
	r.Merge(0)
	t.Log, t.Began, t.Skipped = r.Log, time.UnixMicro(r.Began()), r.Skipped
	var end time.Time
	for n := range t.Nodes {
		s, behind := &t.Nodes[n], time.Duration(r.Behind(trace.Node(n)))*time.Microsecond
		s.Ahead, s.From, s.To = -behind, s.From.Add(behind), s.To.Add(behind)
		if s.To.After(end) {
			end = s.To
		}
	}
	since := int64(0)
	if span > 0 {
		since = max(end.Add(-span).Sub(t.Began).Microseconds(), 0)
	}
	t.settle(since)
	if n := len(t.Log.Records); n > 0 {
		for _, name := range t.Log.Nodes[len(t.Nodes):] { // or it would seem to have done nothing
			t.Log.Append(t.note(t.Log.Records[n-1].At, "the events of node "+name+" are missing"))
		}
	}
	return t
}

// tell gives r the last span of a recording. A process that is killed cannot record that, so a
// crash is put behind its last event.
func (r *Recording) tell(to *trace.Reader, span time.Duration) Summary {
	var heads []head
	var lines [][]byte
	for line := range bytes.Lines(r.Events) {
		var h head
		if json.Unmarshal(line, &h) != nil {
			to.Skipped++
			continue
		}
		heads, lines = append(heads, h), append(lines, line)
	}
	s := Summary{Every: 1}
	for i, h := range heads {
		if span > 0 && h.At < heads[len(heads)-1].At-span.Microseconds() {
			continue
		}
		if s.To, s.Every = time.UnixMicro(h.At), max(s.Every, h.Every); s.From.IsZero() {
			s.From = s.To
		}
		if n := len(s.parts); n == 0 || s.parts[n-1].every != h.Every {
			s.parts = append(s.parts, part{h.At, h.Every})
		}
		to.Take(lines[i])
		ends := r.Dead
		if i+1 < len(heads) {
			ends = heads[i+1].Kind == trace.Restart.String()
		}
		if ends && h.Kind != trace.Crash.String() {
			crash := trace.New(trace.Crash, trace.NoNode)
			crash.At = h.At
			to.Tell(crash, h.Node, "", "", "", "")
		}
	}
	return s
}

// covers reports whether a node was recorded at a time of the log.
func (t *Trace) covers(n trace.Node, at int64) bool {
	when := t.Began.Add(time.Duration(at) * time.Microsecond)
	return int(n) < len(t.Nodes) && !when.Before(t.Nodes[n].From) && !when.After(t.Nodes[n].To)
}

// every returns which part of the commands all nodes kept that were up at a time of the log.
func (t *Trace) every(at int64, down map[trace.Node]bool) int64 {
	every := 1
	for n := range trace.Node(len(t.Nodes)) {
		s := &t.Nodes[n]
		own := t.Began.UnixMicro() + at + s.Ahead.Microseconds()
		i := sort.Search(len(s.parts), func(i int) bool { return s.parts[i].from > own })
		if i > 0 && !down[n] && t.covers(n, at) {
			every = max(every, s.parts[i-1].every)
		}
	}
	return int64(every)
}

// note returns a remark about the trace itself.
func (t *Trace) note(at int64, text string) trace.Record {
	x := trace.New(trace.Note, trace.NoNode)
	x.At, x.Note = at, t.Log.Names.Of(text)
	return x
}

// settle drops the records before a time, and judges the messages of which one end is missing.
// Such a message was lost if it is of an election, or its addressee was down or suspected its
// sender. Else a busy node may have left its end out, and so the other end goes, too.
func (t *Trace) settle(since int64) {
	l := t.Log
	arrived := make([]bool, len(l.Records)+1) // by cause
	for _, x := range l.Records {
		arrived[x.Cause] = true
	}
	suspects, trusts := l.Names.Of(trace.Suspects), l.Names.Of(trace.Trusts)
	down, deaf := map[trace.Node]bool{}, map[[2]trace.Node]bool{}
	moved := make([]uint32, len(l.Records)+1) // causes, from old to new
	var kept []trace.Record
	told := int64(1)
	for i, x := range l.Records {
		lost, leftOut := false, false
		switch {
		case x.Kind == trace.Crash, x.Kind == trace.Restart:
			down[x.Node] = x.Kind == trace.Crash
			for n := range l.Nodes {
				delete(deaf, [2]trace.Node{x.Node, trace.Node(n)})
			}
		case x.Note == suspects, x.Note == trusts:
			deaf[[2]trace.Node{x.Node, x.To}] = x.Note == suspects
		case x.Kind == trace.Send && !arrived[i+1]:
			covered := t.covers(x.To, x.At)
			lost = down[x.To] || covered && (t.notable(&x) || deaf[[2]trace.Node{x.To, x.From}])
			leftOut = covered && !lost
		case x.Kind == trace.Accept, x.Kind == trace.Chosen, x.Kind == trace.Execute:
			// A command that one node alone kept would seem to be chosen without the others.
			every := t.every(x.At, down)
			if leftOut = x.Slot%every != 0; !leftOut && every != told && x.At >= since {
				told, kept = every, append(kept, t.note(x.At, trace.PartText(every)))
			}
		case x.Kind == trace.Deliver && x.Cause == 0:
			leftOut = t.covers(x.From, x.At) && !t.notable(&x)
		}
		if leftOut || x.At < since {
			continue
		}
		if int(x.Node) < len(t.Nodes) {
			t.Nodes[x.Node].Events++
		}
		x.Cause = moved[x.Cause]
		kept = append(kept, x)
		if moved[i+1] = uint32(len(kept)); lost {
			x.Kind, x.Node, x.Cause = trace.Lose, x.To, moved[i+1]
			kept = append(kept, x)
		}
	}
	l.Records, l.Changes = kept, nil
}

// notable reports whether a record is of an election or a fault.
func (t *Trace) notable(x *trace.Record) bool {
	switch x.Kind {
	case trace.Accept, trace.Chosen, trace.Execute:
		return false
	case trace.Send, trace.Deliver, trace.Lose:
		return x.Type > 0 &&
			slices.Contains([]string{"prepare", "promise", "nack"}, t.Log.Kinds[x.Type-1])
	}
	return x.Node != trace.NoNode
}

// Lines returns the trace as a file, one event a line.
func (t *Trace) Lines() (b []byte) {
	for i := range t.Log.Records {
		b = t.Log.AppendJSON(b, i)
	}
	return b
}
