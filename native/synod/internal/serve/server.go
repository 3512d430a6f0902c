package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/socket"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/web"
	"github.com/synodlab/synod/native/wire"
)

// serverConfig is the validated configuration of `synod serve`.
type serverConfig struct {
	node           node.Config
	ports          []port
	http           string // the value of --http-listen
	pprof          bool
	limits         etcd.Limits
	featureLevel   uint16 // the feature level that the limits and the quota need
	inheritSockets bool   // the parent process has opened the sockets
	advertise      []string
	httpPeers      map[paxos.NodeID]string
	publicURL      string
	httpHosts      []string // additional host names of this machine
	httpKV         bool     // the HTTP port also serves /kv
	watchProgress  time.Duration
	logins         etcd.Logins
	security       security
	log            *slog.Logger
}

// server is a node with its listeners.
type server struct {
	node        *node.Node
	feed        *wire.Feed
	grpc        *etcd.Frontend
	peers       *http.Server
	web         *http.Server
	probes      *http.Server // HTTP/1 on the client port, next to gRPC
	monitoring  *http.Server // at --listen-metrics-urls
	ports       []port
	connections *connections
	listenErr   chan error // receives the error of a listener that failed
	nodeID      paxos.NodeID
	cluster     string
	log         *slog.Logger
	scheme      string // of the page's URL
}

const (
	// transferTimeout is the timeout for transferring leadership during shutdown.
	transferTimeout = time.Second
	// drainWait is how long clients get to learn that this server accepts no more requests.
	drainWait = 100 * time.Millisecond
	// shutdownTimeout is the timeout for finishing the requests in flight, and also the timeout for
	// delivering their responses.
	shutdownTimeout = 2 * time.Second
)

// start opens the listeners and then the node. With this order, a busy address fails the start
// before a data directory is created.
func (p *serverConfig) start(ctx context.Context) (*server, error) {
	s := &server{listenErr: make(chan error, len(p.ports)), nodeID: p.node.Node, ports: p.ports,
		cluster: p.node.Cluster, scheme: p.security.scheme(), log: p.log,
		connections: newConnections(openFileLimit(), p.log)}
	for i := range s.ports {
		at, c := &s.ports[i], s.connections
		if err := at.listen(p.inheritSockets); err != nil {
			return nil, errors.Join(err, s.closeListeners())
		}
		limiters := [...]*socket.Limiter{clientListener: c.clients, peerListener: c.peers,
			pageListener: c.pages, metricsListener: c.pages}
		at.listener = limiters[at.role].Limit(at.listener)
		p.security.wrapListener(at)
	}
	if len(p.advertise) == 0 {
		p.advertise = advertisedURLs(s.ports, p.security.allowPlaintext)
	}
	warnIfUnreachable(p.log, &p.node, s.address(peerListener), p.advertise[0])
	p.node.ClientURLs = p.advertise
	p.node.HTTPAddress = s.address(pageListener)
	s.feed = p.feed()
	p.node.Feed = s.feed
	isNew := cli.IsNewDirectory(p.node.Dir)
	var err error
	if s.node, err = s.open(ctx, &p.node); err != nil {
		return nil, errors.Join(err, s.closeListeners())
	}
	warnOfLoweredQuota(p.log, p.node.QuotaBytes, s.node.Status().Quota)
	s.serve(p)
	go s.closeWhileRemoved(ctx)
	if restored := cli.ClearRestored(p.node.Dir); (isNew || restored) && p.featureLevel > 0 {
		go s.bootstrapAtLevel(ctx, p.featureLevel, p.node.Election)
	}
	if files := p.security.peers; files != nil {
		// Peer connections stay open indefinitely, so a revocation has to close them.
		go files.WatchRevocations(ctx, s.node.Reconnect)
	}
	return s, nil
}

// open opens the node. If the disk is full, it waits for free space instead of failing, because a
// service manager would restart the process in a loop.
func (s *server) open(ctx context.Context, c *node.Config) (*node.Node, error) {
	n, err := node.Open(*c)
	if !disk.Full(err) {
		return n, err
	}
	flight.Remove(c.Dir) // deleting the flight recorder's files may free enough space
	s.log.Error("the disk is full; waiting for free space before starting", "err", err)
	s.notifySystemd(daemon.SdNotifyReady + "\nSTATUS=waiting for free disk space")
	for disk.Full(err) {
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(time.Second):
		}
		n, err = node.Open(*c)
	}
	return n, err
}

// address returns the addresses of the listeners with the given role, separated by commas.
func (s *server) address(of listenerRole) string {
	var all []string
	for _, p := range s.ports {
		if p.role == of {
			all = append(all, p.listener.Addr().String())
		}
	}
	return strings.Join(all, ",")
}

func (s *server) closeListeners() (err error) {
	for _, p := range s.ports {
		if p.listener != nil {
			err = errors.Join(err, p.listener.Close())
		}
	}
	return err
}

// feed returns the event feed for /trace. It accepts subscriptions from the pages of the other
// nodes, under any of their host names. Package web checks the origin of this node's own page.
func (p *serverConfig) feed() *wire.Feed {
	var accept wire.AcceptOptions
	for _, other := range p.httpPeers {
		accept.Origins = append(accept.Origins, web.Names(other)...)
		_, port, _ := net.SplitHostPort(other)
		for _, name := range p.httpHosts {
			accept.Origins = append(accept.Origins, web.Names(net.JoinHostPort(name, port))...)
		}
	}
	return wire.NewFeed(wire.FeedOptions{Accept: accept, Logger: p.log})
}

