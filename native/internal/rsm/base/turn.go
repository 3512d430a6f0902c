package base

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// A JobKind says what a function that is given to Env.Run may have to wait for.
type JobKind uint8

// The kinds of jobs.
const (
	NoWait      JobKind = iota // a turn of the loop, or answers to clients
	DiskJob                    // the data directory
	MachineJob                 // the state machine
	ExternalJob                // connections, the logger, or a file outside the data directory
)

// A Job is work that the loop must not wait for. A part of the loop owns it and starts it again and
// again, but never twice at a time.
//
// There are no locks between the loop and a job. The part hands data to the job by not touching it
// between Turn.Start and the call of Done.
type Job struct {
	Kind JobKind
	// Quick promises that this run takes only microseconds, so any goroutine may do it.
	Quick bool
	// Work runs outside the loop.
	Work func()
	// Done runs in a turn of the loop after Work has returned. An error stops the node.
	Done func() error

	// Next links the jobs that one turn has started.
	Next    *Job
	running bool
}

// Running reports whether the job was started and Done has not been called yet.
func (j *Job) Running() bool { return j.running }

// A Turn gives the parts of the loop the inputs that are not messages: the time and randomness. It
// also collects the jobs that they start. Only the loop may use it.
type Turn struct {
	// Now and Wall are the time at which the present turn began, on the node's monotonic clock and
	// on the wall clock.
	Now    paxos.Time
	Wall   time.Time
	Random *rand.Rand

	epoch   time.Time
	started *Job
	running int
}

// NewTurn returns the Turn of a node whose configuration is filled.
func NewTurn(c *Config) *Turn {
	var seed [32]byte
	for i := 0; i < len(seed); i += 8 {
		binary.LittleEndian.PutUint64(seed[i:], c.Env.Random())
	}
	return &Turn{Wall: c.Epoch, Random: rand.New(rand.NewChaCha8(seed)), epoch: c.Epoch}
}

// Begin begins a turn at the given time.
func (t *Turn) Begin(now time.Time) { t.Now, t.Wall = paxos.Time(now.Sub(t.epoch)), now }

// Start has a job run when this turn is over. The job must not be running.
func (t *Turn) Start(j *Job) {
	if j.running {
		panic("rsm: a job was started twice")
	}
	j.running, j.Next, t.started = true, t.started, j
	t.running++
}

// Finish takes in a job whose Work has returned.
func (t *Turn) Finish(j *Job) error {
	j.running = false
	t.running--
	return j.Done()
}

// TakeStarted returns the list of jobs that were started since the last call.
func (t *Turn) TakeStarted() *Job {
	list := t.started
	t.started = nil
	return list
}

// Idle reports whether no job is running.
func (t *Turn) Idle() bool { return t.running == 0 }

// RunStarted runs the started jobs on the caller's goroutine, and those that they lead to. It is
// for the time before the loop runs, when waiting does no harm.
func (t *Turn) RunStarted() error {
	for t.started != nil {
		j := t.started
		t.started = j.Next
		j.Work()
		if err := t.Finish(j); err != nil {
			return err
		}
	}
	return nil
}
