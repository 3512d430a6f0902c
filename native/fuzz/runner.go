package fuzz

import (
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// Runner runs scenarios one after the other, each to its first failure. It belongs to one
// goroutine.
type Runner struct {
	Matrix *Matrix // what happened to messages; may be nil
	known  *scenario.Vocabulary
	spare  *scenario.Run // the run before, whose memory the next one takes
	judge  judge
	parsed map[string]*scenario.Step // the adversary's moves, by their text
}

// Outcome is the result of one run.
type Outcome struct {
	Failure     *Failure // nil if nothing went wrong
	Events      int      // records of its trace
	Virtual     scenario.Micros
	Fingerprint uint64        // of the trace, to compare runs; it is not the trace hash
	TraceHash   uint64        // as `synod run` prints it; of a whole run only
	Faults      Faults        // that the run had
	Measured    bool          // something was to be decided after the last fault
	Soon        bool          // and was, as soon as in nine of ten runs
	byChance    []chanceEvent // messages that chance lost or copied
}

// NewRunner returns a runner that has run nothing.
func NewRunner() *Runner {
	return &Runner{known: scenario.Known(), parsed: map[string]*scenario.Step{}}
}

// slice is how many steps a run goes on before what it did is looked at.
const stepsAtOnce = 1 << 10

// Run runs a plan until it fails or nothing is left to judge, which may be before its end. Whole
// runs it to the end whatever happens, and takes the hash of its trace: what `synod run` does.
func (r *Runner) Run(p *Plan, whole bool) (o *Outcome) {
	if p.ByHand {
		return r.runByHand(p, whole, (*adversary).replay)
	}
	o = &Outcome{}
	run, err := r.begin(p.Text())
	if err != nil {
		o.Failure = &Failure{Name: Script, Detail: err.Error(), Event: -1}
		return o
	}
	r.judge.begin(run, p, r.Matrix)
	defer func() {
		if p := recover(); p != nil {
			o.Failure = r.judge.failure(Panic, fmt.Sprintf("%v\n%s", p, debug.Stack()))
		}
		r.finish(run, o, whole)
	}()
	for over := false; !over; {
		over = run.Advance(r.judge.recovery.steps())
		if f := r.judge.observe(); o.Failure == nil {
			o.Failure = f
		}
		over = over || !whole && (o.Failure != nil || r.judge.atRest())
	}
	if o.Failure == nil {
		o.Failure = r.judge.end(run.Err())
	}
	return o
}

// runSeed runs the plan of a seed.
func (r *Runner) runSeed(seed uint64, shape Shape, whole bool) *Outcome {
	if shape.Adversary {
		_, o := r.play(seed, shape, whole)
		return o
	}
	return r.Run(Draw(seed, shape), whole)
}

func (r *Runner) begin(text string) (*scenario.Run, error) {
	s, err := expand(text, r.known)
	if err != nil {
		return nil, err
	}
	spare := r.spare
	r.spare = nil
	return scenario.Begin(s, scenario.Setup{File: "plan", Spare: spare})
}

func expand(text string, known *scenario.Vocabulary) (*scenario.Scenario, error) {
	file, err := scenario.Parse("plan", text, known)
	if err != nil {
		return nil, err
	}
	return file.Expand(0, 0)
}

func (r *Runner) finish(run *scenario.Run, o *Outcome, hash bool) {
	o.Events, o.Virtual = len(run.Log.Records), scenario.Micros(run.World.Now)
	o.Fingerprint = fingerprint(run.Log)
	o.Measured = r.judge.recovery.state == decided || r.judge.recovery.late(r.judge.unanswered())
	o.Soon = r.judge.recovery.soon()
	o.Faults, o.byChance = r.judge.faults, slices.Clone(r.judge.byChance)
	if hash {
		o.TraceHash = run.Hash()
	}
	if o.Failure == nil || o.Failure.Name != Panic {
		r.spare = run
	}
}

// fingerprint mixes all that the trace's lines are made of.
func fingerprint(log *trace.Log) uint64 {
	h := uint64(len(log.Records))
	for i := range log.Records {
		x := &log.Records[i]
		h = fold(h, uint64(x.At), uint64(x.Ballot), uint64(x.VBallot), uint64(x.Slot))
		h = fold(h, uint64(x.Message)<<32|uint64(x.Value), uint64(x.VValue)<<32|uint64(x.State),
			uint64(x.Note)<<32|uint64(x.Line), uint64(x.Cause)<<32|uint64(x.Node)<<24|
				uint64(x.From)<<16|uint64(x.To)<<8|uint64(x.Kind), uint64(x.Type))
	}
	text, ends := log.Names.Table()
	names := trace.NewHash()
	names.Write(text)
	return fold(h, uint64(names), uint64(len(ends)))
}

func fold(h uint64, words ...uint64) uint64 {
	for _, x := range words {
		h = (h ^ x) * 0x9e3779b97f4a7c15
		h ^= h >> 29
	}
	return h
}
