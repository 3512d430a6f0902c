package check

import (
	"bytes"

	"github.com/synodlab/synod/core/trace"
)

// lockHolders tracks the clients that hold the lock of a lock service, and the replies that granted
// it.
type lockHolders struct {
	set      Set
	since    [trace.MaxNodes]int32
	released [trace.MaxNodes]int32 // 1 + index of the record that issued its latest release
}

// checkLock checks the property "lock": no two clients hold the lock at once (scenarios M-21,
// M-58). A client holds the lock from the first "granted" reply to a command until it sends a
// release or receives "released". A client that crashed still holds the lock, because other nodes
// cannot detect the crash.
func (j *Judge) checkLock(i int, r *trace.Record, c *command) {
	switch string(j.log.Names.Bytes(r.VValue)) {
	case "released":
		j.holders.set = j.holders.set.Without(r.Node)
	case "granted":
		if c != nil && c.granted || r.Node >= trace.MaxNodes {
			// This is a duplicate reply, and the client may have released the lock since the first.
			return
		}
		if c != nil {
			c.granted = true
			if c.issueEvent < j.holders.released[r.Node] {
				// The client had already sent a later release when this grant arrived.
				return
			}
		}
		others := j.holders.set.Without(r.Node)
		j.holders.set = j.holders.set.With(r.Node)
		j.holders.since[r.Node] = int32(i)
		if j.markApplicable(propLock) && others != 0 {
			n := others.first()
			j.addViolation(propLock, i, int(j.holders.since[n]), n, " and ", r.Node,
				" both hold the lock")
		}
	}
}

// onRelease ends a client's hold of the lock if the message that it sends is a release.
func (j *Judge) onRelease(r *trace.Record) {
	if r.Node >= trace.MaxNodes || !isRelease(j.log.Names.Bytes(r.Value)) {
		return
	}
	j.holders.set = j.holders.set.Without(r.Node)
	if c := j.commands.get(r.Value); c != nil {
		let := &j.holders.released[r.Node]
		*let = max(*let, c.issueEvent+1)
	}
}

// isRelease reports whether text is a release command. It may have arguments, and may be prefixed
// by the client's name and a colon.
func isRelease(text []byte) bool {
	if at := bytes.IndexByte(text, ':'); at >= 0 && bytes.IndexByte(text[:at], '(') < 0 {
		text = text[at+1:]
	}
	if at := bytes.IndexByte(text, '('); at >= 0 {
		text = text[:at]
	}
	return string(text) == "release"
}
