// Package servers runs clusters of synod and of etcd as processes on this machine, for benchmarks
// and long tests.
package servers

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/native/internal/certs"
)

// Nodes is the usual size of a cluster.
const Nodes = 3

const maxNodes = 5

// PeerPort is the port on which a node with a Host listens for peers.
const PeerPort = "2380"

// A Host is a network namespace that one node has to itself.
type Host struct {
	Name     string   // the name that its peers dial
	ClientIP string   // the address that clients dial
	Prefix   []string // makes a command run there
}

// A Contender is a server program that implements the etcd API.
type Contender struct {
	Name    string // etcd or synod
	Program string
}

// A Cluster is a group of processes of one server program, by default three on the loopback
// interface. They use default settings unless Flags is set.
type Cluster struct {
	Contender
	Dir  string // holds the data directories and log files
	Port int    // the first of nine consecutive ports
	// Single makes a cluster of only the first node.
	Single bool
	// Hosts makes a cluster of one node on each host, up to five. Port is then unused.
	Hosts []Host
	// WitnessSecret names the file with a witness's secret. If it is set, the last of the Hosts
	// runs a witness instead of a node, which needs Certs. The caller adds it to the cluster.
	WitnessSecret string
	// Links are the addresses that the nodes dial to reach each other. If Links is nil, they dial
	// each other's peer ports directly.
	Links []string
	// Flags are added to the command line of every node.
	Flags []string
	// OtherPrograms replaces Program for some nodes, by index. Those nodes do not get Flags, which
	// another release may not know.
	OtherPrograms map[int]string
	// Certs is a directory created by `synod cert cluster`. If it is set, clients and peers use
	// mutual TLS.
	Certs string
	// Password makes new clients log in as root.
	Password string
	// SyncDelay is added to each durable write, with strace.
	SyncDelay time.Duration

	Processes [maxNodes]*exec.Cmd
	Clients   [maxNodes]*clientv3.Client

	processesMu sync.Mutex // guards Processes between StartNode and Dialer
}

