package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"go/version"
	"slices"
	"strings"
)

// knownReleases all have the same layout of the function table: see runtime.pclntab in
// cmd/link/internal/ld, funcData in internal/abi, and _func in runtime.
var knownReleases = []string{"go1.26", "go1.27"}

var errUnknown = errors.New("this Go release is not known")

// The function table begins with magic, then words of 8 bytes: how many functions, and from word 4
// on where from here names, units, files, tables and functions begin. The functions begin with 8
// bytes for each: its entry, which numbers it, and where from there more about it is:
//
//	4 bytes each: entry, name, args, deferreturn, sp, file, line, tables, unit, start
//	1 byte each:  id, flag, 0, data
//	4 bytes each: where its further tables are, and then its data
const (
	nameAt   = 4
	spAt     = 16
	fileAt   = 20
	lineAt   = 24
	countAt  = 28 // of further tables
	unitAt   = 32
	startAt  = 36
	dataAt   = 43
	tablesAt = 44
)

var magic = []byte{0xf1, 0xff, 0xff, 0xff, 0, 0, 1, 8}

// table is the function table of a program.
type table struct {
	b     []byte // the memory from the start of the table
	count int    // of functions
}

// table finds the function table, if this release lays it out as is known.
func (m *module) table() (table, error) {
	release, _, _ := strings.Cut(m.release, " ")
	at := bytes.Index(m.memory, magic)
	if !slices.Contains(knownReleases, version.Lang(release)) || at < 0 {
		return table{}, errUnknown
	}
	t := table{b: m.memory[at:]}
	if t.count = t.begin(1); t.count != len(m.bodies) {
		return t, errUnknown
	}
	return t, nil
}

// begin returns word i of the beginning.
func (t table) begin(i int) int { return int(binary.LittleEndian.Uint64(t.b[8*i:])) }

// functions is where the functions begin.
func (t table) functions() []byte { return t.b[t.begin(8):] }

// name returns the name of a function with the zero that ends it.
func (t table) name(f []byte) []byte {
	name := t.b[t.begin(4)+get(f, nameAt):]
	return name[:bytes.IndexByte(name, 0)+1]
}

func get(b []byte, at int) int { return int(binary.LittleEndian.Uint32(b[at:])) }

func set(b []byte, at, n int) { binary.LittleEndian.PutUint32(b[at:], uint32(n)) }
