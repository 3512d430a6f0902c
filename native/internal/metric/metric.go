// Package metric describes measurements and writes them in the text format of Prometheus.
//
// It exists so that package rsm need not import the Prometheus client. That library imports expvar,
// which publishes the program's command line on http.DefaultServeMux. Package prom connects the two
// for programs that use the client anyway.
package metric

import (
	"slices"
	"sync"
)

// A Desc describes a metric.
type Desc struct {
	Name, Help string
	Labels     []string
}

// A Kind is the type of a metric, as the text format spells it.
type Kind string

// The kinds of metrics.
const (
	KindGauge     Kind = "gauge"
	KindCounter   Kind = "counter"
	KindHistogram Kind = "histogram"
	KindSummary   Kind = "summary"
)

// A Sample is the value of a metric for one combination of labels.
type Sample struct {
	Desc   *Desc
	Kind   Kind
	Labels []string // the values of Desc.Labels
	Value  float64  // for a histogram or a summary, the sum of the observations

	Count     uint64              // the number of observations
	Buckets   map[float64]uint64  // a histogram's cumulative counts, by upper bound
	Quantiles map[float64]float64 // a summary's values, by quantile
}

// A Sink receives the samples of one collection.
type Sink func(Sample)

// Gauge reports the value of a gauge.
func (s Sink) Gauge(d *Desc, v float64, labels ...string) {
	s(Sample{Desc: d, Kind: KindGauge, Value: v, Labels: labels})
}

// Flag reports a gauge that is 1 or 0.
func (s Sink) Flag(d *Desc, set bool) {
	if set {
		s.Gauge(d, 1)
	} else {
		s.Gauge(d, 0)
	}
}

// Count reports the value of a counter.
func (s Sink) Count(d *Desc, v uint64, labels ...string) {
	s(Sample{Desc: d, Kind: KindCounter, Value: float64(v), Labels: labels})
}

// A Histogram counts observations by their size. It is safe for concurrent use.
type Histogram struct {
	desc        *Desc
	upperBounds []float64

	mu           sync.Mutex
	bucketCounts []uint64 // one for each bound, and one for larger values
	sum          float64
}

// NewHistogram returns a histogram whose upper bounds begin at first and double with each bucket.
func NewHistogram(d *Desc, first float64, buckets int) *Histogram {
	h := &Histogram{desc: d, bucketCounts: make([]uint64, buckets+1)}
	for bound := first; len(h.upperBounds) < buckets; bound *= 2 {
		h.upperBounds = append(h.upperBounds, bound)
	}
	return h
}

// Observe adds an observation.
func (h *Histogram) Observe(v float64) {
	i, _ := slices.BinarySearch(h.upperBounds, v)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.bucketCounts[i]++
	h.sum += v
}

// Collect reports the histogram.
func (h *Histogram) Collect(out Sink) {
	s := Sample{Desc: h.desc, Kind: KindHistogram, Buckets: map[float64]uint64{}}
	h.mu.Lock()
	for i, bound := range h.upperBounds {
		s.Count += h.bucketCounts[i]
		s.Buckets[bound] = s.Count
	}
	s.Count = s.Count + h.bucketCounts[len(h.upperBounds)]
	s.Value = h.sum
	h.mu.Unlock()
	out(s)
}
