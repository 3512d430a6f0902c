package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/forward"
	"github.com/synodlab/synod/native/bench/internal/netns"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

// nodeWaitTimeout bounds the wait for a node to stop, start or answer.
const nodeWaitTimeout = 90 * time.Second

// A topology says how the nodes of a cluster are connected.
type topology int

const (
	sharedLinks     topology = iota // through inboundLinks, which can be slowed down
	slowConnections                 // with a fixed rate for each connection and direction
	// ownHosts gives each node a network namespace. It has no forwarders, which would hide TCP's
	// backoff, and accept connections for a dead process.
	ownHosts
)

// A cluster is a group of nodes whose links can be slowed down or cut while they run.
type cluster struct {
	servers.Cluster
	topology        topology
	inboundLinks    [servers.Nodes]forward.Wire // carries all peer traffic into a node
	network         *netns.Network              // with ownHosts
	firstNameServer *netns.NameServer           // with withNameServers
	// conns reconnect quickly and never retry a request, so that the client adds no pauses.
	conns []*grpc.ClientConn
}

// start starts the nodes. Call stop afterwards, even if start fails.
func (cl *cluster) start(ctx context.Context) error {
	const retry = 20 * time.Millisecond
	reconnect := grpc.WithConnectParams(grpc.ConnectParams{
		MinConnectTimeout: nodeWaitTimeout,
		Backoff:           backoff.Config{BaseDelay: retry, Multiplier: 1, MaxDelay: retry},
	})

	secure, err := cl.ClientTLS()
	if err != nil {
		return err
	}
	transport := insecure.NewCredentials()
	if secure != nil {
		transport = credentials.NewTLS(secure)
	}

	for i := range cl.Size() {
		if err := cl.startForwarder(ctx, i); err != nil {
			return err
		}
		c, err := grpc.NewClient(cl.Endpoint(i), reconnect,
			grpc.WithTransportCredentials(transport))
		if err != nil {
			return err
		}
		cl.conns = append(cl.conns, c)
	}

	if err := cl.Start(ctx); err != nil {
		return err
	}
	for i := range cl.Size() {
		if err := cl.awaitHealthy(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// startForwarder relays the connections from its peers to node i, if the topology needs that.
func (cl *cluster) startForwarder(ctx context.Context, i int) error {
	if cl.topology == ownHosts {
		return nil
	}
	cl.Links = append(cl.Links, servers.Address(cl.Port+3*servers.Nodes+i))
	return forward.Listen(ctx, cl.Links[i], cl.Peer(i), func(c net.Conn) (in, out *forward.Wire) {
		if cl.topology == slowConnections {
			in = new(forward.Wire)
			out = new(forward.Wire)
			in.Set(failoverLinkMbit, failoverRoundTrip/2)
			out.Set(failoverLinkMbit, failoverRoundTrip/2)
			return in, out
		}
		// Both programs may send data over a connection that the receiver opened. Therefore the
		// reverse direction counts as traffic into the node that dialed.
		dialer, ok := cl.Dialer(c)
		if !ok {
			return nil, nil
		}
		return &cl.inboundLinks[i], &cl.inboundLinks[dialer]
	})
}

func (cl *cluster) stop() {
	for _, c := range cl.conns {
		c.Close()
	}
	cl.Stop()
	if cl.network != nil {
		cl.network.Close()
	}
}

// nodes returns the indexes of all nodes, without a witness.
func (cl *cluster) nodes() (all []int) {
	for i := range cl.Size() {
		all = append(all, i)
	}
	return all
}

// throttleLinks sets the rate into each node, in Mbit/s or 0 for no limit, and the round-trip time.
func (cl *cluster) throttleLinks(mbit int, roundTrip time.Duration) {
	for i := range cl.inboundLinks {
		cl.inboundLinks[i].Set(mbit, roundTrip/2)
	}
}

// followers returns the indexes of the two nodes other than the leader.
func followers(leader int) [2]int {
	return [2]int{(leader + 1) % servers.Nodes, (leader + 2) % servers.Nodes}
}

// terminateNode sends SIGTERM to a node and waits until it has exited.
func (cl *cluster) terminateNode(i int) error {
	p := cl.Processes[i]
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	kill := time.AfterFunc(nodeWaitTimeout, func() { _ = p.Process.Kill() })
	_ = p.Wait() // etcd exits by raising the signal again, which Wait reports as an error.
	if !kill.Stop() {
		return fmt.Errorf("node %d did not exit within %v of SIGTERM", i+1, nodeWaitTimeout)
	}
	return nil
}

func (cl *cluster) awaitHealthy(ctx context.Context, i int) error {
	address := cl.HTTP(i)
	path := "/healthz"
	if cl.topology == ownHosts {
		address = cl.Health(i)
		path = "/readyz"
	} else if cl.Name == "etcd" {
		address = cl.Endpoint(i)
		path = "/health"
	}
	return pollUntil(ctx, fmt.Sprintf("node %d to become healthy", i+1), func() bool {
		status, _ := httpGet(ctx, address, path)
		return status == http.StatusOK
	})
}

// saveLogs copies the log of each node to a file whose name begins with prefix.
func (cl *cluster) saveLogs(prefix string) {
	_ = os.MkdirAll(filepath.Dir(prefix), 0o755) // WriteFile reports a missing directory.
	for i := range max(cl.Size(), len(cl.Hosts)) {
		log, err := os.ReadFile(cl.LogFile(i))
		if err == nil {
			err = os.WriteFile(fmt.Sprintf("%s-%d.log", prefix, i+1), log, 0o644)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "recovery: saving a log:", err)
		}
	}
}

// httpGet returns the status and the body of an HTTP response. The status is 0 if there was none.
func httpGet(ctx context.Context, address, path string) (int, string) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	r, _ := testenv.Fetch(ctx, http.DefaultClient, "GET", "http://"+address+path, "")
	return r.Status, r.Body
}

// pollUntil polls until done reports true.
func pollUntil(ctx context.Context, event string, done func() bool) error {
	for begin := time.Now(); !done(); time.Sleep(20 * time.Millisecond) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if time.Since(begin) > nodeWaitTimeout {
			return fmt.Errorf("waited %v for %s; use -logs to keep the logs",
				nodeWaitTimeout, event)
		}
	}
	return nil
}

// sleep waits for d, or until ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
