//go:build !js

package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/library"
)

// BenchmarkWorkerRequests starts a new workerd for each kind of request. It reports the CPU time of
// the first request, the median CPU time of the later ones, and the final memory use.
func BenchmarkWorkerRequests(b *testing.B) {
	requireWorkerd(b)
	dir := buildWorker(b)
	k15, _ := library.Find("K-15")
	for _, c := range []struct {
		name  string
		later int
		path  string // N is replaced by a counter, so that every request misses the cache
		texts []string
	}{
		{"healthz", 50, "/healthz", nil},
		{"cached", 50, "/d/K-15.png", nil},
		{"page", 50, "/r/K-15&x=N", nil},
		{"svg", 50, "/d/K-15&x=N.svg", nil},
		{"png", 9, "/d/K-15&x=N.png", nil},
		{"run", 50, "", []string{k15.Text}},
		{"search", 1, "", []string{largeSearch}},
		{"4-searches", 1, "", slices.Repeat([]string{largeSearch}, 4)},
		{"too-large", 1, "", []string{longScenario}},
	} {
		b.Run(c.name, func(b *testing.B) {
			in := startIsolate(b, dir)
			ms := make([]float64, 1+c.later)
			for i := range ms {
				before := in.cpuTimeMs(b)
				if c.path != "" {
					got, _ := in.do(b, "GET", strings.ReplaceAll(c.path, "N", fmt.Sprint(i)), "")
					require.Equal(b, http.StatusOK, got.StatusCode)
				}
				for _, got := range in.runConcurrently(b, c.texts...) {
					require.Equal(b, c.texts[0] != longScenario, got.status == http.StatusOK,
						got.body)
				}
				found := in.probe(b) // by now the kernel has counted the request's time
				ms[i] = in.cpuTimeMs(b) - before
				b.ReportMetric(float64(found.Bytes)/1e6, "wasm-MB")
			}
			slices.Sort(ms[1:])
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(ms[0], "first-ms")
			b.ReportMetric(ms[1+c.later/2], "later-ms")
			b.ReportMetric(in.procValue(b, "status", "VmHWM:")*1024/1e6, "process-MB")
		})
	}
}

// cpuTimeMs returns the CPU time used so far by the thread that runs requests. It excludes V8's
// optimizing compiler, which runs on other threads.
func (in isolate) cpuTimeMs(b *testing.B) float64 { return in.procValue(b, "schedstat", "") / 1e6 }

// procValue returns the number that follows label in one of workerd's files in /proc.
func (in isolate) procValue(b *testing.B, file, label string) (n float64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", in.pid, file))
	require.NoError(b, err)
	_, behind, _ := strings.Cut(string(text), label)
	_, err = fmt.Sscan(behind, &n)
	require.NoError(b, err)
	return n
}

func BenchmarkWorkerSize(b *testing.B) {
	names, err := filepath.Glob(filepath.Join(buildWorker(b), "build", "*"))
	require.NoError(b, err)
	for _, name := range names {
		b.Run(filepath.Base(name), func(b *testing.B) {
			content, err := os.ReadFile(name)
			require.NoError(b, err)
			var packed bytes.Buffer
			w := gzip.NewWriter(&packed)
			_, _ = w.Write(content) // Close reports it
			require.NoError(b, w.Close())
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(len(content))/1e6, "MB")
			b.ReportMetric(float64(packed.Len())/1e6, "gzip-MB")
		})
	}
}
