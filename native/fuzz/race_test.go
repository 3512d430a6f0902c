//go:build race

package fuzz

// raceEnabled reports whether the race detector is on. It makes the simulation ten times slower
// although nothing in it is concurrent, so long tests are shortened or skipped.
const raceEnabled = true
