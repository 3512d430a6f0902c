//go:build wasip1 && npm

package main

import "runtime/debug"

// hasMemoryLimit reports whether the program's memory has a maximum size.
var hasMemoryLimit bool

// setMemoryLimit sets the garbage collector's memory limit, given the maximum size of the program's
// memory.
//
//go:wasmexport bound
func setMemoryLimit(bytes float64) {
	hasMemoryLimit = true
	// Leave 40% for the program's static data and for the gaps left behind by growing arrays.
	debug.SetMemoryLimit(int64(bytes * 0.6))
}
