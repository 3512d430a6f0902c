package scene

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// writer is a JSON writer with methods for the values that a scene contains.
type writer struct{ trace.JSONWriter }

func newWriter(dst []byte) *writer { return &writer{trace.JSONWriter{Buf: dst}} }

// optional writes a member unless its text is empty.
func (w *writer) optional(name, text string) {
	if text != "" {
		w.String(name, text)
	}
}

// set writes nodes as an array of their indexes.
func (w *writer) set(name string, nodes check.Set) {
	w.Open(name, '[')
	for n := trace.Node(0); nodes>>n != 0; n++ {
		if nodes.Has(n) {
			w.Int("", int64(n))
		}
	}
	w.Close(']')
}

// time writes microseconds as whole milliseconds.
func (w *writer) time(name string, micros int64) { w.Int(name, micros/1000) }

// flag writes a member only if it is true.
func (w *writer) flag(name string, on bool) {
	if on {
		w.Bool(name, true)
	}
}

// node writes a member unless it is NoNode.
func (w *writer) node(name string, n trace.Node) {
	if n != trace.NoNode {
		w.Int(name, int64(n))
	}
}
