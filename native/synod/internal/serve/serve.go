package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// serveFlags are the flags of `synod serve`.
type serveFlags struct {
	dir, cluster, peers                  string
	node, window, segmentMiB             int
	snapshotMiB                          int
	space                                spaceFlags
	clients, advertise, metrics          []string
	peer, http                           string
	advertisePeer, httpPeers             string
	name, logFormat                      string
	pprof, openLists                     bool
	publicURL                            string
	httpHosts                            []string
	httpKV                               bool
	election, beat, watchProgress        time.Duration
	tokenSeconds, bcryptCost             int
	flightMiB                            int
	witnessSecretFile                    string
	record, level                        string
	values, insecure, untilDone, inherit bool
	join                                 bool
	tls                                  tlsFlags
}

// Command returns `synod serve`.
func Command() *cobra.Command {
	var f serveFlags
	c := &cobra.Command{
		Use:   "serve --data-dir DIR --node N --peers 1=HOST:PORT,2=HOST:PORT,3=HOST:PORT",
		Short: "Run one node of a cluster: a replicated store that speaks the etcd API",
		Long: `Run one node of a cluster: a replicated key-value store that speaks the etcd v3 API.

Start each node with the same --cluster and --peers, and with a --node number and a --data-dir
of its own. When all of them have met, they found the cluster. From then on the log records
which nodes vote, and --peers only says where nodes are. The data directory keeps the
addresses, so a restart works without --peers. 'synod member' adds, replaces and removes nodes.

A node that is started with --join, or that has lost its data directory, copies the data of the
other nodes. It does not vote, since it may have forgotten a promise, until 'synod member add'
or 'synod member replace' gives its new disk a vote. If a cluster was founded by one node alone,
and that node loses its directory, start it with --join: without it, it founds a new cluster.

Other machines are let in with TLS: --cert-file, --key-file and --trusted-ca-file name this
node's certificate, its key, and the authority of which clients and nodes have theirs. 'synod
cert --help' leads to them. The files may be replaced at any time: new connections use the new
ones. Without TLS all listeners are open to this machine alone, unless --insecure is given:
anyone who can reach a listener can then use it.

The exit code is 0 after an interrupt, 1 if the node could not start or had to stop, and 2 if a
flag is wrong.`,
		Example: `  synod serve --data-dir /var/lib/synod --node 1
  synod serve --data-dir d2 --node 2 --peers 1=127.0.0.1:2380,2=127.0.0.1:2480,3=127.0.0.1:2580 \
    --client-listen 127.0.0.1:2479 --peer-listen 127.0.0.1:2480 --http-listen 127.0.0.1:2481
  etcdctl --endpoints 127.0.0.1:2379 put greeting hello`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if !c.Flags().Changed("segment-mib") {
				f.segmentMiB = int(disk.SegmentBytesFor(f.dir) >> 20)
			}
			if !c.Flags().Changed("http-kv") {
				// Who may watch from elsewhere, or through a proxy, is not let write unasked.
				f.httpKV = reachOf(cli.HostOf(f.http)) == thisMachine && len(f.httpHosts) == 0
			}
			return f.run(c.Context(), c.InOrStdin(), c.OutOrStdout(), c.ErrOrStderr())
		},
	}
	f.define(c)
	return c
}

