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
	"github.com/synodlab/synod/native/internal/rsm/adminapi"
	"github.com/synodlab/synod/native/internal/socket"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/web"
	"github.com/synodlab/synod/native/wire"
)

// serverConfig is what `synod serve` starts: its flags, checked.
type serverConfig struct {
	node          node.Config
	ports         []port
	http          string // the page's address, as its flag has it
	pprof         bool
	limits        etcd.Limits
	inherit       bool // the parent process has opened the sockets
	advertise     []string
	httpPeers     map[paxos.NodeID]string
	publicURL     string
	httpHosts     []string // names of this machine besides those in its addresses
	httpKV        bool     // /kv is served beside the page, too
	watchProgress time.Duration
	logins        etcd.Logins
	security      security
	log           *slog.Logger
}

// server is a node with its listeners.
type server struct {
	node        *node.Node
	feed        *wire.Feed
	grpc        *etcd.Frontend
	peers       *http.Server
	web         *http.Server
	probes      *http.Server // at the port of clients, beside grpc
	monitoring  *http.Server // at --listen-metrics-urls
	ports       []port
	connections *connections
	ended       chan error // of a listener that failed
	number      paxos.NodeID
	cluster     string
	log         *slog.Logger
	scheme      string // of the page
}

const (
	// transferWait bounds how long another node may take to lead in place of one that stops.
	transferWait = time.Second
	// drainWait is how long clients may take to hear that this server takes no more requests.
	drainWait = 100 * time.Millisecond
	// lastAnswers bounds how long requests that are under way may take to be answered, and how long
	// the answers may take to reach the clients.
	lastAnswers = 2 * time.Second
)

// start listens before it opens the node: an address that is taken is an error that leaves no data
// directory behind.
func (p *serverConfig) start(ctx context.Context) (*server, error) {
	s := &server{ended: make(chan error, len(p.ports)), number: p.node.Node, ports: p.ports,
		cluster: p.node.Cluster, scheme: p.security.scheme(), log: p.log,
		connections: newConnections(openFiles(), p.log)}
	for i := range s.ports {
		at, c := &s.ports[i], s.connections
		if err := at.listen(p.inherit); err != nil {
			return nil, errors.Join(err, s.unlisten())
		}
		limiters := [...]*socket.Limiter{clientListener: c.clients, peerListener: c.peers,
			pageListener: c.pages, metricsListener: c.pages}
		at.listener = limiters[at.role].Limit(at.listener)
		p.security.secure(at)
	}
	if len(p.advertise) == 0 {
		p.advertise = advertised(s.ports, p.security.plain)
	}
	warnOfReach(p.log, &p.node, s.address(peerListener), p.advertise[0])
	p.node.ClientURLs = p.advertise
	p.node.HTTPAddress = s.address(pageListener)
	s.feed = p.feed()
	p.node.Feed = s.feed
	var err error
	if s.node, err = s.open(ctx, &p.node); err != nil {
		return nil, errors.Join(err, s.unlisten())
	}
	s.serve(p)
	if files := p.security.peers; files != nil {
		// Connections between nodes last for ever, so a revocation must end them.
		go files.WatchRevocations(ctx, s.node.Reconnect)
	}
	return s, nil
}

// open opens the node. On a full disk it waits for room: a process that ends would be started again
// and again.
func (s *server) open(ctx context.Context, c *node.Config) (*node.Node, error) {
	n, err := node.Open(*c)
	if !disk.Full(err) {
		return n, err
	}
	flight.Remove(c.Dir) // their room may be all that is missing
	s.log.Error("the disk is full: this node waits for room, then it starts", "err", err)
	s.tellSystemd(daemon.SdNotifyReady + "\nSTATUS=waits for room on the disk")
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

// address returns where the listeners of a role are.
func (s *server) address(of role) string {
	var all []string
	for _, p := range s.ports {
		if p.role == of {
			all = append(all, p.listener.Addr().String())
		}
	}
	return strings.Join(all, ",")
}

func (s *server) unlisten() (err error) {
	for _, p := range s.ports {
		if p.listener != nil {
			err = errors.Join(err, p.listener.Close())
		}
	}
	return err
}

// feed is what /trace shows. The page of this node may subscribe, and so may those of the other
// nodes, under all names that those have. Package web checks the names of this node itself.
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

// names are the host names under which browsers may open this node's page: every host that a flag
// gives it, and the name of the machine.
func (p *serverConfig) names() []string {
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
	adminapi.Register(s.grpc, adminBackend{s.node})
	mux := http.NewServeMux()
	mux.Handle(wire.PeerPath, s.node.Peers())
	const patience, headerBytes = 10 * time.Second, 16 << 10
	s.peers = &http.Server{Handler: mux, ReadTimeout: patience, WriteTimeout: patience,
		IdleTimeout: patience, MaxHeaderBytes: headerBytes}
	options := web.Options{Node: s.node, Trace: s.feed, Address: p.node.HTTPAddress,
		Hosts: p.names(), AnyHost: reachOf(cli.HostOf(p.node.HTTPAddress)) == unspecified,
		Peers: p.httpPeers, TLS: p.security.scheme() == "https://", Certificates: p.security.demand,
		PublicURL: p.publicURL,
		Gateway:   s.grpc.Gateway(),
		Metrics:   append(append(p.security.metrics(), s.connections.metrics()...), counts),
		Crowded:   s.connections.crowded}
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
		go func() { s.ended <- servers[at.role].Serve(at.listener) }()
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

// greeting is the only line that a healthy node prints.
func (s *server) greeting() string {
	return fmt.Sprintf("node %d of cluster %q: clients %s, peers %s, page %s%s/", s.number,
		s.cluster, s.address(clientListener), s.address(peerListener), s.scheme,
		s.address(pageListener))
}

// wait returns when all has ended: after ctx, or because the node or a listener failed.
func (s *server) wait(ctx context.Context) error {
	var err error
	select {
	case <-ctx.Done():
	case <-s.node.Done():
	case err = <-s.ended:
	}
	s.tellSystemd(daemon.SdNotifyStopping)
	return errors.Join(err, s.close())
}

// tellSystemd tells the service manager how far this process is, if one wants to know. Ready means
// that the log is read and the listeners are open: other nodes may have to start before there is a
// leader, and they may wait for this one.
func (s *server) tellSystemd(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		s.log.Warn("the service manager cannot be told how this node is", "err", err)
	}
}

// close stops the server in an order that costs clients least. First another node becomes the
// leader, while this one still answers its clients and followers. Then new connections are refused,
// requests under way get their answers, and these get a while to arrive.
func (s *server) close() error {
	within(transferWait, s.node.HandOver)
	for _, p := range s.ports {
		if p.role == clientListener {
			_ = p.listener.Close() // the server of probes closes it again, and tells the error
		}
	}
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		s.grpc.GracefulStop()
	}()
	// Requests still come until each client has heard that the server stops. It is not waited for
	// for long, since a stream may stay open for ever.
	select {
	case <-gone:
	case <-time.After(drainWait):
	}
	within(lastAnswers, s.node.Settle)
	err := s.node.Close()
	late := time.AfterFunc(lastAnswers, s.grpc.Stop)
	defer late.Stop()
	// The gateway's last answers. Close, below, ends what takes longer.
	within(lastAnswers, func(ctx context.Context) { _ = s.probes.Shutdown(ctx) })
	<-gone
	s.feed.Close()
	return errors.Join(err, s.peers.Close(), s.web.Close(), s.probes.Close(),
		s.monitoring.Close())
}

// within calls a function that waits, for no longer than limit.
func within(limit time.Duration, wait func(context.Context)) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	wait(ctx)
}
