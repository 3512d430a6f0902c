package main

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"io"
)

// A holder has a lock. Its token is larger than that of any earlier holder, so a resource that
// remembers the largest token can refuse a client that has lost the lock.
type holder struct {
	Owner string
	Token uint64
}

// locks is the state machine: the holder of each lock.
type locks struct{ held map[string]holder }

func newLocks() *locks { return &locks{held: map[string]holder{}} }

// Apply executes "lock NAME OWNER" or "unlock NAME OWNER", and returns the state of that lock.
func (l *locks) Apply(slot uint64, command []byte) []byte {
	var verb, name, owner string
	if _, err := fmt.Sscanf(string(command), "%s %q %q", &verb, &name, &owner); err != nil {
		return []byte("malformed command")
	}
	switch h, held := l.held[name]; {
	case verb == "lock" && !held:
		l.held[name] = holder{owner, slot}
	case verb == "unlock" && h.Owner == owner:
		delete(l.held, name)
	}
	return []byte(l.describe(name))
}

func (l *locks) describe(name string) string {
	if h, held := l.held[name]; held {
		return fmt.Sprintf("held by %s with token %d", h.Owner, h.Token)
	}
	return "free"
}

// Snapshot encodes the table at once. A large state would return a copy-on-write view instead.
func (l *locks) Snapshot() io.WriterTo {
	var b bytes.Buffer
	_ = gob.NewEncoder(&b).Encode(l.held) // it cannot fail for this type
	return &b
}

// Restore replaces the table.
func (l *locks) Restore(r io.Reader) error {
	l.held = map[string]holder{}
	return gob.NewDecoder(r).Decode(&l.held)
}
