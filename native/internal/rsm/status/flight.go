package status

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

const (
	// flightPeriod is how long recorded data stays in memory before it is written. A killed process
	// loses at most that much of its recording.
	flightPeriod = 250 * paxos.Time(time.Millisecond)
	// flightBatchBytes is the size at which buffered inputs are written early.
	flightBatchBytes = 256 << 10
)

// Flight is the flight recorder. It collects a node's events and its replica's inputs, and
// periodically writes them to a flight.Store in the background. A nil *Flight records nothing.
type Flight struct {
	// The methods of Store may block, so the event loop must not call them.
	Store *flight.Store

	cfg     *base.Config
	turn    *base.Turn
	replica *recording.Replica

	lines          []byte
	inputs         paxos.Excerpt
	notable        bool       // the buffered data includes an election or a fault
	dueAt          paxos.Time // when the buffered data is next queued for writing
	lineBytesLeft  int        // the bytes left in the current file of events
	inputBytesLeft int        // the same for the file of inputs
	tooLarge       bool       // the replica's state is too large to record

	job              base.Job
	waiting, writing backlog // writing belongs to the job while it runs
}

// backlog holds the data for one background write, and the callbacks to run when that write is
// done.
type backlog struct {
	parts   []flight.Part
	bytes   []byte // of the parts
	readers []func()
}

// BeginFlight starts the flight recorder, or returns nil if it is disabled. Call it after the log
// replay, which need not be recorded, and before the event loop runs.
func (v *Events) BeginFlight(r *recording.Replica, s *storage.Storage) *Flight {
	c, dir := v.cfg, v.cfg.Dir
	if c.Files != nil {
		dir = ""
	}
	if c.FlightBytes < 0 {
		if dir != "" {
			flight.Remove(dir) // otherwise their space would never be freed
		}
		return nil
	}
	f := &Flight{cfg: c, turn: v.turn, replica: r,
		Store: flight.Open(dir, int(c.FlightBytes), flightSpace(c, s), c.Logger)}
	f.job = base.Job{Kind: base.DiskJob, Done: f.onWritten,
		Work: func() { f.Store.Write(f.writing.parts...) }}
	v.flight = f
	v.recordStart(s.Log.Status().Durable > 0)
	return f
}

// flightSpace returns a function that reports whether the disk can spare the recorder's files.
func flightSpace(c *base.Config, s *storage.Storage) func() bool {
	spares, measureAt := true, paxos.Time(0)
	return func() bool {
		if now := c.Now(); now >= measureAt {
			least := 2 * c.SegmentBytes
			if !spares {
				// The recorder has moved its files into memory for lack of space. Require extra
				// space before it moves them back, or the space that they freed would itself seem
				// enough.
				least += c.FlightBytes
			}
			free, known := s.Log.Free()
			spares, measureAt = !known || free >= least, now+2*paxos.Time(time.Second)
		}
		// Also consult the disk space monitor, which measures more often and allows for the next
		// snapshot.
		spares = spares && !s.Space.Tight()
		return spares
	}
}

// Flush writes everything recorded so far in the background, and then calls done.
func (f *Flight) Flush(done func()) {
	f.waiting.readers, f.dueAt = append(f.waiting.readers, done), 0
}

// Work starts writing the recorded data in the background, if a write is due. The event loop calls
// it at the end of each iteration.
func (f *Flight) Work() {
	if f == nil {
		return
	}
	if f.notable || f.turn.Now >= f.dueAt ||
		len(f.inputs.Transcript) > min(flightBatchBytes, f.inputBytesLeft) {
		f.dueAt = f.turn.Now + flightPeriod
		f.queueBuffered()
	}
	if w := &f.waiting; !f.job.Running() && len(w.parts)+len(w.readers) > 0 {
		*w, f.writing = backlog{parts: f.writing.parts[:0], bytes: f.writing.bytes[:0]}, *w
		f.turn.Start(&f.job)
	}
}

func (f *Flight) onWritten() error {
	for _, done := range f.writing.readers {
		done()
	}
	return nil
}

// queue copies recorded data for the next background write. It reports false, and copies nothing,
// if the disk is so slow that too much data is already queued.
func (f *Flight) queue(p flight.Part) bool {
	w, at := &f.waiting, len(f.waiting.bytes)
	if at+len(p.Bytes) > f.Store.MaxWriteBytes() {
		return false
	}
	w.bytes = append(w.bytes, p.Bytes...)
	p.Bytes = w.bytes[at:]
	w.parts = append(w.parts, p)
	return true
}

func (f *Flight) queueBuffered() {
	f.queueLines()
	if b := f.inputs.Take(); len(b) > 0 {
		f.inputBytesLeft = max(f.inputBytesLeft-len(b), 0)
		if !f.queue(flight.Part{Track: flight.Inputs, Bytes: b, Notable: f.notable}) {
			// inputs were dropped, so start a new file with the replica's state
			f.inputBytesLeft = 0
		}
	}
	if f.notable = false; f.inputBytesLeft == 0 && f.replica.IsOpen() && !f.tooLarge {
		f.beginInputs()
	}
}

func (f *Flight) queueLines() {
	p := flight.Part{Track: flight.Events, Bytes: f.lines, Begins: f.lineBytesLeft <= 0}
	switch {
	case len(f.lines) == 0:
	case f.queue(p):
		if p.Begins {
			f.lineBytesLeft = f.Store.FileBytes()
		}
		f.lineBytesLeft -= len(f.lines)
	case len(f.lines) < f.Store.FileBytes():
		return // keep the events a while longer: the slow disk may be the cause of an election
	}
	f.lines = f.lines[:0]
}

// beginInputs starts a new file for the replica's recorded inputs. The file begins with a copy of
// the replica's current state.
func (f *Flight) beginInputs() {
	f.replica.BeginExcerpt(&f.inputs, f.cfg.Epoch.UnixMicro())
	image := f.inputs.Take()
	if f.tooLarge = len(image) > 2*f.Store.FileBytes(); f.tooLarge {
		f.cfg.Logger.Warn("the flight recorder is too small for this window, so it records events "+
			"but no inputs; increase its size (--flight-mib for `synod serve`)",
			"window", f.cfg.Limits.Window)
	} else if f.queue(flight.Part{Track: flight.Inputs, Bytes: image, Begins: true}) {
		f.inputBytesLeft = f.Store.FileBytes()
		return
	}
	f.replica.EndExcerpt()
}
