package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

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
	dataDir, clusterName, nodeName string
	peers, witnessSecretFile       string
	nodeID, leaderPriority         int
	join, replica                  bool
	autoReplace                    time.Duration

	maxSlotsInFlight                int
	segmentMiB, snapshotIntervalMiB int
	storeLimits                     storeLimitFlags

	electionTimeout, heartbeatInterval, watchProgressInterval time.Duration

	clientListenAddrs, advertiseClientURLs []string
	peerListenAddr, advertisePeerAddr      string
	httpListenAddr, peerHTTPAddrs          string
	metricsURLs, allowedHTTPHosts          []string
	playgroundURL                          string
	redirectClients                        bool
	serveKVOverHTTP, pprof                 bool

	tls                              tlsFlags
	insecure, publicMembersAndAlarms bool
	tokenTTLSeconds, bcryptCost      int

	logLevel, logFormat, recordingFile string
	auditLog                           string
	flightRecorderMiB                  int
	showValuesInTrace                  bool

	exitOnStdinEOF, inheritSockets bool
	playPageURL                    string

	folder            string // the folder that --config names, if any
	record            *recordKeeper
	defaultPeerListen bool     // nothing sets --peer-listen
	warnings          []string // about settings, until there is a logger
}

// Command returns `synod serve`.
func Command() *cobra.Command {
	var f serveFlags
	c := &cobra.Command{
		Use:   "serve --data-dir DIR --node N --peers 1=HOST:PORT,2=HOST:PORT,3=HOST:PORT",
		Short: "Run one node of a replicated key-value store with the etcd API",
		Long: `Run one node of a replicated key-value store that serves the etcd v3 API.

The easiest way is to let 'synod init' write a folder for each node, and to name it with --config.

Otherwise, give every node the same --cluster and --peers, and its own --node number and
--data-dir. Once all nodes have connected to each other, they bootstrap the cluster. From then on,
the log records which nodes vote, and --peers only supplies their addresses. The addresses are
stored in the data directory, so you can restart a node without --peers. Use 'synod member' to
add, replace and remove nodes.

A node that starts with --join, or that has lost its data directory, copies the data from the
other nodes. Because it may have forgotten a promise, it does not vote until 'synod member add' or
'synod member replace' admits its new disk, or --auto-replace does. A node with a folder bootstraps
only once, and records that in the subdirectory state. Restart any other node that has lost its data
with --join, or it may bootstrap a new cluster. A node with --replica copies the data too, but
never gets a vote.

To accept connections from other machines, enable TLS: --cert-file and --key-file are this node's
certificate and key, and --trusted-ca-file is the CA that verifies clients and other nodes. See
'synod cert --help' to create these files. You can replace them at any time, and new connections
use the new files. Without TLS, the node listens only on loopback addresses unless you pass
--insecure, which lets anyone who can reach a listener use it.

A size in bytes may have a unit: 8GB is decimal, and 8GiB is binary.

The exit code is 0 after an interrupt, 1 if the node could not start or had to stop, and 2 if a
flag is invalid.`,
		Example: `  synod serve --config node-1
  synod serve --data-dir /var/lib/synod --node 1
  synod serve --data-dir d2 --node 2 --peers 1=127.0.0.1:2380,2=127.0.0.1:2480,3=127.0.0.1:2580 \
    --client-listen 127.0.0.1:2479 --peer-listen 127.0.0.1:2480 --http-listen 127.0.0.1:2481
  synod put greeting hello`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			f.join = f.join || f.replica
			if err := f.checkSources(c.Flags()); err != nil {
				return cli.BadInput(err)
			}
			f.defaultPeerListen = !c.Flags().Changed("peer-listen") && !f.inheritSockets
			if !c.Flags().Changed("segment-mib") {
				f.segmentMiB = int(disk.SegmentBytesFor(f.dataDir) >> 20)
			}
			if !c.Flags().Changed("http-kv") {
				f.serveKVOverHTTP = f.pageMayServeKeys()
			}
			return f.run(c.Context(), c.InOrStdin(), c.OutOrStdout(), c.ErrOrStderr())
		},
	}
	f.register(c)
	return c
}

// pageMayServeKeys returns the default of --http-kv. The page must not open the keys to other machines
// or to a proxy, nor to the local accounts that the permissions of a Unix socket keep out.
func (f *serveFlags) pageMayServeKeys() bool {
	isLocal := addressScopeOf(cli.HostOf(f.httpListenAddr)) == scopeLoopback &&
		len(f.allowedHTTPHosts) == 0
	return isLocal && slices.ContainsFunc(f.clientListenAddrs, func(address string) bool {
		e, _ := cli.ParseEndpoint(address) // parseListenPorts reports an invalid one
		return e.Network == "tcp"
	})
}

