package etcd

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/pbwire"
)

func mustMarshal(t testing.TB, m pbwire.Message) []byte {
	b, err := pbwire.Marshal(m)
	require.NoError(t, err)
	return b
}

// sampleRequests returns requests that together use every field that a decoder knows.
func sampleRequests() map[kv.Op][]pbwire.Message {
	a, z := []byte("a"), []byte("z")
	read := &pb.RangeRequest{Key: a, RangeEnd: z, Limit: 3, Revision: -4, SortOrder: 1,
		SortTarget: 2, Serializable: true, MinModRevision: 5, MaxModRevision: 6,
		MinCreateRevision: 7, MaxCreateRevision: 8}
	put := &pb.PutRequest{Key: a, Value: z, Lease: 1 << 60, PrevKv: true}
	remove := &pb.DeleteRangeRequest{Key: a, RangeEnd: z, PrevKv: true}
	ops := []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: read}},
		{Request: &pb.RequestOp_RequestPut{RequestPut: put}},
		{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: remove}}}
	all := map[kv.Op][]pbwire.Message{
		kv.OpRange:  {read, &pb.RangeRequest{KeysOnly: true}, &pb.RangeRequest{CountOnly: true}},
		kv.OpPut:    {put, &pb.PutRequest{IgnoreValue: true}, &pb.PutRequest{IgnoreLease: true}},
		kv.OpDelete: {remove},
	}
	for target := range pb.Compare_LEASE + 2 {
		compares := []*pb.Compare{{}, {TargetUnion: &pb.Compare_Version{Version: 1}},
			{TargetUnion: &pb.Compare_CreateRevision{CreateRevision: 2}},
			{TargetUnion: &pb.Compare_ModRevision{ModRevision: 3}},
			{TargetUnion: &pb.Compare_Value{Value: z}}, {TargetUnion: &pb.Compare_Lease{Lease: 4}}}
		for _, c := range compares {
			c.Key, c.Target, c.Result = a, target, pb.Compare_LESS
		}
		all[kv.OpTxn] = append(all[kv.OpTxn],
			&pb.TxnRequest{Compare: compares, Success: ops, Failure: ops[:1]})
	}
	return all
}

func TestDecoderParsesCommonRequestsWithoutAllocating(t *testing.T) {
	var d requestDecoder
	var r kv.Request
	for op, requests := range sampleRequests() {
		for _, request := range requests {
			message, ok := mustMarshal(t, request), false
			require.Zero(t, testing.AllocsPerRun(100, func() { _, ok = d.decode(op, message, &r) }))
			require.True(t, ok, request)
		}
	}
}

func FuzzDecoderAgreesWithGeneratedCode(f *testing.F) {
	for _, requests := range sampleRequests() {
		for _, request := range requests {
			message := mustMarshal(f, request)
			f.Add(message)
			f.Add(slices.Repeat(message, 2))
			f.Add(message[:len(message)-1])
		}
	}
	var d requestDecoder // shared, to show that nothing is left of an earlier message
	f.Fuzz(func(t *testing.T, message []byte) {
		for op := kv.OpRange; op <= kv.OpTxn; op++ {
			var got, want kv.Request
			if local, ok := d.decode(op, message, &got); ok {
				wantLocal, ok := unmarshalRequest(op, message, new(Limits), &want)
				require.True(t, ok)
				require.Equal(t, wantLocal, local)
				require.Equal(t, kv.AppendRequest(nil, &want), kv.AppendRequest(nil, &got))
			}
		}
	})
}
