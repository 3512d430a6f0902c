package admin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/term"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/synodlab/synod/native/etcd"
)

// account returns the user name and password from the flags. As in etcdctl, the name may contain a
// colon if the password is given with --password.
func (c *clientTLS) account() (name, password string) {
	if c.password != "" {
		return c.user, c.password
	}
	name, password, _ = strings.Cut(c.user, ":")
	return name, password
}

// promptForPassword asks for the password if the flags give only a name, as etcdctl does.
func (c *clientTLS) promptForPassword() error {
	name, password := c.account()
	if in := int(os.Stdin.Fd()); name != "" && password == "" && term.IsTerminal(in) {
		fmt.Fprint(os.Stderr, "Password: ")
		typed, err := term.ReadPassword(in)
		fmt.Fprintln(os.Stderr)
		if err != nil {
			return fmt.Errorf("reading the password: %w", err)
		}
		password = string(typed)
		c.user, c.password = name, password
	}
	if c.user+c.password != "" && (name == "" || password == "") {
		return errors.New("logging in requires --user NAME:PASSWORD, or --user NAME and --password")
	}
	return nil
}

// token logs in and returns an auth token, or "" if authentication is disabled. It requests a token
// that only the node at conn accepts, because that kind can be issued without a leader.
func (c *clientTLS) token(ctx context.Context, conn *grpc.ClientConn) (string, error) {
	name, password := c.account()
	ctx = metadata.AppendToOutgoingContext(ctx, etcd.LocalLogin, "true")
	answer, err := pb.NewAuthClient(conn).Authenticate(ctx,
		&pb.AuthenticateRequest{Name: name, Password: password})
	if errors.Is(err, rpctypes.ErrGRPCAuthNotEnabled) {
		return "", nil
	}
	return answer.GetToken(), err
}

// loginInterceptor is a gRPC interceptor that logs in before the first call on a connection, and
// adds the token to every call.
type loginInterceptor struct {
	flags *clientTLS
	mu    sync.Mutex
	done  bool
	token string
}

func (l *loginInterceptor) context(ctx context.Context,
	conn *grpc.ClientConn) (_ context.Context, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.done {
		l.token, err = l.flags.token(ctx, conn)
		l.done = err == nil
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, l.token), err
}

func (l *loginInterceptor) unary(ctx context.Context, method string, request, answer any,
	conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) (err error) {
	if _, logsIn := request.(*pb.AuthenticateRequest); !logsIn {
		if ctx, err = l.context(ctx, conn); err != nil {
			return err
		}
	}
	return invoke(ctx, method, request, answer, conn, opts...)
}

func (l *loginInterceptor) stream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn,
	method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	ctx, err := l.context(ctx, conn)
	if err != nil {
		return nil, err
	}
	return open(ctx, desc, conn, method, opts...)
}
