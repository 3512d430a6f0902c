package play

import "syscall"

const freezeSignal, resumeSignal = syscall.SIGSTOP, syscall.SIGCONT

// processAttributes resumes a frozen node if its parent is killed, so that it can notice and exit.
var processAttributes = &syscall.SysProcAttr{Pdeathsig: resumeSignal}
