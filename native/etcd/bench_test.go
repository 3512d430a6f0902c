package etcd

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/native/pipeline"
)

// BenchmarkPipelinedPuts exercises the whole path of a put through one node, for profiling.
func BenchmarkPipelinedPuts(b *testing.B) {
	const outstanding, keys = 1000, 100_000
	_, c, _ := servePipeline(b, newReplica(b, nil))
	put := &pb.PutRequest{Value: make([]byte, 256)}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		put.Key = strconv.AppendInt(put.Key[:0], int64(i%keys), 10)
		var answer pipeline.Record
		err := c.Send(uint32(i), pipeline.Put, pipeline.Adapt(put))
		if err == nil && i >= outstanding {
			answer, err = c.Receive()
		}
		if err != nil || answer.Kind != 0 {
			require.FailNow(b, "a put failed", "%v %v", err, answer.Err())
		}
	}
}
