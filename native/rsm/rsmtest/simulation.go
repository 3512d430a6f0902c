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
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/sim"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/rsm"
)

// stateMachineTest is the machine under test.
type stateMachineTest struct {
	// openOldVersion is nil unless an upgrade is tested.
	openNewVersion, openOldVersion openMachineFunc
	needsDirectory                 bool
	workload                       func(*rand.Rand) []byte
	extractState                   func(rsm.Machine) any
	hasStateExtractors             bool

	snapshotTimeouts atomic.Int32 // see machineInstance.callMethodUnderTest
	replayDelayOnce  sync.Once    // see diffReplayAfterRealDelay
}

// simulation runs one seed, and implements sim.Service. The log holds only a number (tag) that
// identifies each command, plus some padding. The user's commands therefore need not fit into the
// small size limits of a simulated cluster.
type simulation struct {
	*stateMachineTest
	world                  *sim.World
	linearizabilityChecker *sim.Ledger
	commandsByID           [][]byte
	nodes                  [paxos.MaxNodes]*simulatedNode // the latest process of each node
	preUpgradeMachine      oldMachineInfo

	referenceMachine    *machineInstance // it applies each command once, and never takes a snapshot
	appliedCommands     []appliedCommand
	lastAppliedAt       time.Time // real time at which reference applied its last command
	ackedCommands       uint64    // the part of the history that clients have seen
	positionsByBookmark map[string]appliedPosition
	latestBackup        savedBackup

	runningUserFunc atomic.Pointer[string] // the name of the user's function that is running
	failure         atomic.Pointer[failedCheck]
}

// A simulatedNode is one process of a simulated node.
type simulatedNode struct {
	*checkedMachine
	disk           *memfs.Disk
	cfg            *base.Config
	machineAdapter *plain.Machine
	engine         *engine.Node
}

func (sub *stateMachineTest) newSimulation() *simulation {
	return &simulation{
		stateMachineTest:    sub,
		positionsByBookmark: map[string]appliedPosition{"": {}},
	}
}

// runSeed simulates one seed, and returns its failure or nil.
func (sub *stateMachineTest) runSeed(seed uint64) *failedCheck {
	s := sub.newSimulation()
	s.runWithWatchdog(func() {
		defer s.closeMachines()
		if f := sim.Run(seed, sim.Options{}, s.setUp).Failure; f != nil {
			s.fail(f.Name, "%s", f.Detail)
			return
		}

		if difference := s.findClockDependence(); difference != "" {
			s.fail(failureNondeterminism, "%s\n%s", difference, determinismAdvice)
		}
		if _, onDisk := s.referenceMachine.userMachine.(rsm.DiskMachine); onDisk && !s.failed() {
			s.checkTransfer()
			if !s.failed() {
				s.checkCommits()
			}
		} else if !s.failed() && s.referenceMachine.Version() == 0 {
			s.checkInitialTransfer()
		}

		if s.latestBackup.data != nil && !s.failed() {
			if err := s.checkBackup(); err != nil {
				s.fail(failureBadBackup, "%v", err)
			}
		}
	})

	return s.failure.Load()
}

func (s *simulation) setUp(w *sim.World) sim.Service {
	s.world = w
	s.linearizabilityChecker = sim.NewLedger(w)
	s.referenceMachine = s.openMachine(s.openNewVersion, nil)
	s.preUpgradeMachine = s.inspectOldMachine()
	_, onDisk := s.referenceMachine.userMachine.(rsm.DiskMachine)
	if onDisk && !(s.needsDirectory && s.hasStateExtractors) {
		s.fail("the machine is a DiskMachine", "use RunOnDisk, or RunUpgrade with a view")
	}
	return s
}

func (s *simulation) closeMachines() {
	for _, n := range s.nodes {
		if n != nil {
			n.close()
		}
	}
	if s.referenceMachine != nil {
		s.referenceMachine.close()
	}
}

