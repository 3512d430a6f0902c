package metric

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// emitUnlabeledMetric reports a metric without labels. By convention, the name of a counter ends in
// "_total".
func (s Sink) emitUnlabeledMetric(name, help string, v float64) {
	kind := KindGauge
	if strings.HasSuffix(name, "_total") {
		kind = KindCounter
	}
	s(Sample{Desc: &Desc{Name: name, Help: help}, Kind: kind, Value: v})
}

// Runtime reports the state of the Go runtime, under the names that the Prometheus client uses.
func Runtime(out Sink) {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	for name, v := range map[string]uint64{
		"alloc_bytes":         m.Alloc,
		"alloc_bytes_total":   m.TotalAlloc,
		"sys_bytes":           m.Sys,
		"mallocs_total":       m.Mallocs,
		"frees_total":         m.Frees,
		"next_gc_bytes":       m.NextGC,
		"heap_alloc_bytes":    m.HeapAlloc,
		"heap_sys_bytes":      m.HeapSys,
		"heap_idle_bytes":     m.HeapIdle,
		"heap_inuse_bytes":    m.HeapInuse,
		"heap_released_bytes": m.HeapReleased,
		"heap_objects":        m.HeapObjects,
		"stack_inuse_bytes":   m.StackInuse,
		"stack_sys_bytes":     m.StackSys,
		"mspan_inuse_bytes":   m.MSpanInuse,
		"mspan_sys_bytes":     m.MSpanSys,
		"mcache_inuse_bytes":  m.MCacheInuse,
		"mcache_sys_bytes":    m.MCacheSys,
		"buck_hash_sys_bytes": m.BuckHashSys,
		"gc_sys_bytes":        m.GCSys,
		"other_sys_bytes":     m.OtherSys,
	} {
		out.emitUnlabeledMetric("go_memstats_"+name, "See runtime.MemStats.", float64(v))
	}
	out.emitUnlabeledMetric("go_memstats_last_gc_time_seconds", "See runtime.MemStats.",
		float64(m.LastGC)/1e9)
	for name, source := range map[string]string{
		"go_gc_gogc_percent":          "/gc/gogc:percent",
		"go_gc_gomemlimit_bytes":      "/gc/gomemlimit:bytes",
		"go_sched_gomaxprocs_threads": "/sched/gomaxprocs:threads",
		"go_threads":                  "/sched/threads/total:threads",
	} {
		s := []metrics.Sample{{Name: source}}
		metrics.Read(s)
		if s[0].Value.Kind() == metrics.KindUint64 {
			out.emitUnlabeledMetric(name, "See "+source+" in runtime/metrics.",
				float64(s[0].Value.Uint64()))
		}
	}
	out.emitUnlabeledMetric("go_goroutines", "The number of goroutines.",
		float64(runtime.NumGoroutine()))
	out.Gauge(&Desc{"go_info", "The version of Go.", []string{"version"}}, 1, runtime.Version())

	gc := debug.GCStats{PauseQuantiles: make([]time.Duration, 5)}
	quartiles := map[float64]float64{}
	debug.ReadGCStats(&gc)
	for i, pause := range gc.PauseQuantiles {
		quartiles[float64(i)/4] = pause.Seconds()
	}
	out(Sample{
		Desc:      &Desc{Name: "go_gc_duration_seconds", Help: "Pauses for garbage collection."},
		Kind:      KindSummary,
		Value:     gc.PauseTotal.Seconds(),
		Count:     uint64(gc.NumGC),
		Quantiles: quartiles,
	})
}

// Process reports the resources of this process, under the names that the Prometheus client uses.
// It omits any that it cannot read.
func Process(out Sink) {
	reportResourceUsage(out)
	p, err := procfs.Self()
	if err != nil {
		return
	}
	if s, err := p.Stat(); err == nil {
		out.emitUnlabeledMetric("process_virtual_memory_bytes", "Virtual memory.",
			float64(s.VirtualMemory()))
		out.emitUnlabeledMetric("process_resident_memory_bytes", "Resident memory.",
			float64(s.ResidentMemory()))
	}
	if n, err := p.Netstat(); err == nil {
		for way, v := range map[string]*float64{"receive": n.InOctets, "transmit": n.OutOctets} {
			if v == nil {
				v = new(float64)
			}
			out.emitUnlabeledMetric("process_network_"+way+"_bytes_total",
				"Traffic of the namespace.", *v)
		}
	}
}
