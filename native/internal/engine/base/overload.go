package base

import (
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
)

const (
	// overloadPeriod is how long an overload is reported after the last refusal, and the shortest
	// time between two warnings in the log.
	overloadPeriod = 10 * paxos.Time(time.Second)
	// maxRefusedClients bounds the memory for finding the heaviest client, which is the one whose
	// refused requests were the largest in total.
	maxRefusedClients = 64
)

// A RefusalReason says why an overloaded node refused a request.
type RefusalReason int

// The reasons for refusing a request.
const (
	RefusedForDeadline RefusalReason = iota // a command could not have finished in time
	RefusedForMemory                        // commands or unfinished requests take too much memory
	RefusedRead                             // reads or their responses take too much memory
	RefusalReasons
)

// String returns the value of the metric label "reason".
func (r RefusalReason) String() string {
	return [RefusalReasons]string{"deadline", "write_memory", "read_memory"}[r]
}

// An Overload describes the requests that a node has refused recently. The zero value means none.
type Overload struct {
	// Refused counts the requests since the overload began.
	Refused int `json:"refused"`
	// Client and User name the client whose recently refused requests were the largest in total.
	// The connections of one user from one host count together, and Client is the address of the
	// latest. Both are empty for the program that embeds the node.
	Client string `json:"client,omitempty"`
	User   string `json:"user,omitempty"`
}

// Condition returns the overload as a condition, if there is one. It does not name the client.
func (o *Overload) Condition() health.Condition {
	if o.Refused == 0 {
		return health.Condition{}
	}
	return health.Overloaded.Saying("%s (%d so far)", health.Overloaded.New().What, o.Refused)
}

// Refusals records the requests that a node refuses because of overload. It is safe for concurrent
// use.
type Refusals struct {
	mu               sync.Mutex
	total            [RefusalReasons]uint64
	recent           int
	lastAt, warnedAt paxos.Time
	clients          []refusedClient
}

type refusedClient struct {
	host    netip.Addr
	user    string
	address net.Addr
	bytes   int64
}

// Add records the refusal of a request of the given size.
func (r *Refusals) Add(now paxos.Time, why RefusalReason, from Sender, bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if now-r.lastAt >= overloadPeriod {
		r.recent = 0
		r.clients = nil
	}
	r.total[why]++
	r.recent++
	r.lastAt = now

	c := refusedClient{user: from.User, address: from.Address, bytes: bytes}
	if tcp, ok := from.Address.(*net.TCPAddr); ok {
		c.host = tcp.AddrPort().Addr().Unmap()
	}

	lightest := 0
	for i := range r.clients {
		known := &r.clients[i]
		if known.host == c.host && known.user == c.user {
			known.address = c.address
			known.bytes += bytes
			return
		}
		if known.bytes < r.clients[lightest].bytes {
			lightest = i
		}
	}

	if len(r.clients) < maxRefusedClients {
		r.clients = append(r.clients, c)
		return
	}
	// By inheriting the bytes, a heavy client stays in the list however many light ones follow.
	c.bytes += r.clients[lightest].bytes
	r.clients[lightest] = c
}

// Total returns the number of refusals for one reason since the node started.
func (r *Refusals) Total(why RefusalReason) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.total[why]
}

// Report returns the current overload, and logs a warning about it from time to time.
func (r *Refusals) Report(now paxos.Time, log *slog.Logger) Overload {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recent == 0 || now-r.lastAt >= overloadPeriod {
		return Overload{}
	}

	heaviest := r.clients[0]
	for _, c := range r.clients {
		if c.bytes > heaviest.bytes {
			heaviest = c
		}
	}
	o := Overload{Refused: r.recent, User: heaviest.user}
	if heaviest.address != nil {
		o.Client = heaviest.address.String()
	}

	if r.warnedAt == 0 || now-r.warnedAt >= overloadPeriod {
		r.warnedAt = now
		log.Warn("this node is overloaded, and is refusing the requests of its heaviest clients",
			"refused", o.Refused, "client", o.Client, "user", o.User)
		for i := range r.clients {
			r.clients[i].bytes /= 4 // so that another client can take the first place
		}
	}

	return o
}
