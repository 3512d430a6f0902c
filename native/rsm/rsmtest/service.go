package rsmtest

import (
	"cmp"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/engine"
	"github.com/synodlab/synod/native/internal/rsm/plain"
	"github.com/synodlab/synod/native/internal/rsm/sim"
	"github.com/synodlab/synod/native/rsm"
)

// subject is the machine under test.
type subject struct {
	newMachine func() rsm.Machine
	workload   func(*rand.Rand) []byte
	view       func(rsm.Machine) any
	first      *service // the service of the first seed's run
}

// service implements sim.Service. The log holds only a number (tag) that identifies each command,
// plus some padding. The user's commands therefore need not fit into the small size limits of a
// simulated cluster.
type service struct {
	*subject
	w        *sim.World
	ledger   *sim.Ledger
	commands [][]byte // by tag

	reference rsm.Machine // it applies each command once, and never takes a snapshot
	history   []applied
	appliedAt time.Time // real time at which reference applied its last command
}

// applied is a command that has taken effect, and the reference machine's result.
type applied struct {
	slot   uint64
	tag    int
	result string
}

func (s *subject) newService(w *sim.World) sim.Service {
	run := &service{subject: s, w: w, ledger: sim.NewLedger(w), reference: s.newMachine()}
	s.first = cmp.Or(s.first, run)
	return run
}

func (s *service) Open(p *sim.Process, cfg *base.Config, adjust func(*base.Config)) (err error) {
	cfg.Dialect = plain.Dialect()
	adjust(cfg)
	if err := cfg.Fill(); err != nil {
		return err
	}
	m := &checked{s: s, user: s.newMachine()}
	if p.Engine, err = engine.Open(cfg, plain.New(m)); err == nil {
		p.Node = m
		p.Engine.Run()
	}
	return err
}

// Chosen does nothing. A chosen entry may be a duplicate, and only a node's session table can tell.
func (s *service) Chosen(paxos.Slot, *paxos.Entry) (hash uint64, known bool) { return 0, false }

func (s *service) Operate(ctx context.Context, p *sim.Process) {
	// Errors are ignored here. The ledger checks that each outcome is allowed.
	if s.w.Chance(4) {
		_ = s.read(ctx, p)
	} else {
		_ = s.do(ctx, p)
	}
}

func (s *service) do(ctx context.Context, p *sim.Process) error {
	tag := s.ledger.Begin()
	s.commands = append(s.commands, s.workload(s.w.Random))
	entry := make([]byte, 8+s.w.Random.IntN(s.w.Plan.ValueBytes))
	binary.LittleEndian.PutUint64(entry, uint64(tag))

	result, err := plain.Do(ctx, p.Engine, s.w.Plan.Limits.EntryBytes, entry)
	if err != nil {
		s.ledger.Failed(tag, err)
	} else if n := s.ledger.Succeeded(tag); n > 0 && string(result) != s.history[n-1].result {
		s.w.Fail("linearizability", "a client got %.200q as the result of %s", result,
			s.describe(n))
	}
	return err
}

func (s *service) read(ctx context.Context, p *sim.Process) error {
	end := s.ledger.BeginRead()
	return plain.Read(ctx, p.Engine, func() { end(p.Node.(*checked).applied) })
}

func (s *service) Overload(p *sim.Process, commands int, patience time.Duration) {
	const most = 300 // each is a coroutine
	for range min(commands, most) {
		p.Go(func() {
			ctx, cancel := p.WithTimeout(context.Background(), patience)
			defer cancel()
			_ = s.do(ctx, p) // any outcome will do
		})
	}
}

func (s *service) Probe(ctx context.Context, p *sim.Process) error {
	if err := s.do(ctx, p); err != nil {
		return err
	}
	return s.read(ctx, p)
}

func (s *service) Finish(p *sim.Process) { p.Node.(*checked).checkState() }
