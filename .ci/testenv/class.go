package testenv

import (
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"testing"
)

// A test declares its classes by calling the functions in this file. Slow, Soak and NoRace skip it
// where it does not belong. The script .ci/class runs all the tests of one class. It finds them in
// the sources, so only Slow and Soak may be called from a helper.

// Slow skips a test in short mode, and so moves it from `make test` to `make test-full`. It is for
// tests that need more than about a second of CPU time.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("this test runs in `make test-full`")
	}
}

// Soak skips a test unless SYNOD_SOAK is set, as it is in `make soak`. It is for tests that are
// too slow to run for every change, and rarely break.
func Soak(t testing.TB) {
	t.Helper()
	if os.Getenv("SYNOD_SOAK") == "" {
		t.Skip("this test runs in `make soak`")
	}
}

// NoRace skips a test under the race detector, and make then runs it without the detector. It is
// for tests that would take minutes, miss their clients' deadlines, or measure the detector's
// memory.
func NoRace(t testing.TB) {
	t.Helper()
	if RaceEnabled() {
		t.Skip("this test runs without the race detector")
	}
}

// Smoke adds a test to `make test`, although that target leaves out the rest of its package. The
// Makefile lists those packages, most of whose tests start a cluster, a browser or a Worker.
func Smoke(testing.TB) {}

// Generator marks a test that can rewrite a committed file. `make picture` asks the browser tests
// to do so, and `make reference` asks the others.
func Generator(testing.TB) {}

// Seeded marks a simulation of wasm/npm, which `make soak PART=seeds` also runs on new seeds.
func Seeded(testing.TB) {}

// RaceEnabled reports whether the test was built with the race detector.
func RaceEnabled() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// ShortByDefault selects short mode for a plain `go test`, whose limit of ten minutes the slow
// tests of a large package could exceed. They still run with -run, -bench or SYNOD_SOAK, or with
// another -timeout, as the Makefile gives. Call it in TestMain.
func ShortByDefault() {
	flag.Parse()
	value := func(name string) flag.Value { return flag.Lookup("test." + name).Value }
	isSelected := value("run").String() != "" || value("bench").String() != ""
	if !isSelected && os.Getenv("SYNOD_SOAK") == "" && value("timeout").String() == "10m0s" {
		_ = value("short").Set("true") // a boolean flag accepts this
	}
}
