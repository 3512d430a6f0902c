package scene

import (
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// writer appends JSON, because encoding/json would make synod.wasm too large. Each method takes the
// name of an object's member, or "" for an element of an array.
type writer struct {
	dst   []byte
	comma bool // whether the next value needs a comma before it
}

func (w *writer) name(name string) {
	if w.comma {
		w.dst = append(w.dst, ',')
	}
	if name != "" {
		w.dst = append(trace.AppendString(w.dst, name), ':')
	}
	w.comma = true
}

func (w *writer) open(name string, bracket byte) {
	w.name(name)
	w.dst, w.comma = append(w.dst, bracket), false
}

func (w *writer) close(bracket byte) { w.dst, w.comma = append(w.dst, bracket), true }

func (w *writer) text(name, text string) {
	w.name(name)
	w.dst = trace.AppendString(w.dst, text)
}

// optional writes a member unless its text is empty.
func (w *writer) optional(name, text string) {
	if text != "" {
		w.text(name, text)
	}
}

// set writes nodes as an array of their indexes.
func (w *writer) set(name string, nodes check.Set) {
	w.open(name, '[')
	for n := trace.Node(0); nodes>>n != 0; n++ {
		if nodes.Has(n) {
			w.number("", int64(n))
		}
	}
	w.close(']')
}

func (w *writer) number(name string, n int64) {
	w.name(name)
	w.dst = strconv.AppendInt(w.dst, n, 10)
}

// time writes microseconds as whole milliseconds.
func (w *writer) time(name string, micros int64) { w.number(name, micros/1000) }

// flag writes a member only if it is true.
func (w *writer) flag(name string, on bool) {
	if on {
		w.name(name)
		w.dst = append(w.dst, "true"...)
	}
}

// node writes a member unless it is NoNode.
func (w *writer) node(name string, n trace.Node) {
	if n != trace.NoNode {
		w.number(name, int64(n))
	}
}
