package admin

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"
)

// bucketsPerDecade is the number of histogram buckets per power of ten, one for each three-digit
// number from 100 to 999.
const bucketsPerDecade = 900

// latencyHistogram is a histogram of durations of up to 1000 seconds. Durations are counted in
// microseconds, rounded up to three significant digits.
type latencyHistogram struct {
	counts     [1000 + 6*bucketsPerDecade + 1]int
	totalCount int
}

func (l *latencyHistogram) add(d time.Duration) {
	us := int((d + time.Microsecond - 1) / time.Microsecond)
	decade := 0
	for ; us >= 1000; decade++ {
		us = (us + 9) / 10
	}
	l.counts[min(us+decade*bucketsPerDecade, len(l.counts)-1)]++
	l.totalCount++
}

// bucketUpperBoundMillis returns the duration that the bucket at index stands for.
func bucketUpperBoundMillis(index int) float64 {
	decade := max(index-100, 0) / bucketsPerDecade
	return float64(index-decade*bucketsPerDecade) * math.Pow10(decade) / 1000
}

// quantile returns the time, in milliseconds, within which perMille thousandths of the requests
// were answered.
func (l *latencyHistogram) quantile(perMille int) float64 {
	left := max((l.totalCount*perMille+999)/1000, 1)
	for i, n := range l.counts[:] {
		left -= n
		if left <= 0 {
			return bucketUpperBoundMillis(i)
		}
	}
	return 0
}

// displayRows groups the counts into six rows per power of ten. It omits empty rows at both ends.
func (l *latencyHistogram) displayRows() (rows []histogramRow) {
	for i, left, scale := 0, l.totalCount, 1.0; left > 0; scale *= 10 {
		for _, us := range [...]float64{10, 15, 20, 30, 50, 70} {
			row := histogramRow{UpToMS: us * scale / 1000}
			for ; i < len(l.counts) && bucketUpperBoundMillis(i) <= row.UpToMS; i++ {
				row.Count += l.counts[i]
			}
			if left > 0 && len(rows)+row.Count > 0 {
				rows = append(rows, row)
			}
			left -= row.Count
		}
	}
	return rows
}

func (l *latencyHistogram) benchResult(took time.Duration) BenchResult {
	return BenchResult{
		Requests:  l.totalCount,
		Seconds:   took.Seconds(),
		PerSecond: math.Round(float64(l.totalCount) / took.Seconds()),
		Histogram: l.displayRows(),
		Latency: latencyPercentiles{
			l.quantile(0),
			l.quantile(500),
			l.quantile(900),
			l.quantile(990),
			l.quantile(999),
			l.quantile(1000),
		},
	}
}

// BenchResult is the result of `synod bench`. Scripts rely on its JSON field names.
type BenchResult struct {
	Operation   string             `json:"operation"`
	Outstanding int                `json:"outstanding"`
	ValueBytes  int                `json:"value_bytes"`
	Requests    int                `json:"requests"` // successful requests
	Refusals    int                `json:"refusals"` // attempts that an overloaded node refused
	Seconds     float64            `json:"seconds"`
	PerSecond   float64            `json:"per_second"`
	Latency     latencyPercentiles `json:"latency_ms"`
	Histogram   []histogramRow     `json:"histogram"`
	// StoppedAtQuota is true if the run ended early, so as not to fill the store.
	StoppedAtQuota bool `json:"stopped_at_quota,omitempty"`
}

type latencyPercentiles struct {
	Min  float64 `json:"min"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p999"`
	Max  float64 `json:"max"`
}

// histogramRow counts the requests that took at most UpToMS, and longer than the previous row's
// limit.
type histogramRow struct {
	UpToMS float64 `json:"up_to_ms"`
	Count  int     `json:"count"`
}

func (r *BenchResult) print(out io.Writer) {
	fmt.Fprintf(out, "%.0f %ss a second: %d in %.2f s, %d in flight, values of %d bytes\n\n",
		r.PerSecond, r.Operation, r.Requests, r.Seconds, r.Outstanding, r.ValueBytes)

	const width = 40
	most := 0
	for _, row := range r.Histogram {
		most = max(most, row.Count)
	}
	for _, row := range r.Histogram {
		bar := strings.Repeat("█", row.Count*width/most)
		if bar == "" && row.Count > 0 {
			bar = "▏"
		}
		fmt.Fprintf(out, "  up to %5g ms  %-*s %9d %5.1f %%\n", row.UpToMS, width, bar, row.Count,
			100*float64(row.Count)/float64(r.Requests))
	}

	l := &r.Latency
	fmt.Fprintf(out, "\nlatency in ms: min %g, p50 %g, p90 %g, p99 %g, p99.9 %g, max %g\n", l.Min,
		l.P50, l.P90, l.P99, l.P999, l.Max)
	if r.StoppedAtQuota {
		fmt.Fprintln(out, "stopped early, so as not to fill the store's quota")
	}
	if r.Refusals > 0 {
		fmt.Fprintf(out, "attempts refused because of overload: %d (latencies include retries; try a lower --outstanding)\n",
			r.Refusals)
	}
}
