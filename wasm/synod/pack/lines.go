package main

import (
	"bytes"
	"regexp"
	"slices"
)

// These are the indexes of the per-function metadata to drop. The dropped PCDATA tables describe
// unsafe preemption points, inlining and argument liveness. The dropped FUNCDATA entries describe
// inlining and arguments. The garbage collector needs all the others.
var (
	droppedTables = []int{0, 2, 3}
	droppedData   = []int{3, 5}
)

// none is the offset that marks a FUNCDATA entry as absent.
const none = 1<<32 - 1

// lines removes file names, line numbers and inlining information from the function table, so that
// a panic in the browser shows only function names. Without inlining information, the runtime
// cannot distinguish a recover in a deferred function from a recover in a function inlined into it.
// That is harmless as long as synod.wasm calls recover only directly in deferred functions.
func lines(m *module) error {
	table, err := m.table()
	if err != nil {
		return err
	}
	tables, functions := table.b[table.begin(7):], table.functions()
	var newNames, newTables pool
	newTables.add([]byte{0}) // offset 0 stands for no table
	for i := range table.count {
		f := functions[get(functions, 8*i+4):]
		set(f, nameAt, newNames.add(shown(table.name(f))))
		for _, at := range []int{fileAt, lineAt, unitAt, startAt} {
			set(f, at, 0)
		}
		kept := []int{spAt}
		for t := range get(f, countAt) {
			if slices.Contains(droppedTables, t) {
				set(f, tablesAt+4*t, 0)
			} else {
				kept = append(kept, tablesAt+4*t)
			}
		}
		for d := range int(f[dataAt]) {
			if slices.Contains(droppedData, d) {
				set(f, tablesAt+4*get(f, countAt)+4*d, none)
			}
		}
		for _, at := range kept {
			if t := get(f, at); t != 0 {
				set(f, at, newTables.add(steps(tables[t:])))
			}
		}
	}
	clear(table.b[table.begin(4):table.begin(8)])
	copy(table.b[table.begin(4):], newNames.b)
	copy(tables, newTables.b)
	return nil
}

// steps returns the PC-value table at the start of b. The table is a sequence of pairs of numbers.
// It ends where a pair would begin with 0, although the very first pair may begin with 0.
func steps(b []byte) []byte {
	r := reader{b: b}
	for first := true; r.number() != 0 || first; first = false {
		r.number()
	}
	return b[:len(b)-len(r.b)]
}

// typeArguments matches the part of a function's name that stack traces abbreviate.
var typeArguments = regexp.MustCompile(`\[.*\]`)

// shown returns the name to store for a function. Unexported functions of the runtime all get the
// same name, because stack traces omit them anyway. The exception is gopanic, which the runtime
// looks up by name. Other names lose the module's path and their type arguments.
func shown(name []byte) []byte {
	own, found := bytes.CutPrefix(name, []byte("runtime."))
	own = bytes.TrimPrefix(own, []byte("(*"))
	if !found || own[0] >= 'A' && own[0] <= 'Z' || string(own) == "gopanic\x00" {
		return typeArguments.ReplaceAll(bytes.TrimPrefix(name, []byte(ours)), []byte("[...]"))
	}
	return []byte("runtime.?\x00")
}

// pool concatenates byte strings, storing each distinct string only once.
type pool struct {
	b  []byte
	at map[string]int
}

func (p *pool) add(text []byte) int {
	at, known := p.at[string(text)]
	if !known {
		if at = len(p.b); p.at == nil {
			p.at = map[string]int{}
		}
		p.at[string(text)] = at
		p.b = append(p.b, text...)
	}
	return at
}
