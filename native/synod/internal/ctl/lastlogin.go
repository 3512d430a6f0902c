package ctl

import (
	"context"
	"errors"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// A lastLogin lets a stream reuse its client's token. etcd's client otherwise logs in before every
// stream. That usually needs a replicated write, which an alarm may forbid. It also uses up a turn of
// the balancer, so with two nodes, every stream would go to the same one.
type lastLogin struct {
	token atomic.Pointer[string] // nil if a login is needed, and empty if authentication is off
}

type reuseLoginKey struct{}

// withLastLogin returns a context for a stream that logs in only if its client has no usable token.
func withLastLogin(ctx context.Context) context.Context {
	return context.WithValue(ctx, reuseLoginKey{}, true)
}

// dialOption attaches l to a client.
func (l *lastLogin) dialOption() grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(l.intercept)
}

func (l *lastLogin) intercept(ctx context.Context, method string, request, reply any,
	conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	response, isLogin := reply.(*pb.AuthenticateResponse)
	if !isLogin {
		return invoke(ctx, method, request, reply, conn, options...)
	}
	if token := l.token.Load(); token != nil && ctx.Value(reuseLoginKey{}) != nil {
		response.Token = *token
		return nil
	}

	err := invoke(ctx, method, request, reply, conn, options...)
	if err == nil || errors.Is(rpctypes.Error(err), rpctypes.ErrAuthNotEnabled) {
		l.token.Store(new(response.Token))
	}
	return err
}

// forgetIfRefused makes the next stream log in, if err says that a node has refused the token.
func (l *lastLogin) forgetIfRefused(err error) {
	switch rpctypes.Error(err) {
	case rpctypes.ErrInvalidAuthToken, rpctypes.ErrAuthOldRevision, rpctypes.ErrUserEmpty:
		l.token.Store(nil)
	}
}
