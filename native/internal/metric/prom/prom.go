// Package prom passes the samples of package metric to the Prometheus client.
package prom

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/native/internal/metric"
)

// Sink returns a sink that sends its samples to out.
func Sink(out chan<- prometheus.Metric) metric.Sink {
	return func(s metric.Sample) {
		d := prometheus.NewDesc(s.Desc.Name, s.Desc.Help, s.Desc.Labels, nil)
		switch s.Kind {
		case metric.KindGauge:
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, s.Value, s.Labels...)
		case metric.KindCounter:
			out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, s.Value, s.Labels...)
		case metric.KindHistogram:
			out <- prometheus.MustNewConstHistogram(d, s.Count, s.Value, s.Buckets, s.Labels...)
		case metric.KindSummary:
			out <- prometheus.MustNewConstSummary(d, s.Count, s.Value, s.Quantiles, s.Labels...)
		}
	}
}

// Collector adapts a source of samples to prometheus.Collector.
type Collector func(metric.Sink)

// Describe sends nothing, because the set of metrics may change.
func (Collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c Collector) Collect(out chan<- prometheus.Metric) { c(Sink(out)) }
