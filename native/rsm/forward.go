package rsm

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
)

// A node whose state is wrong passes its commands to a sound peer, and returns that peer's results.
// The command is the body of a POST request, and the result or the error is that of the response.
const (
	forwardPath = "/command"
	// groupHeader holds the ID of the group, because the address may now belong to another one.
	groupHeader = "Synod-Group"
	// outcomeHeader holds a key of forwardedOutcomes. A response without it comes from a node that
	// has not tried the command.
	outcomeHeader = "Synod-Outcome"
)

// forwardedOutcomes holds the outcomes that end a call. After any other, the next peer is tried.
var forwardedOutcomes = []forwardedOutcome{
	{"done", nil},
	{"unknown", ErrUnknownOutcome},
	{"busy", ErrBusy},
	{"version", ErrVersion},
}

type forwardedOutcome struct {
	name string
	err  error
}

// errNotForwarded means that a command has had no effect at a peer.
var errNotForwarded = errors.New("the peer has not taken the command")

func newPeerTransport(cfg *base.Config) *http.Transport {
	return &http.Transport{
		DialContext:         (&net.Dialer{Timeout: cfg.LeaderWait()}).DialContext,
		TLSClientConfig:     cfg.PeerTLS.Clone(),
		TLSHandshakeTimeout: cfg.LeaderWait(),
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     10 * time.Second, // the peer must not be the first to close
	}
}

func (g *Group) groupID() string {
	id := g.engine.Status().Cluster
	return hex.EncodeToString(id[:])
}

// soundPeers returns the members that can serve in place of this node, while its state is wrong.
func (g *Group) soundPeers() (members []peer.Member) {
	sound := g.engine.SoundPeers()
	for _, m := range g.engine.Status().Members {
		if sound.Has(m.Node) && g.server != nil {
			members = append(members, m)
		}
	}
	return members
}

// doAtSoundPeer executes a command through the first sound peer that takes it. If none does, it
// returns refusal.
func (g *Group) doAtSoundPeer(ctx context.Context, command []byte, refusal error) ([]byte, error) {
	for _, m := range g.soundPeers() {
		if result, err := g.doAt(ctx, &m, command); err != errNotForwarded {
			return result, err
		}
	}
	return nil, refusal
}

func (g *Group) doAt(ctx context.Context, m *peer.Member, command []byte) ([]byte, error) {
	// The peer gives up long before this, unless it hangs.
	ctx, cancel := context.WithTimeout(ctx, 5*g.cfg.LeaderWait())
	defer cancel()
	defer context.AfterFunc(g.engine.Context(), cancel)()
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})

	// The transport may still read the body after it has returned, so it needs a copy.
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, g.peerURL(m)+forwardPath,
		bytes.NewReader(bytes.Clone(command)))
	if err != nil {
		return nil, errNotForwarded
	}
	request.Header.Set(groupHeader, g.groupID())
	response, err := g.server.peerTransport.RoundTrip(request)
	if err != nil && !connected.Load() {
		return nil, errNotForwarded
	}

	var body []byte
	if err == nil {
		defer response.Body.Close()
		body, err = io.ReadAll(response.Body)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: node %d has not answered: %w", ErrUnknownOutcome, m.Node, err)
	}

	name := response.Header.Get(outcomeHeader)
	i := slices.IndexFunc(forwardedOutcomes, func(o forwardedOutcome) bool { return o.name == name })
	switch {
	case i >= 0 && forwardedOutcomes[i].err == nil:
		return body, nil
	case i >= 0:
		return nil, classifiedError{fmt.Errorf("node %d: %s", m.Node, body), forwardedOutcomes[i].err}
	case response.StatusCode/100 == 4:
		return nil, errNotForwarded
	}
	// A proxy may have lost the answer.
	return nil, fmt.Errorf("%w: node %d has answered %s", ErrUnknownOutcome, m.Node, response.Status)
}

func (g *Group) peerURL(m *peer.Member) string {
	peerRequiresTLS := len(m.ClientURLs) > 0 && strings.HasPrefix(m.ClientURLs[0], "https:")
	if g.cfg.PeerTLS != nil && (!g.cfg.PlainPeers || peerRequiresTLS) {
		return "https://" + m.PeerAddress
	}
	return "http://" + m.PeerAddress
}

// openBackupAtSoundPeer implements backup.ForwardFunc.
func (g *Group) openBackupAtSoundPeer(ctx context.Context) io.ReadCloser {
	for _, m := range g.soundPeers() {
		file, err := g.openBackupAt(ctx, &m)
		if err == nil {
			return file
		}
		g.cfg.Logger.Warn("a peer has provided no backup", "peer", m.Node, "err", err)
	}
	return nil
}

// openBackupAt asks a peer for its own backup, so the request is never passed on again.
func (g *Group) openBackupAt(ctx context.Context, m *peer.Member) (_ io.ReadCloser, err error) {
	ctx, cancel := context.WithCancel(ctx)
	stopWatching := context.AfterFunc(g.engine.Context(), cancel)
	file := &peerBackup{release: func() {
		stopWatching()
		cancel() // this also closes the connection
	}}
	defer func() {
		if err != nil {
			file.release()
		}
	}()

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, g.peerURL(m)+backup.Path, nil)
	if err != nil {
		return nil, err
	}
	response, err := g.server.peerTransport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, errors.Join(errors.New(response.Status), response.Body.Close())
	}

	var head bytes.Buffer
	r, err := backup.NewReader(io.TeeReader(response.Body, &head))
	if err == nil && r.Header.Cluster != g.engine.Status().Cluster {
		err = errors.New("its address now belongs to another group")
	}
	if err != nil {
		return nil, errors.Join(err, response.Body.Close())
	}
	file.Reader = io.MultiReader(&head, response.Body)
	return file, nil
}

// A peerBackup is the body of a peer's response, including the part that has been checked.
type peerBackup struct {
	io.Reader
	release func()
}

func (b *peerBackup) Close() error {
	b.release()
	return nil
}

// serveForwarded executes a peer's command. It never passes the command on again.
func (g *Group) serveForwarded(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get(groupHeader) != g.groupID() {
		http.Error(w, "this node belongs to another group", http.StatusConflict)
		return
	}
	command, err := io.ReadAll(http.MaxBytesReader(w, r.Body, int64(g.cfg.Limits.EntryBytes)))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	result, err := g.doHere(r.Context(), command)
	i := slices.IndexFunc(forwardedOutcomes, func(o forwardedOutcome) bool {
		return errors.Is(err, o.err)
	})
	if i < 0 { // every other error means that the command has had no effect
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	if err != nil {
		result = []byte(err.Error())
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set(outcomeHeader, forwardedOutcomes[i].name)
	_, _ = w.Write(result) // it fails only if the peer has left
}
