package etcd

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/node"
)

// grpcErrorsByCode maps the store's result codes to gRPC errors. etcd's clients recognize the
// rpctypes errors by their exact text.
var grpcErrorsByCode = map[kv.Code]error{
	kv.EmptyKey:       rpctypes.ErrGRPCEmptyKey,
	kv.KeyNotFound:    rpctypes.ErrGRPCKeyNotFound,
	kv.ValueProvided:  rpctypes.ErrGRPCValueProvided,
	kv.LeaseProvided:  rpctypes.ErrGRPCLeaseProvided,
	kv.LeaseNotFound:  rpctypes.ErrGRPCLeaseNotFound,
	kv.TooManyOps:     rpctypes.ErrGRPCTooManyOps,
	kv.DuplicateKey:   rpctypes.ErrGRPCDuplicateKey,
	kv.InvalidSort:    rpctypes.ErrGRPCInvalidSortOption,
	kv.InvalidCompare: status.Error(codes.InvalidArgument, "synod: invalid compare option"),
	kv.Compacted:      rpctypes.ErrGRPCCompacted,
	kv.FutureRevision: rpctypes.ErrGRPCFutureRev,
	kv.Malformed:      status.Error(codes.InvalidArgument, "synod: malformed command"),
	kv.NotReadOnly: status.Error(codes.InvalidArgument,
		"synod: a request that writes cannot be serializable"),
	kv.SessionExpired: status.Error(codes.Unavailable, "synod: "+ErrUnknownOutcome.Error()+
		": its session expired before it was answered"),
	kv.LeaseExists:      rpctypes.ErrGRPCLeaseExist,
	kv.LeaseTTLTooLarge: rpctypes.ErrGRPCLeaseTTLTooLarge,
	kv.TooManyLeases: status.Error(codes.ResourceExhausted,
		"synod: too many leases: attach several keys to one lease instead"),
	kv.TooLarge:  rpctypes.ErrGRPCRequestTooLarge,
	kv.PartsLost: rpctypes.ErrGRPCRequestTooManyRequests,
	kv.NoSpace:   rpctypes.ErrGRPCNoSpace,
	kv.Corrupt:   rpctypes.ErrGRPCCorrupt,
	kv.OutOfOrder: status.Error(codes.FailedPrecondition,
		"synod: the sequence number is out of order for its session"),
	kv.ReplyGone: status.Error(codes.Unavailable,
		"synod: the command took effect, once; its answer was too large to keep"),

	kv.UserEmpty:            rpctypes.ErrGRPCUserEmpty,
	kv.InvalidToken:         rpctypes.ErrGRPCInvalidAuthToken,
	kv.PermissionDenied:     rpctypes.ErrGRPCPermissionDenied,
	kv.AuthNotEnabled:       rpctypes.ErrGRPCAuthNotEnabled,
	kv.UserExists:           rpctypes.ErrGRPCUserAlreadyExist,
	kv.UserNotFound:         rpctypes.ErrGRPCUserNotFound,
	kv.RoleEmpty:            rpctypes.ErrGRPCRoleEmpty,
	kv.RoleExists:           rpctypes.ErrGRPCRoleAlreadyExist,
	kv.RoleNotFound:         rpctypes.ErrGRPCRoleNotFound,
	kv.RoleNotGranted:       rpctypes.ErrGRPCRoleNotGranted,
	kv.PermissionNotGranted: rpctypes.ErrGRPCPermissionNotGranted,
	kv.NoRootUser:           rpctypes.ErrGRPCRootUserNotExist,
	kv.NoRootRole:           rpctypes.ErrGRPCRootRoleNotExist,
	kv.InvalidAuthChange:    rpctypes.ErrGRPCInvalidAuthMgmt,
}

// storeCodeToGRPC returns the gRPC error for a command that the state machine did not execute.
func storeCodeToGRPC(code kv.Code) error {
	if err, ok := grpcErrorsByCode[code]; ok {
		return err
	}
	return status.Error(codes.Internal, "synod: "+code.String())
}

