package node

import (
	"errors"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

const (
	// flightPeriod is how long what was recorded waits in memory: that much a kill takes with it.
	flightPeriod = 250 * paxos.Time(time.Millisecond)
	// flightBatchBytes is how much of the inputs waits at most.
	flightBatchBytes = 256 << 10
	// flightPatience is how long a reader waits for a turn. A node that hangs has the most to tell.
	flightPatience = time.Second
)

// ErrNoFlight says that a node was opened without a flight recorder.
var ErrNoFlight = errors.New("node: the flight recorder is off")

// flightRecorder gathers the events of a node and the inputs of its replica, and hands them to a
// store now and then. Nil records nothing.
type flightRecorder struct {
	cfg     *Config
	store   *flight.Store
	replica *recording.Replica
	epoch   int64              // of the node's clock, in microseconds since 1970
	asked   chan chan struct{} // by readers; each is closed when the store has all

	lines     []byte
	inputs    paxos.Excerpt
	notable   bool       // an election or a fault is among them
	dueAt     paxos.Time // when they are handed over
	lineRoom  int        // what the present file of events still takes
	inputRoom int        // and that of inputs
	tooLarge  bool       // the replica does not fit into the store
}

// beginFlight has the node recorded from now on. Its log is read: that would be the past again.
func (l *loop) beginFlight(n *Node) {
	c := l.cfg
	if c.FlightBytes < 0 {
		flight.Remove(c.Dir) // or their room would never be given back
		return
	}
	f := &flightRecorder{cfg: c, replica: l.replica, epoch: l.clock.start.UnixMicro(),
		store: flight.Open(c.Dir, int(c.FlightBytes), n.flightRoom(), c.Logger),
		asked: make(chan chan struct{}, 1)}
	n.flight, l.events.flight = f, f
	l.events.started(n.log.Status().Durable > 0)
	f.handOver()
	n.work.Go(f.store.Run)
}

// flightRoom returns a function that says whether the disk can spare the recorder's files.
func (n *Node) flightRoom() func() bool {
	roomy, lookAt := true, paxos.Time(0)
	return func() bool {
		if now := n.clock.now(); now >= lookAt {
			least := 2 * n.cfg.SegmentBytes
			if !roomy {
				least += n.cfg.FlightBytes // what the recorder gave up is no reason to come back
			}
			free, known := n.log.Free()
			roomy, lookAt = !known || free >= least, now+2*retryEvery
		}
		// The loop looks more often, and knows what the next snapshot needs.
		roomy = roomy && n.cfg.files == nil && !n.room.tight.Load()
		return roomy
	}
}

// work ends a turn.
func (f *flightRecorder) work(now paxos.Time) {
	if f != nil && (f.notable || now >= f.dueAt ||
		len(f.inputs.Transcript) > min(flightBatchBytes, f.inputRoom)) {
		f.dueAt = now + flightPeriod
		f.handOver()
	}
}

func (f *flightRecorder) handOver() {
	if len(f.asked) > 0 {
		defer close(<-f.asked)
	}
	f.handOverLines()
	if b := f.inputs.Take(); len(b) > 0 {
		f.inputRoom = max(f.inputRoom-len(b), 0)
		if !f.store.Append(flight.Part{Track: flight.Inputs, Bytes: b, Notable: f.notable}) {
			f.inputRoom = 0 // behind a gap, inputs are worthless without a new image
		}
	}
	if f.notable = false; f.inputRoom == 0 && f.replica.IsOpen() && !f.tooLarge {
		f.beginInputs()
	}
}

func (f *flightRecorder) handOverLines() {
	p := flight.Part{Track: flight.Events, Bytes: f.lines, Begins: f.lineRoom <= 0}
	switch {
	case len(f.lines) == 0:
	case f.store.Append(p):
		if p.Begins {
			f.lineRoom = f.store.FileBytes()
		}
		f.lineRoom -= len(f.lines)
	case len(f.lines) < f.store.FileBytes():
		return // they wait for a slow disk a while longer: it may be why there is an election
	}
	f.lines = f.lines[:0]
}

// beginInputs begins a file of inputs, with an image of the replica.
func (f *flightRecorder) beginInputs() {
	f.replica.BeginExcerpt(&f.inputs, f.epoch)
	image := f.inputs.Take()
	if f.tooLarge = len(image) > 2*f.store.FileBytes(); f.tooLarge {
		f.cfg.Logger.Warn("the flight recorder keeps events, but no inputs: a window of so many "+
			"slots needs a larger --flight-mib", "window", f.cfg.Limits.Window)
	} else if f.store.Append(flight.Part{Track: flight.Inputs, Bytes: image, Begins: true}) {
		f.inputRoom = f.store.FileBytes()
		return
	}
	f.replica.EndExcerpt()
}

func (f *flightRecorder) close() {
	if f != nil {
		f.handOver()
		f.store.Close()
	}
}

// FlightFiles names the files of the flight recorder, which hold all up to now. The only error is
// ErrNoFlight.
func (n *Node) FlightFiles() ([]string, error) {
	if n.flight == nil {
		return nil, ErrNoFlight
	}
	done, late := make(chan struct{}), time.After(flightPatience)
	select {
	case n.flight.asked <- done: // it is seen with the next status at the latest
		select {
		case <-done:
		case <-late:
		}
	case <-late:
	}
	return n.flight.store.Names(), nil
}

// ReadFlightFile returns a file that FlightFiles has named. If it has given way to a newer one
// since, the error wraps fs.ErrNotExist.
func (n *Node) ReadFlightFile(name string) ([]byte, error) {
	if n.flight == nil {
		return nil, ErrNoFlight
	}
	return n.flight.store.Read(name)
}
