package admin

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/spf13/pflag"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// clientTLS are the flags with which a command connects to nodes. Their names are etcdctl's.
type clientTLS struct {
	files          certs.Files
	user, password string
}

func (c *clientTLS) define(flags *pflag.FlagSet) {
	flags.StringVar(&c.files.CA, "cacert", "",
		"`FILE` with the authority of the nodes' certificates; without it: those of the system")
	flags.StringVar(&c.files.Cert, "cert", "", "`FILE` with a certificate for this client")
	flags.StringVar(&c.files.Key, "key", "", "`FILE` with the key of --cert")
	flags.StringVar(&c.user, "user", "",
		"`NAME`, or NAME:PASSWORD, to log in with where authentication is enabled")
	flags.StringVar(&c.password, "password", "",
		"`PASSWORD` of --user; in SYNOD_PASSWORD others on this machine do not see it")
}

// endpoint takes an address, which may be a URL as `synod member list` prints it, and returns it as
// HOST:PORT, and whether TLS is spoken there: with https://, and with neither https:// nor http://
// if there are certificates.
func (c *clientTLS) endpoint(text string) (address string, secure bool, err error) {
	address, secure = strings.CutPrefix(strings.TrimSuffix(text, "/"), "https://")
	address, plain := strings.CutPrefix(address, "http://")
	switch name, password := c.account(); {
	case !cli.Dialable(address):
		err = fmt.Errorf("--endpoint %q: HOST:PORT is expected, the port from 1 to 65535", address)
	case (c.files.Cert == "") != (c.files.Key == ""):
		err = errors.New("--cert and --key belong together: both are expected, or none")
	case c.user+c.password != "" && (name == "" || password == ""):
		err = errors.New("--user NAME:PASSWORD is expected, or --user NAME and --password")
	}
	return address, secure || !plain && c.files != (certs.Files{}), err
}

// transport returns the address of an endpoint, and how TLS is spoken there; nil if it is not.
func (c *clientTLS) transport(endpoint string) (address string, config *tls.Config, err error) {
	address, secure, err := c.endpoint(endpoint)
	if err != nil || !secure {
		return address, nil, err
	}
	files, err := certs.Open(c.files, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return "", nil, err
	}
	return address, files.Client(), nil
}

// connect makes a connection to an endpoint.
func (c *clientTLS) connect(endpoint string) (*grpc.ClientConn, error) {
	address, config, err := c.transport(endpoint)
	if err != nil {
		return nil, err
	}
	transport := insecure.NewCredentials()
	if config != nil {
		transport = credentials.NewTLS(config)
	}
	opts := []grpc.DialOption{grpc.WithTransportCredentials(transport)}
	if c.user != "" {
		l := &login{flags: c}
		opts = append(opts, grpc.WithUnaryInterceptor(l.unary),
			grpc.WithStreamInterceptor(l.stream))
	}
	return grpc.NewClient("passthrough:///"+address, opts...)
}

// hints say which flag is behind an error that gRPC describes in its own words. A node with TLS
// answers a client without it in the old form of HTTP.
var hints = []struct{ text, hint string }{
	{"HTTP/1.1 header", "the node speaks TLS: https:// and --cacert are expected, and --cert and " +
		"--key if it demands certificates; or this is not its port for clients"},
	{"does not look like a TLS handshake", "the node speaks no TLS: http:// is expected before " +
		"its address, or no certificate"},
	{"certificate required", "the node demands a certificate: --cert and --key are expected"},
	{"signed by unknown authority", "--cacert must name the authority of the node's certificate"},
	{"user name is empty", "authentication is enabled: --user and --password are expected"},
	{"user name not found", "no user has the name in the certificate: --user names another one"},
	{"no application protocol", "this is not the node's port for clients"},
	{"unexpected HTTP status code", "this is not the node's port for clients"},
}

// explained is the text of an error, with a hint where a flag is likely to have caused it.
func explained(err error) string {
	text := status.Convert(err).Message()
	for _, h := range hints {
		if strings.Contains(text, h.text) {
			return text + "\n" + h.hint
		}
	}
	return text
}
