package etcd

import (
	"context"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/pipeline"
)

func TestPooledResponsesEqualNewlyBuiltResponses(t *testing.T) {
	found := []kv.KeyValue{{Key: []byte("a"), Value: []byte("b"), Create: 1, Mod: 2, Version: 3}}
	all := []kv.Response{{Op: kv.OpPut, Revision: 7}, {Op: kv.OpPut, KVs: found},
		{Op: kv.OpRange}, {Op: kv.OpRange, KVs: found, Count: 2, More: true}, {Op: kv.OpDelete}}
	for _, r := range all {
		all = append(all, kv.Response{Op: kv.OpTxn, Responses: []kv.Response{r}},
			kv.Response{Op: kv.OpTxn, Succeeded: true, Responses: []kv.Response{r}})
	}
	var u reusableResponses
	for _, earlier := range all {
		for _, r := range all {
			header := &pb.ResponseHeader{MemberId: 1, Revision: 9}
			u.toProto(&earlier, new(pb.ResponseHeader))
			require.Equal(t, responseToProto(&r, header), u.toProto(&r, header))
		}
	}
}

// allocFreeCall is a caller that allocates nothing.
type allocFreeCall struct {
	err  error
	done chan error
}

func (*allocFreeCall) Header(string) string        { return "" }
func (*allocFreeCall) Connection() context.Context { return context.Background() }
func (*allocFreeCall) Err() error                  { return nil }
func (c *allocFreeCall) Answer(_ any, err error)   { c.err = err }
func (c *allocFreeCall) Flush()                    { c.done <- c.err }

// The counts cover a whole node, with one request in each batch.
func TestFastPathAllocatesLittle(t *testing.T) {
	testenv.NoRace(t) // Under the detector, pools drop their contents.
	f, client, _ := servePipeline(t, newReplica(t, nil))
	key := []byte("a")
	put := &pb.PutRequest{Key: key, Value: make([]byte, 2<<10)}
	// The fast path takes no call during the server's startup, so this one waits for its end.
	require.NoError(t, callPipeline(t, client, pipeline.Put, put).Err())

	ops := []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}}}
	for _, c := range []struct {
		method  string
		request pbwire.Message
		limit   float64
	}{
		{"Put", put, 5},
		{"Txn", &pb.TxnRequest{Compare: []*pb.Compare{{Key: key}}, Success: ops, Failure: ops}, 5},
		{"Range", &pb.RangeRequest{Key: key}, 3},
	} {
		s, message := f.fastPath.methods["/etcdserverpb.KV/"+c.method], mustMarshal(t, c.request)
		call := &allocFreeCall{done: make(chan error, 1)}
		// The node's periodic work also allocates. It can only add to a sample, so the lowest of
		// many short samples counts.
		allocs := math.Inf(1)
		for range 40 {
			allocs = min(allocs, testing.AllocsPerRun(4, func() {
				require.True(t, s.tryStartCall(call, message))
				f.fastPath.flushStartedCalls()
				require.NoError(t, <-call.done)
			}))
		}
		require.LessOrEqual(t, allocs, c.limit, c.method)
	}
}
