package remote

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/lookup"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file keeps the time of a name's lookup out of the commands' own time limits.

// names is shared by all connections of a command, so that it waits for a slow lookup only once.
var names lookup.Names

// nameServerAnswered is closed once a lookup has shown how long the name servers need.
var (
	nameServerAnswered   = make(chan struct{})
	noteNameServerAnswer = sync.OnceFunc(func() { close(nameServerAnswered) })
)

// connectTimeout limits a TCP connection, as gRPC does by default. Most callers give up sooner.
const connectTimeout = 20 * time.Second

// nameServerFailover allows for two silent name servers, for each of which a resolver waits 5 s.
const nameServerFailover = 11 * time.Second

// Dial opens a direct TCP connection, and reuses the answer of a slow lookup. It ignores the
// network, which an http.Transport passes.
func Dial(ctx context.Context, _, address string) (net.Conn, error) {
	return lookup.Dial(ctx, names.Resolve, address, connectTimeout)
}

// ProxyFor returns the proxy through which gRPC reaches an endpoint, or nil.
func ProxyFor(endpoint string) *url.URL {
	e, _ := cli.ParseEndpoint(endpoint)
	if e.Network != "tcp" {
		return nil
	}
	// gRPC chooses its proxy in the same way, even without TLS.
	request := &http.Request{URL: &url.URL{Scheme: "https", Host: e.Address}}
	proxy, _ := http.ProxyFromEnvironment(request)
	return proxy
}

// hostToLookUp returns the host that this machine connects to for an endpoint, or "".
func hostToLookUp(endpoint string) string {
	if proxy := ProxyFor(endpoint); proxy != nil {
		return proxy.Hostname()
	}
	if e, err := cli.ParseEndpoint(endpoint); err == nil && e.Network == "tcp" {
		return cli.HostOf(e.Address)
	}
	return ""
}

// AwaitLookup waits until the name that leads to an endpoint has been looked up. Call it before a
// time limit begins.
func (f *Flags) AwaitLookup(ctx context.Context, endpoint string) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(f.LookupLimit, lookup.Timeout))
	defer cancel()
	host := hostToLookUp(endpoint)
	_, err := names.Resolve(ctx, host)
	if err == nil && lookup.NeedsNameServer(host) {
		noteNameServerAnswer()
	}
	return err
}

// awaitOtherLookup is like AwaitLookup once some node has answered. It gives up on an overdue name.
func (f *Flags) awaitOtherLookup(ctx context.Context, endpoint string, margin time.Duration) error {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	go func() {
		waitUntilOverdue(ctx, margin)
		giveUp()
	}()
	return f.AwaitLookup(ctx, endpoint)
}

// waitUntilOverdue waits as long as the name servers need, and then for a margin. A name that takes
// even longer is probably down with its site.
func waitUntilOverdue(ctx context.Context, margin time.Duration) {
	// A node that was reached without a name server has not shown how fast those are.
	select {
	case <-nameServerAnswered:
	case <-time.After(nameServerFailover):
	case <-ctx.Done():
	}

	select {
	case <-time.After(names.Longest() + margin):
	case <-ctx.Done():
	}
}

// AwaitLookups calls AwaitLookup for all endpoints at once, and returns the failures.
func (f *Flags) AwaitLookups(ctx context.Context) []error {
	failures := make([]error, len(f.Endpoints.List))
	var all sync.WaitGroup
	for i, endpoint := range f.Endpoints.List {
		all.Go(func() { failures[i] = f.AwaitLookup(ctx, endpoint) })
	}
	all.Wait()
	return slices.DeleteFunc(failures, func(err error) bool { return err == nil })
}

// AwaitLookupsBriefly is like AwaitLookups, but gives up on overdue names once a node answers.
func (f *Flags) AwaitLookupsBriefly(ctx context.Context) []error {
	ctx, giveUp := context.WithCancel(ctx)
	var search sync.WaitGroup
	defer search.Wait() // etcdctl must not replace gRPC's logger during a probe
	defer giveUp()
	search.Go(func() {
		select {
		case <-ctx.Done():
			return // usually all names are known at once, and no node has to be asked
		case <-time.After(probeGrace):
		}
		if node, _ := f.FindNode(ctx, DialTimeout, RequestTimeout); node.Reach > ReachedNothing {
			waitUntilOverdue(ctx, probeGrace)
			giveUp()
		}
	})
	return f.AwaitLookups(ctx)
}

// SlowAnswer returns the IP addresses of a host if AwaitLookup has just found them, but slowly.
func SlowAnswer(host string) []string { return names.SlowAnswer(host) }

// LookupAllowance returns the time to add to a limit for a client that does not use Dial, and so
// repeats the lookup. It is 0 unless AwaitLookup was slow.
func LookupAllowance(endpoint string) time.Duration {
	if SlowAnswer(hostToLookUp(endpoint)) != nil {
		return lookup.Timeout
	}
	return 0
}

// ProxyAllowance is the LookupAllowance of a gRPC client, which repeats only the lookup of a proxy.
func (f *Flags) ProxyAllowance(endpoint string) time.Duration {
	if ProxyFor(endpoint) == nil || f.LookupLimit != 0 {
		return 0
	}
	return LookupAllowance(endpoint)
}
