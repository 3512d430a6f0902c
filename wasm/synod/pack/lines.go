package main

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
)

// These are the indexes of the per-function metadata to drop. The dropped PCDATA tables describe
// unsafe preemption points, inlining and argument liveness. The dropped FUNCDATA entries describe
// inlining and arguments. The garbage collector needs all the others.
var (
	droppedPCDataTables = []int{0, 2, 3}
	droppedFuncData     = []int{3, 5, 6}
)

// absentFuncDataOffset is the offset that marks a FUNCDATA entry as absent.
const absentFuncDataOffset = 1<<32 - 1

// stripLineTables removes file names, line numbers and inlining information from the function
// table, so that a panic in the browser shows only function names. Without inlining information,
// the runtime cannot distinguish a recover in a deferred function from a recover in a function
// inlined into it. That is harmless as long as synod.wasm calls recover only directly in deferred
// functions.
func stripLineTables(m *wasmModule) error {
	table, err := m.findFuncTable()
	if err != nil {
		return err
	}
	m.clearDroppedFuncData(table)

	tables := table.data[table.headerWord(7):]
	functions := table.funcRecords()
	var newNames, newTables stringPool
	newTables.add([]byte{0}) // offset 0 stands for no table

	for i := range table.funcCount {
		f := functions[getUint32(functions, 8*i+4):]
		putUint32(f, funcNameOffset, newNames.add(shortenFuncName(table.funcName(f))))
		for _, at := range []int{pcfileOffset, pclineOffset, compileUnitOffset, startLineOffset} {
			putUint32(f, at, 0)
		}

		kept := []int{pcspOffset}
		for t := range getUint32(f, pcdataCountOffset) {
			if slices.Contains(droppedPCDataTables, t) {
				putUint32(f, pcdataTablesOffset+4*t, 0)
			} else {
				kept = append(kept, pcdataTablesOffset+4*t)
			}
		}
		for d := range int(f[funcdataCountOffset]) {
			if slices.Contains(droppedFuncData, d) {
				putUint32(f, funcDataField(f, d), absentFuncDataOffset)
			}
		}

		for _, at := range kept {
			if t := getUint32(f, at); t != 0 {
				putUint32(f, at, newTables.add(pcValueTable(tables[t:])))
			}
		}
	}

	clear(table.data[table.headerWord(4):table.headerWord(8)])
	copy(table.data[table.headerWord(4):], newNames.data)
	copy(tables, newTables.data)
	return nil
}

// clearDroppedFuncData zeroes the FUNCDATA that only dropped entries refer to. The table records no
// sizes, so each item is taken to reach up to the next one, and the last item stays.
func (m *wasmModule) clearDroppedFuncData(table funcTable) {
	data := m.funcData(table)
	if data == nil {
		return
	}
	needed := map[int]bool{} // by offset; the linker stores equal items once, whatever their kind
	functions := table.funcRecords()
	for i := range table.funcCount {
		f := functions[getUint32(functions, 8*i+4):]
		for d := range int(f[funcdataCountOffset]) {
			if at := getUint32(f, funcDataField(f, d)); at != absentFuncDataOffset {
				needed[at] = needed[at] || !slices.Contains(droppedFuncData, d)
			}
		}
	}
	offsets := slices.Sorted(maps.Keys(needed))
	for i := 1; i < len(offsets); i++ {
		if !needed[offsets[i-1]] {
			clear(data[offsets[i-1]:offsets[i]])
		}
	}
}

// pcValueTable returns the PC-value table at the start of b. The table is a sequence of pairs of
// numbers. It ends where a pair would begin with 0, although the very first pair may begin with 0.
func pcValueTable(b []byte) []byte {
	r := wasmReader{unread: b}
	for first := true; r.readLEB128() != 0 || first; first = false {
		r.readLEB128()
	}
	return b[:len(b)-len(r.unread)]
}

// typeArgumentsPattern matches the part of a function's name that stack traces abbreviate.
var typeArgumentsPattern = regexp.MustCompile(`\[.*\]`)

// shortenFuncName returns the name to store for a function. Unexported functions of the runtime all
// get the same name, because stack traces omit them anyway. The exception is gopanic, which the
// runtime looks up by name. Other names lose the module's path and their type arguments.
func shortenFuncName(name []byte) []byte {
	own, found := bytes.CutPrefix(name, []byte("runtime."))
	own = bytes.TrimPrefix(own, []byte("(*"))
	if !found || (own[0] >= 'A' && own[0] <= 'Z') || string(own) == "gopanic\x00" {
		return typeArgumentsPattern.ReplaceAll(bytes.TrimPrefix(name, []byte(modulePrefix)),
			[]byte("[...]"))
	}
	return []byte("runtime.?\x00")
}

// stringPool concatenates byte strings, storing each distinct string only once.
type stringPool struct {
	data    []byte
	offsets map[string]int
}

func (p *stringPool) add(text []byte) int {
	at, known := p.offsets[string(text)]
	if !known {
		at = len(p.data)
		if p.offsets == nil {
			p.offsets = map[string]int{}
		}
		p.offsets[string(text)] = at
		p.data = append(p.data, text...)
	}
	return at
}
