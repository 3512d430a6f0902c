//go:build wasip1

package main

import (
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/wasm/synod/internal/scene"
)

// rewordViolation rewords the input, which is the core's explanation of a violation, in plain
// English.
//
//go:wasmexport reword
func rewordViolation(n uint32) uint32 {
	session.out = append(session.out[:0], scene.PlainViolation(inputText(n))...)
	return resultSize()
}

// violationsJSON explains the Violation records from the given event on. The result is a JSON array
// of pairs: the core's explanation, and the same in plain English.
//
//go:wasmexport violations
func violationsJSON(from uint32) uint32 {
	l := currentTrace()
	w := trace.JSONWriter{Buf: session.out[:0]}
	w.Open("", '[')
	for i := int(from); i < len(l.Records); i++ {
		if r := &l.Records[i]; r.Kind == trace.Violation {
			detail := l.Names.Text(r.Value)
			w.Strings("", []string{detail, scene.PlainViolation(detail)})
		}
	}
	w.Close(']')
	session.out = w.Buf
	return resultSize()
}
