package main

import (
	"context"
	"errors"
	"io"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// openHashicorp starts a node of hashicorp/raft. Settings that it does not mention keep their
// defaults, including the timeouts and the snapshot interval of two minutes.
func openHashicorp(c NodeConfig, m *checksumMachine) (_ node, err error) {
	logger := hclog.NewNullLogger()

	// According to its README, raft-wal syncs once per append where raft-boltdb syncs twice. It was
	// about twice as fast as raft-boltdb/v2 in this benchmark.
	store, err := wal.Open(c.Dir, wal.WithLogger(logger))
	if err != nil {
		return nil, err
	}
	defer closeOnError(store, &err)

	// The documentation of LogCache recommends it for stores without a cache of their own. This
	// capacity holds several full batches, and a larger one was no faster.
	log, err := raft.NewLogCache(4096, store)
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(c.Dir, 1, logger)
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransportWithConfig(c.Peers[c.ID], nil,
		&raft.NetworkTransportConfig{
			Logger:  logger,
			MaxPool: 3,
			Timeout: 10 * time.Second,
			// The field's documentation advises against more than the default of 2, except on
			// networks with a very high latency. Neither 1 nor 8 was consistently faster.
			MaxRPCsInFlight: raft.DefaultMaxRPCsInFlight,
			// The old format is only needed for compatibility with older nodes.
			MsgpackUseNewTimeFormat: true,
		})
	if err != nil {
		return nil, err
	}
	defer closeOnError(transport, &err)

	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(strconv.Itoa(c.ID))
	config.Logger = logger
	// The documentation of Config says that this enables committing the log in batches.
	config.BatchApplyCh = true
	// This is the largest batch that ValidateConfig accepts. The default of 64 was several times
	// slower with 1,024 commands outstanding.
	config.MaxAppendEntries = 1024
	// The documentation of Config describes the legacy metrics as duplicates.
	config.NoLegacyTelemetry = true

	var members raft.Configuration
	for id := 1; id <= clusterSize; id++ {
		members.Servers = append(members.Servers, raft.Server{
			ID:      raft.ServerID(strconv.Itoa(id)),
			Address: raft.ServerAddress(c.Peers[id]),
		})
	}
	if err := raft.BootstrapCluster(config, log, store, snapshots, transport, members); err != nil {
		return nil, err
	}
	r, err := raft.NewRaft(config, hashicorpMachine{m}, log, store, snapshots, transport)
	if err != nil {
		return nil, err
	}
	return &hashicorpNode{r, store}, nil
}

func closeOnError(c io.Closer, err *error) {
	if *err != nil {
		*err = errors.Join(*err, c.Close())
	}
}

type hashicorpNode struct {
	raft  *raft.Raft
	store *wal.WAL
}

// submit passes no timeout to Apply, because it would cost a timer per command and would only limit
// the wait to enqueue the command. A leader that loses its majority fails the pending commands.
func (n *hashicorpNode) submit(_ context.Context, command []byte) error {
	return n.raft.Apply(command, 0).Error()
}

func (n *hashicorpNode) isLeader() bool { return n.raft.State() == raft.Leader }

// close relies on Shutdown to close the transport.
func (n *hashicorpNode) close() error {
	return errors.Join(n.raft.Shutdown().Error(), n.store.Close())
}

// hashicorpMachine implements raft.BatchingFSM, which receives committed entries in batches.
type hashicorpMachine struct{ *checksumMachine }

var _ raft.BatchingFSM = hashicorpMachine{}

func (m hashicorpMachine) Apply(entry *raft.Log) any {
	if entry.Type == raft.LogCommand { // Batches also contain configuration changes.
		m.apply(entry.Data)
	}
	return nil
}

func (m hashicorpMachine) ApplyBatch(entries []*raft.Log) []any {
	results := make([]any, len(entries))
	for i, entry := range entries {
		results[i] = m.Apply(entry)
	}
	return results
}

func (m hashicorpMachine) Snapshot() (raft.FSMSnapshot, error) {
	return hashicorpSnapshot(m.snapshot()), nil
}

func (m hashicorpMachine) Restore(r io.ReadCloser) error { return m.restore(r) }

// hashicorpSnapshot implements raft.FSMSnapshot.
type hashicorpSnapshot []byte

func (s hashicorpSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (hashicorpSnapshot) Release() {}
