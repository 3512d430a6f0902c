package base

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// A JobKind says which resource a function passed to Env.Run may block on.
type JobKind uint8

// The resources on which background work may block.
const (
	NoWait      JobKind = iota // nothing, as in the event loop or when answering clients
	DiskJob                    // the data directory
	MachineJob                 // the state machine
	ExternalJob                // connections, the logger, or a file outside the data directory
)

// A Job is blocking work that runs in the background, outside the event loop. Each job is owned by
// one component of the loop. The owner may start it again and again, but never while it is still
// running.
//
// The loop and a job share no locks. Instead, the owner does not touch the job's data between
// Turn.Start and the call of Done.
type Job struct {
	Kind JobKind
	// Quick promises that this run takes only microseconds, so any goroutine may do it.
	Quick bool
	// Work runs outside the loop.
	Work func()
	// Done runs in the event loop after Work has returned. An error stops the node.
	Done func() error

	// Next links the jobs that were started in the same iteration of the event loop.
	Next *Job
	// Run is the function that the engine passes to Env.Run, kept so that it is allocated once.
	Run     func()
	running bool
}

// Running reports whether the job was started and Done has not been called yet.
func (j *Job) Running() bool { return j.running }

// A Turn is one iteration of the event loop. It provides the loop's components with the current
// time and with randomness, and collects the jobs that they start. Only the loop may use it.
type Turn struct {
	// Now and Wall are the time at which the current iteration began, on the node's monotonic clock
	// and on the wall clock.
	Now    paxos.Time
	Wall   time.Time
	Random *rand.Rand

	clockOrigin    time.Time
	startedJobs    *Job
	numRunningJobs int
}

// NewTurn returns the Turn for a node. Config.Fill must have been called on c.
func NewTurn(c *Config) *Turn {
	var seed [32]byte
	for i := 0; i < len(seed); i += 8 {
		binary.LittleEndian.PutUint64(seed[i:], c.Env.Random())
	}
	return &Turn{Wall: c.Epoch, Random: rand.New(rand.NewChaCha8(seed)), clockOrigin: c.Epoch}
}

// Begin begins an iteration of the event loop at the given time.
func (t *Turn) Begin(now time.Time) {
	t.Now = paxos.Time(now.Sub(t.clockOrigin))
	t.Wall = now
}

// Start schedules j to run in the background when the current iteration of the event loop ends. The
// job must not be running already.
func (t *Turn) Start(j *Job) {
	if j.running {
		panic("engine: a job was started twice")
	}
	j.running = true
	j.Next = t.startedJobs
	t.startedJobs = j
	t.numRunningJobs++
}

// Finish marks a job as finished and calls its Done. The job's Work must have returned.
func (t *Turn) Finish(j *Job) error {
	j.running = false
	t.numRunningJobs--
	return j.Done()
}

// TakeStarted returns the list of jobs that were started since the last call.
func (t *Turn) TakeStarted() *Job {
	list := t.startedJobs
	t.startedJobs = nil
	return list
}

// Idle reports whether no job is running.
func (t *Turn) Idle() bool { return t.numRunningJobs == 0 }

// RunStarted runs the started jobs, and any jobs that they start, on the caller's goroutine. It is
// meant for startup, before the event loop runs, when blocking is harmless.
func (t *Turn) RunStarted() error {
	for t.startedJobs != nil {
		j := t.startedJobs
		t.startedJobs = j.Next
		j.Work()
		if err := t.Finish(j); err != nil {
			return err
		}
	}
	return nil
}
