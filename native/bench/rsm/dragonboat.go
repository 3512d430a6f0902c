package main

import (
	"context"
	"fmt"
	"io"

	"github.com/lni/dragonboat/v4"
	sessions "github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"
)

// dragonboatShardID identifies the only Raft group.
const dragonboatShardID = 1

func init() {
	logger.SetLoggerFactory(func(string) logger.ILogger { return dragonboatLogger{} })
}

// openDragonboat starts a node of dragonboat. All settings that are not set here keep their
// defaults, so the node takes no snapshots. A single Raft group can use only one worker per stage
// of the engine, but reducing the workers to one was no faster.
func openDragonboat(c NodeConfig, m *checksumMachine) (node, error) {
	// Tan, dragonboat's log store, allocates 16 buffers of KVWriteBufferSize, which is 2 GiB per
	// node by default. The largest batch fits into 1 MiB, and the default was no faster.
	logDB := config.GetDefaultLogDBConfig()
	logDB.KVWriteBufferSize = 1 << 20

	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: c.Dir,
		RaftAddress: c.Peers[c.ID],
		// The documentation recommends an RTTMillisecond of 1 if a round trip takes less than a
		// millisecond. With 64 commands outstanding, 1 was also faster than 50.
		RTTMillisecond: 1,
		// The changelog of v4 recommends Tan for speed over Pebble, the default. Both sync every
		// append, and they were about equally fast in this benchmark.
		Expert: config.ExpertConfig{LogDBFactory: tan.Factory, LogDB: logDB},
	})
	if err != nil {
		return nil, err
	}
	members := map[uint64]dragonboat.Target{}
	for id, address := range c.Peers {
		members[uint64(id)] = address
	}
	create := func(_, _ uint64) statemachine.IStateMachine { return dragonboatMachine{m} }
	err = host.StartReplica(members, false, create, config.Config{
		ShardID:     dragonboatShardID,
		ReplicaID:   uint64(c.ID),
		CheckQuorum: true,
		// These match the defaults of hashicorp/raft, 100 ms and 1 s. The documentation of Config
		// suggests a factor of ten between them.
		HeartbeatRTT: 100,
		ElectionRTT:  1000,
	})
	if err != nil {
		host.Close()
		return nil, err
	}
	// The no-op session skips the detection of duplicates, which hashicorp/raft does not offer
	// either. The documentation of GetNoOPSession allows all goroutines to share it.
	return &dragonboatNode{uint64(c.ID), host, host.GetNoOPSession(dragonboatShardID)}, nil
}

type dragonboatNode struct {
	id      uint64
	host    *dragonboat.NodeHost
	session *sessions.Session
}

// submit uses the blocking API. Dragonboat's own benchmark also handles each request in a goroutine
// (see its docs/test.md), and waiting on the asynchronous Propose was not consistently faster.
func (n *dragonboatNode) submit(ctx context.Context, command []byte) error {
	_, err := n.host.SyncPropose(ctx, n.session, command)
	return err
}

func (n *dragonboatNode) isLeader() bool {
	leader, _, known, err := n.host.GetLeaderID(dragonboatShardID)
	return err == nil && known && leader == n.id
}

func (n *dragonboatNode) close() error {
	n.host.Close()
	return nil
}

// dragonboatMachine implements statemachine.IStateMachine. The documentation recommends it over
// IConcurrentStateMachine, which receives batches but was not consistently faster.
type dragonboatMachine struct{ *checksumMachine }

func (m dragonboatMachine) Update(entry statemachine.Entry) (statemachine.Result, error) {
	m.apply(entry.Cmd)
	return statemachine.Result{}, nil
}

func (m dragonboatMachine) SaveSnapshot(w io.Writer, _ statemachine.ISnapshotFileCollection,
	_ <-chan struct{},
) error {
	_, err := w.Write(m.snapshot())
	return err
}

func (m dragonboatMachine) RecoverFromSnapshot(r io.Reader, _ []statemachine.SnapshotFile,
	_ <-chan struct{},
) error {
	return m.restore(r)
}

func (m dragonboatMachine) Lookup(any) (any, error) { return m.currentState(), nil }
func (dragonboatMachine) Close() error              { return nil }

// dragonboatLogger implements logger.ILogger. It discards every message except a panic.
type dragonboatLogger struct{}

func (dragonboatLogger) SetLevel(logger.LogLevel) {}
func (dragonboatLogger) Debugf(string, ...any)    {}
func (dragonboatLogger) Infof(string, ...any)     {}
func (dragonboatLogger) Warningf(string, ...any)  {}
func (dragonboatLogger) Errorf(string, ...any)    {}

func (dragonboatLogger) Panicf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
