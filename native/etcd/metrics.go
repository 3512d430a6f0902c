package etcd

import (
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
)

// Metrics is both an option for NewServer and a Prometheus collector. It exports the requests,
// errors and latencies of each method, and the number of watches, under etcd's metric names.
type Metrics interface {
	grpc.ServerOption
	prometheus.Collector
}

// NewMetrics returns the Metrics of one server.
func NewMetrics() Metrics { return newServerMetrics() }

func newServerMetrics() *serverMetrics { return &serverMetrics{calls: newCallMetrics()} }

type serverMetrics struct {
	grpc.EmptyServerOption
	calls        *callMetrics
	watches      *watchServer                   // nil until the option has been passed to a server
	trafficBytes func() (received, sent uint64) // nil unless the server is a Frontend
	requestBytes func() int                     // likewise
}

func newWatchMetricDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("etcd_debugging_mvcc_"+name, help, nil, nil)
}

var (
	watchStreamsMetric = newWatchMetricDesc("watch_stream_total", "Number of open watch streams.")
	watchersMetric     = newWatchMetricDesc("watcher_total",
		"Number of open watches on all streams.")
	slowWatchersMetric = newWatchMetricDesc("slow_watcher_total",
		"Number of watches that are behind, because their clients read slowly or they started at an old revision.")

	receivedBytesMetric = prometheus.NewDesc("etcd_network_client_grpc_received_bytes_total",
		"Number of bytes that this node has received from gRPC clients.", nil, nil)
	sentBytesMetric = prometheus.NewDesc("etcd_network_client_grpc_sent_bytes_total",
		"Number of bytes that this node has sent to gRPC clients.", nil, nil)
	requestBytesMetric = prometheus.NewDesc("synod_request_memory_bytes",
		"Size of the large requests that this node is receiving or has not answered yet.", nil, nil)
)

// Describe implements prometheus.Collector.
func (m *serverMetrics) Describe(ch chan<- *prometheus.Desc) {
	m.calls.Describe(ch)
	ch <- watchStreamsMetric
	ch <- watchersMetric
	ch <- slowWatchersMetric
	ch <- receivedBytesMetric
	ch <- sentBytesMetric
	ch <- requestBytesMetric
}

// Collect implements prometheus.Collector.
func (m *serverMetrics) Collect(ch chan<- prometheus.Metric) {
	m.calls.Collect(ch)
	if m.trafficBytes != nil {
		in, out := m.trafficBytes()
		ch <- prometheus.MustNewConstMetric(receivedBytesMetric, prometheus.CounterValue,
			float64(in))
		ch <- prometheus.MustNewConstMetric(sentBytesMetric, prometheus.CounterValue, float64(out))
		ch <- prometheus.MustNewConstMetric(requestBytesMetric, prometheus.GaugeValue,
			float64(m.requestBytes()))
	}
	if m.watches == nil {
		return
	}
	streams, watchers, slow := m.watches.countWatches()
	gauge := func(d *prometheus.Desc, v int) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v))
	}
	gauge(watchStreamsMetric, streams)
	gauge(watchersMetric, watchers)
	gauge(slowWatchersMetric, slow)
}

// countWatches returns the number of open streams, of their watches, and of the watches that are
// behind.
func (s *watchServer) countWatches() (streams, watchers, slow int) {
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
		slow += len(w.laggingWatchers)
	}
	return len(h.streams), watchers, slow
}
