package rsm

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/metric"
	"github.com/synodlab/synod/native/internal/notice"
	"github.com/synodlab/synod/native/internal/socket"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/wire"
)

// nodeServer is a node's only port. It serves peers, the services behind `synod status`, `member`
// and `trace`, and /healthz and /metrics. A nil pointer is a node without a port.
type nodeServer struct {
	listener          net.Listener
	logger            *slog.Logger
	httpServer        *http.Server
	peerTransport     *http.Transport // see Group.doAtSoundPeer
	requireClientCert bool            // a certificate is required, except by monitoring
}

// newNodeServer opens the node's port, and stores the TLS settings and the port's URL in cfg.
func newNodeServer(c *Config, cfg *base.Config) (*nodeServer, error) {
	accept, dial, err := c.tlsConfigs(cfg)
	if err != nil {
		return nil, fmt.Errorf("rsm: %w", err)
	}

	l := c.Listener
	scheme := "http://"
	if l == nil {
		if l, err = socket.Listen(c.listenAddress()); err != nil {
			return nil, fmt.Errorf("rsm: %w", err)
		}
	}

	if accept != nil {
		cfg.PeerTLS = dial
		cfg.PlainPeers = c.Insecure
		if !c.Insecure {
			scheme = "https://"
		}
		l = certs.Listen(l, certs.ListenOptions{
			TLS:    accept,
			Plain:  c.Insecure,
			Name:   "peers",
			Logger: cfg.Logger,
		})
	}
	cfg.ClientURLs, cfg.PeerListenAddr = []string{scheme + c.Peers[c.Node]}, l.Addr()

	requireCert := accept != nil && !c.Insecure
	s := &nodeServer{
		listener:          l,
		requireClientCert: requireCert,
		peerTransport:     newPeerTransport(cfg),
		httpServer: &http.Server{
			ReadHeaderTimeout: 10 * time.Second,
			IdleTimeout:       time.Minute,
			MaxHeaderBytes:    16 << 10,
			ErrorLog:          slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelInfo),
			Protocols:         new(http.Protocols),
		},
	}
	s.httpServer.Protocols.SetHTTP1(true)
	s.httpServer.Protocols.SetHTTP2(true)
	s.httpServer.Protocols.SetUnencryptedHTTP2(true)
	return s, nil
}

func (s *nodeServer) serve(g *Group) {
	if s == nil {
		return
	}
	n, cfg := g.engine, g.cfg
	mux := http.NewServeMux()
	mux.Handle("GET "+wire.PeerPath, n.Network().(http.Handler)) // it checks certificates itself
	mux.Handle("GET /metrics",
		metric.Handler(n.Collect, version.Get().Collect, metric.Runtime, metric.Process))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		// The status of a node that is stopping is no longer updated.
		if n.Context().Err() != nil {
			http.Error(w, base.ErrStopped.Error(), http.StatusServiceUnavailable)
			return
		}
		n.Health().WriteHealth(w)
	})
	protect := func(h http.Handler) http.Handler {
		return refuseWebPages(s.withAuthorization(h), cfg.Peers[cfg.Node])
	}
	mux.Handle("GET "+backup.Path, protect(backup.Handler(n, cfg, g.openBackupAtSoundPeer)))
	mux.Handle("POST /", protect(adminapi.Handler(adminapi.Engine{Node: n})))
	mux.Handle("POST /accept-state", protect(acceptStateHandler(g)))
	mux.Handle("POST "+forwardPath, protect(http.HandlerFunc(g.serveForwarded)))
	s.httpServer.Handler = mux
	s.logger = cfg.Logger
	go func() { _ = s.httpServer.Serve(s.listener) }() // it returns when the listener is closed
}

// acceptStateHandler lets an operator call Group.AcceptState without a change to the program.
func acceptStateHandler(g *Group) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := g.AcceptState(r.Context())
		notice.ActorOf(r.Context()).Record("accept state", err == nil)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintf(w, "The state of node %d is now the state of the group.\n", g.cfg.Node)
	}
}

// withAuthorization passes a request to next only if its client may administer the group.
func (s *nodeServer) withAuthorization(next http.Handler) http.Handler {
	const why = "certificate required"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !s.requireClientCert || (r.TLS != nil && len(r.TLS.VerifiedChains) > 0):
			client := notice.Actor{
				Logger:  s.logger,
				User:    notice.CommonName(r.TLS),
				Address: r.RemoteAddr,
			}
			next.ServeHTTP(w, r.WithContext(client.NewContext(r.Context())))
		case adminapi.IsCall(r):
			adminapi.WriteError(w, &adminapi.Error{Code: adminapi.Unauthenticated, Text: why})
		default:
			http.Error(w, why, http.StatusUnauthorized)
		}
	})
}

func (s *nodeServer) close() error {
	if s == nil {
		return nil
	}
	s.peerTransport.CloseIdleConnections()
	err := s.httpServer.Close()
	_ = s.listener.Close() // in case Serve has not taken it yet
	return err
}
