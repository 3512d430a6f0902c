package fuzz

import (
	"strings"

	"github.com/synodlab/synod/core/check"
)

// Failure describes how a run failed.
type Failure struct {
	Name   string // the name of a scenario check, or one of the constants below
	Detail string // one sentence
	Claim  string // a scenario line that expects this failure, or "" if there is none
	Event  int    // index of the trace record that shows it, or -1 if no single record does
	At     Millis // virtual time of the failure
}

// These are the names of the failures that the scenario language has no check for.
const (
	Answers    = "answers"    // a response differs from sequential execution
	Unanswered = "unanswered" // a client gets no answer, or nothing is decided
	Diverged   = "diverged"   // two nodes executed the same commands, but their states differ
	Restless   = "restless"   // messages keep flowing although all commands are answered
	Panic      = "panic"      // the code panicked
	Runaway    = "runaway"    // the run exceeded the limit on events
	Script     = "script"     // the plan has an impossible step, which is a bug in the fuzzer

	formalModelFailure = "model" // the run is not a run of the proved model
)

// Alike reports whether two failures probably have the same cause. Any two safety violations are
// alike, because one usually leads to others. Other failures must have the same name, and panics
// must also have the same message up to its first number.
func (f *Failure) Alike(other *Failure) bool {
	switch {
	case f == nil || other == nil:
		return false
	case check.Safety(f.Name) && check.Safety(other.Name):
		return true
	case f.Name != other.Name:
		return false
	}
	return f.Name != Panic || panicSignature(f.Detail) == panicSignature(other.Detail)
}

// panicSignature returns the text of a panic up to its first digit or line break. This prefix is
// the same for all panics from one place in the code.
func panicSignature(text string) string {
	if i := strings.IndexAny(text, "0123456789\n"); i >= 0 {
		return text[:i]
	}
	return text
}
