package rsmtest

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/synodlab/synod/wasm/durable/fields"
)

// appliedCommand is a command that has taken effect, and the reference machine's result.
type appliedCommand struct {
	slot           uint64
	id             int
	machineVersion int // the version in effect
	result         string
}

// placeholderBookmark is the bookmark of the machines that belong to no node.
var placeholderBookmark = []byte("rsmtest")

func (s *simulation) describeCommand(n uint64) string {
	return fmt.Sprintf("command %d, %.200q,", n, s.commandsByID[s.appliedCommands[n-1].id])
}

// applyToReferenceMachine applies a command to the reference machine, in a batch of its own.
func (s *simulation) applyToReferenceMachine(c appliedCommand) {
	s.referenceMachine.UseVersion(c.machineVersion)
	c.result = s.referenceMachine.apply(c.slot, s.commandsByID[c.id])
	s.referenceMachine.commit(placeholderBookmark)
	s.appliedCommands = append(s.appliedCommands, c)
	s.lastAppliedAt = time.Now()
}

// replayAppliedCommands applies the first n commands to a new machine, in as few batches as
// possible. It describes the first result that differs from the reference machine's, or returns "".
func (s *simulation) replayAppliedCommands(m *machineInstance, n uint64) (difference string) {
	m.UseVersion(0)
	for i, c := range s.appliedCommands[:n] {
		if c.machineVersion != m.version {
			m.commit(placeholderBookmark)
			m.UseVersion(c.machineVersion)
		}
		if result := m.apply(c.slot, s.commandsByID[c.id]); result != c.result && difference == "" {
			difference = fmt.Sprintf("%s returns %.200q instead of %.200q",
				s.describeCommand(uint64(i+1)), result, c.result)
		}
	}
	m.commit(placeholderBookmark)
	return difference
}

// diffReplayFromReference applies the whole history to a new machine. It describes any difference
// from the reference machine, whose state is want, or returns "".
func (s *simulation) diffReplayFromReference(m *machineInstance, want any) (difference string) {
	if difference := s.replayAppliedCommands(m, uint64(len(s.appliedCommands))); difference != "" {
		return difference
	}
	if diff := diffStates(want, m.comparableState()); diff != "" {
		return fmt.Sprintf("the same commands lead to another state:\n%.4000s", diff)
	}
	return ""
}

// replayIsDeterministic reports whether repeated replays give the same results and state. It
// replays many times, because a small map often has the same iteration order by chance.
func (s *simulation) replayIsDeterministic() bool {
	for range 30 {
		m := s.openMachine(s.openNewVersion, nil)
		difference := s.diffReplayFromReference(m, s.referenceMachine.comparableState())
		m.close()
		if difference != "" {
			return false
		}
	}
	return true
}

// comparableState returns the parts of the machine that must be equal on all nodes.
func (m *machineInstance) comparableState() (state any) {
	m.callMethodUnderTest("a view function", func() error {
		state = m.sim.extractState(m.userMachine)
		return nil
	})
	return state
}

// diffOptions keep most of the differences that do not count out of a message.
var diffOptions = cmp.Options{
	cmp.Exporter(func(reflect.Type) bool { return true }),
	cmpopts.EquateEmpty(),
	cmpopts.EquateNaNs(),
	cmp.FilterPath(func(p cmp.Path) bool {
		if field, ok := p.Last().(cmp.StructField); ok {
			if fields.IsCache(p.Index(-2).Type().Field(field.Index())) {
				return true
			}
		}
		t := p.Last().Type()
		return t.Kind() == reflect.Func || t.Kind() == reflect.Chan || t.PkgPath() == "sync"
	}, cmp.Ignore()),
}

// diffStates describes the difference between two states, or returns "". Package fields decides, as
// it does in a Worker, and package cmp only shows the values.
func diffStates(x, y any) string {
	if reflect.DeepEqual(x, y) { // much faster than the digests
		return ""
	}
	names := fields.Differing(fields.Digest(x), fields.Digest(y))
	if len(names) == 0 {
		return ""
	}
	return strings.Join(names, ", ") + "\n" + cmp.Diff(x, y, diffOptions)
}
