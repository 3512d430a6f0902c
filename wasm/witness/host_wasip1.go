package main

import (
	"runtime"
	"slices"
	"unsafe"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/witness"
)

// hostNextRow looks up the first row whose key is at least from, and returns its size, or 0 if
// there is no such row. A following call to hostCopyRow copies that row and returns its key.
//
//go:wasmimport host next
func hostNextRow(from float64) int32

//go:wasmimport host take
func hostCopyRow(to *byte) float64

//go:wasmimport host put
func hostPut(key float64, row *byte, size int32)

//go:wasmimport host send
func hostSend(answer *byte, size int32)

//go:wasmimport host refuse
func hostRefuse(why string)

//go:wasmimport host random
func hostRandom() uint64

// hostTable implements paxos.WitnessStorage with the Durable Object's SQLite table.
type hostTable struct{ row []byte }

func (t *hostTable) Next(s paxos.Slot) (paxos.Slot, []byte) {
	n := int(hostNextRow(float64(s)))
	if n == 0 {
		return 0, nil
	}
	t.row = slices.Grow(t.row[:0], n)[:n]
	return paxos.Slot(hostCopyRow(&t.row[0])), t.row
}

func (t *hostTable) Put(s paxos.Slot, row []byte) {
	hostPut(float64(s), unsafe.SliceData(row), int32(len(row)))
}

// bytesPerGC is the number of request bytes after which garbage is collected explicitly. No Go
// code runs between calls, so the background collector would fall behind, and an isolate has only
// 128 MB.
const bytesPerGC = 8 << 20

var (
	request      []byte
	bytesSinceGC int
	self         = witness.New(new(hostTable), func() uint64 { return hostRandom() },
		func(b []byte) { hostSend(&b[0], int32(len(b))) })
)

// requestBuffer returns a buffer of the given size, into which JavaScript copies the next request.
//
//go:wasmexport reserve
func requestBuffer(size int32) *byte {
	if bytesSinceGC += int(size); bytesSinceGC > bytesPerGC {
		bytesSinceGC = 0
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
