package status

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/flight"
)

const (
	// recorderFlushInterval is how long recorded data stays in memory before it is written. A
	// killed process loses at most that much of its recording.
	recorderFlushInterval = 250 * paxos.Time(time.Millisecond)
	// recorderFlushBytes is the size at which buffered inputs are written early.
	recorderFlushBytes = 256 << 10
)

// Flight is the flight recorder. It collects a node's events and its core's inputs, and
// periodically writes them to a flight.Store in the background. A nil *Flight records nothing.
type Flight struct {
	// The methods of Store may block, so the event loop must not call them.
	Store *flight.Store

	cfg      *base.Config
	loopTurn *base.Turn
	core     *recording.Core
	events   *Events

	eventLines              []byte
	coreInputs              paxos.Excerpt
	electionOrFaultBuffered bool       // the buffered data includes an election or a fault
	nextFlushAt             paxos.Time // when the buffered data is next queued for writing
	eventFileBytesLeft      int        // the bytes left in the current file of events
	inputFileBytesLeft      int        // the same for the file of inputs
	stateTooLargeToRecord   bool       // the core's state is too large to record
	fileLacksState          bool       // the current file of events needs appendStandingState

	quiet quietState

	writeJob, syncJob          base.Job
	pendingBatch, writingBatch flightRecorderBatch // writingBatch belongs to the job while it runs
}

// flightRecorderBatch holds the data for one background write, and the callbacks to run when that
// write is done.
type flightRecorderBatch struct {
	fileParts      []flight.Part
	buf            []byte // of the parts
	flushCallbacks []func()
	hasMark        bool // it must be synced once it is written
}

// BeginFlight starts the flight recorder, or returns nil if it is disabled. Call it after the log
// replay, which need not be recorded, and before the event loop runs.
func (ev *Events) BeginFlight(r *recording.Core, s *storage.Storage) *Flight {
	c := ev.cfg
	dir := ev.cfg.Dir
	if c.Files != nil {
		dir = ""
	}

	if c.FlightBytes < 0 {
		if dir != "" {
			flight.Remove(dir) // otherwise their space would never be freed
		}
		return nil
	}

	f := &Flight{
		cfg:      c,
		loopTurn: ev.loopTurn,
		core:     r,
		events:   ev,
		Store:    flight.Open(dir, int(c.FlightBytes), recorderSpaceChecker(c, s), c.Logger),
	}
	if dir != "" {
		f.Store.HoldsOtherDisk = s.MayHoldOtherDisk
	}
	f.writeJob = base.Job{
		Kind: base.DiskJob,
		Done: f.onRecordingWritten,
		Work: func() { f.Store.Write(f.writingBatch.fileParts...) },
	}

	f.syncJob = base.Job{
		Kind: base.DiskJob,
		Done: func() error { return nil },
		Work: f.Store.SyncEvents,
	}

	ev.flightRecorder = f
	ev.recordNodeStart(s.Log.Status().Durable > 0)
	return f
}

// recorderSpaceChecker returns a function that reports whether the disk can spare the recorder's
// files.
func recorderSpaceChecker(c *base.Config, s *storage.Storage) func() bool {
	spares := true
	measureAt := paxos.Time(0)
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
			spares = !known || free >= least
			measureAt = now + 2*paxos.Time(time.Second)
		}
		// Also consult the disk space monitor, which measures more often and allows for the next
		// snapshot.
		spares = spares && !s.Space.Tight()
		return spares
	}
}

// Flush writes everything recorded so far in the background, and then calls done.
func (f *Flight) Flush(done func()) {
	f.pendingBatch.flushCallbacks = append(f.pendingBatch.flushCallbacks, done)
	f.nextFlushAt = 0
	f.NoteActivity()
	f.eventLines = f.appendStandingState(f.eventLines)
}

