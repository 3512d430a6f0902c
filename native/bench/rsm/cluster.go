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
)

const (
	clusterSize = 3

	// patience limits the wait for an election, for the last commands of a load, and for the
	// followers to catch up.
	patience = 20 * time.Second
)

// A library is one implementation of state machine replication.
type library struct {
	name string
	open func(nodeConfig, *machine) (node, error)
}

// A nodeConfig describes one node of a new cluster.
type nodeConfig struct {
	id    int            // from 1 to clusterSize
	dir   string         // an empty directory
	peers map[int]string // the host:port of every node, including this one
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
	dir          string
	nodes        [clusterSize]node
	machines     [clusterSize]machine
	acknowledged uint64 // the number of commands acknowledged since the cluster started
}

// startCluster starts the nodes with their data under dir, which stop removes.
func startCluster(ctx context.Context, l library, dir string) (*cluster, error) {
	peers, err := freeAddresses()
	if err != nil {
		return nil, err
	}
	c := &cluster{dir: dir}
	var errs [clusterSize]error
	var wg sync.WaitGroup
	for i := range c.nodes {
		wg.Go(func() {
			config := nodeConfig{i + 1, filepath.Join(dir, strconv.Itoa(i+1)), peers}
			if errs[i] = os.MkdirAll(config.dir, 0o700); errs[i] == nil {
				c.nodes[i], errs[i] = l.open(config, &c.machines[i])
			}
		})
	}
	wg.Wait()
	if err = errors.Join(errs[:]...); err == nil {
		_, err = c.leader(ctx)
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
	for _, n := range c.nodes {
		if n != nil {
			errs = append(errs, n.close())
		}
	}
	return errors.Join(append(errs, os.RemoveAll(c.dir))...)
}

// leader waits until a node is the leader and has proved it by committing a command.
func (c *cluster) leader(ctx context.Context) (leader node, err error) {
	err = retry(ctx, func(ctx context.Context) error {
		for _, n := range c.nodes {
			if n.isLeader() {
				leader = n
				return n.submit(ctx, newCommand())
			}
		}
		return errors.New("no leader was elected")
	})
	if err != nil {
		return nil, err
	}
	c.acknowledged++
	return leader, nil
}

// verify waits until every node has applied at least as many commands as were acknowledged, and
// all the nodes have the same state. A command that failed may have been applied nonetheless.
func (c *cluster) verify(ctx context.Context) error {
	return retry(ctx, func(context.Context) error {
		first := c.machines[0].current()
		for i := range c.machines {
			s := c.machines[i].current()
			if s.applied < c.acknowledged {
				return fmt.Errorf("node %d applied %d commands, but %d were acknowledged",
					i+1, s.applied, c.acknowledged)
			}
			if s != first {
				return fmt.Errorf("node %d has the state %+v, but node 1 has %+v", i+1, s, first)
			}
		}
		return nil
	})
}

// retry calls try until it succeeds. If that takes too long, retry returns try's last error.
func retry(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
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
