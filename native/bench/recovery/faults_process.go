package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"syscall"

	"golang.org/x/sys/unix"
)

// kill kills the victims, and restarts them at the end.
func (r *round) kill(ctx context.Context) (func() error, error) {
	if err := r.handleExits(ctx); err != nil {
		return nil, err
	}
	for _, i := range r.victims {
		r.Kill(i)
	}
	return func() error { return r.startNodes(ctx, r.victims) }, nil
}

// wipe is like kill, but the victims lose their data.
func (r *round) wipe(ctx context.Context) (func() error, error) {
	restart, err := r.kill(ctx)
	if err != nil {
		return nil, err
	}
	return restart, forEach(r.victims, func(i int) error { return os.RemoveAll(r.DataDir(i)) })
}

func (r *round) freeze(ctx context.Context) (func() error, error) {
	return func() error { return r.signal(r.victims, syscall.SIGCONT) }, r.suspend(ctx, r.victims)
}

func (r *round) startNodes(ctx context.Context, nodes []int) error {
	return forEach(nodes, func(i int) error { return r.StartNode(ctx, i) })
}

func (r *round) signal(nodes []int, s syscall.Signal) error {
	return forEach(nodes, func(i int) error { return r.Processes[i].Process.Signal(s) })
}

// suspend sends SIGSTOP, and waits until no thread of the nodes is running.
func (r *round) suspend(ctx context.Context, nodes []int) error {
	if err := r.signal(nodes, syscall.SIGSTOP); err != nil {
		return err
	}
	return forEach(nodes, func(i int) error {
		return pollUntil(ctx, fmt.Sprintf("node %d to freeze", i+1), func() bool {
			return r.inState(i, unix.WSTOPPED|unix.WEXITED)
		})
	})
}

// inState reports whether a process is in one of the given states of waitid(2), without reaping it.
func (r *round) inState(i, states int) bool {
	var info unix.Siginfo
	err := unix.Waitid(unix.P_PID, r.Processes[i].Process.Pid, &info,
		states|unix.WNOHANG|unix.WNOWAIT, nil)
	return err == nil && info.Signo != 0
}

// fatalMessage captures the reason for an exit from etcd's log, or from the output of Go's runtime.
var fatalMessage = regexp.MustCompile(
	`(?m)(?:"level":"(?:fatal|panic)".*?"msg":"|^panic: |^fatal error: )([^"\n]*)`)

// handleExits returns an error if a process of Synod has exited. It restarts a process of etcd,
// which is designed to run under a supervisor.
func (r *round) handleExits(ctx context.Context) error {
	for i := range r.Hosts {
		if !r.inState(i, unix.WEXITED) {
			continue
		}
		reason := fmt.Sprint(r.Processes[i].Wait())
		log, _ := os.ReadFile(r.LogFile(i)) // The log only adds an explanation.
		if match := fatalMessage.FindSubmatch(log); match != nil {
			reason = string(match[1])
		}
		if r.Name == "synod" {
			return fmt.Errorf("node %d has exited: %s", i+1, reason)
		}
		r.note("exited, and was restarted as by a supervisor: " + reason)
		if err := r.StartNode(ctx, i); err != nil {
			return err
		}
	}
	return nil
}
