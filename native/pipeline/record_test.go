package pipeline_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/native/pipeline"
)

func TestAdaptAcceptsMessagesOfBothGenerators(t *testing.T) {
	// A BytesValue is generated like the messages of etcd 3.7, and is encoded like this put.
	for _, m := range []pipeline.Message{
		pipeline.Adapt(&pb.PutRequest{Key: []byte("key")}),
		pipeline.Adapt(wrapperspb.Bytes([]byte("key"))),
	} {
		record, rest, err := pipeline.Cut(pipeline.Append(nil, 7, 2, m))
		require.NoError(t, err)
		require.Empty(t, rest)
		require.Equal(t, pipeline.Record{ID: 7, Kind: 2, Body: []byte("\x0a\x03key")}, record)
	}
}
