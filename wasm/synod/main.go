//go:build wasip1

// Command synod.wasm is a cluster in a tab: the scenario language, the world, every protocol and
// the checks, as a wasip1 reactor. It has no main loop; JavaScript calls its exports.
//
// Texts go through linear memory: input gives room, the caller writes UTF-8 there and passes its
// length; a result is read at out, of length outlen. Arrays (records, changes, names, the diagram)
// are read in place. Pointers and lengths are good until the next call, after which every view of
// the memory is to be made anew.
//
// The build tag npm adds what only the package of wasm/npm calls, so that no tab downloads it.
package main

import (
	"unsafe"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/wasm/synod/internal/scene"
)

func main() {}

// session is what this instance holds: the text that came in, the one that goes out, and a run.
var session struct {
	in  []byte
	out []byte
	shown
}

// shown is a run, or a feed, and its picture. The next one begins with none of it.
type shown struct {
	run      *scenario.Run
	feed     *trace.Reader
	recorded recorded
	timeline *scene.Timeline // of a live run
	diagram  diagram.Diagram
	options  diagram.Options
	words    uint32 // the vocabulary of the labels plus 1; 0: the scenario's
}

// maxInput bounds a text from outside: that of a link, and some.
const maxInput = 1 << 20

// input gives room for a text of n bytes, but for no more than maxInput: the caller cuts a longer
// one, and the language refuses it for its length.
//
//go:wasmexport input
func input(n uint32) unsafe.Pointer {
	if n > maxInput {
		n = maxInput
	}
	session.in = append(session.in[:0], make([]byte, n+1)...) // no call keeps its input
	return unsafe.Pointer(&session.in[0])
}

// text returns the first n bytes of the input. An n above the room that input gave means no more
// than that room: the caller may be wrong, and memory behind it is Go's.
func text(n uint32) string { return string(session.in[:min(int(n), len(session.in))]) }

//go:wasmexport out
func out() unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(session.out)) }

//go:wasmexport outlen
func outlen() uint32 { return uint32(len(session.out)) }

// fail makes err the result and returns 0.
func fail(err error) uint32 {
	session.out = scenario.AppendErrors(session.out[:0], err)
	return 0
}

// parse reads a scenario and gives it as JSON.
//
//go:wasmexport parse
func parse(n uint32) uint32 {
	f, err := scenario.Parse("", text(n), scenario.Known())
	if err != nil {
		return fail(err)
	}
	session.out = f.AppendJSON(session.out[:0])
	return 1
}

// format gives a scenario in its canonical spelling. It knows no protocols, so that a text with an
// unknown one can still be put in order.
//
//go:wasmexport format
func format(n uint32) uint32 {
	f, err := scenario.Parse("", text(n), nil)
	if err != nil {
		return fail(err)
	}
	session.out = append(session.out[:0], scenario.Format(f)...)
	return 1
}

// open begins a run of case c of a scenario: the first of a family is run 0.
//
//go:wasmexport open
func open(n uint32, c, run int32) uint32 { return begin(n, c, run, 0, 0) }

// openControl begins the same run with one of the case's controls, counted from 0.
//
//go:wasmexport openControl
func openControl(n uint32, c, run, control int32) uint32 {
	return begin(n, c, run, control+1, 0)
}

func begin(n uint32, c, run, control, states int32) uint32 {
	spare := session.run // the new run takes over its memory, and the new diagram that of the old
	session.diagram.Reset()
	session.shown = shown{diagram: session.diagram}
	f, err := scenario.Parse("", text(n), scenario.Known())
	if err != nil {
		return fail(err)
	}
	if c < 0 || int(c) >= f.CaseCount() || run < 0 || int(run) >= f.RunsOf(int(c)) {
		return fail(missing("there is no such case or run"))
	}
	s, err := f.Expand(int(c), int(run))
	if err != nil {
		return fail(err)
	}
	if control < 0 || int(control) > len(s.Controls) {
		return fail(missing("there is no such control"))
	}
	finals, err := earlier(f, int(c))
	if err != nil {
		return fail(err)
	}
	setup := scenario.Setup{Control: int(control), Rows: true, Finals: finals, Spare: spare,
		Search: scenario.Bounds{States: int(states)}}
	if session.run, err = scenario.Begin(s, setup); err != nil {
		return fail(err)
	}
	return 1
}

