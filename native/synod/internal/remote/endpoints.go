package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

const (
	// DialTimeout is how long an endpoint may take to accept a connection.
	DialTimeout = 5 * time.Second
	// probeStagger is the head start that each endpoint has over the next one in the list.
	probeStagger = 250 * time.Millisecond
	// probeGrace is how long to wait for a node that serves clients, once another has answered.
	probeGrace = time.Second
	// abortLimit bounds the wait for an aborted connection. A dial through a proxy cannot be aborted.
	abortLimit = 250 * time.Millisecond
)

// ErrNoNode reports that nothing answers at any endpoint.
var ErrNoNode = errors.New("no node answers")

// EndpointList is the value of --endpoint.
type EndpointList struct {
	List    []string
	IsSet   bool
	Appends bool // a repeated flag adds to the list instead of replacing it
}

// String implements pflag.Value.
func (e *EndpointList) String() string { return strings.Join(e.List, ",") }

// Type implements pflag.Value.
func (e *EndpointList) Type() string { return "string" }

// Set implements pflag.Value.
func (e *EndpointList) Set(text string) error {
	if !e.IsSet || !e.Appends {
		e.List = nil
		e.IsSet = true
	}
	for endpoint := range strings.SplitSeq(text, ",") {
		e.List = append(e.List, strings.TrimSpace(endpoint))
	}
	return nil
}

// ValidateSyntax checks the flags with every endpoint, because a mistake in the last one must not
// stay hidden until the day that it is needed.
func (f *Flags) ValidateSyntax() error {
	for _, endpoint := range f.Endpoints.List {
		if _, err := f.parseEndpoint(endpoint); err != nil {
			return err
		}
	}
	return nil
}

// Validate is like ValidateSyntax, and also reads the certificate files.
func (f *Flags) Validate() error {
	for _, endpoint := range f.Endpoints.List {
		if _, _, err := f.AddressAndTLSConfig(endpoint); err != nil {
			return err
		}
	}
	return nil
}

// Reach says how far a probe got. A higher value is better.
type Reach uint8

// The values of Reach.
const (
	ReachedNothing Reach = iota
	ReachedPort          // the handshake failed, for example because of a certificate
	ReachedNode
	ReachedServingNode
)

// ProbeResult is the outcome of asking one endpoint for its health.
type ProbeResult struct {
	Endpoint string
	Reach    Reach
	Err      error
}

// FindNode returns the first endpoint whose node serves clients, or else the one that got furthest.
// It fails only if nothing answers at all, or if the command's certificate is to blame. An endpoint
// has the time dial to accept the connection, and the time total to answer, both after the lookup
// of its name. It also calls ResolveLogin.
//
// Commands choose their node before they send a change, because they could not safely repeat it at
// a second one.
//
// If the default endpoint is a stopped node of `synod play`, FindNode adds that cluster's other
// nodes to f.Endpoints.
func (f *Flags) FindNode(ctx context.Context, dial, total time.Duration) (ProbeResult, error) {
	f.ResolveLogin(ctx)

	best, err := f.findListedNode(ctx, dial, total)
	if !errors.Is(err, ErrNoNode) || !f.usesDefaults() {
		return best, err
	}
	endpoints := playEndpoints(ctx, playListURL)
	if len(endpoints) < 2 {
		return best, err
	}
	f.Endpoints.List = endpoints
	return f.findListedNode(ctx, dial, total)
}

func (f *Flags) findListedNode(ctx context.Context,
	dial, total time.Duration) (best ProbeResult, err error) {
	// Probes use gRPC's logger, which etcdctl may replace without a lock as soon as this returns.
	var probes sync.WaitGroup
	defer probes.Wait()
	probing, cancel := context.WithCancel(ctx)
	defer cancel()

	list := f.Endpoints.List
	results := make(chan ProbeResult, len(list))
	// A health check needs no login.
	anonymous := &Flags{CertFiles: f.CertFiles, LookupLimit: f.LookupLimit}

	var giveUp <-chan time.Time
	var failures []error
	for started, ended := 0, 0; ended < len(list) && best.Reach < ReachedServingNode; {
		var startNext <-chan time.Time
		if started < len(list) {
			endpoint := list[started]
			probes.Go(func() { results <- anonymous.probe(probing, endpoint, dial, total) })
			started++
			startNext = time.After(probeStagger)
		}

		select {
		case <-startNext:
		case <-giveUp:
			return best, nil
		case r := <-results:
			ended++
			if r.Reach == ReachedNothing {
				failures = append(failures, r.Err)
			} else if r.Reach > best.Reach {
				best = r
				if r.Reach == ReachedNode {
					giveUp = time.After(probeGrace)
				}
			}
		}
	}

	if best.Reach == ReachedPort && ctx.Err() == nil {
		return best, f.ExplainRefusal(best.Err)
	}
	if best.Reach > ReachedNothing || ctx.Err() != nil {
		return best, context.Cause(ctx)
	}
	return best, explainSilence(list, failures)
}

