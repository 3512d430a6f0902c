package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	// dialTimeout is how long an endpoint may take to accept a connection.
	dialTimeout = 5 * time.Second
	// probeStagger is the head start that each endpoint has over the next one in the list.
	probeStagger = 250 * time.Millisecond
	// probeGrace is how long to wait for a node that serves clients, once another has answered.
	probeGrace = time.Second
)

var errNoNode = errors.New("no node answers")

// endpointList is the value of --endpoint.
type endpointList struct {
	list    []string
	isSet   bool
	appends bool // a repeated flag adds to the list instead of replacing it
}

// String implements pflag.Value.
func (e *endpointList) String() string { return strings.Join(e.list, ",") }

// Type implements pflag.Value.
func (e *endpointList) Type() string { return "string" }

// Set implements pflag.Value.
func (e *endpointList) Set(text string) error {
	if !e.isSet || !e.appends {
		e.list, e.isSet = nil, true
	}
	for endpoint := range strings.SplitSeq(text, ",") {
		e.list = append(e.list, strings.TrimSpace(endpoint))
	}
	return nil
}

// validateSyntax checks the flags with every endpoint, because a mistake in the last one must not
// stay hidden until the day that it is needed.
func (c *connectionFlags) validateSyntax() error {
	for _, endpoint := range c.endpoints.list {
		if _, err := c.parseEndpoint(endpoint); err != nil {
			return err
		}
	}
	return nil
}

// validate is like validateSyntax, and also reads the certificate files.
func (c *connectionFlags) validate() error {
	for _, endpoint := range c.endpoints.list {
		if _, _, err := c.addressAndTLSConfig(endpoint); err != nil {
			return err
		}
	}
	return nil
}

// reach says how far a probe got. A higher value is better.
type reach uint8

const (
	reachedNothing reach = iota
	reachedPort          // the handshake failed, for example because of a certificate
	reachedNode
	reachedServingNode
)

// probeResult is the outcome of asking one endpoint for its health.
type probeResult struct {
	endpoint string
	reach    reach
	err      error
}

// findNode returns the first endpoint whose node serves clients, or else the one that got furthest.
// It fails only if nothing answers at all, or if the command's certificate is to blame. An endpoint
// has the time dial to accept the connection, and the time total to answer. It also calls
// resolveLogin.
//
// Commands choose their node before they send a change, because they could not safely repeat it at
// a second one.
func (c *connectionFlags) findNode(ctx context.Context,
	dial, total time.Duration) (best probeResult, err error) {
	c.resolveLogin(ctx)
	probing, cancel := context.WithCancel(ctx)
	defer cancel()
	list := c.endpoints.list
	results := make(chan probeResult, len(list))
	anonymous := &connectionFlags{certFiles: c.certFiles} // a health check needs no login
	var giveUp <-chan time.Time
	var reasons []string
	for started, ended := 0, 0; ended < len(list) && best.reach < reachedServingNode; {
		var startNext <-chan time.Time
		if started < len(list) {
			endpoint := list[started]
			go func() { results <- anonymous.probe(probing, endpoint, dial, total) }()
			started, startNext = started+1, time.After(probeStagger)
		}
		select {
		case <-startNext:
		case <-giveUp:
			return best, nil
		case r := <-results:
			if ended++; r.reach == reachedNothing {
				reasons = append(reasons, r.err.Error())
			} else if r.reach > best.reach {
				if best = r; r.reach == reachedNode {
					giveUp = time.After(probeGrace)
				}
			}
		}
	}
	if best.reach == reachedPort && ctx.Err() == nil {
		return best, c.explainRefusal(best.err)
	}
	if best.reach > reachedNothing || ctx.Err() != nil {
		return best, context.Cause(ctx)
	}
	slices.Sort(reasons)
	return best, fmt.Errorf("%w at %s (%s); %s", errNoNode, strings.Join(list, ", "),
		strings.Join(slices.Compact(reasons), ", "), adviceForSilence(list))
}

// adviceForSilence says what to do if none of the endpoints answers.
func adviceForSilence(endpoints []string) string {
	for _, text := range endpoints {
		e, _ := cli.ParseEndpoint(text)
		// gRPC chooses its proxy in the same way, even without TLS.
		request := &http.Request{URL: &url.URL{Scheme: "https", Host: e.Address}}
		if proxy, _ := http.ProxyFromEnvironment(request); proxy != nil && e.Network == "tcp" {
			return "https_proxy sends the connection through " + proxy.Host + ", so check that " +
				"proxy and the cluster, or add the nodes to no_proxy"
		}
	}
	return "start the cluster, or name it with --config or --endpoint"
}

func (c *connectionFlags) probe(ctx context.Context, endpoint string,
	dial, total time.Duration) probeResult {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(total, cancel).Stop()
	dialing := time.AfterFunc(dial, cancel)
	defer dialing.Stop()
	var accepted atomic.Bool
	conn, err := c.connectAndNotify(endpoint, func() {
		accepted.Store(true)
		dialing.Stop()
	})
	if err != nil {
		return probeResult{endpoint, reachedNothing, err}
	}
	defer conn.Close()
	var server peer.Peer
	health, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{},
		grpc.Peer(&server))
	switch {
	case health.GetStatus() == healthpb.HealthCheckResponse_SERVING:
		return probeResult{endpoint, reachedServingNode, nil}
	case server.Addr != nil: // an error counts too, because package rsm has no health service
		return probeResult{endpoint, reachedNode, nil}
	case ctx.Err() != nil:
		return probeResult{endpoint, reachedNothing, errors.New("timed out")}
	case accepted.Load():
		return probeResult{endpoint, reachedPort, err}
	}
	// gRPC keeps only the text of the system's error, which comes last.
	text := status.Convert(err).Message()
	text = strings.Trim(text[strings.LastIndex(text, ": ")+1:], ` "`)
	return probeResult{endpoint, reachedNothing, errors.New(text)}
}

// notifyingTransport reports that a connection was accepted. A custom dialer could do so too, but
// it would turn off gRPC's support for proxies.
type notifyingTransport struct {
	credentials.TransportCredentials
	accepted func()
}

// ClientHandshake implements credentials.TransportCredentials.
func (t notifyingTransport) ClientHandshake(ctx context.Context, authority string,
	conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	t.accepted()
	return t.TransportCredentials.ClientHandshake(ctx, authority, conn)
}
