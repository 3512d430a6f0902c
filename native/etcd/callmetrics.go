package etcd

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/synodlab/synod/native/internal/rpc"
)

// callMetrics counts calls under the metric names of go-grpc-prometheus, which etcd uses. That
// library cannot be used here, because it counts only in interceptors, which fast-path calls
// bypass.
type callMetrics struct {
	started, handled, msgsReceived, msgsSent *prometheus.CounterVec
	latency                                  *prometheus.HistogramVec
	byMethod                                 sync.Map // path → *methodMetrics
}

// methodMetrics caches the counters of one method, to avoid a label lookup on every call.
type methodMetrics struct {
	started, handledOK, msgsReceived, msgsSent prometheus.Counter
	handled                                    *prometheus.CounterVec // by code
	latency                                    prometheus.Observer
}

func newCallMetrics() *callMetrics {
	labels := []string{"grpc_type", "grpc_service", "grpc_method"}
	counter := func(name, help string, more ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "grpc_server_" + name + "_total",
			Help: help,
		}, append(more, labels...))
	}

	return &callMetrics{
		started: counter("started", "Number of gRPC requests and streams started, by grpc_method."),
		handled: counter("handled",
			"Number of gRPC requests and streams completed, by grpc_method, with their outcome in grpc_code.",
			"grpc_code"),
		msgsReceived: counter("msg_received",
			"Number of messages received from clients in gRPC requests and streams."),
		msgsSent: counter("msg_sent",
			"Number of messages sent to clients in gRPC responses and streams."),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "grpc_server_handling_seconds",
			Help: "Time in seconds that gRPC requests and streams took, by grpc_method.",
			// The buckets range from reads, which take a fraction of a millisecond, to writes,
			// which wait for several disks to sync.
			Buckets: prometheus.ExponentialBuckets(0.0001, 3, 12),
		}, labels),
	}
}

// Describe implements prometheus.Collector.
func (m *callMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range m.collectors() {
		c.Describe(ch)
	}
}

// Collect implements prometheus.Collector.
func (m *callMetrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.collectors() {
		c.Collect(ch)
	}
}

func (m *callMetrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.started, m.handled, m.msgsReceived, m.msgsSent, m.latency}
}

func (m *callMetrics) forMethod(kind, path string) *methodMetrics {
	if known, ok := m.byMethod.Load(path); ok {
		return known.(*methodMetrics)
	}
	service, name, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	l := prometheus.Labels{"grpc_type": kind, "grpc_service": service, "grpc_method": name}
	c := &methodMetrics{
		started:      m.started.With(l),
		msgsReceived: m.msgsReceived.With(l),
		msgsSent:     m.msgsSent.With(l),
		handled:      m.handled.MustCurryWith(l),
		latency:      m.latency.With(l),
	}
	c.handledOK = c.handled.WithLabelValues(codes.OK.String())
	m.byMethod.Store(path, c)
	return c
}

func (m *methodMetrics) recordCompletion(began time.Time, err error) {
	m.latency.Observe(time.Since(began).Seconds())
	if err == nil {
		m.handledOK.Inc()
	} else {
		m.handled.WithLabelValues(rpc.Status(err).Code().String()).Inc()
	}
}

func (m *methodMetrics) beginUnary() {
	m.started.Inc()
	m.msgsReceived.Inc()
}

func (m *methodMetrics) endUnary(began time.Time, err error) {
	if err == nil {
		m.msgsSent.Inc()
	}
	m.recordCompletion(began, err)
}

func (m *callMetrics) interceptUnary(ctx context.Context, r any, info *grpc.UnaryServerInfo,
	next grpc.UnaryHandler) (any, error) {
	c := m.forMethod("unary", info.FullMethod)
	began := time.Now()
	c.beginUnary()
	answer, err := next(ctx, r)
	c.endUnary(began, err)
	return answer, err
}

func (m *callMetrics) interceptStream(server any, s grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler) error {
	if server == nil { // do not count unknown methods, whose names are arbitrary client input
		return next(server, s)
	}
	kind := "server_stream"
	if info.IsClientStream {
		kind = "bidi_stream"
	}
	c := m.forMethod(kind, info.FullMethod)
	began := time.Now()
	c.started.Inc()
	err := next(server, meteredStream{s, c})
	c.recordCompletion(began, err)
	return err
}

type meteredStream struct {
	grpc.ServerStream
	metrics *methodMetrics
}

// SendMsg implements grpc.ServerStream.
func (s meteredStream) SendMsg(m any) error {
	err := s.ServerStream.SendMsg(m)
	if err == nil {
		s.metrics.msgsSent.Inc()
	}
	return err
}

// RecvMsg implements grpc.ServerStream.
func (s meteredStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	if err == nil {
		s.metrics.msgsReceived.Inc()
	}
	return err
}
