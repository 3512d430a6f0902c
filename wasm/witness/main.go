// Command witness is the program in the Durable Object of worker.mjs: package core/witness as a
// WASI reactor. JavaScript hands it bytes, and lends it a table and a socket.
package main

// A reactor has no main loop.
func main() {}
