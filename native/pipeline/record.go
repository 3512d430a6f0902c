// Package pipeline is the format of /kv, and a client for it: the requests of etcd's KV service,
// many at a time, over one WebSocket. It is for programs that outrun gRPC, and for browsers.
//
// A binary message holds one record or more. Integers are little-endian.
//
//	offset  bytes  record
//	0       4      id: the client's choice; the answer repeats it
//	4       1      of a request its Method; of an answer gRPC's status code, 0 for OK
//	5       4      length n
//	9       n      etcd's request or response in protobuf; of an error its text
//
// Each request gets one answer, with the meaning that it has in gRPC. Requests that are under way
// together may be executed and answered in any order: who needs an order waits for the answer. If
// the connection ends, the outcome of writes without an answer is unknown.
//
// A client's message has at most MaxMessageBytes, or more if the node's --max-request-bytes needs
// that. Beyond MaxOutstanding requests whose answers were not sent,
// the server reads no more. It ends a connection whose client sends anything but records,
// or does not take an answer within a minute.
package pipeline

import (
	"encoding/binary"
	"errors"
)

const (
	// Path is where a node serves it.
	Path = "/kv"
	// Protocol is the WebSocket subprotocol of this version. A client that names none gets it, too.
	Protocol = "synod.kv.1"
	// MaxMessageBytes bounds a message of a client.
	MaxMessageBytes = 4 << 20
	// MaxOutstanding is how many requests of one connection are served at a time.
	MaxOutstanding = 4096

	headerBytes = 9
)

// Method says what a request asks for.
type Method uint8

// The methods of etcd's KV service, and one of Auth.
const (
	Range Method = 1 + iota
	Put
	DeleteRange
	Txn
	Compact
	// Authenticate names the user of all requests that are sent after its answer has come.
	Authenticate
)

// Record is a request or an answer.
type Record struct {
	ID   uint32
	Kind uint8 // a Method, or a status code
	Body []byte
}

// ErrRecord says that a message ends within a record.
var ErrRecord = errors.New("pipeline: a message ends within a record")

// Cut returns the first record of a message, whose memory it shares, and the rest.
func Cut(message []byte) (r Record, rest []byte, err error) {
	if len(message) < headerBytes {
		return r, nil, ErrRecord
	}
	n, rest := binary.LittleEndian.Uint32(message[5:]), message[headerBytes:]
	if uint64(n) > uint64(len(rest)) {
		return r, nil, ErrRecord
	}
	return Record{binary.LittleEndian.Uint32(message), message[4], rest[:n:n]}, rest[n:], nil
}

// Message is a request or response of package etcdserverpb.
type Message interface {
	Size() int
	MarshalToSizedBuffer(exact []byte) (int, error)
}

// Append appends a record that holds m.
func Append(dst []byte, id uint32, kind uint8, m Message) []byte {
	n := m.Size()
	dst = append(AppendHeader(dst, id, kind, n), make([]byte, n)...)
	_, _ = m.MarshalToSizedBuffer(dst[len(dst)-n:]) // etcd's messages have no field that can fail
	return dst
}

// AppendHeader appends what stands before a body of so many bytes.
func AppendHeader(dst []byte, id uint32, kind uint8, bytes int) []byte {
	dst = append(binary.LittleEndian.AppendUint32(dst, id), kind)
	return binary.LittleEndian.AppendUint32(dst, uint32(bytes))
}