// Work starts writing the recorded data in the background, if a write is due. The event loop calls
// it at the end of each iteration.
func (f *Flight) Work() {
	if f == nil {
		return
	}
	if f.updateQuiet() {
		f.workQuietly()
	} else if f.isFlushDue() {
		f.nextFlushAt = f.loopTurn.Now + recorderFlushInterval
		f.queueEventsAndInputs()
	}
	if w := &f.pendingBatch; !f.writeJob.Running() && len(w.fileParts)+len(w.flushCallbacks) > 0 {
		empty := flightRecorderBatch{
			fileParts: f.writingBatch.fileParts[:0],
			buf:       f.writingBatch.buf[:0],
		}
		*w, f.writingBatch = empty, *w
		f.loopTurn.Start(&f.writeJob)
	}
}

func (f *Flight) isFlushDue() bool {
	return f.electionOrFaultBuffered || f.loopTurn.Now >= f.nextFlushAt ||
		len(f.coreInputs.Transcript) > min(recorderFlushBytes, f.inputFileBytesLeft)
}

func (f *Flight) onRecordingWritten() error {
	for _, done := range f.writingBatch.flushCallbacks {
		done()
	}
	if f.writingBatch.hasMark && !f.syncJob.Running() {
		f.loopTurn.Start(&f.syncJob)
	}
	return nil
}

// queueRecordedData copies recorded data for the next background write. It reports false, and
// copies nothing, if the disk is so slow that too much data is already queued.
func (f *Flight) queueRecordedData(p flight.Part) bool {
	w := &f.pendingBatch
	at := len(f.pendingBatch.buf)
	if at+len(p.Bytes) > f.Store.MaxWriteBytes() {
		return false
	}
	w.buf = append(w.buf, p.Bytes...)
	p.Bytes = w.buf[at:]
	w.fileParts = append(w.fileParts, p)
	return true
}

func (f *Flight) queueEventsAndInputs() {
	f.queueEventLines()
	f.queueHeldImage()
	if b := f.coreInputs.Take(); len(b) > 0 {
		f.inputFileBytesLeft = max(f.inputFileBytesLeft-len(b), 0)
		part := flight.Part{Track: flight.Inputs, Bytes: b, Notable: f.electionOrFaultBuffered}
		if !f.queueRecordedData(part) {
			// inputs were dropped, so start a new file with the core's state
			f.inputFileBytesLeft = 0
		}
	}
	f.electionOrFaultBuffered = false
	if f.inputFileBytesLeft == 0 && f.core.IsOpen() && !f.stateTooLargeToRecord {
		f.beginCoreInputsFile()
	}
}

func (f *Flight) queueEventLines() {
	if len(f.eventLines) == 0 {
		return
	}
	isQueued := f.queueEvents(flight.Part{Bytes: f.eventLines})
	if !isQueued && len(f.eventLines) < f.Store.FileBytes() {
		return // keep the events a while longer: the slow disk may be the cause of an election
	}
	f.eventLines = f.eventLines[:0]
}

// queueEvents is like queueRecordedData, and starts a new file of events when that is due.
func (f *Flight) queueEvents(p flight.Part) bool {
	p.Track = flight.Events
	p.Begins = f.eventFileBytesLeft <= 0
	if !f.queueRecordedData(p) {
		return false
	}
	if p.Begins {
		// The first file needs it too, because a core can start before the recorder does.
		f.fileLacksState = true
		f.eventFileBytesLeft = f.Store.FileBytes()
	}
	f.eventFileBytesLeft -= len(p.Bytes)
	return true
}

// beginCoreInputsFile starts a new file for the core's recorded inputs. The file begins with
// a copy of the core's current state.
func (f *Flight) beginCoreInputsFile() {
	f.core.BeginExcerpt(&f.coreInputs, f.cfg.Epoch.UnixMicro())
	image := f.coreInputs.Take()
	f.stateTooLargeToRecord = len(image) > 2*f.Store.FileBytes()
	if f.stateTooLargeToRecord {
		f.cfg.Logger.Warn(
			"the flight recorder is too small for this window, so it records events but no inputs; increase its size (--flight-mib for `synod serve`)",
			"window", f.cfg.Limits.Window)
	} else if f.queueRecordedData(flight.Part{Track: flight.Inputs, Bytes: image, Begins: true}) {
		f.inputFileBytesLeft = f.Store.FileBytes()
		return
	}
	f.core.EndExcerpt()
}
