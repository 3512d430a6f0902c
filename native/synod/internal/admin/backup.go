package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/backup"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// backupFlags are the flags of `synod backup`.
type backupFlags struct {
	connection connectionFlags
	endpoint   string
	timeout    time.Duration
}

// BackupCommand returns `synod backup`.
func BackupCommand() *cobra.Command {
	var f backupFlags
	c := &cobra.Command{
		Use:   "backup FILE",
		Short: "Save the state of a program that is built on package rsm",
		Long: `Save the state of a program that is built on package rsm, while it keeps running. The
backup includes every command that was acknowledged before, and 'synod restore' creates a new group
from it. For the key-value store of 'synod serve', use 'etcdctl snapshot save' instead.

FILE must not exist. It appears only once the whole backup has been verified and is durable. If
FILE is -, the backup goes to standard output.

The exit code is 0 if the backup is complete, 1 if it failed, and 2 if a flag or FILE is invalid.`,
		Example: `  synod backup jobs.backup --endpoint 127.0.0.1:7001
  synod backup - --endpoint 127.0.0.1:7001 | gzip > jobs.backup.gz`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return cli.BadInputf("synod backup takes one argument: the file to write")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return f.run(ctx, c.OutOrStdout(), args[0])
		},
	}
	c.Flags().StringVar(&f.endpoint, "endpoint", "",
		"`HOST:PORT` of any node, as in Config.Peers (required)")
	c.Flags().DurationVar(&f.timeout, "timeout", time.Hour, "give up after this `DURATION`")
	f.connection.registerCertFlags(c.Flags())
	return c
}

func (f *backupFlags) run(ctx context.Context, out io.Writer, name string) error {
	address, config, err := f.connection.addressAndTLSConfig(f.endpoint)
	if f.timeout <= 0 {
		err = fmt.Errorf("--timeout %v: must be positive", f.timeout)
	}
	if err != nil {
		return cli.BadInput(err)
	}
	url := "http://" + address + backup.Path
	if config != nil {
		url = "https://" + address + backup.Path
	}
	const patience = 10 * time.Second
	transport := &http.Transport{TLSClientConfig: config, TLSHandshakeTimeout: patience,
		DialContext: (&net.Dialer{Timeout: patience}).DialContext, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	var h backup.Header
	write := func(w io.Writer) (err error) {
		if h, err = downloadBackup(ctx, transport, url, w); err != nil {
			return fmt.Errorf("%s: %s", address, errorWithHint(err))
		}
		return nil
	}
	if name == "-" {
		return cli.Failed(write(out))
	}
	if err := createFileAtomically(name, write); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s holds %v\n", name, h)
	return nil
}

// downloadBackup copies a backup to w, and verifies it on the way.
func downloadBackup(ctx context.Context, transport http.RoundTripper, url string,
	w io.Writer) (h backup.Header, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return h, err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return h, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return h, errors.New("this node offers no backups: for `synod serve`, use `etcdctl " +
			"snapshot save`, and rebuild a program that uses release 0.3 of package rsm")
	default:
		reason, _ := io.ReadAll(io.LimitReader(response.Body, 1024)) // the status may have to do
		return h, fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(reason)))
	}
	r, err := backup.NewReader(io.TeeReader(response.Body, w))
	if err != nil {
		return h, err
	}
	_, err = io.Copy(io.Discard, r)
	return r.Header, err
}

// createFileAtomically creates a file that appears only when it is complete and durable.
func createFileAtomically(name string, write func(io.Writer) error) error {
	exists := cli.BadInputf("%s already exists; choose a new name", name)
	if _, err := os.Lstat(name); err == nil {
		return exists
	}
	file, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*.part")
	if err != nil {
		return cli.BadInput(err)
	}
	defer os.Remove(file.Name())
	if err := errors.Join(write(file), file.Sync(), file.Close()); err != nil {
		return cli.Failed(err)
	}
	// Unlike a rename, a link does not replace a file that has appeared in the meantime.
	if err = os.Link(file.Name(), name); errors.Is(err, fs.ErrExist) {
		return exists
	} else if err != nil { // some file systems have no links
		err = os.Rename(file.Name(), name)
	}
	if err != nil {
		return cli.Failed(err)
	}
	dir, err := disk.ReadWrite(filepath.Dir(name))
	if err == nil {
		err = dir.SyncDir()
	}
	return cli.Failed(err)
}
