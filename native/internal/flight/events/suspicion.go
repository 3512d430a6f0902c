package events

import "time"

// ConnectionClosed is the value of a trace.Suspects note if the suspect is the node's leader, and
// has closed its connection and refused a new one. It is stored in files, so it must not change.
const ConnectionClosed = "connection closed"

// ParseSilence returns the value of a trace.Suspects note if that is a duration, such as "163ms". The
// suspect is then the node's leader, and has been silent for that long while a request waited, which
// exceeds the node's patience.
func ParseSilence(value string) (length Time, ok bool) {
	d, err := time.ParseDuration(value)
	return TimeOf(d), err == nil && d > 0
}