func (f *serveFlags) define(c *cobra.Command) {
	flags := c.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.dir, "data-dir", "",
		"`DIR` for this node's log and snapshots; it is created if it does not exist")
	f.node = 1
	flags.Var((*cli.NodeNumber)(&f.node), "node",
		"`NUMBER` of this node, from 1 to 15; no other node has it; 'hostname': the number at the "+
			"end of this machine's name, 2 for synod-2")
	flags.StringVar(&f.cluster, "cluster", "synod",
		"`NAME` of the cluster, the same on all nodes")
	flags.StringVar(&f.peers, "peers", "",
		"addresses at which the nodes reach each other, this one included, as "+
			"`1=HOST:PORT,2=...`; without it: those in the data directory, or this node alone")
	flags.BoolVar(&f.join, "join", false,
		"join an existing cluster: --peers names this node and at least one of the cluster's")
	flags.StringVar(&f.name, "name", "",
		"`NAME` of this node in lists of members; without it: node and its number")
	flags.StringSliceVar(&f.clients, "client-listen", []string{"127.0.0.1:2379"},
		"`HOST:PORT` to listen at for clients (gRPC), and for /health and /metrics; also several, "+
			"and http://HOST:PORT, https://HOST:PORT or unix:PATH")
	flags.StringVar(&f.peer, "peer-listen", "127.0.0.1:2380",
		"`HOST:PORT` to listen at for the other nodes")
	flags.StringVar(&f.http, "http-listen", "127.0.0.1:2381",
		"`HOST:PORT` to listen at for the page, /metrics, /healthz, /readyz and /trace")
	flags.StringSliceVar(&f.metrics, "listen-metrics-urls", nil,
		"further `URLS` that serve only /metrics and the health checks, as in http://0.0.0.0:2382")
	flags.BoolVar(&f.pprof, "enable-pprof", false,
		"serve Go's profiles at /debug/pprof/ of --client-listen")
	f.tls.define(flags)
	flags.StringSliceVar(&f.advertise, "advertise-client", nil,
		"`URLS` at which clients reach this node; without it: http:// or https://, and "+
			"--client-listen")
	flags.StringVar(&f.advertisePeer, "advertise-peer", "",
		"`HOST:PORT` at which the other nodes reach this one; without it: its address in --peers. "+
			"A node that --peers does not name joins the cluster of those that it names")
	flags.StringVar(&f.httpPeers, "http-peers", "",
		"where each node serves the page, as `1=HOST:PORT,2=...`: one page then shows all nodes")
	flags.StringVar(&f.publicURL, "public-url", "",
		"`URL` of a playground for the links that the page copies; without it: the page's own")
	flags.StringSliceVar(&f.httpHosts, "http-host", nil,
		"another host `NAME` under which browsers may open the page; several as NAME,NAME")
	flags.BoolVar(&f.httpKV, "http-kv", false, "let who reaches --http-listen read and write "+
		"keys, as the page does; without it: if that is a loopback address without --http-host")
	flags.DurationVar(&f.election, "election", time.Second,
		"shortest silence of the leader after which another node tries to lead")
	flags.DurationVar(&f.beat, "beat", 0,
		"time between two heartbeats of the leader; 0: a tenth of --election")
	flags.IntVar(&f.tokenSeconds, "auth-token-ttl", 300,
		"`SECONDS` that a user's token lasts after its last use")
	flags.IntVar(&f.bcryptCost, "bcrypt-cost", 10,
		"`COST` of the hash of a new password; one more doubles the time of a login")
	flags.BoolVar(&f.openLists, "list-without-login", false,
		"let anybody list the members and alarms, as etcd 3.6.0 does; Patroni up to 4.1.0 needs it")
	flags.DurationVar(&f.watchProgress, "watch-progress", 5*time.Second,
		"how often a watch that asks for it hears how far it is, while nothing happens")
	flags.StringVar(&f.witnessSecretFile, "witness-secret-file", "",
		"`FILE` with the secret that the cluster's witness asks for")
	flags.StringVar(&f.record, "record", "",
		"record every input of this node in `FILE`, for 'synod replay'; the file holds all keys "+
			"and values; later starts write FILE.2, FILE.3 and so on")
	flags.BoolVar(&f.values, "trace-values", false,
		"show keys and values in /trace and 'synod trace', not only digests")
	flags.IntVar(&f.flightMiB, "flight-mib", -1,
		"`SIZE` of the flight recorder, for 'synod trace', up to 256; 0: none; -1: half of "+
			"--segment-mib, at most 32")
	flags.BoolVar(&f.insecure, "insecure", false,
		"let in who speaks no TLS, from other machines, too; beside certificates: for the time in "+
			"which a cluster changes to TLS")
	flags.StringVar(&f.level, "log-level", "warn",
		"lowest `LEVEL` that is logged: debug, info, warn or error")
	flags.StringVar(&f.logFormat, "log-format", "text", "`FORMAT` of the log: text or json")
	flags.IntVar(&f.window, "window", node.DefaultLimits().Window,
		"how many `SLOTS` may be undecided at a time, a power of two; the same on all nodes, and "+
			"fixed when the cluster is founded")
	flags.IntVar(&f.segmentMiB, "segment-mib", 64,
		"`SIZE` of each file of the log, in MiB; less on a disk below 2 GiB, if not given")
	flags.IntVar(&f.snapshotMiB, "snapshot-mib", 64,
		"least `SIZE` by which the log grows between two snapshots, in MiB; it is half the last "+
			"snapshot's or the store's if that is more")
	f.space.define(flags)
	flags.BoolVar(&f.untilDone, "until-stdin-ends", false, "stop when standard input ends")
	flags.BoolVar(&f.inherit, "inherit", false,
		"listen at the sockets that are open as files 3, 4 and 5, for clients, nodes and the page")
	for _, own := range []string{"until-stdin-ends", "inherit"} { // 'synod play' gives them
		if err := flags.MarkHidden(own); err != nil {
			panic(err) // the flag is defined above
		}
	}
}

