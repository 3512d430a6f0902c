package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"go/version"
	"slices"
	"strings"
)

// supportedGoReleases lists the Go releases whose function table has the layout that this file
// assumes. To check a release, see runtime.pclntab in cmd/link/internal/ld, funcData in
// internal/abi, and _func in runtime.
var supportedGoReleases = []string{"go1.26", "go1.27"}

var errUnknownFuncTableLayout = errors.New("unsupported Go release")

// These constants are the offsets of fields in a function's record in the function table.
//
// The table's header consists of 8-byte words. Word 0 is magic, and word 1 is the number of
// functions. Words 4 to 8 are the offsets, from the start of the header, of the names, compilation
// units, files, PC-value tables and functions. The functions part starts with an index of 8 bytes
// per function: its entry point, and the offset of its record within that part. A record has this
// layout:
//
//	4 bytes each: entry, name, args, deferreturn, sp, file, line, PCDATA count, unit, start
//	1 byte each:  id, flag, 0, FUNCDATA count
//	4 bytes each: the offsets of the PCDATA tables, and then of the FUNCDATA entries
const (
	funcNameOffset      = 4
	pcspOffset          = 16
	pcfileOffset        = 20
	pclineOffset        = 24
	pcdataCountOffset   = 28 // the number of PCDATA tables
	compileUnitOffset   = 32
	startLineOffset     = 36
	funcdataCountOffset = 43
	pcdataTablesOffset  = 44
)

var pclntabMagic = []byte{0xf1, 0xff, 0xff, 0xff, 0, 0, 1, 8}

// funcTable is the function table of a program.
type funcTable struct {
	data      []byte // the memory from the start of the table
	funcCount int    // the number of functions
}

// findFuncTable locates the function table. It returns errUnknownFuncTableLayout if the table's
// layout is not known for the module's Go release.
func (m *wasmModule) findFuncTable() (funcTable, error) {
	release, _, _ := strings.Cut(m.goRelease, " ")
	at := bytes.Index(m.initialMemory, pclntabMagic)
	if !slices.Contains(supportedGoReleases, version.Lang(release)) || at < 0 {
		return funcTable{}, errUnknownFuncTableLayout
	}
	t := funcTable{data: m.initialMemory[at:]}
	t.funcCount = t.headerWord(1)
	if t.funcCount != len(m.funcBodies) {
		return t, errUnknownFuncTableLayout
	}
	return t, nil
}

// headerWord returns word i of the table's header.
func (t funcTable) headerWord(i int) int { return int(binary.LittleEndian.Uint64(t.data[8*i:])) }

// funcRecords returns the part of the table that holds the function index and records.
func (t funcTable) funcRecords() []byte { return t.data[t.headerWord(8):] }

// funcName returns the name in the function record f, including its terminating zero byte.
func (t funcTable) funcName(f []byte) []byte {
	name := t.data[t.headerWord(4)+getUint32(f, funcNameOffset):]
	return name[:bytes.IndexByte(name, 0)+1]
}

// funcDataField returns the position, in the function record f, of the offset of FUNCDATA entry d.
func funcDataField(f []byte, d int) int {
	return pcdataTablesOffset + 4*getUint32(f, pcdataCountOffset) + 4*d
}

// funcData returns the memory from the start of the FUNCDATA, or nil if it cannot find the start.
// The FUNCDATA follows the last function record after some padding. Its exact address is a field
// of runtime.moduledata, which begins with the addresses of the table and of its names.
func (m *wasmModule) funcData(t funcTable) []byte {
	const maxPadding, maxModuleDataWords = 64, 64
	start := len(m.initialMemory) - len(t.data)
	last := t.funcRecords()[getUint32(t.funcRecords(), 8*t.funcCount-4):]
	size := funcDataField(last, int(last[funcdataCountOffset]))
	end := uint64(len(m.initialMemory) - len(last) + size)
	head := binary.LittleEndian.AppendUint64(nil, uint64(start))
	head = binary.LittleEndian.AppendUint64(head, uint64(start+t.headerWord(4)))
	_, fields, _ := bytes.Cut(m.initialMemory, head)
	for i := range min(maxModuleDataWords, len(fields)/8) {
		if at := binary.LittleEndian.Uint64(fields[8*i:]); at >= end && at < end+maxPadding {
			return m.initialMemory[at:]
		}
	}
	return nil
}

func getUint32(b []byte, at int) int { return int(binary.LittleEndian.Uint32(b[at:])) }

func putUint32(b []byte, at, n int) { binary.LittleEndian.PutUint32(b[at:], uint32(n)) }
