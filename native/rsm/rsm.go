package rsm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/health"
)

// A Machine is the state that a group replicates. Every node has its own, and applies the same
// commands to it in the same order.
//
// The group calls these methods, and the functions given to [Group.Read], one at a time, so a
// machine needs no lock. None of them may call the group and wait for it.
type Machine interface {
	// Apply executes a command and returns its result. It may keep command. Slots increase with
	// each call, though not always by one, so they can serve as version numbers or fencing tokens.
	//
	// Apply must be deterministic: it must not depend on the clock, on random numbers or on the
	// order of a map. It must also accept any bytes, because a panic would stop every node.
	Apply(slot uint64, command []byte) (result []byte)
	// Snapshot returns a view of the current state that later commands do not change. The view is
	// written in the background while Apply continues to be called. Its WriteTo is called exactly
	// once, with a failing writer if necessary, and never waits for a later call of the machine.
	Snapshot() io.WriterTo
	// Restore replaces the whole state with one that a Snapshot has written, on any node. An error
	// stops this node.
	Restore(io.Reader) error
}

// A Group is this process's node of a replicated state machine. Any goroutine may call its methods.
type Group struct {
	engineHandle // gives package rsmprom access to the engine

	cfg          *base.Config
	engine       *engine.Node
	stateMachine *plain.Machine
	server       *nodeServer // nil if the node opens no port
	closeOnce    func() error

	closingCtx       context.Context // done when Close is called, or when the node stops by itself
	cancelClosingCtx context.CancelFunc
}

type engineHandle = engine.Handle

// Open starts a node. The machine must be in its initial state: Open restores it from the data
// directory before it returns. Open does not wait for the other nodes, but Do and Read do.
//
// A new group records that state in a snapshot just before its first command. Restarted and new
// nodes begin with that snapshot, whatever their own initial state is.
//
// Open may call Snapshot to identify the initial state. With new directories, [Status] then reports
// founders whose states differ. That is only a warning, and lasts until one of them restarts. The
// check compares the first 16 MiB in any order, and skips a machine whose snapshot changes from
// call to call.
func Open(c Config, m Machine) (_ *Group, err error) {
	defer func() {
		if err = classifyError(err, ErrInvalid); err != nil && c.Listener != nil {
			_ = c.Listener.Close() // it may be closed already
		}
	}()
	if m == nil {
		return nil, errors.New("rsm: the machine is nil")
	}
	cfg, err := c.engineConfig()
	if err != nil {
		return nil, err
	}
	return openGroup(&c, cfg, m)
}

func openGroup(c *Config, cfg *base.Config, m Machine) (_ *Group, err error) {
	g := &Group{cfg: cfg, stateMachine: plain.New(m)}
	if err := g.stateMachine.Check(); err != nil {
		return nil, err
	}

	// Listening comes first, so that an address that is taken leaves no data directory behind.
	if len(c.Peers) > 0 {
		if g.server, err = newNodeServer(c, cfg); err != nil {
			return nil, err
		}
	}

	if err := backup.Finish(*cfg, m); err != nil {
		return nil, classifyRestoreError(errors.Join(err, g.server.close()))
	}
	if g.engine, err = engine.Open(cfg, g.stateMachine); err != nil {
		return nil, classifyError(errors.Join(err, g.server.close()), ErrStorage)
	}

	g.engineHandle = g.engine.Handle()
	g.closeOnce = sync.OnceValue(g.stop)
	g.closingCtx, g.cancelClosingCtx = context.WithCancel(g.engine.Context())
	g.engine.Run()
	g.server.serve(g)

	if s := g.engine.Status(); g.server == nil && max(s.Prepare, s.Accept) > 1 {
		return nil, errors.Join(fmt.Errorf(
			"rsm: %s belongs to a group of several nodes, so Config.Peers must name at least this one",
			c.Dir), g.Close())
	}
	return g, nil
}

// Do replicates a command to every node, and returns the result from this node's machine. It does
// not retain command. If ctx ends first, the error wraps both ErrUnknownOutcome and the error of
// ctx. If ctx has no deadline or the leader is lost, Do also gives up with ErrUnknownOutcome eight
// seconds after the command was given to a leader. An overloaded group refuses a command with
// ErrBusy if it would miss the deadline of ctx.
//
// While this node's state is known to be wrong, Do returns the result of a sound peer instead, and
// fails with [ErrNoLeader] if there is none.
func (g *Group) Do(ctx context.Context, command []byte) (result []byte, err error) {
	result, err = g.doHere(ctx, command)
	// Such a refusal comes before the command is proposed, so it cannot take effect twice.
	if err != nil && errors.Is(err, g.engine.CheckState()) {
		return g.doAtSoundPeer(ctx, command, err)
	}
	return result, err
}

func (g *Group) doHere(ctx context.Context, command []byte) ([]byte, error) {
	// Admit may raise the version for good, so a command that cannot be sent must not get there.
	if err := plain.CheckSize(g.cfg.Limits.EntryBytes, command); err != nil {
		return nil, err
	}
	if err := g.stateMachine.Admit(ctx, g.engine, command); err != nil {
		return nil, classifyError(err, ErrBusy)
	}
	return plain.Do(ctx, g.engine, g.cfg.Limits.EntryBytes, command)
}

