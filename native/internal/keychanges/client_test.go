package keychanges

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/node"
)

func TestOnlyADefiniteRefusalCountsAsOne(t *testing.T) {
	canceledWatch := func(why error) error {
		return status.Error(codes.FailedPrecondition, why.Error())
	}
	for err, want := range map[error]error{
		rpctypes.ErrGRPCRequestTooManyRequests:                             errBusy,
		canceledWatch(rpctypes.ErrGRPCInvalidAuthToken):                    errBusy,
		canceledWatch(rpctypes.ErrGRPCPermissionDenied):                    ErrDenied,
		rpctypes.ErrGRPCTimeout:                                            errUnknownOutcome,
		status.Error(codes.DeadlineExceeded, "context deadline exceeded"):  errUnknownOutcome,
		status.Error(codes.InvalidArgument, node.ErrTooCostly.Error()):     errTooLarge,
		status.Error(codes.ResourceExhausted, "message larger than limit"): errTooLarge,
		rpctypes.ErrGRPCNoSpace:                                            ErrNoSpace,
		rpctypes.ErrGRPCAuthFailed:                                         nil,
	} {
		require.Equal(t, want, classify(status.Convert(err)), "%v", err)
	}
}
