//go:build wasip1

package main

import "github.com/synodlab/synod/core/trace"

// factsJSON describes the notes that stand for a fact, from the given event on. The result is a JSON
// array with the text of each note, and its sentence template.
//
//go:wasmexport facts
func factsJSON(from uint32) uint32 {
	l := currentTrace()
	w := trace.JSONWriter{Buf: session.out[:0]}
	w.Open("", '[')
	for i := int(from); i < len(l.Records); i++ {
		r := &l.Records[i]
		if r.Kind != trace.Note {
			continue
		}
		if fact := l.Fact(r); fact.Kind != trace.NoFact {
			w.Open("", '{')
			w.String("note", l.Names.Text(r.Note))
			w.String("sentence", fact.Sentence())
			w.Close('}')
		}
	}
	w.Close(']')
	session.out = w.Buf
	return resultSize()
}
