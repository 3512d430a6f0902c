package remote

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// Flags holds the flags with which every command finds a cluster and logs in to it.
type Flags struct {
	Endpoints      EndpointList
	CertFiles      certs.Files
	User, password string
	// LookupLimit replaces lookup.Timeout if the user has asked for a shorter timeout.
	LookupLimit time.Duration
}

func (f *Flags) registerCertFlags(flags *pflag.FlagSet) {
	flags.StringVar(&f.CertFiles.CA, "cacert", "",
		"CA `FILE` that verifies the nodes' certificates (default: the system's CAs)")
	flags.StringVar(&f.CertFiles.Cert, "cert", "", "client certificate `FILE`, for nodes with TLS")
	flags.StringVar(&f.CertFiles.Key, "key", "", "private key `FILE` for --cert")
}

// Register defines the flags.
func (f *Flags) Register(flags *pflag.FlagSet) {
	f.Endpoints.List = []string{cli.DefaultEndpoint}
	flags.Var(&f.Endpoints, "endpoint",
		"client `ADDRESSES` of one or more nodes, separated by commas; each is HOST:PORT, or an http, https, unix or unixs URL")
	f.registerCertFlags(flags)
	flags.StringVar(&f.User, "user", "",
		"log in as this user, given as `NAME` or NAME:PASSWORD, if authentication is enabled")
	flags.StringVar(&f.password, "password", "",
		"`PASSWORD` for --user; set SYNOD_PASSWORD instead to hide it from other local users (default: ask on the terminal)")
}

// parseEndpoint parses a client address as `synod serve` does, and validates the flags.
func (f *Flags) parseEndpoint(text string) (cli.Endpoint, error) {
	e, err := cli.ParseEndpoint(text)
	switch {
	case err != nil || (e.Network == "tcp" && !cli.Dialable(e.Address)):
		return e, fmt.Errorf("--endpoint %q: must be HOST:PORT, with a port from 1 to 65535, or unix:PATH",
			text)
	case (f.CertFiles.Cert == "") != (f.CertFiles.Key == ""):
		return e, errors.New("--cert and --key must be given together")
	}
	return e, f.PromptForPassword()
}

// AddressAndTLSConfig returns the address of an endpoint, as HOST:PORT or unix://PATH, and its TLS
// configuration, which is nil for a plaintext connection. Unless a scheme decides, TLS is used if
// any certificate flag is set.
func (f *Flags) AddressAndTLSConfig(endpoint string) (address string, config *tls.Config,
	err error) {
	e, err := f.parseEndpoint(endpoint)
	address = e.Address
	if e.Network == "unix" {
		address = "unix://" + address
	}
	if err != nil || !e.Secure(f.CertFiles != certs.Files{}) {
		return address, nil, err
	}
	files, err := certs.Open(f.CertFiles, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return "", nil, err
	}
	return address, files.Client(), nil
}

// UsesTLS reports whether a valid endpoint uses TLS.
func (f *Flags) UsesTLS(endpoint string) bool {
	e, _ := cli.ParseEndpoint(endpoint)
	return e.Secure(f.CertFiles != certs.Files{})
}

// Connect returns a gRPC connection to an endpoint.
func (f *Flags) Connect(endpoint string) (*grpc.ClientConn, error) {
	return f.connectAndNotify(context.Background(), endpoint, func(net.Conn) {})
}

// connectAndNotify is like Connect, and calls accepted before each handshake. Direct TCP dials fail
// once attempt is done.
func (f *Flags) connectAndNotify(attempt context.Context, endpoint string,
	accepted func(net.Conn)) (*grpc.ClientConn, error) {
	address, config, err := f.AddressAndTLSConfig(endpoint)
	if err != nil {
		return nil, err
	}

	var transport credentials.TransportCredentials = plaintextTransport{insecure.NewCredentials()}
	if config != nil {
		transport = explainingTransport{credentials.NewTLS(config), f}
	}
	transport = notifyingTransport{eagerTransport{transport}, accepted}

	opts := []grpc.DialOption{grpc.WithTransportCredentials(transport)}
	if path, ok := strings.CutPrefix(address, "unix://"); ok {
		address = "localhost" // the name that the node's certificate must have
		opts = append(opts, grpc.WithContextDialer(
			func(ctx context.Context, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "unix", path)
			}))
	} else if ProxyFor(endpoint) == nil { // a custom dialer turns off gRPC's support for proxies
		opts = append(opts, grpc.WithContextDialer(
			func(ctx context.Context, address string) (net.Conn, error) {
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				stop := context.AfterFunc(attempt, cancel)
				defer stop()
				return Dial(ctx, "tcp", address)
			}))
	}

	if f.User != "" {
		l := &loginInterceptor{credentials: f}
		opts = append(opts, grpc.WithUnaryInterceptor(l.interceptUnary),
			grpc.WithStreamInterceptor(l.interceptStream))
	}

	return grpc.NewClient("passthrough:///"+address, opts...)
}

// ConnectionClosedHint ends the result of ErrorWithHint if the node has closed the connection.
const ConnectionClosedHint = "the node closed the connection; if it was removed, its /healthz says so"

const renewHint = "run `synod cert renew` on the administrator's machine, and copy the files that it names"