var errStoppedByRival = status.Error(codes.Unavailable, "synod: "+base.ErrRival.Error())

// nodeErrorToGRPC converts an error from a Node to a gRPC error. The command may still take effect
// only after ErrUnknownOutcome, the caller's deadline or cancellation, or an unrecognized error
// (B-22).
func nodeErrorToGRPC(err error) error {
	switch {
	// Check this first. An unknown outcome may wrap its cause, such as ErrNoLeader, and the client
	// must not mistake that for a definite refusal.
	case errors.Is(err, ErrUnknownOutcome):
		return status.Error(codes.Unavailable, "synod: "+withEtcdTimeout(err))
	case errors.Is(err, ErrNotReady): // before ErrNoLeader, which it wraps
		return status.Error(codes.Unavailable, "synod: "+ErrNotReady.Error())
	case errors.Is(err, node.ErrRemoved):
		return status.Error(codes.Unavailable, "synod: "+node.ErrRemoved.Error())
	case errors.Is(err, ErrAstray):
		return status.Error(codes.Unavailable, "synod: "+ErrAstray.Error())
	case errors.Is(err, base.ErrRival):
		return errStoppedByRival
	case errors.Is(err, ErrNoLeader):
		return rpctypes.ErrGRPCNoLeader
	case errors.Is(err, ErrTooLarge):
		return rpctypes.ErrGRPCRequestTooLarge
	case errors.Is(err, node.ErrTooCostly):
		return status.Error(codes.InvalidArgument, "synod: "+err.Error())
	case errors.Is(err, ErrBusy):
		return rpctypes.ErrGRPCRequestTooManyRequests
	case errors.Is(err, ErrRefused), errors.Is(err, ErrOlderNode):
		return status.Error(codes.FailedPrecondition, "synod: "+err.Error())
	case errors.Is(err, ErrNoMember):
		return rpctypes.ErrGRPCMemberNotFound
	case errors.Is(err, ErrBehind):
		return rpctypes.ErrGRPCTimeout
	case errors.Is(err, ErrStopped):
		return rpctypes.ErrGRPCStopped
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.Error(status.FromContextError(err).Code(),
			"synod: "+ErrUnknownOutcome.Error()+": "+withEtcdTimeout(err))
	}
	return status.Error(codes.Unavailable, "synod: "+ErrUnknownOutcome.Error()+": "+err.Error())
}

// withEtcdTimeout returns the text of an error. For a timeout, it adds etcd's text, which programs
// look for to tell that a failure will pass.
func withEtcdTimeout(err error) string {
	if errors.As(err, new(base.TimeoutError)) || errors.Is(err, context.DeadlineExceeded) {
		return err.Error() + ": " + rpctypes.ErrTimeout.Error()
	}
	return err.Error()
}

// callErrorToGRPC is like nodeErrorToGRPC, for a call whose client may have given up. gone is the
// client's context error, or nil if it is still waiting.
func callErrorToGRPC(err, gone error, read bool) error {
	switch {
	case gone == nil:
		return nodeErrorToGRPC(err)
	case read: // a read changes nothing, so there is no unknown outcome to report
		return status.FromContextError(gone).Err()
	}
	return nodeErrorToGRPC(gone)
}

// badResponseError returns the error for a response that cannot be decoded or does not match its
// command. The command may nevertheless have been executed.
func badResponseError(why string) error {
	return status.Error(codes.Internal,
		"synod: "+ErrUnknownOutcome.Error()+": its answer cannot be read: "+why)
}

// handleUnknownService handles calls to services that are not registered.
func handleUnknownService(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	return unknownMethodError(method)
}

func unknownMethodError(method string) error {
	return status.Error(codes.Unimplemented, "synod does not serve "+method)
}

// unsupportedError returns the error for a method that is deliberately unsupported. instead tells
// the user what to do.
func unsupportedError(what, instead string) error {
	return status.Error(codes.Unimplemented, "synod does not serve "+what+": "+instead)
}
