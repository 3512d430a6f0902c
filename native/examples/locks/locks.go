package main

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"io"
)

// A lockHolder is the current owner of a lock. Its fencing token is larger than that of any earlier
// holder, so a resource that remembers the largest token it has seen can reject a client that has
// lost the lock.
type lockHolder struct {
	Owner string
	Token uint64
}

// lockTable is the replicated state machine. It maps the name of each held lock to its holder.
type lockTable struct{ holders map[string]lockHolder }

func newLockTable() *lockTable { return &lockTable{holders: map[string]lockHolder{}} }

// Apply executes the command "lock NAME OWNER" or "unlock NAME OWNER", and returns the resulting
// state of the lock. The command's slot in the log serves as the fencing token.
func (l *lockTable) Apply(slot uint64, command []byte) []byte {
	var verb, name, owner string
	if _, err := fmt.Sscanf(string(command), "%s %q %q", &verb, &name, &owner); err != nil {
		return []byte("malformed command")
	}
	switch h, held := l.holders[name]; {
	case verb == "lock" && !held:
		l.holders[name] = lockHolder{owner, slot}
	case verb == "unlock" && h.Owner == owner:
		delete(l.holders, name)
	}
	return []byte(l.describeLock(name))
}

func (l *lockTable) describeLock(name string) string {
	if h, held := l.holders[name]; held {
		return fmt.Sprintf("held by %s with token %d", h.Owner, h.Token)
	}
	return "free"
}

// Snapshot encodes the whole table before it returns. A state machine with a large state should
// return a copy-on-write view instead.
func (l *lockTable) Snapshot() io.WriterTo {
	var b bytes.Buffer
	_ = gob.NewEncoder(&b).Encode(l.holders) // encoding this type cannot fail
	return &b
}

// Restore replaces the table with the contents of a snapshot.
func (l *lockTable) Restore(r io.Reader) error {
	l.holders = map[string]lockHolder{}
	return gob.NewDecoder(r).Decode(&l.holders)
}