func (f *serveFlags) register(c *cobra.Command) {
	flags := c.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.dataDir, "data-dir", "",
		"store this node's log and snapshots in `DIR` (required); it is created if needed, and only one process can use it at a time")
	f.nodeID = 1
	flags.Var((*cli.NodeNumber)(&f.nodeID), "node",
		"unique and permanent `NUMBER` of this node, from 1 to 15; 'hostname' uses the number at the end of the host name, such as 2 for synod-2")
	flags.StringVar(&f.clusterName, "cluster", "synod",
		"`NAME` of the cluster; it must be the same on all nodes, which reject any other name")
	flags.StringVar(&f.peers, "peers", "",
		"peer addresses of all nodes, including this one, as `1=HOST:PORT,2=...`; at the first start, these nodes bootstrap the cluster (default: the addresses stored in the data directory, or only this node)")
	flags.BoolVar(&f.join, "join", false,
		"join an existing cluster; --peers must list this node and at least one member")
	flags.BoolVar(&f.replica, "replica", false,
		"copy the data and serve clients, but never become a voter, as for a copy at another site; this implies --join, and needs a node number that no voter has")
	flags.DurationVar(&f.autoReplace, "auto-replace", 0,
		"give the vote of a lost disk to the same node's new disk once the old one has been absent for this `DURATION`; set it on all nodes; 0 leaves it to 'synod member replace'")
	flags.StringVar(&f.nodeName, "name", "",
		"`NAME` of this node in member lists (default: node1, node2 and so on)")

	flags.StringSliceVar(&f.clientListenAddrs, "client-listen", []string{"127.0.0.1:2379"},
		"serve clients, health checks and metrics at `HOST:PORT`, or at a comma-separated list of addresses; http://HOST:PORT and unix:PATH never use TLS, and https://HOST:PORT and unixs:PATH always do")
	flags.StringVar(&f.peerListenAddr, "peer-listen", "127.0.0.1:2380",
		"listen for other nodes at `HOST:PORT`; without this flag, a single node without --peers or peer certificates listens only once you add another, and a node that has peers also listens at its address in --peers, if TLS or --insecure allows that")
	flags.StringVar(&f.httpListenAddr, "http-listen", "127.0.0.1:2381",
		"serve the web page, health checks, metrics and /trace at `HOST:PORT`")
	flags.StringSliceVar(&f.metricsURLs, "listen-metrics-urls", nil,
		"additional `URLS` that serve only metrics and health checks, such as http://0.0.0.0:2382; these do not need --insecure")
	flags.BoolVar(&f.pprof, "enable-pprof", false,
		"serve Go profiles at /debug/pprof/ on --client-listen, without a login")

	f.tls.register(flags)
	flags.StringSliceVar(&f.advertiseClientURLs, "advertise-client", nil,
		"client `URLS` to advertise; needed when listening on 0.0.0.0 or behind NAT (default: the most widely reachable addresses of --client-listen)")
	flags.StringVar(&f.advertisePeerAddr, "advertise-peer", "",
		"`HOST:PORT` at which other nodes reach this one; if --peers does not list this node, it joins the cluster of the listed nodes (default: this node's address in --peers)")
	flags.StringVar(&f.peerHTTPAddrs, "http-peers", "",
		"web page addresses of all nodes, as `1=HOST:PORT,2=...`, so that one page shows the logs and messages of all")
	flags.StringVar(&f.playgroundURL, "public-url", "",
		"`URL` of a playground, to prefix the links that the web page copies (default: the page's own URL)")
	flags.StringSliceVar(&f.allowedHTTPHosts, "http-host", nil,
		"additional host `NAME` under which browsers may open the web page; separate several names with commas")
	flags.BoolVar(&f.serveKVOverHTTP, "http-kv", false,
		"allow reading and writing keys through --http-listen, as the web page does (default: on if that is a loopback address, --http-host is not set, and --client-listen has more than Unix sockets)")

	flags.DurationVar(&f.electionTimeout, "election", time.Second,
		"election timeout: the minimum `DURATION` without hearing from the leader before another node tries to lead; raise it if elections happen without a failure")
	flags.IntVar(&f.leaderPriority, "priority", 0,
		"preference for this node as the leader, a `NUMBER` from 0 to 255; the leader hands over to a healthy, stable voter with a higher priority")
	flags.DurationVar(&f.heartbeatInterval, "beat", 0,
		"heartbeat interval of the leader, as a `DURATION` (default: a tenth of --election)")

	flags.IntVar(&f.tokenTTLSeconds, "auth-token-ttl", 300,
		"number of `SECONDS` that a login token stays valid after its last use")
	flags.IntVar(&f.bcryptCost, "bcrypt-cost", 10,
		"bcrypt `COST` for new passwords, from 4 to 16; each step doubles the time of a login")
	flags.BoolVar(&f.publicMembersAndAlarms, "list-without-login", false,
		"allow listing members and alarms without a login, as etcd 3.6.0 does; Patroni up to 4.1.0 needs this when authentication is enabled")

	flags.DurationVar(&f.watchProgressInterval, "watch-progress", 5*time.Second,
		"`DURATION` between progress notifications on an idle watch that requests them; Kubernetes needs 5s or less")
	flags.BoolVar(&f.redirectClients, "redirect-clients", true,
		"send clients to other nodes while this node cannot serve, and keep them waiting while it starts; with =false, it accepts their requests, which may fail")
	flags.StringVar(&f.witnessSecretFile, "witness-secret-file", "",
		"`FILE` with the secret for connecting to the cluster's witness")

	flags.StringVar(&f.recordingFile, "record", "",
		"record every input of this node in `FILE`, for 'synod replay'; the file contains all keys and values, and keeps growing; later starts write FILE.2, FILE.3 and so on")
	flags.BoolVar(&f.showValuesInTrace, "trace-values", false,
		"show keys and values instead of digests in the web page, /trace and 'synod trace'")
	flags.IntVar(&f.flightRecorderMiB, "flight-mib", -1,
		"`SIZE` in MiB of the flight recorder, which 'synod trace' reads, up to 256; 0 disables it and deletes its files; -1 means half of --segment-mib, at most 32")
	flags.BoolVar(&f.insecure, "insecure", false,
		"allow plaintext connections, even from other machines; with certificates, accept both plaintext and TLS while the cluster migrates to TLS")

	flags.StringVar(&f.logLevel, "log-level", "warn",
		"lowest `LEVEL` to log: debug, info, warn or error; a few INFO lines, such as the version at start-up and leader changes, are always written unless the level is error")
	flags.StringVar(&f.logFormat, "log-format", "text", "`FORMAT` of the log: text or json")
	flags.StringVar(&f.auditLog, "audit-log", "",
		"append a line of JSON to `FILE` for each write that this node receives, with the user, the address, the key and the revision, but never the value")

	flags.IntVar(&f.maxSlotsInFlight, "window", node.DefaultLimits().Window,
		"maximum number of `SLOTS` that are undecided at a time, a power of two; it must be the same on all nodes, and cannot change after bootstrap")
	flags.IntVar(&f.segmentMiB, "segment-mib", 64,
		"`SIZE` in MiB of each log file, which is preallocated; on a disk smaller than 2 GiB, the default is 1/32 of the disk, but at least 8")
	flags.IntVar(&f.snapshotIntervalMiB, "snapshot-mib", 64,
		"take a snapshot after the log grows by `SIZE` MiB, or by half the size of the last snapshot or of the store if that is more, or after writes have scanned as many keys as that has bytes; larger values write less, but make restarts slower")
	f.storeLimits.register(flags)

	flags.BoolVar(&f.exitOnStdinEOF, "until-stdin-ends", false,
		"stop when standard input is closed")
	flags.BoolVar(&f.inheritSockets, "inherit", false,
		"use the inherited file descriptors 3, 4 and 5 as the client, peer and HTTP listeners")
	flags.StringVar(&f.playPageURL, "play-page", "",
		"show keys and values in /trace for the page at `URL`, but do not record them")
	for _, own := range []string{"until-stdin-ends", "inherit", "play-page"} { // only for 'synod play'
		if err := flags.MarkHidden(own); err != nil {
			panic(err) // the flag is defined above
		}
	}
}

