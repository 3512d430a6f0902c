package check

import (
	"bytes"

	"github.com/synodlab/synod/core/trace"
)

// lockHolders tracks the clients that hold the lock of a lock service, and the replies that granted
// it.
type lockHolders struct {
	clients       Set
	grantEvents   [trace.MaxNodes]int32
	releaseEvents [trace.MaxNodes]int32 // 1 + index of the record that issued its latest release
}

// checkMutualExclusion checks the property "lock": no two clients hold the lock at once (scenarios
// M-21, M-58). A client holds the lock from the first "granted" reply to a command until it sends a
// release or receives "released". A client that crashed still holds the lock, because other nodes
// cannot detect the crash.
func (j *Judge) checkMutualExclusion(i int, r *trace.Record, c *issuedCommand) {
	switch string(j.traceLog.Names.Bytes(r.VValue)) {
	case "released":
		j.lockHolders.clients = j.lockHolders.clients.Without(r.Node)
	case "granted":
		if (c != nil && c.lockGranted) || r.Node >= trace.MaxNodes {
			// This is a duplicate reply, and the client may have released the lock since the first.
			return
		}
		if c != nil {
			c.lockGranted = true
			if c.issueEvent < j.lockHolders.releaseEvents[r.Node] {
				// The client had already sent a later release when this grant arrived.
				return
			}
		}

		others := j.lockHolders.clients.Without(r.Node)
		j.lockHolders.clients = j.lockHolders.clients.With(r.Node)
		j.lockHolders.grantEvents[r.Node] = int32(i)
		if j.markApplicable(propMutualExclusion) && others != 0 {
			n := others.lowestNode()
			j.addViolation(propMutualExclusion, i, int(j.lockHolders.grantEvents[n]), Finding{
				Kind:   TwoLockHolders,
				First:  Party{Node: n},
				Second: Party{Node: r.Node},
			})
		}
	}
}

// onLockRelease ends a client's hold of the lock if the message that it sends is a release.
func (j *Judge) onLockRelease(r *trace.Record) {
	if r.Node >= trace.MaxNodes || !isLockRelease(j.traceLog.Names.Bytes(r.Value)) {
		return
	}
	j.lockHolders.clients = j.lockHolders.clients.Without(r.Node)
	if c := j.commands.get(r.Value); c != nil {
		let := &j.lockHolders.releaseEvents[r.Node]
		*let = max(*let, c.issueEvent+1)
	}
}

// isLockRelease reports whether text is a release command. It may have arguments, and may be
// prefixed by the client's name and a colon.
func isLockRelease(text []byte) bool {
	if at := bytes.IndexByte(text, ':'); at >= 0 && bytes.IndexByte(text[:at], '(') < 0 {
		text = text[at+1:]
	}
	if at := bytes.IndexByte(text, '('); at >= 0 {
		text = text[:at]
	}
	return string(text) == "release"
}
