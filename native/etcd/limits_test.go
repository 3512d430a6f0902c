package etcd

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/node"
)

func TestMaxTxnOpsRaisesTheLimitOnNestedOperations(t *testing.T) {
	r := new(pb.TxnRequest)
	for range 3 { // 33 + 33² + 33³ operations
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: r}}
		r = &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{op}, 33)}
	}
	err := new(Limits).checkTxn(r)
	require.Equal(t, codes.InvalidArgument, status.Code(err))
	require.ErrorContains(t, err, "--max-txn-ops to 12353")
	require.NoError(t, (&Limits{MaxTxnOps: 12353}).checkTxn(r))
}

func TestCostlyWriteIsADefiniteRefusal(t *testing.T) {
	err := nodeErrorToGRPC(fmt.Errorf("%w: the reason", node.ErrTooCostly))
	require.Equal(t, codes.InvalidArgument, status.Code(err))
	require.ErrorContains(t, err, "the reason")
}
