// Package witness implements `synod witness`. A witness is a member that votes but holds no copy of
// the store. This command runs one on an ordinary machine, instead of in a Cloudflare Durable
// Object.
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
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/socket"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// maxConnections limits the number of open connections. A cluster needs only four.
const maxConnections = 512

type commandFlags struct {
	dataDir, listenAddr, secretFile string
	certFiles                       certs.Files
	insecure                        bool
}

// Command returns `synod witness`.
func Command() *cobra.Command {
	var f commandFlags
	c := &cobra.Command{
		Use:   "witness --data-dir DIR --witness-secret-file FILE",
		Short: "Run a witness, the third voter for a cluster of two nodes",
		Long: `Run a witness, the third voter for a cluster of two nodes, on a small third machine.

A witness has no store and never leads. It is used only while one of the two nodes does not
respond, and keeps its newest 64 MiB of votes. Each URL path is a separate witness, which belongs
to the first cluster that uses it. Start both nodes with the same --witness-secret-file, and add
the witness with 'synod member add 3 --witness wss://HOST:PORT/NAME'.

The nodes accept a certificate for HOST from a public CA or from the cluster's own CA.
Never restore an old copy of the data directory, because the witness would forget votes.`,
		Example: `  synod cert node 3 10.0.0.3 --cluster demo
  synod witness --data-dir /var/lib/synod --listen 10.0.0.3:2380 \
    --witness-secret-file witness.secret --cert-file node-3.crt --key-file node-3.key`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := f.validate(); err != nil {
				return cli.BadInput(err)
			}
			return f.run(c.Context(), c.OutOrStdout(), c.ErrOrStderr())
		},
	}
	set := c.Flags()
	set.SortFlags = false
	set.StringVar(&f.dataDir, "data-dir", "",
		"store the votes in `DIR`, which is created if needed")
	set.StringVar(&f.listenAddr, "listen", "127.0.0.1:8789", "listen for nodes at `HOST:PORT`")
	set.StringVar(&f.secretFile, "witness-secret-file", "",
		"`FILE` with the secret that nodes must send, at least 16 characters long")
	set.StringVar(&f.certFiles.Cert, "cert-file", "", "TLS certificate `FILE`, in PEM format")
	set.StringVar(&f.certFiles.Key, "key-file", "", "private key `FILE` for --cert-file")
	set.BoolVar(&f.insecure, "insecure", false,
		"allow plaintext on a non-loopback address, for use behind a proxy that terminates TLS")
	return c
}

func (f *commandFlags) validate() error {
	switch host, _, err := net.SplitHostPort(f.listenAddr); {
	case f.dataDir == "":
		return errors.New("--data-dir is missing: specify a directory for the witness's votes")
	case f.secretFile == "":
		return errors.New("--witness-secret-file is missing")
	case err != nil:
		return fmt.Errorf("--listen %q: must be HOST:PORT", f.listenAddr)
	case (f.certFiles.Cert == "") != (f.certFiles.Key == ""):
		return errors.New("--cert-file and --key-file must be given together")
	case f.certFiles.Cert == "" && !f.insecure && !cli.IsLoopback(host):
		return fmt.Errorf(
			"--listen %s is open to other machines without TLS; set --cert-file and --key-file, or pass --insecure",
			f.listenAddr)
	}
	if _, err := base.ReadWitnessSecret(f.secretFile); err != nil {
		return err
	}
	return cli.CheckNewPath(f.dataDir)
}

func (f *commandFlags) run(ctx context.Context, out, errOut io.Writer) error {
	ctx, stop := cli.ServerContext(ctx)
	defer stop()

	log := slog.New(slog.NewTextHandler(errOut, nil))
	l, err := net.Listen("tcp", f.listenAddr)
	if err != nil {
		return cli.Failed(err)
	}
	defer l.Close()

	scheme := "ws"
	limited := socket.Limit(l, maxConnections)
	if f.certFiles.Cert != "" {
		keeper, err := certs.Open(f.certFiles, log, nil)
		if err != nil {
			return cli.BadInput(err)
		}
		scheme = "wss"
		limited = certs.Listen(limited, certs.ListenOptions{
			Name:   "witness",
			TLS:    keeper.Server(tls.NoClientCert, "http/1.1"),
			Logger: log,
		})
	}

	h, err := openServer(f.dataDir, f.secretFile, log)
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
	return cli.Failed(errors.Join(err, h.close()))
}