func (s *simulation) Open(p *sim.Process, cfg *base.Config, adjust func(*base.Config)) error {
	var last *checkedMachine
	var image crashImage
	if n := s.nodes[p.ID()]; n != nil {
		// Copy the files before Close, which a crashed process never calls. Half of the time, go
		// back to an earlier copy, as a power cut might.
		if n.storesStateOnDisk && s.world.Chance(2) {
			n.captureCrashImage()
		}
		n.close()
		if n.disk == p.Disk() {
			last = n.checkedMachine
			image = n.crashImage
		}
	}
	n := &simulatedNode{
		checkedMachine: s.openCheckedMachine(s.chooseWhetherToRunOldCode(p, last), image),
		disk:           p.Disk(),
	}
	s.nodes[p.ID()] = n
	err := n.start(cfg, adjust)
	p.Node = n
	p.Engine = n.engine
	return err
}

func (n *simulatedNode) start(cfg *base.Config, adjust func(*base.Config)) (err error) {
	n.cfg, n.machineAdapter = cfg, plain.New(n.asRSMMachine())
	cfg.Codec = n.machineAdapter // the simulator uses it to inspect the data directory
	adjust(cfg)
	if err := cfg.Fill(); err != nil {
		return err
	}
	if n.engine, err = engine.Open(cfg, n.machineAdapter); err == nil {
		n.engine.Run()
	}
	return err
}

// Chosen does nothing. A chosen entry may be a duplicate, and only a node's session table can tell.
func (s *simulation) Chosen(paxos.Slot, *paxos.Entry) (hash uint64, known bool) { return 0, false }

func (s *simulation) Operate(ctx context.Context, p *sim.Process) {
	// Errors are ignored here. The ledger checks that each outcome is allowed.
	switch n := p.Node.(*simulatedNode); {
	case s.world.Chance(40):
		s.takeBackup(ctx, n)
	case s.world.Chance(4):
		_ = s.linearizableRead(ctx, n)
	default:
		_ = s.sendRandomCommand(ctx, n)
	}
}

func (s *simulation) sendRandomCommand(ctx context.Context, n *simulatedNode) error {
	var command []byte
	s.callUserCode("the workload", func() error {
		command = s.workload(s.world.Random)
		return nil
	})
	if s.commandPreventsDowngrade(n.checkedMachine, command) {
		return nil
	}
	return s.sendCommand(ctx, n, command, s.world.Random.IntN(s.world.Plan.ValueBytes))
}

func (s *simulation) sendCommand(ctx context.Context, n *simulatedNode, command []byte,
	padding int) error {
	tag := s.linearizabilityChecker.Begin()
	s.commandsByID = append(s.commandsByID, command)
	entry := make([]byte, 8+padding)
	binary.LittleEndian.PutUint64(entry, uint64(tag))

	var result []byte
	err := n.machineAdapter.Admit(ctx, n.engine, entry)
	if err == nil {
		result, err = plain.Do(ctx, n.engine, s.world.Plan.Limits.EntryBytes, entry)
	}
	if err != nil {
		s.linearizabilityChecker.Failed(tag, err)
		return err
	}
	at := s.linearizabilityChecker.Succeeded(tag)
	s.ackedCommands = max(s.ackedCommands, at)
	if at > 0 && string(result) != s.appliedCommands[at-1].result {
		s.fail("linearizability", "a client got %.200q as the result of %s", result,
			s.describeCommand(at))
	}
	return nil
}

func (s *simulation) linearizableRead(ctx context.Context, n *simulatedNode) error {
	end := s.linearizabilityChecker.BeginRead()
	return plain.Read(ctx, n.engine, func() { end(n.appliedCount) })
}

func (s *simulation) Overload(p *sim.Process, commands int, timeout time.Duration) {
	const most = 300 // each is a coroutine
	for range min(commands, most) {
		p.Go(func() {
			ctx, cancel := p.WithTimeout(context.Background(), timeout)
			defer cancel()
			_ = s.sendRandomCommand(ctx, p.Node.(*simulatedNode)) // any outcome will do
		})
	}
}

func (s *simulation) Probe(ctx context.Context, p *sim.Process) error {
	// The command may be unknown, or need a version while the simulation keeps a voter down.
	n := p.Node.(*simulatedNode)
	if err := s.sendRandomCommand(ctx, n); err != nil && !errors.Is(err, rsm.ErrVersion) {
		return err
	}
	return s.linearizableRead(ctx, n)
}

func (s *simulation) Finish(p *sim.Process) { p.Node.(*simulatedNode).checkAgainstReference() }