// ChooseEndpoint selects the node that a command talks to.
func (f *Flags) ChooseEndpoint(ctx context.Context) (string, error) {
	// For the exit code of the callers, an unreadable certificate is a failure to connect.
	if err := f.Validate(); err != nil {
		return "", err
	}
	node, err := f.FindNode(ctx, DialTimeout, RequestTimeout)
	return node.Endpoint, err
}

// explainSilence says why none of the endpoints answers, and what to do.
func explainSilence(endpoints []string, failures []error) error {
	var reasons []string
	onlyLookupsFailed := true
	for _, err := range failures {
		reasons = append(reasons, err.Error())
		onlyLookupsFailed = onlyLookupsFailed && errors.As(err, new(*net.DNSError))
	}
	slices.Sort(reasons)

	advice := "start the cluster, or name it with --config or --endpoint"
	// One silent node says nothing about the others, and the default names only node 1.
	if len(endpoints) == 1 {
		advice = "if other nodes are running, name them with --endpoint; otherwise " + advice
	}
	if onlyLookupsFailed {
		advice = "no host name could be looked up, so check the names, and the name servers (DNS) of this machine"
	}
	for _, endpoint := range endpoints {
		if proxy := ProxyFor(endpoint); proxy != nil {
			advice = "https_proxy sends the connection through " + proxy.Host + ", so check that proxy and the cluster, or add the nodes to no_proxy"
		}
	}
	return fmt.Errorf("%w at %s (%s); %s", ErrNoNode, strings.Join(endpoints, ", "),
		strings.Join(slices.Compact(reasons), ", "), advice)
}

func (f *Flags) probe(ctx context.Context, endpoint string,
	dial, total time.Duration) ProbeResult {
	if err := f.AwaitLookup(ctx, endpoint); err != nil {
		return ProbeResult{endpoint, ReachedNothing, err}
	}
	allowance := f.ProxyAllowance(endpoint)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(total+allowance, cancel).Stop()
	dialing := time.AfterFunc(dial+allowance, cancel)
	defer dialing.Stop()

	attempt, abort := context.WithCancel(context.Background())
	defer abort()
	var accepted atomic.Bool
	conn, err := f.connectAndNotify(attempt, endpoint, func(socket net.Conn) {
		accepted.Store(true)
		dialing.Stop()
		context.AfterFunc(attempt, func() { _ = socket.Close() })
	})
	if err != nil {
		return ProbeResult{endpoint, ReachedNothing, err}
	}
	defer closeAndWait(conn, abort)

	var server peer.Peer
	health, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{},
		grpc.Peer(&server))
	switch {
	case health.GetStatus() == healthpb.HealthCheckResponse_SERVING:
		return ProbeResult{endpoint, ReachedServingNode, nil}
	case server.Addr != nil: // an error counts too, because package rsm has no health service
		return ProbeResult{endpoint, ReachedNode, nil}
	case ctx.Err() != nil:
		return ProbeResult{endpoint, ReachedNothing, errors.New("timed out")}
	case accepted.Load():
		return ProbeResult{endpoint, ReachedPort, err}
	}
	// gRPC keeps only the text of the system's error, which comes last.
	text := status.Convert(err).Message()
	text = strings.Trim(text[strings.LastIndex(text, ": ")+1:], ` "`)
	return ProbeResult{endpoint, ReachedNothing, errors.New(text)}
}

// closeAndWait closes a connection. gRPC's Close does not wait for an attempt to connect, so this
// first makes any such attempt fail by calling abort.
func closeAndWait(conn *grpc.ClientConn, abort func()) {
	if conn.GetState() == connectivity.Connecting {
		abort()
		ctx, cancel := context.WithTimeout(context.Background(), abortLimit)
		defer cancel()
		conn.WaitForStateChange(ctx, connectivity.Connecting)
	}
	_ = conn.Close()
}

// notifyingTransport reports that a connection was accepted. A custom dialer could do so too, but
// it would turn off gRPC's support for proxies.
type notifyingTransport struct {
	credentials.TransportCredentials
	accepted func(net.Conn)
}

// ClientHandshake implements credentials.TransportCredentials.
func (t notifyingTransport) ClientHandshake(ctx context.Context, authority string,
	conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	t.accepted(conn)
	return t.TransportCredentials.ClientHandshake(ctx, authority, conn)
}
