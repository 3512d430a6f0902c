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
	// LastIsReplica makes the last node a replica, which the others do not have among their peers.
	LastIsReplica bool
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
func (cl *Cluster) Size() int {
	switch {
	case cl.Single:
		return 1
	case cl.WitnessSecret != "":
		return len(cl.Hosts) - 1
	}
	return cmp.Or(len(cl.Hosts), Nodes)
}

// IsReplica reports whether node i is a replica.
func (cl *Cluster) IsReplica(i int) bool { return cl.LastIsReplica && i == cl.Size()-1 }

// Peer returns the address on which node i listens for peers. Nodes are indexed from 0.
func (cl *Cluster) Peer(i int) string {
	if cl.Hosts != nil {
		return "0.0.0.0:" + PeerPort
	}
	return Address(cl.Port + i)
}

// Link returns the address that the other nodes dial to reach node i.
func (cl *Cluster) Link(i int) string {
	switch {
	case cl.Hosts != nil:
		return cl.Hosts[i].Name + ":" + PeerPort
	case cl.Links != nil:
		return cl.Links[i]
	}
	return cl.Peer(i)
}

// Endpoint returns the address on which node i listens for clients.
func (cl *Cluster) Endpoint(i int) string {
	if cl.Hosts != nil {
		return cl.Hosts[i].ClientIP + ":2379"
	}
	return Address(cl.Port + Nodes + i)
}

// HTTP returns the address on which Synod node i serves its web page and /healthz.
func (cl *Cluster) HTTP(i int) string {
	if cl.Hosts != nil {
		return cl.Hosts[i].ClientIP + ":2381"
	}
	return Address(cl.Port + 2*Nodes + i)
}

// Health returns the address on which a node with a Host serves /readyz, always without TLS.
func (cl *Cluster) Health(i int) string { return cl.Hosts[i].ClientIP + ":2382" }

// DataDir returns the data directory of node i.
func (cl *Cluster) DataDir(i int) string { return filepath.Join(cl.Dir, strconv.Itoa(i+1)) }

// LogFile returns the file that holds the output of node i.
func (cl *Cluster) LogFile(i int) string { return cl.DataDir(i) + ".log" }

// commandLine returns the command that runs node i, or the witness.
func (cl *Cluster) commandLine(i int) []string {
	program := cl.Program
	flags := cl.Flags
	if other, ok := cl.OtherPrograms[i]; ok {
		program = other
		flags = nil
	}

	line := slices.Concat([]string{program}, cl.serverArgs(i, cl.DataDir(i)), cl.tlsFlags(i), flags)
	if cl.IsReplica(i) {
		line = append(line, "--replica")
	}
	if cl.SyncDelay > 0 {
		line = append(DelaySyncs(cl.Name, cl.SyncDelay), line...)
	}
	if cl.Hosts == nil {
		return line
	}

	line = append(line, "--listen-metrics-urls", "http://"+cl.Health(i))
	if cl.Name == "synod" && cl.Certs == "" {
		line = append(line, "--insecure")
	}
	if cl.WitnessSecret != "" {
		if i == cl.Size() {
			line = []string{
				program, "witness", "--data-dir", cl.DataDir(i), "--listen", cl.Peer(i),
				"--cert-file", cl.certName(i) + ".crt", "--key-file", cl.certName(i) + ".key",
			}
		}
		line = append(line, "--witness-secret-file", cl.WitnessSecret)
	}

	return slices.Concat(cl.Hosts[i].Prefix, line)
}

func (cl *Cluster) serverArgs(i int, dir string) []string {
	number := strconv.Itoa(i + 1)
	peers := func(scheme string) string {
		var all []string
		for peer := range cl.Size() {
			if peer == i || !cl.IsReplica(peer) {
				all = append(all, strconv.Itoa(peer+1)+"="+scheme+cl.Link(peer))
			}
		}
		return strings.Join(all, ",")
	}

	if cl.Name == "synod" {
		return []string{
			"serve", "--data-dir", dir, "--node", number, "--peers", peers(""),
			"--peer-listen", cl.Peer(i), "--client-listen", cl.Endpoint(i),
			"--http-listen", cl.HTTP(i), "--log-level", "info",
		}
	}

	// Use the log level "error", because otherwise etcd spends time logging every request that
	// takes over 100 ms.
	scheme := "http://"
	if cl.Certs != "" {
		scheme = "https://"
	}
	return []string{
		"--data-dir", dir, "--name", number, "--initial-cluster", peers(scheme),
		"--initial-advertise-peer-urls", scheme + cl.Link(i),
		"--listen-peer-urls", scheme + cl.Peer(i),
		"--listen-client-urls", scheme + cl.Endpoint(i),
		"--advertise-client-urls", scheme + cl.Endpoint(i), "--log-level", "error",
	}
}