// run serves until a signal, or until the node has to stop.
func (f *serveFlags) run(ctx context.Context, in io.Reader, out, log io.Writer) error {
	ctx, stop := cli.ServerContext(ctx)
	defer stop()
	if f.exitOnStdinEOF {
		go func() {
			_, _ = io.Copy(io.Discard, in) // wait until the input is closed
			stop()
		}()
	}
	plan, err := f.serverConfig(log)
	if err != nil {
		return cli.BadInput(err)
	}
	defer plan.logs.flush()
	defer plan.record.flush()
	if err := plan.logs.openAuditLog(plan.log, plan.node.Dir); err != nil {
		return cli.Failed(err)
	}
	tuneGC(ctx) // before the store is loaded
	return cli.Failed(plan.serveUntilStopped(ctx, out))
}

// serverConfig validates all flags and combines them into the server's configuration.
func (f *serveFlags) serverConfig(log io.Writer) (*serverConfig, error) {
	p := &serverConfig{
		httpListenAddr:        f.httpListenAddr,
		inheritSockets:        f.inheritSockets,
		pprof:                 f.pprof,
		playgroundURL:         f.playgroundURL,
		playPageURL:           f.playPageURL,
		allowedHTTPHosts:      f.allowedHTTPHosts,
		watchProgressInterval: f.watchProgressInterval,
		serveKVOverHTTP:       f.serveKVOverHTTP,
		redirectClients:       f.redirectClients,
		authOptions: etcd.Logins{
			BcryptCost: f.bcryptCost,
			OpenLists:  f.publicMembersAndAlarms,
			TokenTTL:   time.Duration(f.tokenTTLSeconds) * time.Second,
		},
	}

	err := f.openLogs(p, log)
	if err != nil {
		return nil, err
	}
	defer p.logs.flush()

	if err := f.tls.setDefaultsAndValidate(); err != nil {
		return nil, err
	}
	if p.ports, err = f.parseListenPorts(); err != nil {
		return nil, err
	}
	if p.requestLimits, err = f.storeLimits.requestLimits(); err != nil {
		return nil, err
	}
	if err := cli.CheckURL("--public-url", f.playgroundURL); err != nil {
		return nil, err
	}

	for _, url := range f.advertiseClientURLs {
		url = strings.TrimSpace(url)
		if !strings.HasPrefix(url, "unix:") && !strings.HasPrefix(url, "unixs:") {
			err = errors.Join(err, cli.CheckURL("--advertise-client", url))
		}
		p.advertiseClientURLs = append(p.advertiseClientURLs, url)
	}
	if err != nil {
		return nil, err
	}

	for _, name := range f.allowedHTTPHosts {
		if name == "" || strings.ContainsAny(name, ":/*?[]\\ ") {
			return nil, fmt.Errorf("--http-host %q: must be a name like node1.example, without a port",
				name)
		}
	}
	if p.peerHTTPAddrs, err = cli.ParseAddresses("--http-peers", f.peerHTTPAddrs); err != nil {
		return nil, err
	}

	if p.node, err = f.nodeConfig(); err != nil {
		return nil, err
	}
	if err := checkNotEtcdDirectory(f.dataDir); err != nil {
		return nil, err
	}
	p.record = f.record
	if err := p.record.prepareStart(&p.node, p.log); err != nil {
		return nil, err
	}

	if f.isAlone(&p.node) {
		at := slices.IndexFunc(p.ports, func(p listenPort) bool { return p.role == peerListener })
		p.onDemandPeerPort = new(p.ports[at])
		p.ports = slices.Delete(p.ports, at, at+1)
	} else if f.defaultPeerListen {
		p.ports = f.listenAtOwnAddress(p.ports, &p.node)
	}
	if f.folder != "" && f.tls.clientAuth && !f.insecure {
		listenBeyondLoopback(p.ports, &p.node)
	}

	p.node.Logger = p.log
	if p.tls, err = f.loadCertificates(p); err != nil {
		return nil, err
	}
	if p.tls.peerCerts != nil {
		p.node.PeerTLS = p.tls.peerCerts.Peer()
		p.node.PlainPeers = f.insecure
	}

	if err := p.node.Check(); err != nil {
		return nil, err
	}

	version.Get().Log(p.log, "starting")
	for _, warning := range append(f.warnings, f.etcdCompatibilityWarnings(p.ports)...) {
		p.log.Warn(warning)
	}
	if f.peers == "" {
		p.logStoredPeerAddresses()
	}
	return p, nil
}

