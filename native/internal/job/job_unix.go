//go:build unix

package job

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
)

// A Job is a running command with its descendants.
type Job struct {
	guard  *exec.Cmd
	orders *os.File // each byte is a signal to pass on, or terminateOrder
}

// terminateOrder asks the guard to send SIGTERM to all processes. No signal has this number.
const terminateOrder = 0

// Notify relays the signals that are meant for a command to c.
func Notify(c chan<- os.Signal) {
	signal.Notify(c, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGUSR1,
		syscall.SIGUSR2)
	// Under nohup, the command must inherit the ignored signal, which a handler would prevent.
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(c, syscall.SIGHUP)
	}
}

// Start starts a command with the caller's open files, and with the given environment.
func Start(args, env []string) (*Job, error) {
	program, err := ownProgram()
	if err != nil {
		return nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()

	// The guard inherits this copy under its own number. With ExtraFiles, the pipe would replace a
	// descriptor that the shell may have opened for the command.
	inherited, err := syscall.Dup(int(r.Fd()))
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}
	defer syscall.Close(inherited)

	guard := &exec.Cmd{
		Path:   program,
		Args:   append([]string{guardName, strconv.Itoa(inherited)}, args...),
		Env:    env,
		Stdin:  os.Stdin,
		Stdout: os.Stdout,
		Stderr: os.Stderr,
	}
	// If somebody kills the guard, Wait has to find the command.
	if err := errors.Join(adoptOrphans(), guard.Start()); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return &Job{guard, w}, nil
}

// Signal passes a signal on to the command, unless that has received it too.
func (j *Job) Signal(s os.Signal) { j.order(byte(s.(syscall.Signal))) }

// Terminate asks all processes to end.
func (j *Job) Terminate() { j.order(terminateOrder) }

func (j *Job) order(b byte) {
	_, _ = j.orders.Write([]byte{b}) // this fails only if the job is ending anyway
}

// Kill ends all processes at once.
func (j *Job) Kill() {
	_ = j.orders.Close() // it may be closed already
}

// Wait waits until all processes have ended, and returns the command's exit code.
func (j *Job) Wait() (int, error) {
	err := j.guard.Wait()
	j.Kill()
	if state := j.guard.ProcessState; state != nil && state.Exited() {
		return state.ExitCode(), nil
	}
	new(family).kill()
	return 0, fmt.Errorf("the command was stopped, because its parent %s has ended: %w", guardName,
		err)
}
