package scenario_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// The oracle is an independent check of the exhaustive search. It runs all nodes in one simulator,
// and picks each event at random from those that an `explore` line allows. It has no model, merges
// no states and leaves out no kind of message, so it shares no shortcut with the search. It can
// miss a violation, but any violation that it finds is real.
//
// The soak applies it to these searches:
//
//   - Every pair of options of paxos and textbook on one and two acceptors, and a sample on three,
//     with and without a crash and `messages once`.
//   - Random scenarios with other roles, steps and bounds, and the library's searches.
//   - Elections in both logs, and the production core with one command, election and crash.

// A refutation is a run within the bounds of a search that violates a property.
type refutation struct {
	property string
	steps    []string
}

func (r *refutation) String() string {
	return strings.Join(r.steps, "\n") + "\nexpect breaks " + r.property
}

// refute makes random runs within the bounds of s. It returns the first run that violates a
// property that s verifies, or nil. The same seed gives the same runs.
func refute(s *scenario.Search, runs int, seed uint64) *refutation {
	var world *sim.World
	judge := new(check.Judge)
	for i := range uint64(runs) {
		run := newRandomRun(s, world, judge, rand.NewPCG(seed, i))
		world = run.world
		if run.finish() == "" {
			continue
		}

		// Describing the steps is slow, so repeat only the failing run with descriptions.
		run = newRandomRun(s, world, judge, rand.NewPCG(seed, i))
		run.describes = true
		property := run.finish()
		return &refutation{property: property, steps: run.steps}
	}
	return nil
}

// A proposal is a proposer together with a number, which is sim.NoNumber if the proposer picks it.
type proposal struct {
	node   sim.Node
	number int64
}

// A randomRun is one run of the oracle.
type randomRun struct {
	*rand.Rand
	world      *sim.World
	place      *sim.Place
	judge      *check.Judge
	properties []string
	judged     int // the number of records that the judge has seen

	left       syntax.Explore // the bounds, less the faults that have happened
	lostFields []uint8
	proposed   map[proposal]int // counts the proposals since each proposer's last restart

	// These probabilities and weights differ between runs, because a bug usually needs one kind of
	// event to be frequent and another to be rare.
	proposalWeight float64
	faultWeight    float64
	copyChance     float64
	delayChance    float64
	weights        map[uint32]float64 // of each message's delivery, by ID

	choices   []sim.Choice
	describes bool
	steps     []string
	deliver   func(sim.Choice) // if set, it performs each delivery
}

// delayedWeight is the weight of a message that stays in the network for long. Others have 1.
const delayedWeight = 0.015

func newRandomRun(
	s *scenario.Search, old *sim.World, judge *check.Judge, source rand.Source,
) *randomRun {
	world, place, config := s.Origin(old)
	judge.Reset(config)
	r := &randomRun{
		Rand:       rand.New(source),
		world:      world,
		place:      place,
		judge:      judge,
		properties: config.Checks,
		left:       *s.Explore,
		proposed:   map[proposal]int{},
		weights:    map[uint32]float64{},
	}
	for _, name := range s.Explore.Losing {
		r.lostFields = append(r.lostFields, uint8(slices.Index(s.DiskFields(), name)))
	}

	r.proposalWeight = r.oneOf(0.03, 0.2, 1)
	r.faultWeight = r.oneOf(0.01, 0.05, 0.2)
	r.copyChance = r.oneOf(0, 0.3, 0.6)
	r.delayChance = r.oneOf(0, 0.2, 0.4)
	return r
}

func (r *randomRun) oneOf(values ...float64) float64 { return values[r.IntN(len(values))] }

// finish runs to the end, and returns the first property that is violated, or "".
func (r *randomRun) finish() string {
	steps := 30 + 10*len(r.place.Nodes) + 30*max(r.left.Elections, 0)
	if r.left.Depth != syntax.Unbounded {
		steps = r.left.Depth - 1
	}

	violated := r.violatedProperty()
	for ; violated == "" && steps > 0 && r.step(); steps-- {
		violated = r.violatedProperty()
	}
	if violated != "" {
		return violated
	}

	r.judge.End(int64(r.world.Now), false)
	return r.violatedProperty()
}

