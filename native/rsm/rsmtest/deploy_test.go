package rsmtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/sim"
)

// These tests leave the faults to the nodes to find. Run would report them before any node could.

// A booth sells one seat for each command, and returns its number and the takings so far.
type booth struct {
	change  string // how this code differs from the original
	version int

	seats   map[string]int // by buyer
	takings int
}

// rareBuyer begins the name of a buyer to whom a rare rule applies.
const rareBuyer = "rare "

func (b *booth) Apply(_ uint64, buyer []byte) []byte {
	b.seats[string(buyer)] = len(b.seats) + 1
	b.takings += 10
	isRare := bytes.HasPrefix(buyer, []byte(rareBuyer))
	if b.change == "changed rule" || (b.change == "rare rule" && isRare) {
		b.takings++
	}
	return fmt.Append(nil, len(b.seats), b.takings)
}

func (b *booth) seatsProperty() string {
	if b.change == "renamed field" {
		return "places"
	}
	return "seats"
}

func (b *booth) Snapshot() io.WriterTo {
	saved := map[string]any{b.seatsProperty(): b.seats, "takings": b.takings}
	switch b.change {
	case "omitted field":
		delete(saved, "takings")
	case "added field":
		saved["refunds"] = len(b.seats) % 3 // the rollback drops it, whether it is empty or not
	}
	data, _ := json.Marshal(saved)
	return bytes.NewReader(data)
}

func (b *booth) Restore(r io.Reader) error {
	var saved map[string]json.RawMessage
	if err := json.NewDecoder(r).Decode(&saved); err != nil {
		return err
	}
	clear(b.seats)
	b.takings = 0
	// Like package json, this code ignores a missing property.
	_ = json.Unmarshal(saved[b.seatsProperty()], &b.seats)
	if b.change != "omitted field" && b.change != "forgetful Restore" {
		_ = json.Unmarshal(saved["takings"], &b.takings)
	}
	if b.change == "bad Restore" {
		b.takings /= 2
	}
	return nil
}

func (b *booth) Version() int                 { return b.version }
func (b *booth) VersionOf([]byte) (int, bool) { return b.version, true }
func (b *booth) UseVersion(int)               {}

// boothService implements sim.Deployer.
type boothService struct {
	world   *sim.World
	change  string
	version int
	changed paxos.NodeSet // the nodes that get the changed code
	// redeploys makes the nodes switch between the two codes at random.
	redeploys bool

	buyers, highestSeat int
	sold                map[int]bool
}

type boothNode struct {
	*booth
	adapter *plain.Machine
}

func (s *boothService) Deploy(id paxos.NodeID, changed bool) {
	s.changed = s.changed.Without(id)
	if changed {
		s.changed = s.changed.With(id)
	}
}

func (s *boothService) Open(p *sim.Process, cfg *base.Config, adjust func(*base.Config)) error {
	if s.redeploys && s.world.Now() < s.world.Plan.Duration/2 {
		s.Deploy(p.ID(), s.world.Chance(2))
		s.world.Redeploy(p, s.world.Between(0, s.world.Plan.Duration/4))
	}
	b := &booth{version: s.version, seats: map[string]int{}}
	if s.changed.Has(p.ID()) {
		b.change = s.change
	}

	adapter := plain.New(b)
	cfg.Codec = adapter
	adjust(cfg)
	if err := cfg.Fill(); err != nil {
		return err
	}
	n, err := engine.Open(cfg, adapter)
	p.Node = boothNode{b, adapter}
	p.Engine = n
	if err == nil {
		n.Run()
	}
	return err
}

// check fails the run if a state contradicts a seat that was sold before the request began.
func (s *boothService) check(seats, takings, atLeast int) {
	if seats < atLeast || takings != 10*seats {
		s.world.Fail("wrong result", "a client sees %d seats for %d, after seat %d was sold",
			seats, takings, atLeast)
	}
}

func (s *boothService) Write(ctx context.Context, p *sim.Process, _ int) error {
	return s.buy(ctx, p, "")
}

func (s *boothService) UseChangedRule(ctx context.Context, p *sim.Process) error {
	return s.buy(ctx, p, rareBuyer)
}

