package rsmtest

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/memfs"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/engine"
	"github.com/synodlab/synod/native/internal/rsm/plain"
	"github.com/synodlab/synod/native/internal/rsm/sim"
	"github.com/synodlab/synod/native/rsm"
)

// subject is the machine under test.
type subject struct {
	openNew, openOld opener // openOld is nil unless an upgrade is tested
	needsDirectory   bool
	workload         func(*rand.Rand) []byte
	view             func(rsm.Machine) any
	hasViews         bool

	viewWaits atomic.Int32 // see instance.call
	waitOnce  sync.Once    // see replayLater
}

// service runs one seed, and implements sim.Service. The log holds only a number (tag) that
// identifies each command, plus some padding. The user's commands therefore need not fit into the
// small size limits of a simulated cluster.
type service struct {
	*subject
	w        *sim.World
	ledger   *sim.Ledger
	commands [][]byte              // by tag
	nodes    [paxos.MaxNodes]*node // the latest process of each node
	old      oldCode

	reference    *instance // it applies each command once, and never takes a snapshot
	history      []appliedCommand
	appliedAt    time.Time // real time at which reference applied its last command
	acknowledged uint64    // the part of the history that clients have seen
	bookmarks    map[string]position
	backup       savedBackup

	currentCall atomic.Pointer[string] // the name of the user's function that is running
	failure     atomic.Pointer[failure]
}

// A node is one process of a simulated node.
type node struct {
	*checkedMachine
	disk    *memfs.Disk
	cfg     *base.Config
	wrapper *plain.Machine
	engine  *engine.Node
}

// runSeed simulates one seed, and returns its failure or nil.
func (sub *subject) runSeed(seed uint64) *failure {
	s := &service{subject: sub, bookmarks: map[string]position{"": {}}}
	s.runWithWatchdog(func() {
		defer s.closeAll()
		if f := sim.Run(seed, sim.Options{}, s.begin).Failure; f != nil {
			s.fail(f.Name, "%s", f.Detail)
			return
		}
		if difference := s.clockDependence(); difference != "" {
			s.fail(notDeterministic, "%s\n%s", difference, determinismAdvice)
		}
		if s.backup.data != nil && !s.failed() {
			if err := s.checkBackup(); err != nil {
				s.fail(losesBackup, "%v", err)
			}
		}
	})
	return s.failure.Load()
}

func (s *service) begin(w *sim.World) sim.Service {
	s.w, s.ledger = w, sim.NewLedger(w)
	s.reference, s.old = s.open(s.openNew, nil), s.inspectOldCode()
	_, onDisk := s.reference.user.(rsm.DiskMachine)
	if onDisk && !(s.needsDirectory && s.hasViews) {
		s.fail("the machine is a DiskMachine", "use RunOnDisk, or RunUpgrade with a view")
	}
	return s
}

func (s *service) closeAll() {
	for _, n := range s.nodes {
		if n != nil {
			n.close()
		}
	}
	if s.reference != nil {
		s.reference.close()
	}
}

func (s *service) Open(p *sim.Process, cfg *base.Config, adjust func(*base.Config)) error {
	var last *checkedMachine
	var image crashImage
	if n := s.nodes[p.ID()]; n != nil {
		// Copy the files before Close, which a crashed process never calls. Half of the time, go
		// back to an earlier copy, as a power cut might.
		if n.onDisk && s.w.Chance(2) {
			n.captureCrashImage()
		}
		if n.close(); n.disk == p.Disk() {
			last, image = n.checkedMachine, n.image
		}
	}
	n := &node{checkedMachine: s.openChecked(s.chooseCode(p, last), image), disk: p.Disk()}
	s.nodes[p.ID()] = n
	err := n.start(cfg, adjust)
	p.Node, p.Engine = n, n.engine
	return err
}

func (n *node) start(cfg *base.Config, adjust func(*base.Config)) (err error) {
	n.cfg, n.wrapper = cfg, plain.New(n.machine())
	cfg.Codec = n.wrapper // the simulator uses it to inspect the data directory
	adjust(cfg)
	if err := cfg.Fill(); err != nil {
		return err
	}
	if n.engine, err = engine.Open(cfg, n.wrapper); err == nil {
		n.engine.Run()
	}
	return err
}

// Chosen does nothing. A chosen entry may be a duplicate, and only a node's session table can tell.
func (s *service) Chosen(paxos.Slot, *paxos.Entry) (hash uint64, known bool) { return 0, false }

func (s *service) Operate(ctx context.Context, p *sim.Process) {
	// Errors are ignored here. The ledger checks that each outcome is allowed.
	switch n := p.Node.(*node); {
	case s.w.Chance(40):
		s.takeBackup(ctx, n)
	case s.w.Chance(4):
		_ = s.read(ctx, n)
	default:
		_ = s.do(ctx, n)
	}
}

func (s *service) do(ctx context.Context, n *node) error {
	var command []byte
	s.call("the workload", func() error { command = s.workload(s.w.Random); return nil })
	if s.preventsRollBack(n.checkedMachine, command) {
		return nil
	}
	tag := s.ledger.Begin()
	s.commands = append(s.commands, command)
	entry := make([]byte, 8+s.w.Random.IntN(s.w.Plan.ValueBytes))
	binary.LittleEndian.PutUint64(entry, uint64(tag))

	var result []byte
	err := n.wrapper.Admit(ctx, n.engine, entry)
	if err == nil {
		result, err = plain.Do(ctx, n.engine, s.w.Plan.Limits.EntryBytes, entry)
	}
	if err != nil {
		s.ledger.Failed(tag, err)
		return err
	}
	at := s.ledger.Succeeded(tag)
	s.acknowledged = max(s.acknowledged, at)
	if at > 0 && string(result) != s.history[at-1].result {
		s.fail("linearizability", "a client got %.200q as the result of %s", result, s.describe(at))
	}
	return nil
}

func (s *service) read(ctx context.Context, n *node) error {
	end := s.ledger.BeginRead()
	return plain.Read(ctx, n.engine, func() { end(n.applied) })
}

func (s *service) Overload(p *sim.Process, commands int, timeout time.Duration) {
	const most = 300 // each is a coroutine
	for range min(commands, most) {
		p.Go(func() {
			ctx, cancel := p.WithTimeout(context.Background(), timeout)
			defer cancel()
			_ = s.do(ctx, p.Node.(*node)) // any outcome will do
		})
	}
}

func (s *service) Probe(ctx context.Context, p *sim.Process) error {
	// The command may be unknown, or need a version while the simulation keeps a voter down.
	n := p.Node.(*node)
	if err := s.do(ctx, n); err != nil && !errors.Is(err, rsm.ErrVersion) {
		return err
	}
	return s.read(ctx, n)
}

func (s *service) Finish(p *sim.Process) { p.Node.(*node).checkState() }
