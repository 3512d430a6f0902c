package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/notice"
)

// Write writes a backup with every command that was acknowledged before the call. The node writes a
// snapshot to its own disk first. A slow w therefore holds no view of the machine, which could make
// commands wait.
func Write(ctx context.Context, n *engine.Node, c *base.Config, w io.Writer) error {
	if err := n.Read(ctx, nil); err != nil {
		return err
	}
	return writeApplied(ctx, n, c, whileStateIsRight(n, w))
}

// whileStateIsRight returns a writer that fails once the node knows that its state is wrong. That
// verdict may arrive after the read, although the state was already wrong then.
func whileStateIsRight(n *engine.Node, w io.Writer) io.Writer {
	return writerFunc(func(b []byte) (int, error) {
		if err := n.CheckState(); err != nil {
			return 0, err
		}
		return w.Write(b)
	})
}

// writeApplied writes a backup of whatever this node has applied, which may be stale.
func writeApplied(ctx context.Context, n *engine.Node, c *base.Config, w io.Writer) error {
	if n.Status().Applied == 0 { // a snapshot needs at least one slot
		if _, err := n.Do(ctx, c.Codec.NoopCommand()); err != nil {
			return err
		}
	}

	genesis := n.Roster().Genesis()
	if genesis == nil { // the first record of a new node is not durable yet
		return base.ErrNotReady
	}
	h := Header{Taken: c.Env.Now(), Cluster: genesis.ID(), Name: c.Cluster}

	out := writerFunc(func(b []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		return w.Write(b)
	})

	return n.Export(ctx, func(slot paxos.Slot, file io.Reader) error {
		_, err := snapshot.Read(file, func(state io.Reader) (_ base.Image, err error) {
			h.Slot, state, err = plain.Detach(slot, state)
			if err == nil {
				err = encodeBackup(out, h, state)
			}
			return base.Image{}, err
		})
		return err
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// Path is the route from which `synod backup` gets a backup.
const Path = "/backup"

// If a node cannot confirm that it is up to date, its refusal has the header MayBeStaleHeader. A
// request with the query StaleQuery then gets the state that the node has.
const (
	MayBeStaleHeader = "Synod-May-Be-Stale"
	StaleQuery       = "stale"
)

// ForwardQuery lets a node whose state is wrong answer with the backup of a sound peer. A client
// has to ask for that, because it may be trying to save that very node's state.
const ForwardQuery = "forward"

// A ForwardFunc returns the backup of a sound peer, or nil if none provides one.
type ForwardFunc func(context.Context) io.ReadCloser

// clientStallTimeout is how long a client may stop reading. The space of its snapshot is not freed
// meanwhile.
const clientStallTimeout = time.Minute

// Handler serves backups. The caller must check the client's certificate.
func Handler(n *engine.Node, c *base.Config, forward ForwardFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		began := false
		control := http.NewResponseController(w)
		w.Header().Set("Content-Type", "application/octet-stream")

		// A node that has never caught up has nothing worth saving. A wrong state may be worth it,
		// but only to a client that asks for whatever the node has.
		worthSaving := func() bool {
			err := n.CheckAvailable()
			return err == nil || errors.Is(err, base.ErrRival)
		}
		var err error
		stale := worthSaving() && r.URL.Query().Has(StaleQuery)
		if !stale {
			err = n.Read(r.Context(), nil)
		}
		var forwarded io.ReadCloser
		if err != nil && errors.Is(err, n.CheckState()) && r.URL.Query().Has(ForwardQuery) {
			forwarded = forward(r.Context())
		}
		if err != nil && forwarded == nil {
			c.Logger.Warn("a backup failed", "client", r.RemoteAddr, "err", err)
			if worthSaving() {
				w.Header().Set(MayBeStaleHeader, "true")
			}
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}

		notice.ActorOf(r.Context()).Record("backup", true)
		var out io.Writer = writerFunc(func(b []byte) (int, error) {
			began = true
			// It fails only if Write will.
			_ = control.SetWriteDeadline(time.Now().Add(clientStallTimeout))
			return w.Write(b)
		})
		switch {
		case forwarded != nil:
			defer forwarded.Close()
			_, err = io.Copy(out, forwarded)
		case stale:
			err = writeApplied(r.Context(), n, c, out)
		default:
			err = writeApplied(r.Context(), n, c, whileStateIsRight(n, out))
		}
		if err == nil {
			return
		}

		c.Logger.Warn("a backup failed", "client", r.RemoteAddr, "err", err)
		if began {
			panic(http.ErrAbortHandler) // the response must not look complete
		}
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// String describes a backup to an operator.
func (h Header) String() string {
	return fmt.Sprintf("the state of group %q (%x) after slot %d, as of %s", h.Name, h.Cluster[:],
		h.Slot, h.Taken.Format(time.RFC3339))
}
