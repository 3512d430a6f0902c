//go:build wasip1

// Package replica exports core/paxos to JavaScript. One instance of a program that imports it can
// hold any number of replicas, each under an ID that the caller chooses.
//
// The caller is wasm/npm/src/replica.ts, which validates numeric arguments. Numbers wider than 32
// bits are passed as float64, and times are in milliseconds. The caller writes bytes to the buffer
// that allocInputBuffer returns, which the comments call "the input", and passes their length as n.
// An export returns the address of "the result" (see item.go), which is valid until the next call.
package replica

import (
	"encoding/binary"
	"unsafe"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/wasm/internal/heap"
)

type replica struct {
	paxos.Replica
	decodedEntries     []paxos.Entry // holds the entries of the message or record being decoded
	windowSlots        paxos.Slot
	nextBufferTrimSlot paxos.Slot // the chosen prefix at which the next trim is due
}

// trimBuffers releases payload buffers, which even small commands would in time grow to 2 MiB. It
// does so only once per window of slots, because a slot keeps its released buffer alive until it is
// reused.
func (r *replica) trimBuffers() {
	if r.Prefix() >= r.nextBufferTrimSlot {
		r.Trim()
		r.nextBufferTrimSlot = r.Prefix() + r.windowSlots
	}
}

var (
	replicasByID              = map[uint32]*replica{}
	inputBuffer, resultBuffer []byte
)

// allocInputBuffer replaces the input buffer with one of n bytes, and returns its address.
//
//go:wasmexport replicaInput
func allocInputBuffer(n uint32) unsafe.Pointer {
	inputBuffer = make([]byte, n)
	return unsafe.Pointer(unsafe.SliceData(inputBuffer))
}

//go:wasmexport replicaClose
func replicaClose(id uint32) { delete(replicasByID, id) }

// heapExceeds reports whether the open replicas use more than the given number of bytes.
//
//go:wasmexport replicasExceed
func heapExceeds(bytes uint32) bool { return heap.Exceeds(uint64(bytes)) }

// withReplica runs work on a replica, and returns the result that work has built. Replicas share no
// state, so a panic ends only the replica that caused it.
func withReplica(id uint32, work func(r *replica) error) (address unsafe.Pointer) {
	resultBuffer = append(resultBuffer[:0], make([]byte, lengthPrefixBytes)...)
	defer func() {
		if cause := recover(); cause != nil {
			replicaClose(id)
			setErrorResult(resultKindPanic, panicText(cause))
		}
		binary.LittleEndian.PutUint32(resultBuffer, uint32(len(resultBuffer)))
		address = unsafe.Pointer(&resultBuffer[0])
	}()
	if err := work(replicasByID[id]); err != nil {
		setErrorResult(resultKindError, err.Error())
	}
	return
}

// panicText returns the text of a panic. Package fmt would make the program much larger.
func panicText(cause any) string {
	if err, ok := cause.(error); ok {
		return err.Error()
	}
	text, _ := cause.(string)
	return text
}
