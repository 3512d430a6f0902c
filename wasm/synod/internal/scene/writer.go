package scene

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// jsonWriter is a JSON writer with methods for the values that a scene contains.
type jsonWriter struct{ trace.JSONWriter }

func newJSONWriter(dst []byte) *jsonWriter { return &jsonWriter{trace.JSONWriter{Buf: dst}} }

// writeStringIfNotEmpty writes a member unless its text is empty.
func (w *jsonWriter) writeStringIfNotEmpty(name, text string) {
	if text != "" {
		w.String(name, text)
	}
}

// writeNodeSet writes nodes as an array of their indexes.
func (w *jsonWriter) writeNodeSet(name string, nodes check.Set) {
	w.Open(name, '[')
	for n := trace.Node(0); nodes>>n != 0; n++ {
		if nodes.Has(n) {
			w.Int("", int64(n))
		}
	}
	w.Close(']')
}

// writeMillis writes microseconds as whole milliseconds.
func (w *jsonWriter) writeMillis(name string, micros int64) { w.Int(name, micros/1000) }

// writeBoolIfTrue writes a member only if it is true.
func (w *jsonWriter) writeBoolIfTrue(name string, on bool) {
	if on {
		w.Bool(name, true)
	}
}

// writeNodeIDIfPresent writes a member unless it is NoNode.
func (w *jsonWriter) writeNodeIDIfPresent(name string, n trace.Node) {
	if n != trace.NoNode {
		w.Int(name, int64(n))
	}
}
