package setup

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// This file checks, before a replica takes over, that the other nodes are gone.

// An askFunc sends a request to the node at an endpoint, and returns its error. It returns nil if
// there is other proof that the node is running.
type askFunc func(ctx context.Context, connection *remote.Flags, endpoint string) error

func askNode(ctx context.Context, connection *remote.Flags, endpoint string) error {
	_, err := connection.QueryNode(ctx, endpoint, remote.RequestTimeout)
	// The folder may be an old copy, and a node that refuses its certificate is not lost.
	if status.Code(err) == codes.Unavailable && showsCertificate(ctx, connection, endpoint) {
		return nil
	}
	return err
}

// showsCertificate reports whether the server at an endpoint has a certificate of the cluster. In
// TLS 1.3, the client's handshake succeeds before the server checks the client's certificate.
func showsCertificate(ctx context.Context, connection *remote.Flags, endpoint string) bool {
	address, config, err := connection.AddressAndTLSConfig(endpoint)
	if err != nil || config == nil {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, remote.DialTimeout)
	defer cancel()
	dialer := tls.Dialer{Config: config}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	_ = conn.Close() // nothing was written
	return true
}

// isAnswer reports whether the result of a request came from a node, even if that is a refusal.
func isAnswer(err error) bool {
	s, isStatus := status.FromError(err)
	return isStatus && s.Code() != codes.Unavailable && s.Code() != codes.DeadlineExceeded
}

// checkAreLost returns an error if any of the nodes answers. Such a node may have newer data than
// the replica, or belong to a cluster that still takes writes.
func (p *plan) checkAreLost(ctx context.Context, out io.Writer, settings map[string]string,
	nodes []member) error {
	if len(nodes) == 0 {
		return nil
	}

	connection := &remote.Flags{
		CertFiles: certs.Files{CA: settings["cacert"], Cert: settings["cert"], Key: settings["key"]},
	}
	// Without the certificates, every node would seem to be lost.
	if _, _, err := connection.AddressAndTLSConfig(nodes[0].Client()); err != nil {
		return cli.BadInputf("nothing was changed, because the other nodes cannot be asked: %w", err)
	}

	fmt.Fprintln(out, "Checking that no other node answers:")
	results := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, m := range nodes {
		all.Go(func() { results[i] = p.ask(ctx, connection, m.Client()) })
	}
	all.Wait()
	if ctx.Err() != nil {
		return cli.Failed(fmt.Errorf("nothing was changed: %w", context.Cause(ctx)))
	}

	for i, m := range nodes {
		if isAnswer(results[i]) {
			return cli.Failed(fmt.Errorf(
				"node %d still answers at %s, so nothing was changed; if `synod status` shows a leader, nothing is lost; otherwise stop every node, and recover from the one with the highest revision",
				m.Number, m.Client()))
		}
	}
	for i, m := range nodes {
		fmt.Fprintf(out, "  node %d: %s\n", m.Number, remote.ErrorWithHint(results[i]))
	}
	fmt.Fprintln(out)
	return nil
}