// earlier runs the first run of each case above c, with which c may compare itself.
func earlier(f *scenario.File, c int) (*scenario.Finals, error) {
	finals := &scenario.Finals{}
	if !f.Compares(c) {
		return finals, nil
	}
	for i := range c {
		s, err := f.Expand(i, 0)
		if err != nil {
			return nil, err
		}
		r, err := scenario.Begin(s, scenario.Setup{Finals: finals})
		if err != nil {
			return nil, err
		}
		if err := r.Finish(); err != nil {
			return nil, err
		}
		finals.Keep(r)
	}
	return finals, nil
}

type missing string

func (m missing) Error() string { return string(m) }

// progress is how a run stands after it was advanced.
type progress uint32

const (
	running progress = iota
	ended
	failed
)

// advance lets up to k things happen, and answers how the run stands then.
//
//go:wasmexport advance
func advance(k uint32) uint32 {
	if session.run == nil {
		fail(missing("no run is open"))
		return uint32(failed)
	}
	over := session.run.Advance(int(k))
	if err := session.run.Err(); err != nil {
		fail(err)
		return uint32(failed)
	}
	if over {
		return uint32(ended)
	}
	return uint32(running)
}

func log() *trace.Log {
	switch {
	case session.run != nil:
		return session.run.Log
	case session.feed != nil:
		return session.feed.Log
	}
	return &trace.Log{}
}

//go:wasmexport records
func records() unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(log().Records)) }

//go:wasmexport recordcount
func recordcount() uint32 { return uint32(len(log().Records)) }

//go:wasmexport changes
func changes() unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(log().Changes)) }

//go:wasmexport changecount
func changecount() uint32 { return uint32(len(log().Changes)) }

//go:wasmexport names
func names() unsafe.Pointer {
	texts, _ := log().Names.Table()
	return unsafe.Pointer(unsafe.SliceData(texts))
}

//go:wasmexport namesize
func namesize() uint32 {
	texts, _ := log().Names.Table()
	return uint32(len(texts))
}

//go:wasmexport nameends
func nameends() unsafe.Pointer {
	_, ends := log().Names.Table()
	return unsafe.Pointer(unsafe.SliceData(ends))
}

//go:wasmexport namecount
func namecount() uint32 { return uint32(log().Names.Len()) }

// statetext gives the state of a machine that a record names by number.
//
//go:wasmexport statetext
func statetext(h uint32) uint32 {
	session.out = append(session.out[:0], log().StateText(trace.History(h))...)
	return outlen()
}

// describe gives what the page shows around a run: nodes, cases, rows, the event to open at.
//
//go:wasmexport describe
func describe() uint32 {
	if session.feed != nil {
		session.out = describeFeed(session.out[:0], session.feed)
		return 1
	}
	if session.run == nil {
		return fail(missing("no run is open"))
	}
	session.out = session.run.AppendDescription(session.out[:0])
	return 1
}

// verdict judges what is open: the JSON of `synod run --json`, of this one run. A feed has the hash
// of its trace, and no checks.
//
//go:wasmexport verdict
func verdict() uint32 {
	if session.feed != nil {
		v := scenario.Verdict{}
		l := session.feed.Log
		if v.First.Events = len(l.Records); v.First.Events > 0 {
			v.First.Virtual = scenario.Micros(l.Records[v.First.Events-1].At)
		}
		v.First.TraceHash = l.Hash()
		session.out = v.AppendJSON(session.out[:0])
		return 1
	}
	if session.run == nil {
		return fail(missing("no run is open"))
	}
	first := session.run.Verdict()
	title := session.run.Scenario.Header.Title
	v := scenario.Verdict{Title: title, First: first, Passed: first.Passed,
		Warnings: session.run.Warnings()}
	session.out = v.AppendJSON(session.out[:0])
	return 1
}

// runfile runs every case and control of a scenario, and gives the verdict that the edge gives too.
//
//go:wasmexport runfile
func runfile(n uint32) uint32 {
	var ran bool
	if session.out, ran = scenario.RunJSON(session.out[:0], "", text(n)); ran {
		return 1
	}
	return 0
}

// statement gives the line of the language that does something to what an event shows: the page
// knows no protocol, so it cannot write the line itself.
//
//go:wasmexport statement
func statement(deed, event, subject int32) uint32 {
	session.out = session.out[:0]
	if session.run != nil {
		s := session.run.Statement(scenario.Deed(deed), int(event), uint32(subject))
		session.out = append(session.out, s...)
	}
	return outlen()
}
