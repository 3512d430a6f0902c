package main

import (
	"runtime"
	"slices"
	"unsafe"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/witness"
)

// hostNext finds the first row from a key on, and returns its size, 0 if there is none. hostTake
// copies that row, and returns its key.
//
//go:wasmimport host next
func hostNext(from float64) int32

//go:wasmimport host take
func hostTake(to *byte) float64

//go:wasmimport host put
func hostPut(key float64, row *byte, size int32)

//go:wasmimport host send
func hostSend(answer *byte, size int32)

//go:wasmimport host refuse
func hostRefuse(why string)

//go:wasmimport host random
func hostRandom() uint64

// hostTable is the table in SQLite.
type hostTable struct{ row []byte }

func (t *hostTable) Next(s paxos.Slot) (paxos.Slot, []byte) {
	n := int(hostNext(float64(s)))
	if n == 0 {
		return 0, nil
	}
	t.row = slices.Grow(t.row[:0], n)[:n]
	return paxos.Slot(hostTake(&t.row[0])), t.row
}

func (t *hostTable) Put(s paxos.Slot, row []byte) {
	hostPut(float64(s), unsafe.SliceData(row), int32(len(row)))
}

// collectBytes is after how many bytes of requests garbage is collected. Nothing runs between two
// calls, so the collector would fall behind by itself, and an isolate has 128 MB.
const collectBytes = 8 << 20

var (
	request     []byte
	uncollected int
	self        = witness.New(new(hostTable), func() uint64 { return hostRandom() },
		func(b []byte) { hostSend(&b[0], int32(len(b))) })
)

// reserve returns the place for the next request.
//
//go:wasmexport reserve
func reserve(size int32) *byte {
	if uncollected += int(size); uncollected > collectBytes {
		uncollected = 0
		runtime.GC()
	}
	request = slices.Grow(request[:0], int(size))[:size]
	return unsafe.SliceData(request)
}

//go:wasmexport step
func step(nowMillis float64) {
	if err := self.Step(paxos.Time(nowMillis)*1_000_000, request); err != nil {
		hostRefuse(err.Error())
	}
}
