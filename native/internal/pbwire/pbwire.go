// Package pbwire encodes and decodes etcd's messages, whichever version of etcd's modules a program
// uses. The messages of 3.6 have their own methods for that, and those of 3.7 need package proto.
//
// Code that other programs can import must not call those methods, nor test for them with a type
// assertion, which would compile with 3.7 and never succeed.
package pbwire

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/protoadapt"
)

// Message is a message of either version.
type Message = protoadapt.MessageV1

// SelfEncoding is a message with the methods of version 3.6.
type SelfEncoding interface {
	Size() int
	MarshalToSizedBuffer(exact []byte) (int, error)
}

// Adapt gives m the methods of version 3.6. It returns m itself if it already has them.
func Adapt(m Message) SelfEncoding {
	if own, ok := m.(SelfEncoding); ok {
		return own
	}
	return adapter{m}
}

type adapter struct{ message Message }

func (a adapter) Size() int { return Size(a.message) }

func (a adapter) MarshalToSizedBuffer(exact []byte) (int, error) {
	return MarshalExact(a.message, exact)
}

// Size returns the length of m's encoding.
func Size(m Message) int {
	if own, ok := m.(SelfEncoding); ok {
		return own.Size()
	}
	return proto.Size(protoadapt.MessageV2Of(m))
}

// MarshalExact encodes m into a buffer whose length is Size(m).
func MarshalExact(m Message, exact []byte) (int, error) {
	if own, ok := m.(SelfEncoding); ok {
		return own.MarshalToSizedBuffer(exact)
	}
	b, err := proto.MarshalOptions{}.MarshalAppend(exact[:0:len(exact)], protoadapt.MessageV2Of(m))
	if err == nil && len(b) != len(exact) {
		return 0, fmt.Errorf("the message has %d bytes, but its buffer has %d", len(b), len(exact))
	}
	return len(b), err
}

// Marshal returns m's encoding.
func Marshal(m Message) ([]byte, error) {
	b := make([]byte, Size(m))
	_, err := MarshalExact(m, b)
	return b, err
}

// Unmarshal decodes b, and merges its fields into m.
func Unmarshal(m Message, b []byte) error {
	if own, ok := m.(interface{ Unmarshal([]byte) error }); ok {
		return own.Unmarshal(b)
	}
	return proto.UnmarshalOptions{Merge: true}.Unmarshal(b, protoadapt.MessageV2Of(m))
}