// Read calls read when this node's machine has applied every command that returned, on any node,
// before Read was called. It writes nothing to the log. read may look at the machine but must not
// change it, and commands wait until it returns. After an error, read has not been called. It may
// be nil, if you only want to wait.
//
// While a leader is known, Read waits until the deadline of ctx. Without a deadline, it fails with
// [ErrBusy] if the machine stays behind for several seconds.
//
// While this node's state is known to be wrong, Read fails with [ErrNoLeader], because no other
// node can call read. The error names a sound node, if there is one.
func (g *Group) Read(ctx context.Context, read func()) error {
	err := plain.Read(ctx, g.engine, read)
	if err != nil && errors.Is(err, g.engine.CheckState()) {
		if sound := g.soundPeers(); len(sound) > 0 {
			err = fmt.Errorf("%w; read from node %d at %s, whose state is sound", err,
				sound[0].Node, sound[0].PeerAddress)
		}
	}
	return classifyError(err, ErrBusy)
}

// ReadStale is like Read, but asks no other node, so it also works without a majority. The machine
// may lack any number of recent commands, and after a crash even some that it had applied before.
// A node with a new directory returns [ErrNoLeader] until it has caught up once. ReadStale also
// works while this node's state is known to be wrong, so that you can inspect that state.
func (g *Group) ReadStale(ctx context.Context, read func()) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return plain.Guard(read, func(read func()) error { return g.engine.ReadStale(ctx, read) })
}

// Snapshot writes a snapshot of everything that this node has applied, verifies it, and removes the
// older snapshots and log files. The next Open then has little to replay. A peer that is catching
// up from those files starts over. For a [DiskMachine], it calls Sync and writes no copy of the
// state. Nodes write snapshots by themselves, so you rarely have to call it.
//
// It fails with [ErrNoLeader] while this node's state is known to be wrong, because a rollback
// needs those files.
func (g *Group) Snapshot(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return classifyError(g.engine.Snapshot(ctx), ErrStorage)
}

// AcceptState makes this node's state the state of the whole group, and so ends every refusal that
// is due to a wrong state. Call it on one node, after you have checked that node's data with
// [Group.ReadStale]. It works while every node refuses, but needs a majority to be running.
//
// The states of the other nodes are discarded, and a rollback no longer brings back the earlier
// results. All nodes must run code that can restore this node's snapshot, which travels through the
// log. It may have up to 256 MiB, or the error is [ErrTooLarge]. Another node that cannot restore
// it serves no clients until it runs code that can.
//
// A machine in memory first restores its own snapshot. If that fails, nothing is accepted, the
// error is [ErrInvalid], and this node serves no clients until it restarts. If it only loses a
// value, the log names that value, and the state is accepted without it. A machine on disk skips
// this trial, and this node keeps its database.
//
// The error is [ErrBusy] if a command was applied meanwhile. After [ErrUnknownOutcome], call it
// again.
func (g *Group) AcceptState(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return classifyError(g.stateMachine.Accept(ctx, g.engine, g.cfg.Limits.EntryBytes), ErrStorage)
}

// Status is one node's view of its group.
type Status struct {
	Leader   int      // 0 if none is known
	Voters   []int    // the newest configuration's voters, up to half a second old
	Applied  uint64   // the last slot that this node has applied
	Troubles []string // health messages for operators, one per problem
	Version  int      // the version in effect; see [VersionedMachine]
	Members  []Member // the voters and the connected learners, as recent as Voters
}

// A Member is one node of a group.
type Member struct {
	Node    int
	Address string // its host and port, or the URL of a witness; empty if it is not known
	Role    string // "leader", "follower", "learner" or "witness"
}

// Status reports the state of this node. It never waits.
func (g *Group) Status() Status {
	s := g.engine.Status()
	out := Status{
		Applied:  uint64(s.Applied),
		Version:  int(s.Level),
		Troubles: s.Conditions.Failing(health.Untroubled | health.UntroubledRSM).Lines(),
	}
	if s.Leader != paxos.NoNode {
		out.Leader = int(s.Leader)
	}

	for _, m := range s.Members {
		if m.Life != 0 {
			out.Voters = append(out.Voters, int(m.Node))
		}
		role := "follower"
		switch {
		case m.Witness:
			role = "witness"
		case m.Life == 0:
			role = "learner"
		case m.Node == s.Leader:
			role = "leader"
		}
		out.Members = append(out.Members, Member{int(m.Node), m.PeerAddress, role})
	}

	return out
}

// Done returns a channel that is closed when the node has stopped, whether by Close or by itself,
// as after a failed Commit. Close returns the reason. A node that cannot write its log does not
// stop, because its memory may hold the only copy of the state; [Status] reports that instead,
// and says when it is safe to close the group and open it again.
func (g *Group) Done() <-chan struct{} { return g.engine.Done() }

// Close stops this node. A leader first hands over to another node, and requests in flight get a
// moment to finish. When Close returns, the machine is no longer in use.
func (g *Group) Close() error { return g.closeOnce() }

func (g *Group) stop() error {
	g.cancelClosingCtx()
	for _, wait := range [...]func(context.Context){
		g.engine.HandOver,
		g.engine.AwaitIdle,
		g.engine.AwaitFirstSnapshot,
	} {
		ctx, cancel := context.WithTimeout(context.Background(), g.cfg.ScaleTimeout(time.Second))
		wait(ctx)
		cancel()
	}
	return classifyError(errors.Join(g.engine.Close(), g.server.close()), ErrStorage)
}