func (f *serveFlags) nodeConfig() (node.Config, error) {
	c := node.Config{
		Dir:               f.dataDir,
		Cluster:           f.clusterName,
		Node:              paxos.NodeID(f.nodeID),
		Limits:            node.DefaultLimits(),
		Election:          f.electionTimeout,
		Beat:              f.heartbeatInterval,
		Record:            f.recordingFile,
		TraceValues:       f.showValuesInTrace,
		FeedValues:        f.playPageURL != "",
		WitnessSecretFile: f.witnessSecretFile,
		Name:              f.nodeName,
		Priority:          f.leaderPriority,
		SegmentBytes:      int64(f.segmentMiB) << 20,
		Join:              f.join,
		Replica:           f.replica,
		AutoReplace:       f.autoReplace,
		SnapshotBytes:     int64(f.snapshotIntervalMiB) << 20,
	}

	switch {
	case f.flightRecorderMiB < -1 || f.flightRecorderMiB > node.MaxFlightBytes>>20:
		return c, fmt.Errorf("--flight-mib %d: must be from 0 to 256, or -1", f.flightRecorderMiB)
	case f.flightRecorderMiB == 0:
		c.FlightBytes = -1
	case f.flightRecorderMiB > 0:
		c.FlightBytes = int64(f.flightRecorderMiB) << 20
	}

	c.Limits.Window = f.maxSlotsInFlight
	c.Limits.BatchEntries = min(c.Limits.BatchEntries, max(f.maxSlotsInFlight, 1))
	if err := errors.Join(f.validateRanges(), f.storeLimits.applyToNodeConfig(&c)); err != nil {
		return c, err
	}

	if f.peers == "" {
		var join bool
		c.Peers, join = f.storedPeerAddresses()
		c.Join = c.Join || join
		return c, f.applyAdvertisedPeerAddress(&c)
	}

	var err error
	if c.Peers, err = cli.ParseAddresses("--peers", f.peers); err != nil {
		return c, err
	}
	if err := f.applyAdvertisedPeerAddress(&c); err != nil {
		return c, err
	}
	if _, found := c.Peers[c.Node]; !found {
		return c, fmt.Errorf("--peers does not include this node, %d; list all nodes", f.nodeID)
	}
	return c, nil
}

