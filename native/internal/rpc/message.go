package rpc

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"math"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
)

// messagePrefixBytes is the size of the prefix of each gRPC message: a compression flag and the
// length.
const messagePrefixBytes = 5

// grpcMessage is one message of a request. The zero value means that there is no message.
type grpcMessage struct {
	data       []byte
	compressed bool
}

// splitFirstMessage returns the first message in b and the remaining bytes, or zero values if the
// message is incomplete. most is the size limit. The error is a status to send to the client.
func splitFirstMessage(b []byte, most int) (m grpcMessage, rest []byte, err error) {
	if len(b) < messagePrefixBytes {
		return m, nil, nil
	}
	format := b[0]
	n := binary.BigEndian.Uint32(b[1:])
	b = b[messagePrefixBytes:]
	switch {
	case format > 1:
		return m, nil, status.Errorf(codes.Internal, "grpc: unexpected payload format %d", format)
	case n > uint32(most):
		// Use the same wording as grpc.Server, because clients match it.
		return m, nil, status.Errorf(codes.ResourceExhausted,
			"grpc: received message larger than max (%d vs. %d)", n, most)
	case int(n) > len(b):
		return m, nil, nil
	}
	return grpcMessage{b[:n:n], format == 1}, b[n:], nil
}

// gzipReaderPool pools *gzip.Reader values, which take 40 KiB each.
var gzipReaderPool = sync.Pool{New: func() any { return new(gzip.Reader) }}

// decompress returns a message's content, decompressed if necessary. The error is a status to send
// to the client.
func (call *Call) decompress(m grpcMessage) ([]byte, error) {
	if !m.compressed {
		return m.data, nil
	}
	if !call.usesGzip {
		return nil, status.Error(codes.Internal,
			"grpc: compressed flag set with identity or empty encoding")
	}
	z := gzipReaderPool.Get().(*gzip.Reader)
	most := call.conn.server.opt.MaxMessageBytes
	defer gzipReaderPool.Put(z)
	var content []byte
	err := z.Reset(bytes.NewReader(m.data))
	if err == nil {
		content, err = io.ReadAll(io.LimitReader(z, int64(most)+1))
	}
	switch {
	case err != nil:
		return nil, status.Errorf(codes.Internal, "grpc: failed to decompress the message: %v", err)
	case len(content) > most:
		return nil, status.Errorf(codes.ResourceExhausted,
			"grpc: received message after decompression larger than max %d", most)
	}
	return content, nil
}

// outgoingMessage is a message that is being sent. The zero value means that there is no message.
type outgoingMessage struct {
	prefix      [messagePrefixBytes]byte
	parts       mem.BufferSlice
	currentPart []byte // unsent bytes of the prefix or of parts[nextPart-1]
	nextPart    int
	unsentBytes int // total number of unsent bytes
}

func (m *outgoingMessage) setGRPCPayload(parts mem.BufferSlice) {
	n := parts.Len()
	*m = outgoingMessage{parts: parts, unsentBytes: messagePrefixBytes + n}
	binary.BigEndian.PutUint32(m.prefix[1:], uint32(n))
	m.currentPart = m.prefix[:]
}

// setHTTPBody is like setGRPCPayload, for raw HTTP body bytes that have no gRPC prefix.
func (m *outgoingMessage) setHTTPBody(b []byte) {
	*m = outgoingMessage{currentPart: b, unsentBytes: len(b)}
}

// appendNextBytes appends the next n bytes to dst.
func (m *outgoingMessage) appendNextBytes(dst []byte, n int) []byte {
	for m.unsentBytes -= n; n > len(m.currentPart); m.nextPart++ {
		dst = append(dst, m.currentPart...)
		n -= len(m.currentPart)
		m.currentPart = m.parts[m.nextPart].ReadOnlyData()
	}
	dst = append(dst, m.currentPart[:n]...)
	m.currentPart = m.currentPart[n:]
	if m.unsentBytes == 0 {
		m.free()
	}
	return dst
}

func (m *outgoingMessage) free() {
	m.parts.Free()
	*m = outgoingMessage{}
}

func (s *Server) encodeMessage(v any) (mem.BufferSlice, error) {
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

func (s *Server) decodeMessage(message []byte, v any) error {
	if err := s.opt.Codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(message)}, v); err != nil {
		return status.Errorf(codes.Internal, "grpc: error unmarshalling request: %v", err)
	}
	return nil
}
