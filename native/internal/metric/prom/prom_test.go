package prom

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/metric"
)

func scrape(h http.Handler) string {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return w.Body.String()
}

func scrapeCollector(c prometheus.Collector) string {
	r := prometheus.NewRegistry()
	r.MustRegister(c)
	return scrape(promhttp.HandlerFor(r, promhttp.HandlerOpts{}))
}

func TestExpositionFormatMatchesThePrometheusClient(t *testing.T) {
	odd := &metric.Desc{Name: "b_total", Help: "a\\b\n\"c\"", Labels: []string{"x", "y"}}
	source := func(out metric.Sink) {
		out.Count(odd, 1<<40, "1", "\\\n\"é")
		out.Gauge(&metric.Desc{Name: "a", Help: "A."}, -0.25)
		out.Count(odd, 0, "2", "")
		out(metric.Sample{Desc: &metric.Desc{Name: "c", Help: "C."}, Kind: metric.KindSummary,
			Count: 2, Value: 3, Quantiles: map[float64]float64{0: 1, 0.5: 2}})
	}
	require.Equal(t, scrapeCollector(Collector(source)), scrape(metric.Handler(source)))
}

func TestHistogramMatchesThePrometheusClient(t *testing.T) {
	ours := metric.NewHistogram(&metric.Desc{Name: "h", Help: "H."}, 50e-6, 16)
	theirs := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "h", Help: "H.",
		Buckets: prometheus.ExponentialBuckets(50e-6, 2, 16)})
	for _, v := range []float64{0, 50e-6, 51e-6, 0.3, 9} {
		ours.Observe(v)
		theirs.Observe(v)
	}
	require.Equal(t, scrapeCollector(theirs), scrape(metric.Handler(ours.Collect)))
	require.Equal(t, scrapeCollector(theirs), scrapeCollector(Collector(ours.Collect)))
}

func TestProcessMetricsMatchThePrometheusClient(t *testing.T) {
	types := regexp.MustCompile(`# TYPE go_.*`)
	if runtime.GOOS == "linux" {
		types = regexp.MustCompile(`# TYPE (go|process)_.*`)
	}
	require.Equal(t, types.FindAllString(scrape(promhttp.Handler()), -1),
		types.FindAllString(scrape(metric.Handler(metric.Runtime, metric.Process)), -1))
}
