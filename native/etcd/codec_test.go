package etcd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

func TestCodecOutputMatchesTheDefaultGRPCCodec(t *testing.T) {
	own := newProtoCodec()
	one := func(bytes int) *mvccpb.KeyValue {
		return &mvccpb.KeyValue{Key: []byte("k"), Value: []byte(strings.Repeat("v", bytes))}
	}
	for _, m := range []any{
		&pb.RangeResponse{},
		&pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 9}, More: true},
		&pb.RangeResponse{Kvs: []*mvccpb.KeyValue{one(1 << 20), one(1 << 19)}},
		&pb.WatchResponse{Events: []*mvccpb.Event{{Kv: one(5000), PrevKv: one(1)}}},
		&pb.WatchResponse{WatchId: 3, Fragment: true, Events: []*mvccpb.Event{{Kv: one(1)},
			{Type: mvccpb.DELETE, Kv: one(0), PrevKv: one(largeResponseBytes)}}},
		&healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_SERVING},
	} {
		want, err := own.CodecV2.Marshal(m)
		require.NoError(t, err)
		got, err := own.Marshal(m)
		require.NoError(t, err)
		require.Equal(t, want.Materialize(), got.Materialize())
		got.Free()
	}
	_, err := own.Marshal("no message")
	require.Error(t, err)
}

func TestDefaultGRPCCodecEncodesAHeldResponse(t *testing.T) {
	response := &pb.RangeResponse{Count: 3}
	got, err := newProtoCodec().CodecV2.Marshal(&heldResponse{Message: response})
	require.NoError(t, err)
	require.Equal(t, mustMarshal(t, response), got.Materialize())
}

func BenchmarkEncoding(b *testing.B) {
	r := &pb.RangeResponse{}
	for range 1000 {
		r.Kvs = append(r.Kvs, &mvccpb.KeyValue{Key: make([]byte, 20), Value: make([]byte, 100)})
	}
	own := newProtoCodec()
	for name, marshal := range map[string]func(any) error{
		"own":  func(v any) error { m, err := own.Marshal(v); m.Free(); return err },
		"grpc": func(v any) error { m, err := own.CodecV2.Marshal(v); m.Free(); return err },
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				require.NoError(b, marshal(r))
			}
		})
	}
}
