package rsmtest

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

// hangLimit is the real time after which a call of the user's code counts as hanging.
var hangLimit = 20 * time.Second

// A failure is the first check that failed for a seed.
type failure struct{ name, detail string }

// fail ends the run with a failure, unless it has already failed.
func (s *service) fail(name, format string, args ...any) {
	s.failure.CompareAndSwap(nil, &failure{name, fmt.Sprintf(format, args...)})
	s.w.Fail(name, format, args...)
}

func (s *service) failed() bool { return s.failure.Load() != nil }

// call runs the user's code under the watchdog, and reports a panic or an error as a failure. After
// a failure it does nothing, because the machine may be broken or missing.
func (s *service) call(name string, f func() error) {
	if !s.failed() {
		s.callAlways(name, f)
	}
}

func (s *service) callAlways(name string, f func() error) {
	defer s.currentCall.Store(s.currentCall.Swap(&name))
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
func (s *service) runWithWatchdog(f func()) {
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
				s.failure.CompareAndSwap(nil, &failure{"the run was stopped",
					"the machine or one of your functions called t.Fatal or runtime.Goexit"})
			}
			return
		case <-time.After(hangLimit / ticksPerLimit):
		}
		if now := s.currentCall.Load(); now == nil || now != last {
			last, ticks = now, 0
		}
	}
	s.failure.CompareAndSwap(nil, &failure{"the machine hangs",
		fmt.Sprintf("%s has not returned for %v\n%s", *last, hangLimit, stacksOfCalls())})
}

// stacksOfCalls returns the stacks of the goroutines that are running the user's code.
func stacksOfCalls() (text string) {
	all := make([]byte, 8<<20)
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if top, _, found := strings.Cut(stack, "rsmtest.(*service).callAlways"); found {
			text += top[:strings.LastIndex(top, "\n")+1]
		}
	}
	return text
}
