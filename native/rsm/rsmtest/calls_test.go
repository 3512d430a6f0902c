package rsmtest_test

import (
	"io"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/rsm/rsmtest"
)

// worker applies its commands on a goroutine of its own.
type worker struct {
	*tally
	work chan func()
}

func newWorker(bug string) worker {
	m := worker{tallyWithBug(bug)(), make(chan func())}
	go func() {
		for f := range m.work {
			f()
		}
	}()
	return m
}

func (m worker) Apply(slot uint64, command []byte) []byte {
	result := make(chan []byte)
	m.work <- func() { result <- m.tally.Apply(slot, command) }
	return <-result
}

type closingWorker struct {
	worker
	onClose func()
}

func (m closingWorker) Close() error {
	close(m.work)
	m.onClose()
	return nil
}

func TestEveryStateMachineIsClosedExactlyOnce(t *testing.T) {
	t.Setenv("RSMTEST_SEEDS", "3")
	for bug, want := range map[string]string{"": "^$", "future deadline": "year 2200"} {
		open := 0
		require.Regexp(t, want, failureMessage(t, func(t testing.TB) {
			rsmtest.Run(t, func() closingWorker {
				open++
				return closingWorker{newWorker(bug), func() { open-- }}
			}, randomCommand)
		}))
		require.Zero(t, open)
	}
}

func TestStateMachineGoroutinesMayRunUntilTestCleanup(t *testing.T) {
	t.Setenv("RSMTEST_SEEDS", "2")
	rsmtest.Run(t, func() worker {
		m := newWorker("")
		t.Cleanup(func() { close(m.work) })
		return m
	}, randomCommand)
}

func TestHangIsReportedWithItsSeedAndStack(t *testing.T) {
	rsmtest.SetHangLimit(t, time.Second)
	require.Regexp(t, `(?s)seed 1: the machine hangs: Apply.*worker.Apply`,
		failureMessage(t, func(t testing.TB) {
			rsmtest.Run(t, func() worker { return worker{tally: tallyWithBug("")()} },
				randomCommand)
		}))
}

// viewWaitingMachine makes Apply wait until all views are written.
type viewWaitingMachine struct {
	*tally
	views sync.WaitGroup
}

func (m *viewWaitingMachine) Apply(slot uint64, command []byte) []byte {
	m.views.Wait()
	return m.tally.Apply(slot, command)
}

func (m *viewWaitingMachine) Snapshot() io.WriterTo {
	m.views.Add(1)
	view := m.tally.Snapshot()
	return writerFunc(func(w io.Writer) (int64, error) {
		defer m.views.Done()
		return view.WriteTo(w)
	})
}

func TestApplyMayBlockWhileASnapshotIsWritten(t *testing.T) {
	t.Setenv("RSMTEST_SEEDS", "5")
	rsmtest.Run(t, func() *viewWaitingMachine {
		return &viewWaitingMachine{tally: tallyWithBug("")()}
	}, randomCommand)
}
