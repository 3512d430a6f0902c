// Package locks is the state machine of a lock service.
package locks

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A holder is the current owner of a lock. Its fencing token is larger than that of any earlier
// holder, so a resource that remembers the largest token it has seen can reject a client that has
// lost the lock.
type holder struct {
	Owner string
	Token uint64
}

// A Table maps the name of each held lock to its holder.
type Table struct{ holders map[string]holder }

// New returns a table in which all locks are free.
func New() *Table { return &Table{holders: map[string]holder{}} }

// Verbs lists the commands that clients may send. The HTTP handlers refuse all others.
var Verbs = []string{"lock", "unlock"}

// Command encodes a command.
func Command(verb, name, owner string) []byte {
	return fmt.Appendf(nil, "%s %q %q", verb, name, owner)
}

// parse decodes a command. It returns an empty verb if the command is malformed.
func parse(command []byte) (verb, name, owner string) {
	if _, err := fmt.Sscanf(string(command), "%s %q %q", &verb, &name, &owner); err != nil {
		return "", "", ""
	}
	return verb, name, owner
}

// Apply executes a command, and returns the resulting state of the lock. The command's slot serves
// as the fencing token.
func (t *Table) Apply(slot uint64, command []byte) []byte {
	verb, name, owner := parse(command)
	if verb == "" {
		return []byte("malformed command")
	}
	switch h, held := t.holders[name]; {
	case verb == "lock" && !held:
		t.holders[name] = holder{owner, slot}
	case verb == "unlock" && h.Owner == owner:
		delete(t.holders, name)
	}
	return t.Describe([]byte(name))
}

// Describe returns the state of a lock.
func (t *Table) Describe(name []byte) []byte {
	if h, held := t.holders[string(name)]; held {
		return fmt.Appendf(nil, "held by %s with token %d", h.Owner, h.Token)
	}
	return []byte("free")
}

const header = "locks 2\n"

// Snapshot writes a line for each lock. It sorts them, so that equal tables give equal bytes.
func (t *Table) Snapshot() io.WriterTo {
	b := bytes.NewBufferString(header)
	for _, name := range slices.Sorted(maps.Keys(t.holders)) {
		h := t.holders[name]
		fmt.Fprintf(b, "%q\t%q\t%d\n", name, h.Owner, h.Token)
	}
	return b
}

// Restore replaces the table with the contents of a snapshot.
func (t *Table) Restore(r io.Reader) error {
	snapshot, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	clear(t.holders)
	lines, hasHeader := bytes.CutPrefix(snapshot, []byte(header))
	if !hasHeader { // Servers may still have snapshots in this service's first format.
		return gob.NewDecoder(bytes.NewReader(snapshot)).Decode(&t.holders)
	}
	for line := range strings.Lines(string(lines)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		if len(fields) != 3 {
			return fmt.Errorf("the line %q does not have three fields", line)
		}
		name, nameErr := strconv.Unquote(fields[0])
		owner, ownerErr := strconv.Unquote(fields[1])
		token, tokenErr := strconv.ParseUint(fields[2], 10, 64)
		if err := errors.Join(nameErr, ownerErr, tokenErr); err != nil {
			return fmt.Errorf("cannot read the line %q: %w", line, err)
		}
		t.holders[name] = holder{owner, token}
	}
	return nil
}
