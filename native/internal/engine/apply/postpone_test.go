package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// largeResponseMachine records its commands, and gives the same large response to each.
type largeResponseMachine struct {
	base.Machine
	response, log []byte
}

func (*largeResponseMachine) Format() base.Format   { return base.Format{} }
func (*largeResponseMachine) BeginBatch()           {}
func (*largeResponseMachine) EndBatch()             {}
func (*largeResponseMachine) Summary() base.Summary { return base.Summary{} }

func (m *largeResponseMachine) Apply(_ paxos.Slot, e *paxos.Entry, _ bool) base.Result {
	m.log = append(m.log, e.Data...)
	return base.Result{Response: m.response}
}

func TestLargeResponsesAreDeliveredBeforeMoreCommandsRun(t *testing.T) {
	m := &largeResponseMachine{response: make([]byte, maxResponseBytesPerJob/2)}
	q := NewQueue(base.Context{Config: new(base.Config), Turn: new(base.Turn)}, m)
	add := func(commands string) {
		var entries []paxos.Entry
		for _, c := range []byte(commands) {
			entries = append(entries, paxos.Entry{Kind: paxos.Value, Data: []byte{c}})
		}
		q.readyTasks = append(q.readyTasks, q.copyEntries(paxos.Slot(commands[0]), entries))
	}
	q.OnExecuted = func(first paxos.Slot, entries []paxos.Entry, _ []base.Result) {
		require.EqualValues(t, entries[0].Data[0], first)
		m.log = append(m.log, '|')
		if first == 'c' {
			add("ijklm") // this reuses the first task, whose last entry is still waiting
		}
	}
	add("abcde")
	q.Call(func() { m.log = append(m.log, '?') }, false, func() {})
	add("fgh")
	require.NoError(t, q.Flush())
	require.Equal(t, "ab|cd|e?f||gh|ij|kl|m|", string(m.log))
	require.Zero(t, q.pendingEntries)
	require.Zero(t, q.pendingBytes)
}