// certName returns the path of node i's certificate and key, without the extension.
func (cl *Cluster) certName(i int) string {
	return filepath.Join(cl.Certs, "node-"+strconv.Itoa(i+1))
}

// tlsFlags returns the TLS flags for node i. Both contenders use the same flag names.
func (cl *Cluster) tlsFlags(i int) (flags []string) {
	if cl.Certs == "" {
		return nil
	}
	own := cl.certName(i)
	for _, prefix := range []string{"--", "--peer-"} {
		flags = append(flags, prefix+"cert-file", own+".crt", prefix+"key-file", own+".key",
			prefix+"trusted-ca-file", filepath.Join(cl.Certs, "ca.crt"))
	}
	return flags
}

// ClientFlags returns the TLS flags that the command-line tools of etcd and Synod need to connect
// to the cluster.
func (cl *Cluster) ClientFlags() []string {
	if cl.Certs == "" {
		return nil
	}
	in := func(name string) string { return filepath.Join(cl.Certs, name) }
	return []string{"--cacert", in("ca.crt"), "--cert", in("client.crt"), "--key", in("client.key")}
}

// ClientTLS returns the TLS configuration for clients, or nil if the cluster does not use TLS.
func (cl *Cluster) ClientTLS() (*tls.Config, error) {
	flags := cl.ClientFlags()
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
func (cl *Cluster) ClientConfig(nodes ...int) (config clientv3.Config, err error) {
	config.Logger = zap.NewNop()
	for _, i := range nodes {
		config.Endpoints = append(config.Endpoints, cl.Endpoint(i))
	}
	if cl.Password != "" {
		config.Username = "root"
		config.Password = cl.Password
		config.DialTimeout = time.Minute
	}
	config.TLS, err = cl.ClientTLS()
	return config, err
}

// Connect gives node i a new client.
func (cl *Cluster) Connect(i int) error {
	config, err := cl.ClientConfig(i)
	if err != nil {
		return err
	}
	if cl.Clients[i] != nil {
		cl.Clients[i].Close()
	}
	config.MaxCallSendMsgSize = 64 << 20
	cl.Clients[i], err = clientv3.New(config)
	return err
}

// Launch starts all nodes and creates their clients, but writes nothing. Call Stop afterward, even
// if Launch fails.
func (cl *Cluster) Launch(ctx context.Context) error {
	for i := range cl.Size() {
		if err := cl.StartNode(ctx, i); err != nil {
			return err
		}
		if err := cl.Connect(i); err != nil {
			return err
		}
	}
	if cl.WitnessSecret != "" {
		return cl.StartNode(ctx, cl.Size())
	}
	return nil
}

// Start calls Launch, and waits until the cluster accepts a write.
func (cl *Cluster) Start(ctx context.Context) error {
	if err := cl.Launch(ctx); err != nil {
		return err
	}
	for until := time.Now().Add(time.Minute); time.Now().Before(until) && ctx.Err() == nil; {
		if cl.Write(ctx, 0, "a", "b", 2*time.Second) == nil {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return errors.New("the cluster accepted no write within a minute")
}

// StartNode starts one process.
func (cl *Cluster) StartNode(ctx context.Context, i int) error {
	data := cl.DataDir(i)
	if err := os.MkdirAll(data, 0o700); err != nil {
		return err
	}
	log, err := os.OpenFile(cl.LogFile(i), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	line := cl.commandLine(i)
	p := exec.CommandContext(ctx, line[0], line[1:]...)
	p.Stdout = log
	p.Stderr = log
	cl.processesMu.Lock()
	defer cl.processesMu.Unlock()
	if err = p.Start(); err == nil {
		cl.Processes[i] = p
	}
	return err
}

// Kill ends one process with SIGKILL.
func (cl *Cluster) Kill(i int) {
	if p := cl.Processes[i]; p != nil {
		_ = p.Process.Kill()
		_ = p.Wait()
	}
}

// Stop ends all processes.
func (cl *Cluster) Stop() {
	for i := range maxNodes {
		if cl.Clients[i] != nil {
			cl.Clients[i].Close()
		}
		cl.Kill(i)
	}
}

// Write puts a key. by is the index of the node that receives the request.
func (cl *Cluster) Write(ctx context.Context, by int, key, value string,
	within time.Duration,
) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	_, err := cl.Clients[by].Put(ctx, key, value)
	return err
}

// Leader waits until the cluster has a leader, and returns the leader's index.
func (cl *Cluster) Leader(ctx context.Context) (int, error) {
	for until := time.Now().Add(time.Minute); time.Now().Before(until) && ctx.Err() == nil; {
		for i, c := range cl.Clients[:cl.Size()] {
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