// hostNames returns the host names under which browsers may open this node's page: the machine's
// host name, and every host that the flags give for this node.
func (p *serverConfig) hostNames() []string {
	names := append([]string(nil), p.httpHosts...)
	if name, err := os.Hostname(); err == nil {
		names = append(names, name)
	}
	for _, address := range append([]string{p.http, p.httpPeers[p.node.Node],
		p.node.Peers[p.node.Node]}, p.advertise...) {
		if host := cli.HostOf(address); host != "" {
			names = append(names, host)
		}
	}
	return names
}

func (s *server) serve(p *serverConfig) {
	counts := etcd.NewMetrics()
	s.grpc = etcd.NewFrontend(etcd.FromNode(s.node), counts, etcd.WatchProgress(p.watchProgress),
		p.logins, p.limits)
	registerAdmin(s.grpc, adminBackend{s.node})
	mux := http.NewServeMux()
	mux.Handle(wire.PeerPath, s.node.Peers())
	const patience, headerBytes = 10 * time.Second, 16 << 10
	s.peers = &http.Server{Handler: mux, ReadTimeout: patience, WriteTimeout: patience,
		IdleTimeout: patience, MaxHeaderBytes: headerBytes}
	options := web.Options{Node: s.node, Trace: s.feed, Address: p.node.HTTPAddress,
		Hosts: p.hostNames(), AnyHost: scopeOf(cli.HostOf(p.node.HTTPAddress)) == scopeUnspecified,
		Peers: p.httpPeers, TLS: p.security.scheme() == "https://",
		Certificates: p.security.requireCert,
		PublicURL:    p.publicURL,
		Gateway:      s.grpc.Gateway(),
		Metrics:      append(append(p.security.metrics(), s.connections.metrics()...), counts),
		Crowded:      s.connections.checkClientLimit}
	options.Pipeline = s.grpc.Pipeline()
	s.probes = web.ProbeServer(options)
	if p.pprof {
		s.probes.Handler = withProfiles(s.probes.Handler)
	}
	s.grpc.HandleHTTP(s.probes.Handler)
	if !p.httpKV {
		options.Pipeline = nil
	}
	s.web = web.Server(options)
	s.monitoring = web.ProbeServer(web.Options{Node: s.node, Metrics: options.Metrics,
		Crowded: options.Crowded})
	servers := [...]*http.Server{clientListener: s.probes, peerListener: s.peers,
		pageListener: s.web, metricsListener: s.monitoring}
	for _, h := range servers {
		h.ErrorLog = slog.NewLogLogger(p.log.Handler(), slog.LevelInfo)
	}
	for i := range s.ports {
		at := &s.ports[i]
		if at.role == clientListener {
			at.listener = newClientPort(at.listener, s.grpc.ServeConn)
		}
		go func() { s.listenErr <- servers[at.role].Serve(at.listener) }()
	}
}

// withProfiles adds the paths of net/http/pprof to a handler.
func withProfiles(rest http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", rest)
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}

// startupLine returns the line that a node prints to standard output once it has started.
func (s *server) startupLine() string {
	return fmt.Sprintf("node %d of cluster %q: clients %s, peers %s, page %s%s/", s.nodeID,
		s.cluster, s.address(clientListener), s.address(peerListener), s.scheme,
		s.address(pageListener))
}

// wait blocks until ctx is done or the node or a listener fails, and then shuts the server down.
func (s *server) wait(ctx context.Context) error {
	var err error
	select {
	case <-ctx.Done():
	case <-s.node.Done():
	case err = <-s.listenErr:
	}
	s.notifySystemd(daemon.SdNotifyStopping)
	return errors.Join(err, s.close())
}

// notifySystemd sends a state notification to the service manager, if there is one. "Ready" means
// that the log has been read and the listeners are open. It does not mean that there is a leader,
// because that may need other nodes, which may be waiting for this one to become ready.
func (s *server) notifySystemd(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		s.log.Warn("cannot notify the service manager", "err", err)
	}
}

// close stops the server with minimal disruption for clients. It first transfers leadership, while
// still serving clients and followers. It then refuses new connections, finishes the requests in
// flight, and gives the responses some time to arrive.
func (s *server) close() error {
	election := s.node.ElectionTimeout()
	withTimeout(base.ScaleTimeout(transferTimeout, election), s.node.HandOver)
	for _, p := range s.ports {
		if p.role == clientListener {
			_ = p.listener.Close() // s.probes closes it again, and reports any error
		}
	}
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		s.grpc.GracefulStop()
	}()
	// Requests keep arriving until every client has learned that the server is stopping. Wait only
	// briefly, because a stream may stay open indefinitely.
	select {
	case <-gone:
	case <-time.After(drainWait):
	}
	withTimeout(base.ScaleTimeout(shutdownTimeout, election), s.node.Settle)
	err := s.node.Close()
	late := time.AfterFunc(shutdownTimeout, s.grpc.Stop)
	defer late.Stop()
	// Let the JSON gateway send its last responses. The Close below aborts any that take longer.
	withTimeout(shutdownTimeout, func(ctx context.Context) { _ = s.probes.Shutdown(ctx) })
	<-gone
	s.feed.Close()
	return errors.Join(err, s.peers.Close(), s.web.Close(), s.probes.Close(),
		s.monitoring.Close())
}

// withTimeout calls wait with a context that expires after limit.
func withTimeout(limit time.Duration, wait func(context.Context)) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	wait(ctx)
}
