package etcd

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/notice"
)

var (
	anonymousCaller kv.Caller
	trustedCaller   = kv.Caller{Trusted: true}
)

// callerContextKey is the key under which a context holds a kv.Caller.
type callerContextKey struct{}

// withCaller pins the caller's identity for the lifetime of ctx, so that a stream or a wait for a
// lock can outlive the token that it started with. A password change still invalidates the
// identity.
func withCaller(ctx context.Context, c kv.Caller) context.Context {
	if c == anonymousCaller {
		return ctx
	}
	return context.WithValue(ctx, callerContextKey{}, c)
}

// metadataLookupFunc returns a function that looks up the call's metadata by name, like
// unaryCall.Header.
func metadataLookupFunc(ctx context.Context) func(name string) string {
	return func(name string) string {
		return cmp.Or(metadata.ValueFromIncomingContext(ctx, name)...)
	}
}

// identifyCaller identifies the caller from the users and tokens in a, without blocking. While
// authentication is disabled it returns the zero Caller, anonymousCaller. Commands then carry no
// caller.
func (b serviceBase) identifyCaller(ctx context.Context, a *kv.Auth, header func(string) string) (
	c kv.Caller, code kv.Code) {
	if !a.Enabled() {
		return anonymousCaller, kv.OK
	}
	token := cmp.Or(header(rpctypes.TokenFieldNameGRPC), header(rpctypes.TokenFieldNameSwagger))
	if token != "" {
		c = b.resolveToken(a, strings.TrimPrefix(token, "Bearer "))
	} else {
		c.User = certCommonName(ctx)
	}
	if fixed, ok := ctx.Value(callerContextKey{}).(kv.Caller); ok {
		c = fixed
	}
	if c == anonymousCaller && token != "" {
		return anonymousCaller, kv.InvalidToken
	}
	return c, a.Knows(c)
}

// certCommonName returns the common name in the client's certificate, or "" if TLS has not verified
// a certificate.
func certCommonName(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok {
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok {
			return notice.CommonName(&info.State)
		}
	}
	return ""
}

// authorize identifies the caller and checks it against rule. A nil rule allows any known user.
// This node may lag behind the node that issued a token or granted a role, so authorize catches up
// and checks again before it refuses.
func (b serviceBase) authorize(ctx context.Context, rule func(*kv.Auth, kv.Caller) kv.Code) (
	kv.Caller, error) {
	return b.authorizeCall(ctx, metadataLookupFunc(ctx), rule, serviceBase.readBarrier)
}

// A readBarrierFunc brings the node up to date with its cluster, or returns an error if it cannot.
type readBarrierFunc func(serviceBase, context.Context) error

// authorizeCall is like authorize, but takes the call's headers and the catch-up function as
// arguments.
func (b serviceBase) authorizeCall(ctx context.Context, header func(string) string,
	rule func(*kv.Auth, kv.Caller) kv.Code, catchUp readBarrierFunc) (kv.Caller, error) {
	for caughtUp := false; ; caughtUp = true {
		a := b.node.Auth()
		c, code := b.identifyCaller(ctx, a, header)
		if code == kv.OK && rule != nil && a.Enabled() {
			code = rule(a, c)
		}
		if code == kv.OK {
			return c, nil
		}
		// If no leader is known, refuse without trying to catch up. The exception is an unknown
		// token: waiting for an election is better then, because some clients cannot log in again.
		if caughtUp || (code != kv.InvalidToken && b.node.Status().LeaderID == 0) {
			return anonymousCaller, storeCodeToGRPC(code)
		}
		// At a node that a rival has stopped, an operator must learn that a login is missing.
		err := catchUp(b, ctx)
		if err != nil && (code == kv.InvalidToken || !errors.Is(err, errStoppedByRival)) {
			return anonymousCaller, err
		}
	}
}

// checkPermission checks the caller's permission for r against this node's state, and sets
// r.Caller. The store checks every command from a client, so checkPermission is needed only for
// operations that do not become such a command, like watches and lease renewals.
func (b serviceBase) checkPermission(ctx context.Context, r *kv.Request) error {
	_, err := b.authorize(ctx, func(_ *kv.Auth, c kv.Caller) kv.Code {
		r.Caller = c
		return b.node.Permits(r)
	})
	return err
}

// watchAsReadRequest returns the read request that a caller must be allowed to make in order to
// watch a range.
func watchAsReadRequest(key, end []byte) *kv.Request {
	return &kv.Request{Op: kv.OpRange, Range: kv.Range{Key: key, End: end}}
}

func (b serviceBase) authorizeKeepAlive(ctx context.Context, id int64) error {
	if !b.node.Auth().Enabled() {
		return nil
	}
	return b.checkPermission(ctx,
		&kv.Request{Op: kv.OpLeaseKeepAlive, Leases: []kv.Lease{{ID: id}}})
}

// authenticate authenticates a client's request and sets r.Caller. Every request of the KV service
// passes through authenticate, including those on the fast path. local means that the client
// accepts a stale result.
func (b serviceBase) authenticate(ctx context.Context, header func(string) string, r *kv.Request,
	local bool, catchUp readBarrierFunc) (err error) {
	// The store checks the user of a command, but not the token. The token may have been revoked
	// while this node was down, so catch up before checking it here.
	if !local && b.node.Auth().Enabled() && !b.node.CaughtUp() {
		if err := catchUp(b, ctx); err != nil {
			return err
		}
	}
	r.Caller, err = b.authorizeCall(ctx, header, nil, catchUp)
	return err
}

// runAsCaller admits r and calls run. It retries once if authentication was enabled in the
// meantime.
func (b serviceBase) runAsCaller(ctx context.Context, r *kv.Request, local bool,
	run func() error) (err error) {
	for range 2 {
		err = b.authenticate(ctx, metadataLookupFunc(ctx), r, local, serviceBase.readBarrier)
		if err != nil {
			return err
		}
		if err = run(); !b.authJustEnabled(r.Caller != anonymousCaller, err) {
			break
		}
	}
	return err
}

// authJustEnabled reports whether err refused a command that was built before this node learned
// that authentication is enabled. Such a command names no caller, and should be retried. named says
// whether the command named one.
func (b serviceBase) authJustEnabled(named bool, err error) bool {
	return !named && errors.Is(err, rpctypes.ErrGRPCUserEmpty) && b.node.Auth().Enabled()
}

// retryInBlockingHandler retries a fast-path call through the regular, blocking path.
func (c *kvFastPathCall) retryInBlockingHandler() {
	md := metadata.MD{}
	for _, name := range [...]string{rpctypes.TokenFieldNameGRPC, rpctypes.TokenFieldNameSwagger} {
		md.Set(name, c.call.Header(name))
	}
	ctx := metadata.NewIncomingContext(c.call.Connection(), md)
	var r kv.Request
	_ = kv.DecodeRequest(c.command, &r) // cannot fail, because this process encoded the command
	message, memory, err := c.executeKVRequest(ctx, &r, false)
	if err == nil {
		message = memory.attach(message)
	}
	c.metrics.endUnary(c.startedAt, err)
	c.call.Answer(message, err)
	c.Flush()
}
