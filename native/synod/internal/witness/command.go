// Package witness implements `synod witness`, which runs the witness of package core/witness on a
// machine, in place of a Durable Object.
package witness

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/socket"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// maxConnections is far more than the four that a cluster needs.
const maxConnections = 512

type flags struct {
	dir, listen, secretFile string
	files                   certs.Files
	insecure                bool
}

// Command returns `synod witness`.
func Command() *cobra.Command {
	var f flags
	c := &cobra.Command{
		Use:   "witness --data-dir DIR --witness-secret-file FILE",
		Short: "Run the third vote of a cluster of two machines",
		Long: `Run the third vote of a cluster of two machines, on a small third machine.

A witness has no store and never leads. It is asked only while one of the two machines does not
answer, and keeps its newest 64 MiB of votes. Each path is a witness of its own, which belongs to
the first cluster that uses it. Start both nodes with the same --witness-secret-file, and add it
with 'synod member add 3 --witness wss://HOST:PORT/NAME'.

The nodes accept a certificate for HOST from a public authority, or from the cluster's own.
Never put back an old copy of the data directory: the witness would have forgotten votes.`,
		Example: `  synod cert node 3 10.0.0.3 --cluster demo
  synod witness --data-dir /var/lib/synod --listen 10.0.0.3:2380 \
    --witness-secret-file witness.secret --cert-file node-3.crt --key-file node-3.key`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := f.check(); err != nil {
				return cli.BadInput(err)
			}
			return f.run(c.Context(), c.OutOrStdout(), c.ErrOrStderr())
		},
	}
	set := c.Flags()
	set.SortFlags = false
	set.StringVar(&f.dir, "data-dir", "", "`DIR` for the votes; it is created if it does not exist")
	set.StringVar(&f.listen, "listen", "127.0.0.1:8789", "`HOST:PORT` to listen at")
	set.StringVar(&f.secretFile, "witness-secret-file", "",
		"`FILE` with the secret that nodes must send, of 16 characters or more")
	set.StringVar(&f.files.Cert, "cert-file", "", "`FILE` with a certificate for TLS, in PEM")
	set.StringVar(&f.files.Key, "key-file", "", "`FILE` with the key of --cert-file")
	set.BoolVar(&f.insecure, "insecure", false,
		"listen without TLS on an address that is not loopback, behind a proxy that adds TLS")
	return c
}

func (f *flags) check() error {
	switch host, _, err := net.SplitHostPort(f.listen); {
	case f.dir == "":
		return errors.New("--data-dir is missing: the directory that holds the votes")
	case f.secretFile == "":
		return errors.New("--witness-secret-file is missing")
	case err != nil:
		return fmt.Errorf("--listen %q: HOST:PORT is expected", f.listen)
	case (f.files.Cert == "") != (f.files.Key == ""):
		return errors.New("--cert-file and --key-file belong together: both are expected, or none")
	case f.files.Cert == "" && !f.insecure && !cli.IsLoopback(host):
		return fmt.Errorf("--listen %s is open to other machines: --cert-file and --key-file are "+
			"expected, or --insecure", f.listen)
	}
	if _, err := readSecret(f.secretFile); err != nil {
		return err
	}
	return cli.CheckNewPath(f.dir)
}

func (f *flags) run(ctx context.Context, out, errOut io.Writer) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	log := slog.New(slog.NewTextHandler(errOut, nil))
	l, err := net.Listen("tcp", f.listen)
	if err != nil {
		return cli.Failed(err)
	}
	defer l.Close()
	scheme, limited := "ws", socket.Limit(l, maxConnections)
	if f.files.Cert != "" {
		keeper, err := certs.Open(f.files, log, nil)
		if err != nil {
			return cli.BadInput(err)
		}
		scheme, limited = "wss", certs.Listen(limited, certs.ListenOptions{Name: "witness",
			TLS: keeper.Server(tls.NoClientCert, "http/1.1"), Logger: log})
	}
	h, err := openHost(f.dir, f.secretFile, log)
	if err != nil {
		return cli.Failed(err)
	}
	const patience = 10 * time.Second
	server := &http.Server{Handler: h, ReadHeaderTimeout: patience, IdleTimeout: patience}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	fmt.Fprintf(out, "witness at %s://%s/NAME\n", scheme, l.Addr())
	if err = server.Serve(limited); errors.Is(err, http.ErrServerClosed) {
		err = nil
	}
	return cli.Failed(errors.Join(err, h.db.Close()))
}
