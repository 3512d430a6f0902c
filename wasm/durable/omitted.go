package durable

import (
	"encoding/binary"
	"slices"

	"github.com/synodlab/synod/wasm/durable/fields"
)

// A summary describes the fields of a machine. It is small, so it can go to another instance.
type summary struct {
	// initial holds the digests that the constructor left, and current those of now.
	initial, current fields.Digests
}

// summarize describes the machine at a version, so that a field which holds the version is equal
// in any two machines.
func (in *instance) summarize(version int) summary {
	return summary{initial: in.initial, current: fields.Digest(in.at(version))}
}

// omittedFields returns the names of the fields that a snapshot has not brought back.
func omittedFields(live, restored summary) []string {
	return slices.DeleteFunc(fields.Differing(live.current, restored.current), func(name string) bool {
		// Only the constructor has set this field, for example to the time, so the log cannot
		// bring it back either.
		return live.isInitial(name) && restored.isInitial(name)
	})
}

func (s summary) isInitial(name string) bool { return s.current[name] == s.initial[name] }

// encode writes both digests, the length of the name, and the name, for each current field.
func (s summary) encode() (b []byte) {
	for name, digest := range s.current {
		b = binary.LittleEndian.AppendUint64(b, s.initial[name])
		b = binary.LittleEndian.AppendUint64(b, digest)
		b = binary.LittleEndian.AppendUint64(b, uint64(len(name)))
		b = append(b, name...)
	}
	return b
}

// decodeSummary reads the output of encode, which comes from the same program.
func decodeSummary(b []byte) summary {
	next := func() uint64 {
		n := binary.LittleEndian.Uint64(b)
		b = b[8:]
		return n
	}
	s := summary{initial: fields.Digests{}, current: fields.Digests{}}
	for len(b) > 0 {
		initial := next()
		current := next()
		size := next()
		name := string(b[:size])
		b = b[size:]
		s.initial[name] = initial
		s.current[name] = current
	}
	return s
}