func (s *boothService) buy(ctx context.Context, p *sim.Process, prefix string) error {
	s.buyers++
	buyer, atLeast := fmt.Append(nil, prefix, s.buyers), s.highestSeat+1
	if err := p.Node.(boothNode).adapter.Admit(ctx, p.Engine, buyer); err != nil {
		return err
	}
	result, err := plain.Do(ctx, p.Engine, s.world.Plan.Limits.EntryBytes, buyer)
	if err != nil {
		return err
	}

	var seat, takings int
	_, err = fmt.Sscan(string(result), &seat, &takings)
	s.check(seat, takings, atLeast)
	if s.sold[seat] {
		s.world.Fail("wrong result", "seat %d is sold twice", seat)
	}
	s.sold[seat] = true
	s.highestSeat = max(s.highestSeat, seat)
	return err
}

func (s *boothService) read(ctx context.Context, p *sim.Process) error {
	b, atLeast := p.Node.(boothNode), s.highestSeat
	return plain.Read(ctx, p.Engine, func() { s.check(len(b.seats), b.takings, atLeast) })
}

func (s *boothService) Operate(ctx context.Context, p *sim.Process) {
	// Any call may fail.
	if s.world.Chance(3) {
		_ = s.read(ctx, p)
	} else {
		_ = s.Write(ctx, p, 0)
	}
}

func (s *boothService) Probe(ctx context.Context, p *sim.Process) error {
	// The version cannot rise while the simulation keeps a voter down.
	if err := s.Write(ctx, p, 0); err != nil && !errors.Is(err, base.ErrOlderNode) {
		return err
	}
	return s.read(ctx, p)
}

func (*boothService) Chosen(paxos.Slot, *paxos.Entry) (uint64, bool) { return 0, false }
func (*boothService) Overload(*sim.Process, int, time.Duration)      {}
func (*boothService) Finish(*sim.Process)                            {}

// eachSeed runs two seeds, or those that the environment selects. Odd seeds use versions.
func eachSeed(t *testing.T, run func(seed uint64, s *boothService) *sim.Result) {
	t.Parallel()
	first, count, err := seedRangeFromEnv(2)
	require.NoError(t, err)
	for seed := first; seed < first+count; seed++ {
		result := run(seed, &boothService{version: int(seed % 2), sold: map[int]bool{}})
		if result.Failure != nil {
			t.Errorf("seed %d: %+v", seed, *result.Failure)
		}
	}
}

func TestFaultyDeployGivesNoWrongResultAndItsRollbackRestoresService(t *testing.T) {
	for _, change := range []string{
		"renamed field", "changed rule", "omitted field", "bad Restore", "forgetful Restore",
	} {
		for _, deploy := range []sim.FaultyDeploy{
			{},
			{Rolling: true},
			{AfterSnapshot: true},
			{Rolling: true, AfterSnapshot: true},
		} {
			// The other changes contradict nothing unless a command is replayed.
			if deploy.AfterSnapshot && change != "renamed field" && change != "forgetful Restore" {
				continue
			}
			t.Run(fmt.Sprintf("%s %+v", change, deploy), func(t *testing.T) {
				eachSeed(t, func(seed uint64, s *boothService) *sim.Result {
					return deploy.Run(seed, sim.Options{}, func(w *sim.World) sim.Deployer {
						s.world = w
						s.change = change
						return s
					})
				})
			})
		}
	}
}

func TestRuleFirstUsedDuringADeployDoesNotOutvoteTheSoundNodes(t *testing.T) {
	for _, fault := range []sim.LateFault{
		{Nodes: 3},
		{Nodes: 3, Hurried: true},
		{Nodes: 5},
		{Nodes: 5, Hurried: true},
	} {
		t.Run(fmt.Sprintf("%+v", fault), func(t *testing.T) {
			eachSeed(t, func(seed uint64, s *boothService) *sim.Result {
				return fault.Run(seed, sim.Options{}, func(w *sim.World) sim.Deployer {
					s.world = w
					s.change = "rare rule"
					return s
				})
			})
		})
	}
}

// The simulation fails as soon as any node refuses to serve its state.
func TestCorrectDeploysAndFaultsCauseNoRefusal(t *testing.T) {
	eachSeed(t, func(seed uint64, s *boothService) *sim.Result {
		return sim.Run(seed, sim.Options{}, func(w *sim.World) sim.Service {
			s.world = w
			s.change = "added field"
			s.redeploys = true
			return s
		})
	})
}
