package main

import "google.golang.org/grpc/mem"

// codec calls the generated methods of etcd's messages directly. gRPC's default codec encodes each
// of them twice, which would take CPU time away from the servers.
type codec struct{}

type message interface {
	Marshal() ([]byte, error)
	Unmarshal([]byte) error
}

// Name implements encoding.CodecV2.
func (codec) Name() string { return "proto" }

// Marshal implements encoding.CodecV2.
func (codec) Marshal(v any) (mem.BufferSlice, error) {
	b, err := v.(message).Marshal()
	return mem.BufferSlice{mem.SliceBuffer(b)}, err
}

// Unmarshal implements encoding.CodecV2.
func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	return v.(message).Unmarshal(data.Materialize())
}