// run serves until a signal, or until the node has to stop.
func (f *serveFlags) run(ctx context.Context, in io.Reader, out, log io.Writer) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	if f.untilDone {
		go func() {
			_, _ = io.Copy(io.Discard, in) // its end is all that is waited for
			stop()
		}()
	}
	plan, err := f.serverConfig(log)
	if err != nil {
		return cli.BadInput(err)
	}
	tuneCollector(ctx) // before the store is loaded
	s, err := plan.start(ctx)
	if err != nil {
		return cli.Failed(err)
	}
	relaxTimers()
	go keepMemory(ctx, s.node.Trim)
	fmt.Fprintln(out, s.greeting())
	s.tellSystemd(daemon.SdNotifyReady + "\nSTATUS=" + s.greeting())
	return cli.Failed(s.wait(ctx))
}

// serverConfig checks all flags together.
func (f *serveFlags) serverConfig(log io.Writer) (*serverConfig, error) {
	p := &serverConfig{http: f.http, inherit: f.inherit, pprof: f.pprof,
		publicURL: f.publicURL, httpHosts: f.httpHosts,
		watchProgress: f.watchProgress, httpKV: f.httpKV,
		logins: etcd.Logins{BcryptCost: f.bcryptCost, OpenLists: f.openLists,
			TokenTTL: time.Duration(f.tokenSeconds) * time.Second}}
	var err error
	if p.log, err = f.logger(log); err != nil {
		return nil, err
	}
	if err := f.tls.complete(); err != nil {
		return nil, err
	}
	if p.ports, err = f.ports(); err != nil {
		return nil, err
	}
	if p.limits, err = f.space.limits(); err != nil {
		return nil, err
	}
	if err := cli.CheckURL("--public-url", f.publicURL); err != nil {
		return nil, err
	}
	for _, url := range f.advertise {
		if url = strings.TrimSpace(url); !strings.HasPrefix(url, "unix:") &&
			!strings.HasPrefix(url, "unixs:") {
			err = errors.Join(err, cli.CheckURL("--advertise-client", url))
		}
		p.advertise = append(p.advertise, url)
	}
	if err != nil {
		return nil, err
	}
	for _, name := range f.httpHosts {
		if name == "" || strings.ContainsAny(name, ":/*?[]\\ ") {
			return nil, fmt.Errorf("--http-host %q: a name like node1.example is expected, "+
				"without a port", name)
		}
	}
	if p.httpPeers, err = cli.ParseAddresses("--http-peers", f.httpPeers); err != nil {
		return nil, err
	}
	if p.node, err = f.config(); err != nil {
		return nil, err
	}
	p.node.Logger = p.log
	if p.security, err = f.openSecurity(p.log); err != nil {
		return nil, err
	}
	if p.security.peers != nil {
		p.node.PeerTLS, p.node.PlainPeers = p.security.peers.Peer(), f.insecure
	}
	if err := p.node.Check(); err != nil {
		return nil, err
	}
	version.Get().Log(p.log, "starting")
	if f.peers == "" {
		p.logKeptPeers()
	}
	return p, nil
}