// ExplainRefusal returns an error if a handshake has failed, and the command's own certificate is
// known to be unusable. The node's alert does not say as much, and a reset may overtake it.
func (f *Flags) ExplainRefusal(cause error) error {
	file, text := f.CertFiles.Cert, ErrorWithHint(cause)
	chain, err := certs.Read(file)
	refused := strings.Contains(text, "remote error: tls") ||
		strings.HasSuffix(text, ConnectionClosedHint)
	if len(chain) == 0 || !refused {
		return nil
	}
	if err != nil { // the node may have missed an intermediate certificate
		return fmt.Errorf("%s\n%w", text, err)
	}
	for _, beside := range []string{file, f.CertFiles.CA} {
		list := filepath.Join(filepath.Dir(beside), cli.FolderRevocations)
		if certs.IsRevoked(chain[0], list) {
			return fmt.Errorf(
				"the certificate in %s has been revoked, according to %s; issue another with `synod cert client NAME` on the administrator's machine",
				file, list)
		}
	}
	if e, now := certs.ExpiryOf(chain[0], file), time.Now(); now.After(e.End) {
		// An expired CA cannot renew the certificate.
		if err := certs.CheckIssuers(chain, f.CertFiles.CA); err != nil {
			return fmt.Errorf("%s: %w; %s", file, err, certs.ExpiredCARemedy)
		}
		return fmt.Errorf("%s; %s", e.Describe(now), renewHint)
	}
	return nil
}

// ExplainDistrust names the cause if a node's certificate has failed verification through the fault
// of its CA or of --cacert. It returns any other error unchanged.
func (f *Flags) ExplainDistrust(cause error) error {
	failed, ok := errors.AsType[*tls.CertificateVerificationError](cause)
	if !ok {
		return cause
	}
	// Package x509 does not say which certificate has expired, and stops at the first one.
	if err := certs.CheckIssuers(failed.UnverifiedCertificates, f.CertFiles.CA); err != nil {
		return err
	}
	if intact, damage := certs.Read(f.CertFiles.CA); len(intact) > 0 && damage != nil {
		return fmt.Errorf("%w; %w", cause, damage)
	}
	return cause
}

// explainingTransport calls ExplainDistrust, before gRPC reduces an error to its text.
type explainingTransport struct {
	credentials.TransportCredentials
	flags *Flags
}

// ClientHandshake implements credentials.TransportCredentials.
func (t explainingTransport) ClientHandshake(ctx context.Context, authority string,
	conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secure, info, err := t.TransportCredentials.ClientHandshake(ctx, authority, conn)
	return secure, info, t.flags.ExplainDistrust(err)
}

// eagerTransport asks a node that is starting to answer at once. The commands choose among the
// nodes themselves, and must be able to diagnose such a node.
type eagerTransport struct {
	credentials.TransportCredentials
}

// ClientHandshake implements credentials.TransportCredentials.
func (t eagerTransport) ClientHandshake(ctx context.Context, authority string,
	conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := t.TransportCredentials.ClientHandshake(ctx, authority, conn)
	if err != nil {
		return nil, nil, err
	}
	return rpc.Eager(conn), info, nil
}

// errorHints map parts of gRPC's error texts to advice about the flag that probably caused the
// error. The first entry exists because a node with TLS answers a plaintext client in HTTP/1.
var errorHints = []struct{ text, hint string }{
	{
		"HTTP/1.1 header",
		"the node requires TLS: use https:// and --cacert, plus --cert and --key if it requires client certificates, or name the administrator's folder with --config",
	},
	{errPlainHTTP.Error(), "this is not the node's client port, and may be the port of its page"},
	{
		"does not look like a TLS handshake",
		"the node does not use TLS: put http:// before its address, or leave out the certificate flags",
	},
	{"certificate required", "the node requires a client certificate: use --cert and --key"},
	{"signed by unknown authority", "--cacert must name the CA that signed the node's certificate"},
	{"user name is empty", "authentication is enabled: log in with --user and --password"},
	{"user name not found", "no user has the name in the certificate: log in with --user"},
	{"no password user", certificateLoginHint},
	{
		"a backup requires the root role",
		"as an administrator, run `synod ctl user add NAME --no-password` if the user is new, and `synod ctl user grant-role NAME root`; without --user, NAME is the name in the certificate, which `synod cert show FILE` prints",
	},
	{certs.ErrCAExpired.Error(), certs.ExpiredCARemedy},
	{
		"tls: expired certificate",
		"the node finds that your certificate or its CA has expired, and its log says which; for your certificate, " + renewHint,
	},
	{
		"certificate has expired",
		"the node's certificate has expired, or a clock is wrong; " +
			renewHint,
	},
	{
		"tls: bad certificate",
		"the node refuses your certificate, which may have been revoked; the node's log has the reason",
	},
	{
		"tls: unknown certificate authority",
		"your certificate comes from a CA that the node does not trust",
	},
	{
		"x509: certificate is valid for",
		"use an address that the certificate names, or, if the node has moved, run `synod init --move NODE HOST` on the administrator's machine",
	},
	{"server preface", ConnectionClosedHint},
	{"broken pipe", ConnectionClosedHint},
	{"no application protocol", "this is not the node's client port"},
	{
		"unknown service synod.",
		"this server is not a Synod node, and may be etcd; remove it from your endpoints",
	},
	{"unexpected HTTP status code", "this is not the node's client port"},
}

// ErrorWithHint returns the text of an error, followed by a hint if a flag probably caused it.
func ErrorWithHint(err error) string {
	text := status.Convert(err).Message()
	for _, h := range errorHints {
		if strings.Contains(text, h.text) {
			return text + "\n" + h.hint
		}
	}
	return text
}
