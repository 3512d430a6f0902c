//go:build wasip1

package main

import (
	"strings"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// A feed is a trace that comes from outside the simulator: from a file, or from the events that the
// nodes of a real cluster report. While a feed is open, the exports records, changes, names,
// layout, describe, svg and verdict operate on it instead of on a run.

// openExternalTrace opens an empty feed, which is a trace that comes from a file or a real cluster.
// The input lists the names of its nodes, one per line, and may be empty. The feed keeps at most
// limit events per second of a busy cluster, or all of them if limit is 0.
//
//go:wasmexport openfeed
func openExternalTrace(n, limit uint32) {
	session.diagram.Reset()
	session.displayedRunState = displayedRunState{diagram: session.diagram}
	session.externalTrace = trace.NewReader(strings.Fields(inputText(n))...)
	session.externalTrace.Most = int(limit)
}

// appendExternalTrace adds the input, which is the next chunk of trace text, to the trace that
// openExternalTrace opened. Events from a file enter the log immediately, whereas events from live
// nodes are queued until mergeQueuedTraceEvents is called.
//
//go:wasmexport feed
func appendExternalTrace(n uint32) {
	if session.externalTrace != nil {
		session.externalTrace.Take([]byte(inputText(n)))
	}
}

// mergeQueuedTraceEvents moves queued events from live nodes into the log. An event is moved once
// every node has reported a later time, or once it is more than lag microseconds older than the
// newest event. If lag is 0, all events are moved.
//
//go:wasmexport mergefeed
func mergeQueuedTraceEvents(lag uint32) {
	if session.externalTrace != nil {
		session.externalTrace.Merge(int64(lag))
	}
}

// finishExternalTrace signals that the whole file has been passed to appendExternalTrace.
//
//go:wasmexport endfeed
func finishExternalTrace() {
	if session.externalTrace != nil {
		session.externalTrace.Finish()
		session.stepByStepTimeline = nil // Finish renumbers the nodes
	}
}

// dropOldEvents drops the events that are older than the given number of milliseconds, and returns
// how many it dropped. If it drops any, the remaining events are renumbered and the diagram is
// reset.
//
//go:wasmexport forgetfeed
func dropOldEvents(milliseconds uint32) uint32 {
	if session.externalTrace == nil {
		return 0
	}
	dropped := session.externalTrace.Forget(int64(milliseconds) * 1000)
	if dropped > 0 {
		session.diagram.Reset()
	}
	return uint32(dropped)
}

// markNodeUnreachable records that the node named in the input has stopped responding. The node
// counts as unreachable until its next event arrives.
//
//go:wasmexport losefeed
func markNodeUnreachable(n uint32) {
	if session.externalTrace != nil {
		session.externalTrace.Lose(inputText(n))
	}
}

// keepHeartbeatsInTrace sets whether heartbeats in a trace from a file or a real cluster are kept
// from now on.
//
//go:wasmexport beatsfeed
func keepHeartbeatsInTrace(on uint32) {
	if session.externalTrace != nil {
		session.externalTrace.Beats = on != 0
	}
}

// exportTrace exports the end of the open log as a trace file, with one event per line. The
// argument is the length of that part in milliseconds, or 0 for the whole log.
//
//go:wasmexport lines
func exportTrace(milliseconds uint32) uint32 {
	session.out = session.out[:0]
	l := currentTrace()
	for i := range l.Records {
		since := l.Records[len(l.Records)-1].At - int64(milliseconds)*1000
		if milliseconds == 0 || l.Records[i].At >= since {
			session.out = l.AppendJSON(session.out, i)
		}
	}
	return resultSize()
}

// messageLabels returns the message labels of the open run or trace in a vocabulary, which is one
// author's names for messages. An empty vocabulary selects the default one.
func messageLabels(vocabulary string) *diagram.Words {
	if session.simulation != nil {
		return session.simulation.Words(vocabulary)
	}
	return scenario.WordsOfTrace(session.externalTrace, vocabulary)
}

// heartbeatKinds returns the set of message kinds that are heartbeats, in the format of
// diagram.Options.Beats.
func heartbeatKinds() uint64 {
	if session.simulation != nil {
		return session.simulation.Beats()
	}
	return scenario.BeatsOfTrace(session.externalTrace)
}

// describeExternalTrace appends the JSON description of a trace from a file or a real cluster. It
// has the format of scenario.Run.AppendDescription, with three extra fields. `initial` is the
// number of state table changes that precede the first event. `part` is the sampling interval: one
// command in that many is kept. `skipped` is the number of lines that could not be parsed.
func describeExternalTrace(dst []byte, r *trace.Reader) []byte {
	w := &trace.JSONWriter{Buf: dst}
	w.Open("", '{')
	w.String("title", "")
	w.Strings("about", nil)
	w.String("protocol", "")
	w.Int("seed", 0)
	w.String("words", protocols.Vocabularies[0])
	w.Int("openAt", -1)

	w.Open("nodes", '[')
	for _, name := range r.Log.Nodes {
		w.Open("", '{')
		w.String("name", name)
		w.Strings("roles", nil)
		w.Bool("leads", false)
		w.Close('}')
	}
	w.Close(']')

	vocabularies := protocols.Vocabularies
	if r.FromNodes() {
		vocabularies = nil
	}
	w.Strings("vocabularies", vocabularies)
	w.Open("tables", '{')
	w.Close('}')

	w.Open("rows", '[')
	for _, name := range trace.RowNames {
		w.Open("", '{')
		w.String("name", name)
		w.Open("nodes", '[')
		for n := range r.Log.Nodes {
			w.Int("", int64(n))
		}
		w.Close(']')
		w.Close('}')
	}
	w.Close(']')

	w.Int("initial", int64(r.Initial))
	w.Int("part", r.Part())
	w.Int("skipped", int64(r.Skipped))
	session.recordingConverter.writeReplayDifferences(w)
	w.Close('}')
	return w.Buf
}
