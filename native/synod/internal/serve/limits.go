package serve

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/native/internal/socket"
)

const (
	// ownFiles are the open files that a node keeps for itself: its log and snapshots, and the
	// connections that it dials.
	ownFiles = 128
	// maxFiles stands for a system that sets no limit.
	maxFiles = 1 << 30
	// maxOthers bounds the connections of peers, and those of browsers and monitoring.
	maxOthers = 1024
	// minConnections is what each kind of listener may have, however few files the system allows.
	minConnections = 16
)

// connections bounds how many connections the listeners have at a time. Otherwise clients could
// take all files that the system allows this process: the log could not open its next segment,
// which stops the node, and other nodes could not connect. Further connections wait until others
// end.
type connections struct {
	clients, peers, pages *socket.Limiter

	log    *slog.Logger
	warned atomic.Int64 // in minutes since 1970
}

func newConnections(files int, log *slog.Logger) *connections {
	room := files - ownFiles
	others := max(min(room/8, maxOthers), minConnections)
	c := &connections{log: log, peers: socket.NewLimiter(others, func() {}),
		pages: socket.NewLimiter(others, func() {})}
	c.clients = socket.NewLimiter(max(room-2*others, minConnections), c.warn)
	return c
}

func (c *connections) warn() {
	minute := time.Now().Unix() / 60
	if err := c.crowded(); err != nil && c.warned.Swap(minute) != minute {
		c.log.Error(err.Error())
	}
}

// crowded returns an error while no further client can connect.
func (c *connections) crowded() error {
	if open, most := c.clients.Count(); open == most {
		return fmt.Errorf("all %d client connections are in use, and further clients wait: raise "+
			"the limit of open files (ulimit -n, or LimitNOFILE)", most)
	}
	return nil
}

func (c *connections) metrics() []prometheus.Collector {
	_, most := c.clients.Count()
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "synod_client_connections",
			Help: "Open connections of clients."}, func() float64 {
			open, _ := c.clients.Count()
			return float64(open)
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "synod_client_connections_limit",
			Help: "How many connections clients may have, given the limit of open files."},
			func() float64 { return float64(most) }),
	}
}
