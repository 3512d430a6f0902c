package rpc

import (
	"encoding/binary"
	"math"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
)

// prefixBytes stand before each message: whether it is compressed, and its length.
const prefixBytes = 5

var errCompressed = status.Error(codes.Unimplemented, "grpc: compressed messages are not served")

// cutMessage returns the first message of b and what follows it; nil and nil if it is not whole
// yet. The error is for the client.
func cutMessage(b []byte, most int) (message, rest []byte, err error) {
	if len(b) < prefixBytes {
		return nil, nil, nil
	}
	compressed, n := b[0] != 0, binary.BigEndian.Uint32(b[1:])
	switch b = b[prefixBytes:]; {
	case compressed:
		return nil, nil, errCompressed
	case n > uint32(most):
		// Clients look for these words of grpc.Server.
		return nil, nil, status.Errorf(codes.ResourceExhausted,
			"grpc: received message larger than max (%d vs. %d)", n, most)
	case int(n) > len(b):
		return nil, nil, nil
	}
	return b[:n:n], b[n:], nil
}

// outgoing is a message that is being sent. The zero value is none.
type outgoing struct {
	prefix [prefixBytes]byte
	parts  mem.BufferSlice
	part   []byte // what is left of the prefix, or of the part before next
	next   int
	left   int // bytes
}

func (m *outgoing) set(parts mem.BufferSlice) {
	n := parts.Len()
	*m = outgoing{parts: parts, left: prefixBytes + n}
	binary.BigEndian.PutUint32(m.prefix[1:], uint32(n))
	m.part = m.prefix[:]
}

// take appends the next n bytes to dst.
func (m *outgoing) take(dst []byte, n int) []byte {
	for m.left -= n; n > len(m.part); m.next++ {
		dst, n = append(dst, m.part...), n-len(m.part)
		m.part = m.parts[m.next].ReadOnlyData()
	}
	dst, m.part = append(dst, m.part[:n]...), m.part[n:]
	if m.left == 0 {
		m.free()
	}
	return dst
}

func (m *outgoing) free() {
	m.parts.Free()
	*m = outgoing{}
}

func (s *Server) encode(v any) (mem.BufferSlice, error) {
	parts, err := s.opt.Codec.Marshal(v)
	if err != nil {
		return nil, status.Errorf(codes.Internal, "grpc: error while marshaling: %v", err)
	}
	if n := parts.Len(); n > math.MaxInt32 {
		parts.Free()
		return nil, status.Errorf(codes.ResourceExhausted,
			"grpc: trying to send message larger than max (%d vs. %d)", n, math.MaxInt32)
	}
	return parts, nil
}

func (s *Server) decode(message []byte, v any) error {
	if err := s.opt.Codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(message)}, v); err != nil {
		return status.Errorf(codes.Internal, "grpc: error unmarshalling request: %v", err)
	}
	return nil
}
