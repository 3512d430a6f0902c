package main

import "google.golang.org/grpc/mem"

// grpcCodec calls the generated methods of etcd's messages directly. gRPC's default codec encodes
// each of them twice, which would take CPU time away from the servers.
type grpcCodec struct{}

type protoMessage interface {
	Marshal() ([]byte, error)
	Unmarshal([]byte) error
}

// Name implements encoding.CodecV2.
func (grpcCodec) Name() string { return "proto" }

// Marshal implements encoding.CodecV2.
func (grpcCodec) Marshal(v any) (mem.BufferSlice, error) {
	b, err := v.(protoMessage).Marshal()
	return mem.BufferSlice{mem.SliceBuffer(b)}, err
}

// Unmarshal implements encoding.CodecV2.
func (grpcCodec) Unmarshal(data mem.BufferSlice, v any) error {
	return v.(protoMessage).Unmarshal(data.Materialize())
}
