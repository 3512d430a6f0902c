package main

import (
	"runtime"
	"slices"
	"unsafe"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/witness"
)

// hostSeekStorageRow looks up the first row whose key is at least from, and returns its size, or 0
// if there is no such row. A following call to hostCopyStorageRow copies that row and returns its
// key.
//
//go:wasmimport host next
func hostSeekStorageRow(from float64) int32

//go:wasmimport host take
func hostCopyStorageRow(to *byte) float64

//go:wasmimport host put
func hostPutStorageRow(key float64, row *byte, size int32)

//go:wasmimport host send
func hostSendResponse(answer *byte, size int32)

//go:wasmimport host refuse
func hostRejectRequest(why string)

//go:wasmimport host random
func hostRandom() uint64

// hostStorage implements paxos.WitnessStorage with the Durable Object's SQLite table.
type hostStorage struct{ rowBuffer []byte }

func (h *hostStorage) Next(s paxos.Slot) (paxos.Slot, []byte) {
	n := int(hostSeekStorageRow(float64(s)))
	if n == 0 {
		return 0, nil
	}
	h.rowBuffer = slices.Grow(h.rowBuffer[:0], n)[:n]
	return paxos.Slot(hostCopyStorageRow(&h.rowBuffer[0])), h.rowBuffer
}

func (h *hostStorage) Put(s paxos.Slot, row []byte) {
	hostPutStorageRow(float64(s), unsafe.SliceData(row), int32(len(row)))
}

// requestBytesPerGC is the number of request bytes after which garbage is collected explicitly. No
// Go code runs between calls, so the background collector would fall behind, and an isolate has
// only 128 MB.
const requestBytesPerGC = 8 << 20

var (
	currentRequest []byte
	bytesSinceGC   int
	witnessServer  = witness.New(new(hostStorage), func() uint64 { return hostRandom() },
		func(b []byte) { hostSendResponse(&b[0], int32(len(b))) })
)

// allocRequestBuffer returns a buffer of the given size, into which JavaScript copies the next
// request.
//
//go:wasmexport reserve
func allocRequestBuffer(size int32) *byte {
	bytesSinceGC += int(size)
	if bytesSinceGC > requestBytesPerGC {
		bytesSinceGC = 0
		runtime.GC()
	}
	currentRequest = slices.Grow(currentRequest[:0], int(size))[:size]
	return unsafe.SliceData(currentRequest)
}

//go:wasmexport step
func handleRequest(nowMillis float64) {
	if err := witnessServer.Step(paxos.Time(nowMillis)*1_000_000, currentRequest); err != nil {
		hostRejectRequest(err.Error())
	}
}
