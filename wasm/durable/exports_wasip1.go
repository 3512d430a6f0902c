package durable

// This file is the interface to wasm/npm/src/go/reactor.ts. The name of the imported module
// contains the version of that interface.
//
// Nothing here recovers from a panic. The program then exits, and the host discards its memory
// together with any half-changed state.

import "github.com/synodlab/synod/wasm/internal/heap"

//go:wasmimport synod1 read
func hostRead(to *byte)

//go:wasmimport synod1 write
func hostWrite(from *byte, size uint32)

//go:wasmimport synod1 fail
func hostFail(message string)

// input returns the input of the current call in a new slice, which the machine may keep.
func input(size uint32) []byte {
	heap.Poll()
	b := make([]byte, size)
	if size > 0 {
		hostRead(&b[0])
	}
	return b
}

func output(b []byte) {
	if len(b) > 0 {
		hostWrite(&b[0], uint32(len(b)))
	}
}

func report(err error) {
	if err != nil {
		hostFail(err.Error())
	}
}

var current *instance

// exportStart creates a new machine, and returns its version.
//
//go:wasmexport synodStart
func exportStart() int32 {
	if registered.newMachine == nil {
		hostFail("the program must call durable.Register from an init function, because main never runs")
		return 0
	}
	current = newInstance(registered.newMachine())
	version, err := current.version()
	report(err)
	return int32(version)
}

// exportVersionOf returns -1 for an unknown command.
//
//go:wasmexport synodVersionOf
func exportVersionOf(size uint32) int32 {
	version, supported := current.versionOf(input(size))
	if !supported {
		return -1
	}
	return int32(version)
}

//go:wasmexport synodApply
func exportApply(size uint32, version int32, slot float64) {
	output(current.at(int(version)).Apply(uint64(slot), input(size)))
}

//go:wasmexport synodQuery
func exportQuery(size uint32, version int32) {
	output(registered.query(current.at(int(version)), input(size)))
}

//go:wasmexport synodSnapshot
func exportSnapshot(_ uint32, version int32) {
	heap.Check()
	snapshot, err := current.snapshot(int(version))
	report(err)
	output(snapshot)
}

//go:wasmexport synodRestore
func exportRestore(size uint32, version int32) {
	// The spare instance serves many groups, so nothing of the previous machine may remain.
	current = newInstance(registered.newMachine())
	heap.Check()
	report(current.restore(int(version), input(size)))
}

// exportFields returns a summary of the machine's fields, for exportOmitted in the spare instance.
//
//go:wasmexport synodFields
func exportFields(_ uint32, version int32) {
	heap.Check()
	output(current.summarize(int(version)).encode())
}

// exportOmitted compares the live machine's summary with this machine, which has restored its
// snapshot. It returns a line for each field that differs.
//
//go:wasmexport synodOmitted
func exportOmitted(size uint32, version int32) {
	heap.Check()
	var lines []byte
	for _, name := range omittedFields(decodeSummary(input(size)), current.summarize(int(version))) {
		lines = append(lines, name+"\n"...)
	}
	output(lines)
}
