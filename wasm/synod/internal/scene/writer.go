package scene

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// jsonWriter is a JSON writer with methods for the values that a scene contains.
type jsonWriter struct{ trace.JSONWriter }

func newJSONWriter(dst []byte) *jsonWriter { return &jsonWriter{trace.JSONWriter{Buf: dst}} }

// stringIfNotEmpty writes a member unless its text is empty.
func (w *jsonWriter) stringIfNotEmpty(name, text string) {
	if text != "" {
		w.String(name, text)
	}
}

// nodeSet writes nodes as an array of their indexes.
func (w *jsonWriter) nodeSet(name string, nodes check.Set) {
	w.Open(name, '[')
	for n := trace.Node(0); nodes>>n != 0; n++ {
		if nodes.Has(n) {
			w.Int("", int64(n))
		}
	}
	w.Close(']')
}

// millis writes microseconds as whole milliseconds.
func (w *jsonWriter) millis(name string, micros int64) { w.Int(name, micros/1000) }

// boolIfTrue writes a member only if it is true.
func (w *jsonWriter) boolIfTrue(name string, on bool) {
	if on {
		w.Bool(name, true)
	}
}

// nodeIfPresent writes a member unless it is NoNode.
func (w *jsonWriter) nodeIfPresent(name string, n trace.Node) {
	if n != trace.NoNode {
		w.Int(name, int64(n))
	}
}
