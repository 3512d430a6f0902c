package events

import (
	"strings"
	"time"
)

// ConnectionClosed is the value of a trace.Suspects note if the suspect is the node's leader, and
// has closed its connection and refused a new one. It is stored in files, so it must not change.
const ConnectionClosed = "connection closed"

// LeaderSilent begins the value of a trace.Suspects note if the suspect is the node's leader, and has
// been silent for longer than the node's patience while a request waited. The length of the silence
// follows, as in "silent for 163ms". It must not change either.
const LeaderSilent = "silent for "

// ParseSilence returns the length in the value of such a note.
func ParseSilence(value string) (length Time, ok bool) {
	text, isSilence := strings.CutPrefix(value, LeaderSilent)
	d, err := time.ParseDuration(text)
	return TimeOf(d), isSilence && err == nil && d > 0
}