func (r *randomRun) violatedProperty() string {
	for ; r.judged < len(r.world.Log.Records); r.judged++ {
		r.judge.Event(r.judged)
	}
	for _, v := range r.judge.Violations() {
		if slices.Contains(r.properties, v.Name) {
			return v.Name
		}
	}
	return ""
}

// step causes one event, and reports whether any was possible.
func (r *randomRun) step() bool {
	r.choices = r.world.Choices(r.choices[:0])
	var picked sim.Choice
	total := 0.0
	for _, c := range r.choices {
		weight := r.weight(c)
		total += weight
		if weight > 0 && r.Float64()*total < weight {
			picked = c
		}
	}

	// These events are not among the simulator's choices.
	if r.Float64()*(total+r.proposalWeight) < r.proposalWeight && r.propose() {
		return true
	}
	if r.Float64()*(total+r.faultWeight) < r.faultWeight && r.suspect() {
		return true
	}
	if r.left.Elections > 0 && r.Float64()*(total+r.proposalWeight) < r.proposalWeight && r.lead() {
		return true
	}

	if total == 0 {
		return false
	}
	r.take(picked)
	return true
}

// weight returns the relative probability of c, which is 0 if the bounds forbid it. No message is
// lost explicitly, because a message that is never delivered has the same effect.
func (r *randomRun) weight(c sim.Choice) float64 {
	switch {
	case c.Kind == sim.ChooseDeliver:
		if _, known := r.weights[c.ID]; !known {
			r.weights[c.ID] = 1
			if r.Float64() < r.delayChance {
				r.weights[c.ID] = delayedWeight
			}
		}
		return r.weights[c.ID]
	case c.Kind == sim.ChooseSync:
		return r.proposalWeight
	case c.Kind == sim.ChooseFire && r.left.Timeouts > 0:
		return r.faultWeight
	case c.Kind == sim.ChooseCrash && r.mayCrash():
		return r.faultWeight
	case c.Kind == sim.ChooseRestart && r.mayRestart():
		return 2
	}
	return 0
}

func (r *randomRun) mayCrash() bool {
	if r.left.Crashes == syntax.Unbounded {
		return r.left.Restarts > 0
	}
	return r.left.Crashes > 0
}

func (r *randomRun) mayRestart() bool {
	if r.left.Restarts == syntax.Unbounded {
		return r.left.Crashes != syntax.Unbounded
	}
	return r.left.Restarts > 0
}

// spend uses up one unit of a bound.
func spend(bound *int) {
	if *bound > 0 {
		*bound--
	}
}

func (r *randomRun) take(c sim.Choice) {
	switch c.Kind {
	case sim.ChooseDeliver:
		r.maybeDuplicate(c)
	case sim.ChooseFire:
		spend(&r.left.Timeouts)
	case sim.ChooseRestart:
		r.restart(c.Node)
		return
	case sim.ChooseCrash:
		r.perform(c)
		// With only a bound on restarts, a node that crashes comes back at once.
		if r.left.Crashes == syntax.Unbounded {
			r.restart(c.Node)
		}
		spend(&r.left.Crashes)
		return
	}
	r.perform(c)
}

func (r *randomRun) perform(c sim.Choice) {
	if r.describes {
		r.steps = append(r.steps, string(r.world.AppendChoice(nil, c)))
	}
	if c.Kind == sim.ChooseDeliver && r.deliver != nil {
		r.deliver(c)
		return
	}
	r.world.Take(c)
}

func (r *randomRun) describe(format string, args ...any) {
	if r.describes {
		r.steps = append(r.steps, fmt.Sprintf(format, args...))
	}
}

