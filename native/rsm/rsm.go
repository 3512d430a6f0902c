package rsm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/engine"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/plain"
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
	// written in the background while Apply continues to be called.
	Snapshot() io.WriterTo
	// Restore replaces the whole state with one that a Snapshot has written, on any node. An error
	// stops this node.
	Restore(io.Reader) error
}

// The errors of a group wrap these values, or the error of the caller's context.
var (
	// ErrUnknownOutcome means that a command may have taken effect, or may still do so. After any
	// other error it has not, and never will.
	ErrUnknownOutcome = base.ErrUnknownOutcome
	// ErrNoLeader means that this node found no leader within four seconds, or that it is new and
	// has not caught up yet. Try again, here or at another node. A node that was removed from the
	// group also returns this error, and then only another node can help.
	ErrNoLeader = base.ErrNoLeader
	// ErrBusy means that 4,096 requests, or 256 MiB of commands, are already waiting at this node,
	// or that a command waited for eight seconds behind others.
	ErrBusy = base.ErrBusy
	// ErrTooLarge means that a command is 1.5 MiB or larger.
	ErrTooLarge = base.ErrTooLarge
	// ErrStopped means that this node has stopped.
	ErrStopped = base.ErrStopped
)

// A Group is this process's node of a replicated state machine. Any goroutine may call its methods.
type Group struct {
	cfg     *base.Config
	engine  *engine.Node
	machine *plain.Machine
	server  *server // nil if the node opens no port
	close   func() error
}

// Open starts a node. The machine must be in its initial state: Open restores it from the data
// directory before it returns. Open does not wait for the other nodes, but Do and Read do.
func Open(c Config, m Machine) (*Group, error) {
	if m == nil {
		return nil, errors.New("rsm: the machine is nil")
	}
	cfg, err := c.settings()
	if err != nil {
		return nil, err
	}
	return open(&c, cfg, m)
}

func open(c *Config, cfg *base.Config, m Machine) (_ *Group, err error) {
	g := &Group{cfg: cfg, machine: plain.New(m)}
	if err := g.machine.Check(); err != nil {
		return nil, err
	}
	cfg.Dialect = g.machine.Dialect()
	// Listening comes first, so that an address that is taken leaves no data directory behind.
	if len(c.Peers) > 0 {
		if g.server, err = listen(c, cfg); err != nil {
			return nil, err
		}
	}
	if g.engine, err = engine.Open(cfg, g.machine); err != nil {
		return nil, errors.Join(err, g.server.close())
	}
	g.close = sync.OnceValue(g.stop)
	g.engine.Run()
	g.server.serve(g.engine)
	if s := g.engine.Status(); g.server == nil && max(s.Prepare, s.Accept) > 1 {
		return nil, errors.Join(fmt.Errorf("rsm: %s belongs to a group of several nodes, so "+
			"Config.Peers must name at least this one", c.Dir), g.Close())
	}
	return g, nil
}

// Do replicates a command to every node, and returns the result from this node's machine. It does
// not retain command. If ctx ends first, the error wraps both ErrUnknownOutcome and the error of
// ctx. Do also gives up with ErrUnknownOutcome if there is no result eight seconds after the
// command was given to a leader.
func (g *Group) Do(ctx context.Context, command []byte) (result []byte, err error) {
	if err := g.machine.Admit(ctx, g.engine, command); err != nil {
		return nil, err
	}
	return plain.Do(ctx, g.engine, g.cfg.Limits.EntryBytes, command)
}

// Read calls read when this node's machine has applied every command that returned, on any node,
// before Read was called. It writes nothing to the log. read may look at the machine but must not
// change it, and commands wait until it returns. After an error, read has not been called.
func (g *Group) Read(ctx context.Context, read func()) error {
	return plain.Read(ctx, g.engine, read)
}

// Add makes a node a voter. That node must be running with Config.Join, and has ten seconds to
// catch up. Like the other changes, Add may be called at any node, and returns when the change
// would survive a power cut.
func (g *Group) Add(ctx context.Context, node int) error {
	return g.change(ctx, member.Add, node, "")
}

// Replace gives a voter's vote to its new disk. Call it after you have started that node with an
// empty directory. A new disk never votes before that, because it has forgotten the old one's
// promises.
func (g *Group) Replace(ctx context.Context, node int) error {
	return g.change(ctx, member.Replace, node, "")
}

// Remove takes a node out of the group. It gets no further data until it is added again. Switch it
// off only after Remove has succeeded.
func (g *Group) Remove(ctx context.Context, node int) error {
	return g.change(ctx, member.Remove, node, "")
}

// AddWitness gives a group of two machines a third vote, under an unused node number. The witness
// at url (wss://HOST/NAME) stores recent commands but runs no machine.
func (g *Group) AddWitness(ctx context.Context, node int, url string) error {
	if err := member.CheckWitnessURL(url); err != nil {
		return fmt.Errorf("rsm: the address of the witness: %w", err)
	}
	return g.change(ctx, member.Add, node, url)
}

func (g *Group) change(ctx context.Context, op member.Op, node int, witness string) error {
	id, err := nodeID("the node", node)
	if err == nil {
		_, err = g.engine.Change(ctx, member.Change{Op: op, Node: id}, witness)
	}
	if err != nil && err == ctx.Err() {
		return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	}
	return err
}

// Status is one node's view of its group.
type Status struct {
	Leader   int      // 0 if none is known
	Voters   []int    // the newest configuration's voters, up to half a second old
	Applied  uint64   // the last slot that this node has applied
	Troubles []string // health messages for operators, one per problem
	Version  int      // the version in effect; see [VersionedMachine]
}

// Status reports the state of this node. It never waits.
func (g *Group) Status() Status {
	s := g.engine.Status()
	out := Status{Applied: uint64(s.Applied), Troubles: slices.Clone(s.Troubles),
		Version: int(s.Level)}
	if s.Leader != paxos.NoNode {
		out.Leader = int(s.Leader)
	}
	for _, m := range s.Members {
		if m.Life != 0 {
			out.Voters = append(out.Voters, int(m.Node))
		}
	}
	return out
}

// Done returns a channel that is closed when the node has stopped, whether by Close or by itself,
// as after a disk error. Close returns the reason.
func (g *Group) Done() <-chan struct{} { return g.engine.Done() }

// Close stops this node. A leader first hands over to another node, and requests in flight get a
// moment to finish. When Close returns, the machine is no longer in use.
func (g *Group) Close() error { return g.close() }

func (g *Group) stop() error {
	for _, wait := range [...]func(context.Context){g.engine.HandOver, g.engine.Settle} {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		wait(ctx)
		cancel()
	}
	return errors.Join(g.engine.Close(), g.server.close())
}
