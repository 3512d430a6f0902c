package testenv

import (
	"os/exec"
	"sync"
	"testing"
)

// KeepStartingProcesses starts short-lived processes until the test ends. Between its fork and its
// exec, each holds a copy of the test's open files and sockets.
func KeepStartingProcesses(t testing.TB) {
	t.Helper()
	program := Program(t, "true")
	var starters sync.WaitGroup
	t.Cleanup(starters.Wait)
	for range 4 {
		starters.Go(func() {
			for t.Context().Err() == nil {
				_ = exec.Command(program).Run()
			}
		})
	}
}
