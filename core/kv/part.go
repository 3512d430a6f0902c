package kv

import (
	"encoding/binary"
	"slices"
)

const (
	// MaxPartBytes bounds the data of a Part.
	MaxPartBytes = 1 << 20
	// maxBufferedBytes and maxBufferedParts limit the buffered parts of all unfinished commands.
	// When either is exceeded, the command with the oldest buffered part is discarded.
	maxBufferedBytes = 2 * MaxLargeBytes
	maxBufferedParts = 4096
)

// A Part is a piece of a Large put, delete or transaction that does not fit into one log entry.
// Parts may be applied in any order and interleaved with other commands. The server proposes the
// last part after all others have been answered. The last part executes the whole command and
// receives its response, or PartsLost if an earlier part is missing.
//
// A Part that has no Data and is not the last discards the unfinished command. A server proposes
// such a part when the remaining parts fail to arrive.
type Part struct {
	Command uint64 // unique id of the command, the same in all of its parts
	Offset  int    // of Data in the encoded command
	Data    []byte
	Last    bool
}

// bufferedPart is a buffered part of an unfinished command. It is immutable, because clones share
// it.
type bufferedPart struct {
	Part
	digest uint64
}

func (p *Part) check() Code {
	if p == nil || p.Offset < 0 || len(p.Data) > MaxPartBytes ||
		p.Offset > MaxLargeBytes-len(p.Data) {
		return Malformed
	}
	return OK
}

// Unfinished returns the number of bytes buffered for each command whose last part has not arrived,
// keyed by Part.Command. It returns nil if there is no such command.
func (s *Store) Unfinished() (commands map[uint64]int) {
	for _, p := range s.parts {
		if commands == nil {
			commands = map[uint64]int{}
		}
		commands[p.Command] += len(p.Data)
	}
	return commands
}

// executePart handles one piece of a command that was split across log entries. It buffers p or, if
// p is the last piece, executes the whole command.
func (s *Store) executePart(p *Part, dst []byte) []byte {
	switch {
	case p.check() != OK:
		return s.appendRefusal(dst, Malformed)
	case p.Last:
		return s.executeAssembled(p, dst)
	case len(p.Data) == 0:
		s.takeParts(p.Command)
	default:
		s.bufferPart(p)
		for len(s.parts) > maxBufferedParts || s.partBytes > maxBufferedBytes {
			s.takeParts(s.parts[0].Command)
		}
	}
	return AppendResponse(dst, &Response{Op: OpPart, Revision: s.revision})
}

func (s *Store) executeAssembled(last *Part, dst []byte) []byte {
	parts := s.takeParts(last.Command)
	slices.SortStableFunc(parts, func(a, b *bufferedPart) int { return a.Offset - b.Offset })
	size := 0
	for _, p := range parts {
		if p.Offset != size {
			return s.appendRefusal(dst, PartsLost)
		}
		size += len(p.Data)
	}
	if size != last.Offset {
		return s.appendRefusal(dst, PartsLost)
	}
	command := make([]byte, 0, size+len(last.Data))
	for _, p := range parts {
		command = append(command, p.Data...)
	}
	command = append(command, last.Data...)
	if op := OpOf(command); op < OpPut || op > OpTxn || s.decode(command) != OK {
		return s.appendRefusal(dst, Malformed)
	}
	return s.executePermitted(dst)
}

// bufferPart buffers a copy of p. It replaces the list instead of appending in place, because a
// clone may share the list.
func (s *Store) bufferPart(p *Part) {
	held := &bufferedPart{Part: *p}
	held.Data = slices.Clone(p.Data)
	held.digest = uint64(digest(kindPart).word(p.Command).word(uint64(p.Offset)).bytes(p.Data))
	s.setParts(append(slices.Clip(s.parts), held))
}

// takeParts removes the parts of a command, and returns them.
func (s *Store) takeParts(command uint64) (taken []*bufferedPart) {
	var kept []*bufferedPart
	for _, p := range s.parts {
		if p.Command == command {
			taken = append(taken, p)
		} else {
			kept = append(kept, p)
		}
	}
	s.setParts(kept)
	return taken
}

// setParts replaces the buffered parts and recomputes their size and hash. The hash covers their
// order, because the order decides which command is discarded first.
func (s *Store) setParts(parts []*bufferedPart) {
	s.parts, s.partBytes, s.partsSum = parts, 0, 0
	for _, p := range parts {
		s.partBytes += len(p.Data)
		s.partsSum = uint64(digest(s.partsSum).word(p.digest))
	}
}

func appendPart(dst []byte, p *Part) []byte {
	if p == nil {
		return dst
	}
	dst = binary.AppendUvarint(appendBool(dst, p.Last), p.Command)
	return appendBytes(binary.AppendUvarint(dst, uint64(p.Offset)), p.Data)
}

func (c *decoder) part() *Part {
	p := &Part{Last: c.bool("last, 0 or 1"), Command: c.uvarint("a command")}
	offset := c.uvarint("an offset")
	if offset > MaxLargeBytes {
		c.fail("an offset of at most 128 MiB")
	}
	p.Offset, p.Data = int(min(offset, MaxLargeBytes)), c.bytes("a part")
	return p
}

// readPart reads a snapshot chunk that holds one buffered piece of an unfinished large command.
func (l *Loader) readPart(c *decoder) {
	s, p := l.store, c.part()
	if c.finish() != nil || s.level < LargeLevel || p.check() != OK || p.Last || len(p.Data) == 0 ||
		len(s.parts) == maxBufferedParts || s.partBytes+len(p.Data) > maxBufferedBytes {
		c.fail("a part within the bounds of feature level 4")
		return
	}
	s.bufferPart(p)
}