// validateRanges checks that each flag is within its range.
func (f *serveFlags) validateRanges() error {
	if err := cli.CheckDirectory(f.dataDir, f.nodeID, f.clusterName,
		f.maxSlotsInFlight); err != nil {
		return err
	}

	switch {
	case f.electionTimeout < 10*time.Millisecond || f.electionTimeout > time.Hour:
		return fmt.Errorf("--election %v: must be from 10ms to 1h", f.electionTimeout)
	case f.autoReplace < 0 || f.autoReplace > 8760*time.Hour:
		return fmt.Errorf("--auto-replace %v: must be from 0 to 8760h", f.autoReplace)
	case f.leaderPriority < 0 || f.leaderPriority > 255:
		return fmt.Errorf("--priority %d: must be from 0 to 255", f.leaderPriority)
	case (f.heartbeatInterval != 0 && f.heartbeatInterval < time.Millisecond) ||
		f.heartbeatInterval >= f.electionTimeout:
		return fmt.Errorf("--beat %v: must be 1ms or more, and less than --election",
			f.heartbeatInterval)
	case f.watchProgressInterval < 100*time.Millisecond || f.watchProgressInterval > time.Hour:
		return fmt.Errorf("--watch-progress %v: must be from 100ms to 1h", f.watchProgressInterval)
	case f.tokenTTLSeconds < 1 || f.tokenTTLSeconds > 1e9:
		return fmt.Errorf("--auth-token-ttl %d: must be from 1 to 1000000000", f.tokenTTLSeconds)
	case f.bcryptCost < 4 || f.bcryptCost > etcd.MaxBcryptCost:
		return fmt.Errorf("--bcrypt-cost %d: must be from 4 to %d", f.bcryptCost,
			etcd.MaxBcryptCost)
	case f.segmentMiB < 8 || f.segmentMiB > 1<<14:
		return fmt.Errorf("--segment-mib %d: must be from 8 to 16384", f.segmentMiB)
	case f.snapshotIntervalMiB < 1 || f.snapshotIntervalMiB > 1<<20:
		return fmt.Errorf("--snapshot-mib %d: must be from 1 to 1048576", f.snapshotIntervalMiB)
	}
	return nil
}

func (f *serveFlags) newLogger(w io.Writer) (*slog.Logger, error) {
	level, err := cli.ParseLogLevel(f.logLevel)
	if err != nil {
		return nil, err
	}
	switch options := (&slog.HandlerOptions{Level: level}); f.logFormat {
	case "text", "console": // "console" is etcd's name for the text format
		return slog.New(slog.NewTextHandler(w, options)).With("node", f.nodeID), nil
	case "json":
		options.ReplaceAttr = stringifyLogAttr
		return slog.New(slog.NewJSONHandler(w, options)).With("node", f.nodeID), nil
	}
	return nil, fmt.Errorf("--log-format %q: must be text or json", f.logFormat)
}

// stringifyLogAttr makes the JSON log format values with their String method, as the text log does.
// Otherwise a duration would be logged as a bare number.
func stringifyLogAttr(_ []string, a slog.Attr) slog.Attr {
	if s, ok := a.Value.Any().(fmt.Stringer); ok && a.Value.Kind() != slog.KindTime {
		a.Value = slog.StringValue(fmt.Sprint(s))
	}
	return a
}
