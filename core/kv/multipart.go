package kv

import (
	"encoding/binary"
	"slices"
)

const (
	// MaxPartBytes bounds the data of a Part.
	MaxPartBytes = 1 << 20
	// maxMultipartBufferBytes and maxBufferedCommandParts limit the buffered parts of all
	// unfinished commands. When either is exceeded, the command with the oldest buffered part is
	// discarded.
	maxMultipartBufferBytes = 2 * MaxLargeBytes
	maxBufferedCommandParts = 4096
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

// bufferedCommandPart is a buffered part of an unfinished command. It is immutable, because clones
// share it.
type bufferedCommandPart struct {
	Part
	digest uint64
}

func (p *Part) validateArgs() Code {
	if p == nil || p.Offset < 0 || len(p.Data) > MaxPartBytes ||
		p.Offset > MaxLargeBytes-len(p.Data) {
		return Malformed
	}
	return OK
}

// Unfinished returns the number of bytes buffered for each command whose last part has not arrived,
// keyed by Part.Command. It returns nil if there is no such command.
func (s *Store) Unfinished() (commands map[uint64]int) {
	for _, p := range s.commandParts {
		if commands == nil {
			commands = map[uint64]int{}
		}
		commands[p.Command] += len(p.Data)
	}
	return commands
}

// executeCommandPart handles one piece of a command that was split across log entries. It buffers p
// or, if p is the last piece, executes the whole command.
func (s *Store) executeCommandPart(p *Part, dst []byte) []byte {
	switch {
	case p.validateArgs() != OK:
		return s.appendErrorResponse(dst, Malformed)
	case p.Last:
		return s.executeMultipart(p, dst)
	case len(p.Data) == 0:
		s.takeCommandParts(p.Command)
	default:
		s.bufferCommandPart(p)
		for len(s.commandParts) > maxBufferedCommandParts ||
			s.commandPartBytes > maxMultipartBufferBytes {
			s.takeCommandParts(s.commandParts[0].Command)
		}
	}
	return AppendResponse(dst, &Response{Op: OpPart, Revision: s.revision})
}

func (s *Store) executeMultipart(last *Part, dst []byte) []byte {
	parts := s.takeCommandParts(last.Command)
	slices.SortStableFunc(parts, func(a, b *bufferedCommandPart) int { return a.Offset - b.Offset })
	size := 0
	for _, p := range parts {
		if p.Offset != size {
			return s.appendErrorResponse(dst, PartsLost)
		}
		size += len(p.Data)
	}
	if size != last.Offset {
		return s.appendErrorResponse(dst, PartsLost)
	}
	command := make([]byte, 0, size+len(last.Data))
	for _, p := range parts {
		command = append(command, p.Data...)
	}
	command = append(command, last.Data...)
	if op := OpOf(command); op < OpPut || op > OpTxn || s.decodeCommand(command) != OK {
		return s.appendErrorResponse(dst, Malformed)
	}
	return s.authorizeAndExecute(dst)
}

// bufferCommandPart buffers a copy of p. It replaces the list instead of appending in place,
// because a clone may share the list.
func (s *Store) bufferCommandPart(p *Part) {
	held := &bufferedCommandPart{Part: *p}
	held.Data = slices.Clone(p.Data)
	held.digest = uint64(digest(chunkKindCommandPart).addUint64(p.Command).
		addUint64(uint64(p.Offset)).addBytes(p.Data))
	s.setCommandParts(append(slices.Clip(s.commandParts), held))
}

// takeCommandParts removes the parts of a command, and returns them.
func (s *Store) takeCommandParts(command uint64) (taken []*bufferedCommandPart) {
	var kept []*bufferedCommandPart
	for _, p := range s.commandParts {
		if p.Command == command {
			taken = append(taken, p)
		} else {
			kept = append(kept, p)
		}
	}
	s.setCommandParts(kept)
	return taken
}

// setCommandParts replaces the buffered parts and recomputes their size and hash. The hash covers
// their order, because the order decides which command is discarded first.
func (s *Store) setCommandParts(parts []*bufferedCommandPart) {
	s.commandParts = parts
	s.commandPartBytes = 0
	s.commandPartsDigest = 0
	for _, p := range parts {
		s.commandPartBytes += len(p.Data)
		s.commandPartsDigest = uint64(digest(s.commandPartsDigest).addUint64(p.digest))
	}
}

func appendCommandPart(dst []byte, p *Part) []byte {
	if p == nil {
		return dst
	}
	dst = binary.AppendUvarint(appendBool(dst, p.Last), p.Command)
	return appendBytes(binary.AppendUvarint(dst, uint64(p.Offset)), p.Data)
}

func (dec *decoder) commandPart() *Part {
	p := &Part{Last: dec.bool("last, 0 or 1"), Command: dec.uvarint("a command")}
	offset := dec.uvarint("an offset")
	if offset > MaxLargeBytes {
		dec.fail("an offset of at most 128 MiB")
	}
	p.Offset, p.Data = int(min(offset, MaxLargeBytes)), dec.bytes("a part")
	return p
}

// readLargeCommandPart reads a snapshot chunk that holds one buffered piece of an unfinished large
// command.
func (l *Loader) readLargeCommandPart(c *decoder) {
	s, p := l.store, c.commandPart()
	if c.finish() != nil || s.featureLevel < LargeLevel || p.validateArgs() != OK || p.Last ||
		len(p.Data) == 0 ||
		len(s.commandParts) == maxBufferedCommandParts ||
		s.commandPartBytes+len(p.Data) > maxMultipartBufferBytes {
		c.fail("a part within the bounds of feature level 4")
		return
	}
	s.bufferCommandPart(p)
}