// Address returns the loopback address with the given port.
func Address(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// Size returns the number of nodes, not counting a witness.
func (x *Cluster) Size() int {
	switch {
	case x.Single:
		return 1
	case x.WitnessSecret != "":
		return len(x.Hosts) - 1
	}
	return cmp.Or(len(x.Hosts), Nodes)
}

// Peer returns the address on which node i listens for peers. Nodes are indexed from 0.
func (x *Cluster) Peer(i int) string {
	if x.Hosts != nil {
		return "0.0.0.0:" + PeerPort
	}
	return Address(x.Port + i)
}

// Link returns the address that the other nodes dial to reach node i.
func (x *Cluster) Link(i int) string {
	switch {
	case x.Hosts != nil:
		return x.Hosts[i].Name + ":" + PeerPort
	case x.Links != nil:
		return x.Links[i]
	}
	return x.Peer(i)
}

// Endpoint returns the address on which node i listens for clients.
func (x *Cluster) Endpoint(i int) string {
	if x.Hosts != nil {
		return x.Hosts[i].ClientIP + ":2379"
	}
	return Address(x.Port + Nodes + i)
}

// HTTP returns the address on which Synod node i serves its web page and /healthz.
func (x *Cluster) HTTP(i int) string {
	if x.Hosts != nil {
		return x.Hosts[i].ClientIP + ":2381"
	}
	return Address(x.Port + 2*Nodes + i)
}

// Health returns the address on which a node with a Host serves /readyz, always without TLS.
func (x *Cluster) Health(i int) string { return x.Hosts[i].ClientIP + ":2382" }

// DataDir returns the data directory of node i.
func (x *Cluster) DataDir(i int) string { return filepath.Join(x.Dir, strconv.Itoa(i+1)) }

// LogFile returns the file that holds the output of node i.
func (x *Cluster) LogFile(i int) string { return x.DataDir(i) + ".log" }

// commandLine returns the command that runs node i, or the witness.
func (x *Cluster) commandLine(i int) []string {
	program, flags := x.Program, x.Flags
	if other, ok := x.OtherPrograms[i]; ok {
		program, flags = other, nil
	}
	line := slices.Concat([]string{program}, x.serverArgs(i, x.DataDir(i)), x.tlsFlags(i), flags)
	if x.SyncDelay > 0 {
		line = append(x.delaySyncs(), line...)
	}
	if x.Hosts == nil {
		return line
	}
	line = append(line, "--listen-metrics-urls", "http://"+x.Health(i))
	if x.Name == "synod" && x.Certs == "" {
		line = append(line, "--insecure")
	}
	if x.WitnessSecret != "" {
		if i == x.Size() {
			line = []string{program, "witness", "--data-dir", x.DataDir(i), "--listen", x.Peer(i),
				"--cert-file", x.certName(i) + ".crt", "--key-file", x.certName(i) + ".key"}
		}
		line = append(line, "--witness-secret-file", x.WitnessSecret)
	}
	return slices.Concat(x.Hosts[i].Prefix, line)
}

// delaySyncs returns the prefix of a command whose durable writes take SyncDelay longer. With -D,
// the server remains this process's child. With --seccomp-bpf, its other calls run at full speed.
func (x *Cluster) delaySyncs() []string {
	calls := "fsync,fdatasync"
	if x.Name == "synod" { // its log has O_DSYNC, so a write includes the sync
		calls += ",pwrite64"
	}
	return []string{"strace", "-D", "-f", "--seccomp-bpf", "-qq", "-o", os.DevNull,
		"-e", "signal=none", "-e", "trace=" + calls,
		"-e", "inject=" + calls + ":delay_exit=" + strconv.Itoa(int(x.SyncDelay.Microseconds()))}
}

func (x *Cluster) serverArgs(i int, dir string) []string {
	number := strconv.Itoa(i + 1)
	peers := func(scheme string) string {
		var all []string
		for i := range x.Size() {
			all = append(all, strconv.Itoa(i+1)+"="+scheme+x.Link(i))
		}
		return strings.Join(all, ",")
	}
	if x.Name == "synod" {
		return []string{"serve", "--data-dir", dir, "--node", number, "--peers", peers(""),
			"--peer-listen", x.Peer(i), "--client-listen", x.Endpoint(i),
			"--http-listen", x.HTTP(i), "--log-level", "info"}
	}
	// Use the log level "error", because otherwise etcd spends time logging every request that
	// takes over 100 ms.
	scheme := "http://"
	if x.Certs != "" {
		scheme = "https://"
	}
	return []string{"--data-dir", dir, "--name", number, "--initial-cluster", peers(scheme),
		"--initial-advertise-peer-urls", scheme + x.Link(i),
		"--listen-peer-urls", scheme + x.Peer(i),
		"--listen-client-urls", scheme + x.Endpoint(i),
		"--advertise-client-urls", scheme + x.Endpoint(i), "--log-level", "error"}
}

// certName returns the path of node i's certificate and key, without the extension.
func (x *Cluster) certName(i int) string {
	return filepath.Join(x.Certs, "node-"+strconv.Itoa(i+1))
}

// tlsFlags returns the TLS flags for node i. Both contenders use the same flag names.
func (x *Cluster) tlsFlags(i int) (flags []string) {
	if x.Certs == "" {
		return nil
	}
	own := x.certName(i)
	for _, prefix := range []string{"--", "--peer-"} {
		flags = append(flags, prefix+"cert-file", own+".crt", prefix+"key-file", own+".key",
			prefix+"trusted-ca-file", filepath.Join(x.Certs, "ca.crt"))
	}
	return flags
}

// ClientFlags returns the TLS flags that the command-line tools of etcd and Synod need to connect
// to the cluster.
func (x *Cluster) ClientFlags() []string {
	if x.Certs == "" {
		return nil
	}
	in := func(name string) string { return filepath.Join(x.Certs, name) }
	return []string{"--cacert", in("ca.crt"), "--cert", in("client.crt"), "--key", in("client.key")}
}

// ClientTLS returns the TLS configuration for clients, or nil if the cluster does not use TLS.
func (x *Cluster) ClientTLS() (*tls.Config, error) {
	flags := x.ClientFlags()
	if flags == nil {
		return nil, nil
	}
	keeper, err := certs.Open(certs.Files{CA: flags[1], Cert: flags[3], Key: flags[5]},
		slog.Default(), nil)
	if err != nil {
		return nil, err
	}
	return keeper.Client(), nil
}

// ClientConfig returns the settings with which a client connects to the given nodes.
func (x *Cluster) ClientConfig(nodes ...int) (config clientv3.Config, err error) {
	config.Logger = zap.NewNop()
	for _, i := range nodes {
		config.Endpoints = append(config.Endpoints, x.Endpoint(i))
	}
	if x.Password != "" {
		config.Username, config.Password, config.DialTimeout = "root", x.Password, time.Minute
	}
	config.TLS, err = x.ClientTLS()
	return config, err
}

// Connect gives node i a new client.
func (x *Cluster) Connect(i int) error {
	config, err := x.ClientConfig(i)
	if err != nil {
		return err
	}
	if x.Clients[i] != nil {
		x.Clients[i].Close()
	}
	config.MaxCallSendMsgSize = 64 << 20
	x.Clients[i], err = clientv3.New(config)
	return err
}

// Launch starts all nodes and creates their clients, but writes nothing. Call Stop afterward, even
// if Launch fails.
func (x *Cluster) Launch(ctx context.Context) error {
	for i := range x.Size() {
		if err := x.StartNode(ctx, i); err != nil {
			return err
		}
		if err := x.Connect(i); err != nil {
			return err
		}
	}
	if x.WitnessSecret != "" {
		return x.StartNode(ctx, x.Size())
	}
	return nil
}

// Start calls Launch, and waits until the cluster accepts a write.
func (x *Cluster) Start(ctx context.Context) error {
	if err := x.Launch(ctx); err != nil {
		return err
	}
	for until := time.Now().Add(time.Minute); time.Now().Before(until) && ctx.Err() == nil; {
		if x.Write(ctx, 0, "a", "b", 2*time.Second) == nil {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return errors.New("the cluster accepted no write within a minute")
}

// StartNode starts one process.
func (x *Cluster) StartNode(ctx context.Context, i int) error {
	data := x.DataDir(i)
	if err := os.MkdirAll(data, 0o700); err != nil {
		return err
	}
	log, err := os.OpenFile(x.LogFile(i), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	line := x.commandLine(i)
	p := exec.CommandContext(ctx, line[0], line[1:]...)
	p.Stdout, p.Stderr = log, log
	x.processesMu.Lock()
	defer x.processesMu.Unlock()
	if err = p.Start(); err == nil {
		x.Processes[i] = p
	}
	return err
}

// Kill ends one process with SIGKILL.
func (x *Cluster) Kill(i int) {
	if p := x.Processes[i]; p != nil {
		_ = p.Process.Kill()
		_ = p.Wait()
	}
}

// Stop ends all processes.
func (x *Cluster) Stop() {
	for i := range maxNodes {
		if x.Clients[i] != nil {
			x.Clients[i].Close()
		}
		x.Kill(i)
	}
}

// Write puts a key. by is the index of the node that receives the request.
func (x *Cluster) Write(ctx context.Context, by int, key, value string,
	within time.Duration,
) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	_, err := x.Clients[by].Put(ctx, key, value)
	return err
}

// Leader waits until the cluster has a leader, and returns the leader's index.
func (x *Cluster) Leader(ctx context.Context) (int, error) {
	for until := time.Now().Add(time.Minute); time.Now().Before(until) && ctx.Err() == nil; {
		for i, c := range x.Clients[:x.Size()] {
			within, cancel := context.WithTimeout(ctx, time.Second)
			s, err := c.Status(within, c.Endpoints()[0])
			cancel()
			if err == nil && s.Leader != 0 && s.Leader == s.Header.MemberId {
				return i, nil
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	return 0, cmp.Or(ctx.Err(), errors.New("the cluster has no leader"))
}
