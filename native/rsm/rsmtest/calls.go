package rsmtest

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

// hangTimeout is the real time after which a call of the user's code counts as hanging.
var hangTimeout = 20 * time.Second

// A failedCheck is the first check that failed for a seed.
type failedCheck struct{ name, detail string }

// fail ends the run with a failure, unless it has already failed.
func (s *simulation) fail(name, format string, args ...any) {
	s.failure.CompareAndSwap(nil, &failedCheck{name, fmt.Sprintf(format, args...)})
	s.world.Fail(name, format, args...)
}

func (s *simulation) failed() bool { return s.failure.Load() != nil }

// callUserCode runs the user's code under the watchdog, and reports a panic or an error as a
// failure. After a failure it does nothing, because the machine may be broken or missing.
func (s *simulation) callUserCode(name string, f func() error) {
	if !s.failed() {
		s.callUserCodeEvenIfFailed(name, f)
	}
}

func (s *simulation) callUserCodeEvenIfFailed(name string, f func() error) {
	defer s.runningUserFunc.Store(s.runningUserFunc.Swap(&name))
	defer func() {
		if p := recover(); p != nil {
			s.fail("panic", "%v\n%s", p, debug.Stack())
		}
	}()
	if err := f(); err != nil {
		s.fail(name+" fails", "%v", err)
	}
}

// runWithWatchdog runs f on another goroutine, and abandons it if a call of the user's code hangs.
func (s *simulation) runWithWatchdog(f func()) {
	done := make(chan bool, 1)
	go func() {
		returned := false
		defer func() { done <- returned }()
		f()
		returned = true
	}()

	// Count ticks instead of reading the clock, so that a pause of the whole process is no hang.
	const ticksPerLimit = 20
	var last *string
	for ticks := 0; ticks < ticksPerLimit; ticks++ {
		select {
		case returned := <-done:
			if !returned {
				s.failure.CompareAndSwap(nil, &failedCheck{
					"the run was stopped",
					"the machine or one of your functions called t.Fatal or runtime.Goexit",
				})
			}
			return
		case <-time.After(hangTimeout / ticksPerLimit):
		}
		if now := s.runningUserFunc.Load(); now == nil || now != last {
			last = now
			ticks = 0
		}
	}

	s.failure.CompareAndSwap(nil, &failedCheck{
		"the machine hangs",
		fmt.Sprintf("%s has not returned for %v\n%s", *last, hangTimeout, userCodeStacks()),
	})
}

// userCodeStacks returns the stacks of the goroutines that are running the user's code.
func userCodeStacks() (text string) {
	all := make([]byte, 8<<20)
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		top, _, found := strings.Cut(stack, "rsmtest.(*simulation).callUserCodeEvenIfFailed")
		if found {
			text += top[:strings.LastIndex(top, "\n")+1]
		}
	}
	return text
}
