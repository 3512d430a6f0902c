// Package pipeline lets you send requests to a node's /kv endpoint. It also defines that
// endpoint's protocol. The protocol pipelines many requests of etcd's KV service over one
// WebSocket. It is meant for browsers, and for programs that need more throughput than gRPC offers.
//
// Each binary message holds one or more records. Integers are little-endian.
//
//	offset  bytes  record
//	0       4      ID, chosen by the client and repeated in the response
//	4       1      in a request, the Method; in a response, the gRPC status code (0 for OK)
//	5       4      length n
//	9       n      etcd's protobuf request or response, or the text of an error
//
// Each request gets one response, with the same meaning as in gRPC. Requests that are in flight
// together may be executed and answered in any order, so a client that needs an order must wait for
// each response. If the connection ends, the outcome of unanswered writes is unknown.
//
// A client's message may have up to MaxMessageBytes, or more if the node's --max-request-bytes
// requires it. The server stops reading while MaxOutstanding requests are unanswered. It closes the
// connection if the client sends anything but records, or does not read a response within a minute.
// As in gRPC, a response is replaced by ResourceExhausted if the unread ones already use 256 MiB.
// A large request gets that code too, and is not executed, if the node has no memory for it.
package pipeline

import (
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/protoadapt"

	"github.com/synodlab/synod/native/internal/pbwire"
)

const (
	// Path is the HTTP path at which a node serves the protocol.
	Path = "/kv"
	// Protocol is the WebSocket subprotocol for this version. Clients that request no subprotocol
	// also get this version.
	Protocol = "synod.kv.1"
	// MaxMessageBytes is the size limit of a client's message.
	MaxMessageBytes = 4 << 20
	// MaxOutstanding is how many requests of one connection are served at a time.
	MaxOutstanding = 4096

	recordHeaderBytes = 9
)

// Method identifies the operation of a request.
type Method uint8

// These are the methods of etcd's KV service, plus Authenticate from its Auth service.
const (
	Range Method = 1 + iota
	Put
	DeleteRange
	Txn
	Compact
	// Authenticate logs in. Requests sent after its response has arrived run as that user.
	Authenticate
)

// Record is a request or a response.
type Record struct {
	ID   uint32
	Kind uint8 // a Method, or a status code
	Body []byte
}

// ErrRecord reports that a message ends in the middle of a record.
var ErrRecord = errors.New("pipeline: the message ends in the middle of a record")

// Cut returns the first record of a message and the remaining bytes. Both share memory with
// message.
func Cut(message []byte) (r Record, rest []byte, err error) {
	if len(message) < recordHeaderBytes {
		return r, nil, ErrRecord
	}
	n := binary.LittleEndian.Uint32(message[5:])
	rest = message[recordHeaderBytes:]
	if uint64(n) > uint64(len(rest)) {
		return r, nil, ErrRecord
	}
	return Record{binary.LittleEndian.Uint32(message), message[4], rest[:n:n]}, rest[n:], nil
}

// Message is a request or response of package etcdserverpb. With version 3.7 of etcd's modules, get
// one from [Adapt].
type Message interface {
	Size() int
	MarshalToSizedBuffer(exact []byte) (int, error)
}

// Adapt returns the Message for a request or response from version 3.6 or 3.7 of etcd's modules.
func Adapt(m protoadapt.MessageV1) Message { return pbwire.Adapt(m) }

// Append appends a record that holds m.
func Append(dst []byte, id uint32, kind uint8, m Message) []byte {
	n := m.Size()
	dst = append(AppendHeader(dst, id, kind, n), make([]byte, n)...)
	_, _ = m.MarshalToSizedBuffer(dst[len(dst)-n:]) // marshaling etcd's messages cannot fail
	return dst
}

// AppendHeader appends the header of a record whose body has the given number of bytes.
func AppendHeader(dst []byte, id uint32, kind uint8, bytes int) []byte {
	dst = append(binary.LittleEndian.AppendUint32(dst, id), kind)
	return binary.LittleEndian.AppendUint32(dst, uint32(bytes))
}
