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
)

// Authority is what a [Node] must be besides for users and roles to be served; a node of package
// node is one.
type Authority interface {
	// Auth returns the users, roles and tokens of the replica's state, no older than any answer
	// that it has given. Each request calls it, so it must be cheap.
	Auth() *kv.Auth
	// Permits is kv.Store.Permits of that state.
	Permits(r *kv.Request) kv.Code
}

var (
	nobody  kv.Caller
	trusted = kv.Caller{Trusted: true}
)

// auth returns the users that this node knows of; nil if it tells of none.
func (e endpoint) auth() *kv.Auth {
	if e.logins == nil {
		return nil
	}
	return e.logins.node.Auth()
}

// callerKey is the key under which a context holds a kv.Caller.
type callerKey struct{}

// withCaller fixes who asks for as long as ctx lives: a stream, or the wait for a lock, may outlast
// the token that it began with. It does not outlast the password.
func withCaller(ctx context.Context, c kv.Caller) context.Context {
	if c == nobody {
		return ctx
	}
	return context.WithValue(ctx, callerKey{}, c)
}

// headersOf returns a reader of a call's metadata, like caller.Header.
func headersOf(ctx context.Context) func(name string) string {
	return func(name string) string {
		return cmp.Or(metadata.ValueFromIncomingContext(ctx, name)...)
	}
}

// callerOf returns who asks, as far as a knows, and waits for nothing. While authentication is off
// that is nobody: such commands are the ones that older nodes can execute, too.
func (e endpoint) callerOf(ctx context.Context, a *kv.Auth, header func(string) string) (
	c kv.Caller, code kv.Code) {
	if !a.Enabled() {
		return nobody, kv.OK
	}
	token := cmp.Or(header(rpctypes.TokenFieldNameGRPC), header(rpctypes.TokenFieldNameSwagger))
	if token != "" {
		c = e.useToken(a, strings.TrimPrefix(token, "Bearer "))
	} else {
		c.User = certifiedName(ctx)
	}
	if fixed, ok := ctx.Value(callerKey{}).(kv.Caller); ok {
		c = fixed
	}
	if c == nobody && token != "" {
		return nobody, kv.InvalidToken
	}
	return c, a.Knows(c)
}

// certifiedName is the common name in the client's certificate, "" unless TLS has verified one.
func certifiedName(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok {
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok && len(info.State.VerifiedChains) > 0 {
			return info.State.VerifiedChains[0][0].Subject.CommonName
		}
	}
	return ""
}

// judge returns who asks, if a rule lets them; nil lets everybody who is known. This node may lag
// behind the one that made a token or granted a role, so it catches up before it refuses.
func (e endpoint) judge(ctx context.Context, rule func(*kv.Auth, kv.Caller) kv.Code) (
	kv.Caller, error) {
	return e.judgeCall(ctx, headersOf(ctx), rule, endpoint.confirm)
}

// A catchUpFunc brings the node up to date with its cluster, or says why it does not.
type catchUpFunc func(endpoint, context.Context) error

// judgeCall is judge for a call with these headers.
func (e endpoint) judgeCall(ctx context.Context, header func(string) string,
	rule func(*kv.Auth, kv.Caller) kv.Code, catchUp catchUpFunc) (kv.Caller, error) {
	for caughtUp := false; ; caughtUp = true {
		a := e.auth()
		c, code := e.callerOf(ctx, a, header)
		if code == kv.OK && rule != nil && a.Enabled() {
			code = rule(a, c)
		}
		if code == kv.OK {
			return c, nil
		}
		// Only a token is worth the wait for a leader: not every client can get another one.
		if caughtUp || code != kv.InvalidToken && briefStatus(e.node).LeaderID == 0 {
			return nobody, refusal(code)
		}
		if err := catchUp(e, ctx); err != nil {
			return nobody, err
		}
	}
}

// permit judges by this node's state what the store never sees as a client's command. It writes the
// caller into r.
func (e endpoint) permit(ctx context.Context, r *kv.Request) error {
	_, err := e.judge(ctx, func(_ *kv.Auth, c kv.Caller) kv.Code {
		r.Caller = c
		return e.logins.node.Permits(r)
	})
	return err
}

// readOf returns the request whose permission is needed to watch a range.
func readOf(key, end []byte) *kv.Request {
	return &kv.Request{Op: kv.OpRange, Range: kv.Range{Key: key, End: end}}
}

func (e endpoint) permitKeepAlive(ctx context.Context, id int64) error {
	if !e.auth().Enabled() {
		return nil
	}
	return e.permit(ctx, &kv.Request{Op: kv.OpLeaseKeepAlive, Leases: []kv.Lease{{ID: id}}})
}

// admit decides whether a client's request may go to the node, and writes its caller into r. Every
// request of the KV service passes here, on the fast path too. local says that the client accepts
// an answer from an old state.
func (e endpoint) admit(ctx context.Context, header func(string) string, r *kv.Request, local bool,
	catchUp catchUpFunc) (err error) {
	// The store checks the user, but only this node checks the token, which may have been revoked
	// while the node was down.
	if !local && e.auth().Enabled() && !e.caughtUp() {
		if err := catchUp(e, ctx); err != nil {
			return err
		}
	}
	r.Caller, err = e.judgeCall(ctx, header, nil, catchUp)
	return err
}

// asCaller admits r, and calls run.
func (e endpoint) asCaller(ctx context.Context, r *kv.Request, local bool,
	run func() error) (err error) {
	for range 2 {
		if err = e.admit(ctx, headersOf(ctx), r, local, endpoint.confirm); err != nil {
			return err
		}
		if err = run(); !e.enabledMeanwhile(r.Caller != nobody, err) {
			break
		}
	}
	return err
}

// enabledMeanwhile reports whether a command was refused since it did not name its caller: it was
// made before this node heard that authentication is enabled, and is worth a second try.
func (e endpoint) enabledMeanwhile(named bool, err error) bool {
	return !named && errors.Is(err, rpctypes.ErrGRPCUserEmpty) && e.auth().Enabled()
}

// startAgain is the second try of a started call.
func (w *started) startAgain() {
	md := metadata.MD{}
	for _, name := range [...]string{rpctypes.TokenFieldNameGRPC, rpctypes.TokenFieldNameSwagger} {
		md.Set(name, w.call.Header(name))
	}
	ctx := metadata.NewIncomingContext(w.call.Connection(), md)
	var r kv.Request
	var message any
	_ = kv.DecodeRequest(w.command, &r) // this process encoded it
	response, err := w.do(ctx, &r, false)
	if err == nil {
		message = kvAnswer(response, w.header(response.Revision))
	}
	w.counts.endUnary(w.began, err)
	w.call.Answer(message, err)
	w.Flush()
}
