//go:build unix

package job

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// A process is an entry of the system's process table.
type process struct {
	id, parent, group int
	started           uint64 // tells the process from a later one with the same ID
	ended             bool   // it only waits for its parent to collect it
}

// A family is the set of this process's descendants. It remembers those that it has seen, because
// only Linux keeps an orphan among them. The zero value is ready to use.
type family struct {
	started map[int]uint64 // by process ID
}

// members returns the running descendants.
func (f *family) members() []process {
	all, err := listProcesses()
	if err != nil {
		fmt.Fprintln(os.Stderr, "synod: cannot find the processes of the command:", err)
	}

	var found []process
	children := map[int][]process{}
	for _, p := range all {
		started, known := f.started[p.id]
		if p.parent == os.Getpid() || (known && started == p.started) {
			found = append(found, p)
		} else {
			children[p.parent] = append(children[p.parent], p)
		}
	}

	f.started = map[int]uint64{}
	for i := 0; i < len(found); i++ {
		p := found[i]
		f.started[p.id] = p.started
		found = append(found, children[p.id]...)
	}
	return slices.DeleteFunc(found, func(p process) bool { return p.ended })
}

// kill returns once no descendant runs.
func (f *family) kill() { killAll(f.members) }

// killAll kills the listed processes until none is left, because each may just have started another.
func killAll(list func() []process) {
	for {
		all := list()
		refused := signalAll(all, syscall.SIGKILL)
		if len(refused) < len(all) {
			time.Sleep(time.Millisecond)
			continue
		}
		if len(refused) > 0 {
			fmt.Fprintf(os.Stderr,
				"synod: cannot stop the processes %v, which belong to another user; stop them yourself, and put sudo before synod next time\n",
				refused)
		}
		return
	}
}

// signalAll sends a signal to processes, and returns the IDs of those for which it lacks permission.
func signalAll(all []process, s syscall.Signal) (refused []int) {
	for _, p := range all {
		if syscall.Kill(p.id, s) == syscall.EPERM {
			refused = append(refused, p.id)
		}
	}
	return refused
}
