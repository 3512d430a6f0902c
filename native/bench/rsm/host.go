package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/rpc"
	"os"
	"os/exec"
	"slices"
	"time"
)

// hostVariable is set in the environment of a child process that runs one node.
const hostVariable = "SYNOD_BENCH_HOST"

// A Host runs one node, and the clients while that node leads. It is controlled through net/rpc,
// whether it runs in this process or in a child. The measured commands never cross that connection.
type Host struct {
	ctx     context.Context
	node    node
	machine machine

	clients []client // of the last load
	elapsed time.Duration
}

// None is the argument or result of a call that has none.
type None = struct{}

// Open starts the node.
func (h *Host) Open(c NodeConfig, _ *None) (err error) {
	i := slices.IndexFunc(libraries, func(l library) bool { return l.name == c.Library })
	if err = os.MkdirAll(c.Dir, 0o700); err == nil {
		h.node, err = libraries[i].open(c, &h.machine)
	}
	return err
}

// Lead succeeds if the node is the leader and has proved it by committing a command.
func (h *Host) Lead(None, *None) error {
	if !h.node.isLeader() {
		return errors.New("no leader was elected")
	}
	ctx, cancel := context.WithTimeout(h.ctx, waitTimeout)
	defer cancel()
	return h.node.submit(ctx, newCommand())
}

// State returns the state of the machine.
func (h *Host) State(_ None, s *State) error {
	*s = h.machine.current()
	return nil
}

// serve answers calls until the connection is closed, and then stops the node.
func serve(ctx context.Context, conn io.ReadWriteCloser) error {
	h, server := &Host{ctx: ctx}, rpc.NewServer()
	if err := server.Register(h); err != nil {
		return err
	}
	if server.ServeConn(conn); h.node == nil {
		return nil
	}
	return h.node.close()
}

type pipes struct {
	io.Reader
	io.WriteCloser
}

// serveIfChild runs a host and exits, if startHost has started this process.
func serveIfChild() {
	if os.Getenv(hostVariable) == "" {
		return
	}
	if err := serve(context.Background(), pipes{os.Stdin, os.Stdout}); err != nil {
		fmt.Fprintln(os.Stderr, "rsm:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// A hostClient controls a Host.
type hostClient struct {
	*rpc.Client
	pid  int
	wait func() error
}

func startHost(ctx context.Context, ownProcess bool) (*hostClient, error) {
	if !ownProcess {
		ours, theirs := net.Pipe()
		done := make(chan error, 1)
		go func() { done <- serve(ctx, theirs) }()
		return &hostClient{rpc.NewClient(ours), os.Getpid(), func() error { return <-done }}, nil
	}
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	child := exec.CommandContext(ctx, program)
	child.Env, child.Stderr = append(os.Environ(), hostVariable+"=1"), os.Stderr
	in, inErr := child.StdinPipe()
	out, outErr := child.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := child.Start(); err != nil {
		return nil, err
	}
	return &hostClient{rpc.NewClient(pipes{out, in}), child.Process.Pid, child.Wait}, nil
}

func (h *hostClient) stop() error { return errors.Join(h.Close(), h.wait()) }
