package rsmtest

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// findClockDependence replays the history with the clock in the past and in the future, where every
// deadline compares differently. It describes any difference, or returns "".
//
// Package synctest provides the clock, and ends the process if a channel that was made under that
// clock is used outside it. So the goroutines of a machine must start and end under the clock.
func (s *simulation) findClockDependence() (difference string) {
	want := s.referenceMachine.comparableState()
	_, closes := s.referenceMachine.userMachine.(io.Closer)
	concurrent := s.machineStartsGoroutines()
	if (concurrent && !closes) || os.Getenv("RSMTEST_CLOCK") == "real" {
		return s.diffReplayAfterRealDelay(want)
	}
	for _, year := range [...]int{2000, 2200} {
		var m *machineInstance
		if !concurrent { // the constructor may then share channels with the test
			m = s.openMachine(s.openNewVersion, nil)
		}
		runWithClockInYear(year, func() {
			if m == nil {
				m = s.openMachine(s.openNewVersion, nil)
			}
			defer m.close()
			difference = s.diffReplayFromReference(m, want)
		})
		if difference != "" {
			return fmt.Sprintf("with the clock in the year %d, %s", year, difference)
		}
	}
	return ""
}

// runWithClockInYear calls f while time.Now returns a time in the given year, which is 2000 or
// later.
func runWithClockInYear(year int, f func()) {
	// synctest panics if goroutines outlive f. That is no reason to fail a machine.
	defer func() { _ = recover() }()
	// The caller's testing.TB need not be a testing.T, and nothing is reported to this one.
	synctest.Test(new(testing.T), func(*testing.T) {
		// The odd time of day makes each field of the time differ from the real one more often.
		time.Sleep(time.Until(time.Date(year, time.March, 5, 7, 11, 13+year/200, 17, time.UTC)))
		f()
	})
}

// machineStartsGoroutines reports whether a machine has goroutines running after it has applied the
// history. It finds them by a profiler label, which they inherit.
func (s *simulation) machineStartsGoroutines() bool {
	label := fmt.Sprintf("service %p", s)
	var m *machineInstance
	pprof.Do(context.Background(), pprof.Labels("rsmtest", label), func(context.Context) {
		m = s.openMachine(s.openNewVersion, nil)
		s.replayAppliedCommands(m, uint64(len(s.appliedCommands)))
	})
	defer m.close()
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder does not fail
	return strings.Contains(profile.String(), label)
}

// diffReplayAfterRealDelay is the weaker check on the real clock. It waits for a second, but only
// once per test.
func (s *simulation) diffReplayAfterRealDelay(want any) (difference string) {
	s.replayDelayOnce.Do(func() { time.Sleep(time.Until(s.lastAppliedAt.Add(time.Second))) })
	m := s.openMachine(s.openNewVersion, nil)
	defer m.close()
	difference = s.diffReplayFromReference(m, want)
	if difference != "" {
		return "a moment later, " + difference
	}
	return ""
}
