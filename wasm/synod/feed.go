//go:build wasip1

package main

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// A feed is a log from outside: a file, or what the nodes of a cluster tell of themselves. It takes
// the place of a run: records, changes, names, layout, describe, svg and verdict are about it.

// openfeed begins a feed without events. The input is the names of its nodes, one a line, or
// nothing. most is how many events a second of a busy cluster are kept; 0: all.
//
//go:wasmexport openfeed
func openfeed(n, most uint32) {
	session.diagram.Reset()
	session.shown = shown{diagram: session.diagram}
	session.feed = trace.NewReader(strings.Fields(text(n))...)
	session.feed.Most = int(most)
}

// feed takes the next piece of text. Events of a file are in the log at once, those of nodes after
// mergefeed.
//
//go:wasmexport feed
func feed(n uint32) {
	if session.feed != nil {
		session.feed.Take([]byte(text(n)))
	}
}

// mergefeed moves the events of nodes into the log up to the time of which all nodes have told, and
// those that are older than the newest one by more than lag microseconds. With 0 all are moved.
//
//go:wasmexport mergefeed
func mergefeed(lag uint32) {
	if session.feed != nil {
		session.feed.Merge(int64(lag))
	}
}

// endfeed takes the end of a file.
//
//go:wasmexport endfeed
func endfeed() {
	if session.feed != nil {
		session.feed.Finish()
	}
}

// forgetfeed drops all but the last milliseconds, and returns how many events it dropped. Then all
// numbers begin anew, and so does the diagram.
//
//go:wasmexport forgetfeed
func forgetfeed(milliseconds uint32) uint32 {
	if session.feed == nil {
		return 0
	}
	dropped := session.feed.Forget(int64(milliseconds) * 1000)
	if dropped > 0 {
		session.diagram.Reset()
	}
	return uint32(dropped)
}

// losefeed notes that a node gives no answer, until it is heard again. The input is its name.
//
//go:wasmexport losefeed
func losefeed(n uint32) {
	if session.feed != nil {
		session.feed.Lose(text(n))
	}
}

// beatsfeed says whether the heartbeats of nodes are kept from now on.
//
//go:wasmexport beatsfeed
func beatsfeed(on uint32) {
	if session.feed != nil {
		session.feed.Beats = on != 0
	}
}

// lines gives the last milliseconds of the log that is open as a file, one event a line; 0: all.
//
//go:wasmexport lines
func lines(milliseconds uint32) uint32 {
	session.out = session.out[:0]
	l := log()
	for i := range l.Records {
		since := l.Records[len(l.Records)-1].At - int64(milliseconds)*1000
		if milliseconds == 0 || l.Records[i].At >= since {
			session.out = l.AppendJSON(session.out, i)
		}
	}
	return outlen()
}

// wordsOf returns how the messages of what is open are labelled in a vocabulary; "" is its own.
func wordsOf(vocabulary string) *diagram.Words {
	if session.run != nil {
		return session.run.Words(vocabulary)
	}
	return scenario.WordsOfTrace(session.feed, vocabulary)
}

// beats returns the kinds of messages that are mere heartbeats, as diagram.Options have them.
func beats() uint64 {
	if session.run != nil {
		return session.run.Beats()
	}
	return scenario.BeatsOfTrace(session.feed)
}

// describeFeed appends what the page shows around a log from outside, as scenario.Run does of a
// run. Besides, `initial` is how many changes of the table are older than the first event, `part`
// says that one command in so many is there, and `skipped` how many lines could not be read.
func describeFeed(dst []byte, r *trace.Reader) []byte {
	dst = append(dst, `{"title":"","about":[],"protocol":"","seed":0,"words":"`...)
	dst = append(append(dst, protocols.Vocabularies[0]...), `","openAt":-1,"nodes":[`...)
	for i, name := range r.Log.Nodes {
		dst = trace.AppendString(append(comma(dst, i), `{"name":`...), name)
		dst = append(dst, `,"roles":[],"leads":false}`...)
	}
	dst = append(dst, `],"vocabularies":[`...)
	for i, name := range protocols.Vocabularies {
		if !r.FromNodes() {
			dst = trace.AppendString(comma(dst, i), name)
		}
	}
	dst = append(dst, `],"tables":{},"rows":[`...)
	for i, name := range trace.RowNames {
		dst = trace.AppendString(append(comma(dst, i), `{"name":`...), name)
		dst = append(dst, `,"nodes":[`...)
		for n := range r.Log.Nodes {
			dst = strconv.AppendInt(comma(dst, n), int64(n), 10)
		}
		dst = append(dst, `]}`...)
	}
	dst = strconv.AppendInt(append(dst, `],"initial":`...), int64(r.Initial), 10)
	dst = strconv.AppendInt(append(dst, `,"part":`...), r.Part(), 10)
	dst = strconv.AppendInt(append(dst, `,"skipped":`...), int64(r.Skipped), 10)
	return append(session.recorded.appendComparison(dst), '}')
}

func comma(dst []byte, i int) []byte {
	if i > 0 {
		return append(dst, ',')
	}
	return dst
}
