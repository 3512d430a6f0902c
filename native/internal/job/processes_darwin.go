package job

import "golang.org/x/sys/unix"

func listProcesses() (all []process, err error) {
	const zombie = 5 // SZOMB in sys/proc.h
	procs, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	for _, p := range procs {
		all = append(all, process{
			id:      int(p.Proc.P_pid),
			parent:  int(p.Eproc.Ppid),
			group:   int(p.Eproc.Pgid),
			started: uint64(p.Proc.P_starttime.Nano()),
			ended:   p.Proc.P_stat == zombie,
		})
	}
	return all, err
}
