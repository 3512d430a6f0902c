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

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// childProcessEnv is set in the environment of a child process that runs one node.
const childProcessEnv = "SYNOD_BENCH_HOST"

// A Host runs one node, and the clients while that node leads. It is controlled through net/rpc,
// whether it runs in this process or in a child. The measured commands never cross that connection.
type Host struct {
	ctx          context.Context
	node         node
	stateMachine checksumMachine

	clientResults []clientResult // of the last load
	loadDuration  time.Duration
}

// None is the argument or result of a call that has none.
type None = struct{}

// Open starts the node.
func (h *Host) Open(c NodeConfig, _ *None) (err error) {
	i := slices.IndexFunc(comparedLibraries, func(l consensusLibrary) bool {
		return l.name == c.Library
	})
	if err = os.MkdirAll(c.Dir, 0o700); err == nil {
		h.node, err = comparedLibraries[i].openNode(c, &h.stateMachine)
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
	*s = h.stateMachine.currentState()
	return nil
}

// serveHostRPC answers calls until the connection is closed, and then stops the node.
func serveHostRPC(ctx context.Context, conn io.ReadWriteCloser) error {
	h := &Host{ctx: ctx}
	server := rpc.NewServer()
	if err := server.Register(h); err != nil {
		return err
	}
	server.ServeConn(conn)
	if h.node == nil {
		return nil
	}
	return h.node.close()
}

type pipeConn struct {
	io.Reader
	io.WriteCloser
}

// serveIfChildProcess runs a host and exits, if startHost has started this process.
func serveIfChildProcess() {
	if os.Getenv(childProcessEnv) == "" {
		return
	}
	if err := serveHostRPC(context.Background(), pipeConn{os.Stdin, os.Stdout}); err != nil {
		fmt.Fprintln(os.Stderr, "rsm:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// A hostRPCClient controls a Host.
type hostRPCClient struct {
	*rpc.Client
	pid         int
	waitForExit func() error
}

func startHost(ctx context.Context, library string, where layout) (*hostRPCClient, error) {
	if where == oneProcess {
		ours, theirs := net.Pipe()
		done := make(chan error, 1)
		go func() { done <- serveHostRPC(ctx, theirs) }()
		return &hostRPCClient{rpc.NewClient(ours), os.Getpid(), func() error { return <-done }}, nil
	}
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	line := []string{program}
	if where.syncDelay > 0 {
		line = append(servers.DelaySyncs(library, where.syncDelay), program)
	}
	child := exec.CommandContext(ctx, line[0], line[1:]...)
	child.Env = append(os.Environ(), childProcessEnv+"=1")
	child.Stderr = os.Stderr
	in, inErr := child.StdinPipe()
	out, outErr := child.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := child.Start(); err != nil {
		return nil, err
	}
	return &hostRPCClient{rpc.NewClient(pipeConn{out, in}), child.Process.Pid, child.Wait}, nil
}

func (h *hostRPCClient) stop() error { return errors.Join(h.Close(), h.waitForExit()) }