func (f *serveFlags) config() (node.Config, error) {
	c := node.Config{
		Dir: f.dir, Cluster: f.cluster, Node: paxos.NodeID(f.node), Limits: node.DefaultLimits(),
		Election: f.election, Beat: f.beat, Record: f.record, TraceValues: f.values,
		WitnessSecretFile: f.witnessSecretFile, Name: f.name,
		SegmentBytes: int64(f.segmentMiB) << 20, Join: f.join,
		SnapshotBytes: int64(f.snapshotMiB) << 20,
	}
	switch {
	case f.flightMiB < -1 || f.flightMiB > node.MaxFlightBytes>>20:
		return c, fmt.Errorf("--flight-mib %d: 0 to 256 is expected", f.flightMiB)
	case f.flightMiB == 0:
		c.FlightBytes = -1
	case f.flightMiB > 0:
		c.FlightBytes = int64(f.flightMiB) << 20
	}
	c.Limits.Window = f.window
	c.Limits.BatchEntries = min(c.Limits.BatchEntries, max(f.window, 1))
	if err := errors.Join(f.checkBounds(), f.space.fill(&c)); err != nil {
		return c, err
	}
	if f.peers == "" {
		var join bool
		c.Peers, join = f.keptPeers()
		c.Join = c.Join || join
		return c, f.advertisePeerTo(&c)
	}
	var err error
	if c.Peers, err = cli.ParseAddresses("--peers", f.peers); err != nil {
		return c, err
	}
	if err := f.advertisePeerTo(&c); err != nil {
		return c, err
	}
	if _, found := c.Peers[c.Node]; !found {
		return c, fmt.Errorf("--peers does not name this node, %d; all nodes are expected", f.node)
	}
	return c, nil
}

// checkBounds checks each flag by itself.
func (f *serveFlags) checkBounds() error {
	if err := cli.CheckDirectory(f.dir, f.node, f.cluster, f.window); err != nil {
		return err
	}
	switch {
	case f.election < 10*time.Millisecond || f.election > time.Hour:
		return fmt.Errorf("--election %v: from 10ms to 1h is expected", f.election)
	case f.beat != 0 && f.beat < time.Millisecond || f.beat >= f.election:
		return fmt.Errorf("--beat %v: 1ms or more, and less than --election, is expected", f.beat)
	case f.watchProgress < 100*time.Millisecond || f.watchProgress > time.Hour:
		return fmt.Errorf("--watch-progress %v: from 100ms to 1h is expected", f.watchProgress)
	case f.tokenSeconds < 1 || f.tokenSeconds > 1e9:
		return fmt.Errorf("--auth-token-ttl %d: from 1 to 1000000000 is expected", f.tokenSeconds)
	case f.bcryptCost < 4 || f.bcryptCost > etcd.MaxBcryptCost:
		return fmt.Errorf("--bcrypt-cost %d: from 4 to %d is expected", f.bcryptCost,
			etcd.MaxBcryptCost)
	case f.segmentMiB < 8 || f.segmentMiB > 1<<14:
		return fmt.Errorf("--segment-mib %d: from 8 to 16384 is expected", f.segmentMiB)
	case f.snapshotMiB < 1 || f.snapshotMiB > 1<<20:
		return fmt.Errorf("--snapshot-mib %d: from 1 to 1048576 is expected", f.snapshotMiB)
	}
	return nil
}

func (f *serveFlags) logger(w io.Writer) (*slog.Logger, error) {
	level, err := cli.ParseLogLevel(f.level)
	if err != nil {
		return nil, err
	}
	switch options := (&slog.HandlerOptions{Level: level}); f.logFormat {
	case "text", "console": // etcd's name for it
		return slog.New(slog.NewTextHandler(w, options)).With("node", f.node), nil
	case "json":
		options.ReplaceAttr = asText
		return slog.New(slog.NewJSONHandler(w, options)).With("node", f.node), nil
	}
	return nil, fmt.Errorf("--log-format %q: text or json is expected", f.logFormat)
}

// asText has a value logged in JSON as it is in text. A duration would be a bare number otherwise.
func asText(_ []string, a slog.Attr) slog.Attr {
	if s, ok := a.Value.Any().(fmt.Stringer); ok && a.Value.Kind() != slog.KindTime {
		a.Value = slog.StringValue(fmt.Sprint(s))
	}
	return a
}
