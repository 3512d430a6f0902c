//go:build wasip1

// Command replica.wasm contains only the Paxos replica. A Worker that imports
// @synodlab/synod/replicated uploads this program instead of the much larger synod.wasm.
package main

import _ "github.com/synodlab/synod/wasm/internal/replica" // adds its exports to the program

func main() {}