// maybeDuplicate may leave a copy of a message that is about to be delivered in the network.
func (r *randomRun) maybeDuplicate(delivery sim.Choice) {
	allowed := !r.left.Once || r.left.Duplicates > 0
	if !allowed || r.Float64() >= r.copyChance {
		return
	}
	spend(&r.left.Duplicates)
	delivery.Kind = sim.ChooseCopy
	r.perform(delivery)
	r.weights[delivery.ID] = r.oneOf(delayedWeight, delayedWeight, 0.5)
}

func (r *randomRun) restart(n sim.Node) {
	spend(&r.left.Restarts)
	for p := range r.proposed {
		if p.node == n {
			delete(r.proposed, p)
		}
	}

	line := "restart " + r.place.Nodes[n]
	if len(r.lostFields) > 0 {
		line += " losing " + strings.Join(r.left.Losing, " ")
	}
	r.describe("%s", line)
	r.world.Restart(n, r.lostFields)
}

// propose makes a proposal, and reports whether one was possible. It offers any number to any
// proposer, and leaves it to the protocol to refuse a number that is taken.
func (r *randomRun) propose() bool {
	candidates, limit := r.possibleProposals()
	r.Shuffle(len(candidates), func(i, j int) {
		candidates[i], candidates[j] = candidates[j], candidates[i]
	})
	// A proposer that starts with the highest number cannot retry, so mostly try low ones first.
	if r.IntN(3) > 0 {
		slices.SortStableFunc(candidates, func(a, b proposal) int {
			return int(a.number - b.number)
		})
	}

	for _, p := range candidates {
		value := r.left.Values[r.IntN(len(r.left.Values))]
		in := sim.Input{Kind: sim.Propose, N: p.number, Value: r.world.Log.Names.Of(value)}
		if r.proposed[p] >= limit || r.world.Do(p.node, in) != "" {
			continue
		}

		r.proposed[p]++
		if p.number == sim.NoNumber {
			r.describe("%s proposes %s", r.place.Nodes[p.node], value)
		} else {
			r.describe("%s proposes %s with %d", r.place.Nodes[p.node], value, p.number)
		}
		return true
	}
	return false
}

// possibleProposals returns the proposals that the bounds allow, and how often each may be made
// between two restarts of its proposer.
func (r *randomRun) possibleProposals() (all []proposal, limit int) {
	for _, node := range r.place.With(sim.Proposer) {
		switch numbers := r.left.Numbers; {
		case r.left.Attempts > 0:
			all = append(all, proposal{node, sim.NoNumber})
		case numbers != nil:
			for n := numbers.Lo; n <= numbers.Hi; n++ {
				all = append(all, proposal{node, int64(n)})
			}
		}
	}
	return all, max(r.left.Attempts, 1)
}

// suspect makes a node suspect a server, and reports whether that was possible.
func (r *randomRun) suspect() bool {
	servers := r.place.With(sim.Server)
	if r.left.Suspicions <= 0 || len(servers) == 0 {
		return false
	}

	node := sim.Node(r.IntN(len(r.place.Nodes)))
	peer := servers[r.IntN(len(servers))]
	in := sim.Input{Kind: sim.Suspect, Peers: []sim.Node{peer}}
	if node == peer || r.world.Do(node, in) != "" {
		return false
	}

	spend(&r.left.Suspicions)
	r.describe("%s suspects %s", r.place.Nodes[node], r.place.Nodes[peer])
	return true
}

// lead starts an election, and reports whether that was possible. It asks any node, and leaves it to
// the protocol to refuse.
func (r *randomRun) lead() bool {
	for _, node := range r.Perm(len(r.place.Nodes)) {
		if r.world.Do(sim.Node(node), sim.Input{Kind: sim.Lead, N: sim.NoNumber}) == "" {
			spend(&r.left.Elections)
			r.describe("%s leads", r.place.Nodes[node])
			return true
		}
	}
	return false
}
