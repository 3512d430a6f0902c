package etcd

import (
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
)

// Metrics is an option for NewServer, and what it counts, to be registered: the requests, errors
// and latencies of each method, and the watches. The names are those of an etcd server.
type Metrics interface {
	grpc.ServerOption
	prometheus.Collector
}

// NewMetrics returns the Metrics of one server.
func NewMetrics() Metrics { return newMetrics() }

func newMetrics() *metrics { return &metrics{calls: newCallMetrics()} }

type metrics struct {
	grpc.EmptyServerOption
	calls   *callMetrics
	watches *watchServer                   // nil before NewServer has the option
	traffic func() (received, sent uint64) // nil unless a Frontend has it
}

func describeWatch(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("etcd_debugging_mvcc_"+name, help, nil, nil)
}

var (
	streamsDesc  = describeWatch("watch_stream_total", "Streams on which clients watch.")
	watchersDesc = describeWatch("watcher_total", "Watches that are open.")
	slowDesc     = describeWatch("slow_watcher_total",
		"Watches that are behind: their clients read slowly, or began at an old revision.")

	receivedDesc = prometheus.NewDesc("etcd_network_client_grpc_received_bytes_total",
		"Bytes that gRPC's clients sent to this node.", nil, nil)
	sentDesc = prometheus.NewDesc("etcd_network_client_grpc_sent_bytes_total",
		"Bytes that this node sent to gRPC's clients.", nil, nil)
)

// Describe is that of prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	m.calls.Describe(ch)
	ch <- streamsDesc
	ch <- watchersDesc
	ch <- slowDesc
	ch <- receivedDesc
	ch <- sentDesc
}

// Collect is that of prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	m.calls.Collect(ch)
	if m.traffic != nil {
		in, out := m.traffic()
		ch <- prometheus.MustNewConstMetric(receivedDesc, prometheus.CounterValue, float64(in))
		ch <- prometheus.MustNewConstMetric(sentDesc, prometheus.CounterValue, float64(out))
	}
	if m.watches == nil {
		return
	}
	streams, watchers, slow := m.watches.count()
	gauge := func(d *prometheus.Desc, v int) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v))
	}
	gauge(streamsDesc, streams)
	gauge(watchersDesc, watchers)
	gauge(slowDesc, slow)
}

// count counts the streams that are open, their watches, and those of them that are behind.
func (s *watchServer) count() (streams, watchers, slow int) {
	s.mu.Lock()
	h := s.hub
	s.mu.Unlock()
	if h == nil {
		return 0, 0, 0
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for w := range h.streams {
		watchers += len(w.watchers)
		slow += len(w.lagging)
	}
	return len(h.streams), watchers, slow
}
