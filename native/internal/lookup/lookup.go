// Package lookup keeps a slow name server from preventing a connection.
//
// If the first of two name servers is silent, every lookup takes 5 s, which is also the usual limit
// of a dial. A lookup therefore has a limit of its own, and continues after its caller has given
// up. The next caller then gets its answer.
package lookup

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// Timeout limits a lookup.
	Timeout = 30 * time.Second
	// slowAfter is the duration from which a lookup counts as slow. The answer to a faster one is
	// never reused, so that a change of address is noticed at once.
	slowAfter = time.Second
	// reuseFor is how long the result of a slow lookup may be reused.
	reuseFor = time.Minute
)

// Names looks up host names. The zero value is ready for use, by any number of goroutines.
type Names struct {
	mu      sync.Mutex
	running map[string]*query
	slow    map[string]*query // the last successful lookup of each name, if it was slow
	longest time.Duration     // see Longest

	ask func(ctx context.Context, host string) ([]string, error) // nil, except in tests
}

// A query is one lookup. Its other fields are set before done is closed.
type query struct {
	done      chan struct{}
	addresses []string
	err       error
	endedAt   time.Time
}

// Resolve returns the IP addresses of a host. It begins a lookup unless one is running, and waits
// for that until ctx is done. If the previous lookup was slow and is recent, it returns that answer
// instead of waiting. Any error is a *net.DNSError.
func (n *Names) Resolve(ctx context.Context, host string) ([]string, error) {
	if !isName(host) {
		return []string{host}, nil
	}
	q := n.start(host)
	if previous := n.SlowAnswer(host); previous != nil {
		return previous, nil
	}
	select {
	case <-q.done:
		return q.addresses, q.err
	case <-ctx.Done():
		return nil, &net.DNSError{
			Name:      host,
			Err:       "no answer from the name server; the lookup is still pending",
			IsTimeout: true,
			UnwrapErr: ctx.Err(),
		}
	}
}

// SlowAnswer returns the addresses from the last lookup of a host, if that was slow and is recent.
func (n *Names) SlowAnswer(host string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if q := n.slow[host]; q != nil && time.Since(q.endedAt) < reuseFor {
		return q.addresses
	}
	return nil
}

// Longest returns the duration of the longest successful lookup, or 0 if none was slow.
func (n *Names) Longest() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.longest
}

// start returns the running lookup of a host, and begins one if there is none.
func (n *Names) start(host string) *query {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.running == nil {
		n.running = map[string]*query{}
		n.slow = map[string]*query{}
	}
	if n.running[host] == nil {
		n.running[host] = &query{done: make(chan struct{})}
		go n.run(host, n.running[host])
	}
	return n.running[host]
}

func (n *Names) run(host string, q *query) {
	defer close(q.done)
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	ask := n.ask
	if ask == nil {
		ask = Fresh
	}

	began := time.Now()
	q.addresses, q.err = ask(ctx, host)
	q.endedAt = time.Now()

	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.running, host)
	delete(n.slow, host)
	if took := q.endedAt.Sub(began); q.err == nil && took >= slowAfter {
		n.slow[host] = q
		n.longest = max(n.longest, took)
	}
}

// Fresh returns the IP addresses of a host from a lookup of its own, which ends with ctx. Unlike
// the default resolver, it never waits for an earlier lookup, whose packet may have been lost.
func Fresh(ctx context.Context, host string) ([]string, error) {
	if !isName(host) {
		return []string{host}, nil
	}
	shared := net.DefaultResolver
	own := net.Resolver{
		PreferGo:     shared.PreferGo,
		StrictErrors: shared.StrictErrors,
		Dial:         shared.Dial,
	}
	found, err := own.LookupIPAddr(ctx, host)
	var addresses []string
	for _, address := range found {
		addresses = append(addresses, address.String())
	}
	return addresses, err
}

// NeedsNameServer reports whether looking up a host requires a name server. IP addresses and the
// names in /etc/hosts do not.
func NeedsNameServer(host string) bool {
	// Windows knows localhost, although its hosts file does not list it.
	if !isName(host) || host == "localhost" {
		return false
	}
	offline := net.Resolver{
		PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.ErrUnsupported
		},
	}
	_, err := offline.LookupHost(context.Background(), host)
	return err != nil
}

// isName reports whether a host needs a lookup. An empty host stands for this machine.
func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}
