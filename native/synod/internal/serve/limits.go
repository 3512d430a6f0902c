package serve

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/socket"
)

const (
	// reservedFileDescriptors is the number of file descriptors reserved for the node's log,
	// snapshots and outgoing connections.
	reservedFileDescriptors = 128
	// maxOpenFiles is the limit to assume if the system sets none.
	maxOpenFiles = 1 << 30
	// maxNonClientConns limits the connections from peers and, separately, those from browsers and
	// monitoring.
	maxNonClientConns = 1024
	// minConnectionLimit is the lowest limit for any kind of listener, however few files the system
	// allows.
	minConnectionLimit = 16
)

// connectionLimits limits the number of open connections per kind of listener. Otherwise clients
// could use up all file descriptors: other nodes could not connect, and the log could not open its
// next segment, which stops the node. Connections over the limit wait until others close.
type connectionLimits struct {
	clients, peers, webUI *socket.Limiter

	log      *slog.Logger
	warnedAt atomic.Int64 // time of the last warning, in minutes since 1970
}

func newConnectionLimits(files int, log *slog.Logger) *connectionLimits {
	room := files - reservedFileDescriptors
	others := max(min(room/8, maxNonClientConns), minConnectionLimit)
	c := &connectionLimits{
		log:   log,
		peers: socket.NewLimiter(others, func() {}),
		webUI: socket.NewLimiter(others, func() {}),
	}
	c.clients = socket.NewLimiter(max(room-2*others, minConnectionLimit), c.logLimitReached)
	return c
}

func (c *connectionLimits) logLimitReached() {
	minute := time.Now().Unix() / 60
	if full := c.condition(); full.Name != "" && c.warnedAt.Swap(minute) != minute {
		c.log.Error(full.String())
	}
}

// condition returns a condition while the limit on client connections is reached.
func (c *connectionLimits) condition() health.Condition {
	if open, most := c.clients.Count(); open == most {
		return health.ConnectionsFull.Saying("all %d client connections are in use, and further clients wait",
			most)
	}
	return health.Condition{}
}

func (c *connectionLimits) metrics() []prometheus.Collector {
	_, most := c.clients.Count()
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "synod_client_connections",
			Help: "Number of open client connections.",
		}, func() float64 {
			open, _ := c.clients.Count()
			return float64(open)
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "synod_client_connections_limit",
			Help: "Maximum number of client connections, derived from the limit on open files.",
		},
			func() float64 { return float64(most) }),
	}
}
