package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	clusterSize = 3

	// waitTimeout limits the wait for an election, for the last commands of a load, and for the
	// followers to catch up.
	waitTimeout = 20 * time.Second
)

// A consensusLibrary is one implementation of state machine replication.
type consensusLibrary struct {
	name     string
	openNode func(NodeConfig, *checksumMachine) (node, error)
}

// A NodeConfig describes one node of a new cluster.
type NodeConfig struct {
	Library string
	ID      int            // from 1 to clusterSize
	Dir     string         // an empty directory
	Peers   map[int]string // the host:port of every node, including this one
}

// A node adapts one running node of a library to the benchmark.
type node interface {
	// submit returns once the command is durable on a majority and this node has applied it. The
	// context has a deadline. The caller never modifies the command, so the library may keep it.
	submit(ctx context.Context, command []byte) error
	isLeader() bool
	close() error
}

// A cluster is the running nodes of one library and their state machines.
type cluster struct {
	dir           string
	hosts         [clusterSize]*hostRPCClient
	ackedCommands uint64 // the number of commands acknowledged since the cluster started
}

// startCluster starts the nodes with their data under dir, which stop removes.
func startCluster(
	ctx context.Context, l consensusLibrary, dir string, where layout,
) (*cluster, error) {
	peers, err := freeAddresses()
	if err != nil {
		return nil, err
	}
	c := &cluster{dir: dir}
	var errs [clusterSize]error
	var wg sync.WaitGroup
	for i := range c.hosts {
		wg.Go(func() {
			config := NodeConfig{l.name, i + 1, filepath.Join(dir, strconv.Itoa(i+1)), peers}
			if c.hosts[i], errs[i] = startHost(ctx, l.name, where); errs[i] == nil {
				errs[i] = c.hosts[i].Call("Host.Open", config, nil)
			}
		})
	}
	wg.Wait()
	if err = errors.Join(errs[:]...); err == nil {
		_, err = c.awaitLeader(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, c.stop())
	}
	return c, nil
}

// freeAddresses returns an unused loopback address for each node.
func freeAddresses() (map[int]string, error) {
	peers := map[int]string{}
	for id := 1; id <= clusterSize; id++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() // Hold every port until the end, so that they are all different.
		peers[id] = l.Addr().String()
	}
	return peers, nil
}

func (c *cluster) stop() error {
	var errs []error
	for _, h := range c.hosts {
		if h != nil {
			errs = append(errs, h.stop())
		}
	}
	return errors.Join(append(errs, os.RemoveAll(c.dir))...)
}

// awaitLeader waits until a node is the leader and has proved it by committing a command.
func (c *cluster) awaitLeader(ctx context.Context) (leader *hostRPCClient, err error) {
	err = retry(ctx, func(context.Context) (failures error) {
		for _, leader = range c.hosts {
			err := leader.Call("Host.Lead", None{}, nil)
			if err == nil {
				return nil
			}
			failures = errors.Join(failures, err)
		}
		return failures
	})
	if err != nil {
		return nil, err
	}
	c.ackedCommands++
	return leader, nil
}

// verifyReplicasAgree waits until every node has applied at least as many commands as were
// acknowledged, and all the nodes have the same state. A command that failed may have been applied
// nonetheless.
func (c *cluster) verifyReplicasAgree(ctx context.Context) error {
	return retry(ctx, func(context.Context) error {
		var first State
		for i, h := range c.hosts {
			var s State
			if err := h.Call("Host.State", None{}, &s); err != nil {
				return err
			}
			if i == 0 {
				first = s
			}
			if s.Applied < c.ackedCommands {
				return fmt.Errorf("node %d applied %d commands, but %d were acknowledged",
					i+1, s.Applied, c.ackedCommands)
			}
			if s != first {
				return fmt.Errorf("node %d has the state %+v, but node 1 has %+v", i+1, s, first)
			}
		}
		return nil
	})
}

// cpuTime returns the CPU time that the cluster's processes have used, or 0 if it is unknown.
func (c *cluster) cpuTime() (total time.Duration) {
	for i, h := range c.hosts {
		if i == 0 || h.pid != c.hosts[0].pid {
			used, _, _ := servers.Usage(h.pid)
			total += used
		}
	}
	return total
}

// retry calls try until it succeeds. If that takes too long, retry returns try's last error.
func retry(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", err, ctx.Err())
		case <-time.After(5 * time.Millisecond):
		}
	}
}
