package fuzz

import "testing"

// BenchmarkSeeds measures how many events per second one core simulates and checks, including
// generating and parsing the plans. Run it with GOGC=400 to match `synod fuzz`.
func BenchmarkSeeds(b *testing.B) {
	r := NewRunner()
	r.Matrix = &Matrix{}
	events, seed := 0, uint64(0)
	for b.Loop() {
		seed++
		o := r.Run(Draw(seed, Shape{}), false)
		if o.Failure != nil {
			b.Fatalf("seed %d: %+v", seed, o.Failure)
		}
		events += o.Events
	}
	b.ReportMetric(float64(events)/b.Elapsed().Seconds(), "events/s")
	b.ReportMetric(float64(events)/float64(b.N), "events/run")
}

// BenchmarkProgressSearch measures how many states of the search one core finds and checks.
func BenchmarkProgressSearch(b *testing.B) {
	r := NewRunner()
	r.Matrix = &Matrix{}
	for seed := uint64(1); b.Loop(); seed++ {
		if _, o := r.runSearchState(seed, false); o.Failure != nil {
			b.Fatalf("seed %d: %+v", seed, o.Failure)
		}
	}
}
