// Package memory rewrites a WebAssembly program so that its host can bound its memory.
package memory

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// A module is a header and sections: id, size, content.
const (
	wasmHeader      = "\x00asm\x01\x00\x00\x00"
	importSectionID = 2
	memorySectionID = 5

	// These are the encodings of a memory declaration and a memory import. Each is followed by the
	// minimum number of pages.
	memoryDeclPrefix   = "\x01\x00"                   // one memory, no maximum
	memoryImportPrefix = "\x04edge\x06memory\x02\x00" // edge.memory, a memory, no maximum
)

var errBadModule = errors.New("not a WebAssembly module produced by the Go linker")

type wasmSection struct {
	id      byte
	content []byte
}

// Import rewrites a program so that it imports its memory as edge.memory instead of defining it.
// JavaScript can then limit the memory's size and reuse it. Go's linker has no flag for this. The
// result pages is the initial size that the memory must have.
func Import(program []byte) (changed []byte, pages uint64, err error) {
	sections, err := parseSections(program)
	if err != nil {
		return nil, 0, err
	}
	own := slices.IndexFunc(sections, func(s wasmSection) bool { return s.id == memorySectionID })
	if own < 0 || !bytes.HasPrefix(sections[own].content, []byte(memoryDeclPrefix)) {
		return nil, 0, errBadModule
	}
	pages, _ = binary.Uvarint(sections[own].content[len(memoryDeclPrefix):])
	changed = []byte(wasmHeader)
	for _, s := range slices.Delete(sections, own, own+1) {
		if s.id == importSectionID {
			count, n := binary.Uvarint(s.content)
			s.content = slices.Concat(binary.AppendUvarint(nil, count+1), s.content[n:],
				binary.AppendUvarint([]byte(memoryImportPrefix), pages))
		}
		changed = binary.AppendUvarint(append(changed, s.id), uint64(len(s.content)))
		changed = append(changed, s.content...)
	}
	return changed, pages, nil
}

func parseSections(program []byte) (sections []wasmSection, err error) {
	rest, found := bytes.CutPrefix(program, []byte(wasmHeader))
	if !found {
		return nil, errBadModule
	}
	for len(rest) > 0 {
		size, n := binary.Uvarint(rest[1:])
		if n <= 0 || size > uint64(len(rest)-1-n) {
			return nil, errBadModule
		}
		sections = append(sections, wasmSection{rest[0], rest[1+n:][:size]})
		rest = rest[1+n:][size:]
	}
	return sections, nil
}
