package rsmtest

import (
	"fmt"
	"reflect"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// appliedCommand is a command that has taken effect, and the reference machine's result.
type appliedCommand struct {
	slot    uint64
	tag     int
	version int // the version in effect
	result  string
}

// replayBookmark is the bookmark of the machines that belong to no node.
var replayBookmark = []byte("rsmtest")

func (s *service) describe(n uint64) string {
	return fmt.Sprintf("command %d, %.200q,", n, s.commands[s.history[n-1].tag])
}

// extendHistory applies a command to the reference machine, in a batch of its own.
func (s *service) extendHistory(c appliedCommand) {
	s.reference.UseVersion(c.version)
	c.result = s.reference.apply(c.slot, s.commands[c.tag])
	s.reference.commit(replayBookmark)
	s.history, s.appliedAt = append(s.history, c), time.Now()
}

// replay applies the first n commands to a new machine, in as few batches as possible. It describes
// the first result that differs from the reference machine's, or returns "".
func (s *service) replay(m *instance, n uint64) (difference string) {
	m.UseVersion(0)
	for i, c := range s.history[:n] {
		if c.version != m.version {
			m.commit(replayBookmark)
			m.UseVersion(c.version)
		}
		if result := m.apply(c.slot, s.commands[c.tag]); result != c.result && difference == "" {
			difference = fmt.Sprintf("%s returns %.200q instead of %.200q", s.describe(uint64(i+1)),
				result, c.result)
		}
	}
	m.commit(replayBookmark)
	return difference
}

// replayAll applies the whole history to a new machine. It describes any difference from the
// reference machine, whose state is want, or returns "".
func (s *service) replayAll(m *instance, want any) (difference string) {
	if difference := s.replay(m, uint64(len(s.history))); difference != "" {
		return difference
	}
	if diff := diffStates(want, m.state()); diff != "" {
		return fmt.Sprintf("the same commands lead to another state:\n%.4000s", diff)
	}
	return ""
}

// replaysAgree reports whether repeated replays give the same results and state. It replays many
// times, because a small map often has the same iteration order by chance.
func (s *service) replaysAgree() bool {
	for range 30 {
		m := s.open(s.openNew, nil)
		difference := s.replayAll(m, s.reference.state())
		if m.close(); difference != "" {
			return false
		}
	}
	return true
}

// state returns the parts of the machine that must be equal on all nodes.
func (m *instance) state() (state any) {
	m.call("a view function", func() error { state = m.s.view(m.user); return nil })
	return state
}

var stateOptions = cmp.Options{
	cmp.Exporter(func(reflect.Type) bool { return true }),
	cmpopts.EquateEmpty(),
	cmpopts.EquateNaNs(),
	cmp.FilterPath(func(p cmp.Path) bool {
		t := p.Last().Type()
		return t.Kind() == reflect.Func || t.Kind() == reflect.Chan || t.PkgPath() == "sync"
	}, cmp.Ignore()),
}

func diffStates(x, y any) string {
	if reflect.DeepEqual(x, y) { // much faster than cmp.Diff
		return ""
	}
	return cmp.Diff(x, y, stateOptions)
}
