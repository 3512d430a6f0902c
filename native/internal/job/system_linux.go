package job

import (
	"os"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// censusInterval is 0, which means never, because no descendant can leave the family.
const censusInterval = 0

// ownProgram returns a path that stays valid if an upgrade replaces the program's file.
func ownProgram() (string, error) { return "/proc/self/exe", nil }

func adoptOrphans() error {
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0))
}

func dieWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

func listProcesses() (all []process, err error) {
	procs, err := procfs.AllProcs()
	for _, p := range procs {
		s, err := p.Stat()
		if err != nil {
			continue // it has just ended
		}
		all = append(all, process{
			id:      s.PID,
			parent:  s.PPID,
			group:   s.PGRP,
			started: s.Starttime,
			// The state is that of the first thread, which may end before the others.
			ended: s.State == "Z" && s.NumThreads <= 1,
		})
	}
	return all, err
}
