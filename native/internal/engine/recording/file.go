package recording

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// flushThresholdBytes is the size at which a buffered recording is written to its file.
	flushThresholdBytes = 1 << 20
	// flushPeriod is the longest time between two such writes.
	flushPeriod = paxos.Time(time.Second)
	// maxUnwrittenBytes is the backlog at which a recording ends because its disk is too slow.
	maxUnwrittenBytes = 256 << 20
)

// transcriptWriter writes the recorded inputs of a core to a file. The zero value records
// nothing.
type transcriptWriter struct {
	transcript paxos.Transcript
	file       *os.File // nil if nothing is recorded
	logger     *slog.Logger
	err        error // of the first write that failed
	flushedAt  paxos.Time
	spareBuf   []byte // the buffer that was written last
}

// open starts recording to the named file, or to the next unused name if that file has content. An
// empty name records nothing.
func (w *transcriptWriter) open(name string) error {
	if name == "" {
		return nil
	}
	file, err := openFirstUnusedFile(name)
	if err != nil {
		return fmt.Errorf("node: recording: %w", err)
	}
	if file.Name() != name {
		w.logger.Warn("the recording file already has content; recording to a new file",
			"file", name, "recording", file.Name())
	}
	w.file = file
	return nil
}

// openFirstUnusedFile opens the first of name, name.2, name.3 … that is missing or empty. Earlier
// recordings are never overwritten, because the run before a restart is often the interesting one.
func openFirstUnusedFile(name string) (*os.File, error) {
	const owner = 0o600 // a recording holds every command
	for n, free := 2, name; ; n++ {
		file, err := os.OpenFile(free, os.O_CREATE|os.O_WRONLY, owner)
		if err != nil {
			return nil, err
		}
		info, err := file.Stat()
		if err == nil && info.Size() == 0 {
			return file, nil
		}
		if err = errors.Join(err, file.Close()); err != nil {
			return nil, err
		}
		free = fmt.Sprintf("%s.%d", name, n)
	}
}

func (w *transcriptWriter) enabled() bool { return w.file != nil && w.err == nil }

// flush writes the buffered recording on the caller's goroutine.
func (w *transcriptWriter) flush() {
	if w.enabled() {
		_, err := w.file.Write(w.transcript)
		w.transcript = w.transcript[:0]
		w.stopOnError(err)
	}
}

// stopOnError ends the recording if err is not nil.
func (w *transcriptWriter) stopOnError(err error) {
	if err != nil && w.err == nil {
		w.logger.Error("the recording has ended", "err", err)
		w.err = err
		w.transcript = nil
	}
}

func (w *transcriptWriter) flushIfLarge() {
	if len(w.transcript) >= flushThresholdBytes {
		w.flush()
	}
}

// NextWrite returns a function that writes the buffered recording, or nil if no write is due. The
// function may be called on another goroutine, and its result must be passed to Wrote. Until then,
// pass true for busy in any further calls of NextWrite.
func (c *Core) NextWrite(now paxos.Time, busy bool) (write func() error) {
	f := &c.recorder
	if len(f.transcript) > maxUnwrittenBytes {
		f.stopOnError(errors.New("its disk is too slow"))
	}
	due := len(f.transcript) >= flushThresholdBytes || now >= f.flushedAt+flushPeriod
	if busy || !f.enabled() || !due {
		return nil
	}
	file := f.file
	b := []byte(f.transcript)
	f.transcript = f.spareBuf[:0]
	f.spareBuf = b
	f.flushedAt = now
	return func() error {
		_, err := file.Write(b)
		return err
	}
}

// Wrote handles the result of a write. An error ends the recording, but does not affect the
// core.
func (c *Core) Wrote(err error) { c.recorder.stopOnError(err) }

func (w *transcriptWriter) close() error {
	w.flush()
	if w.file != nil {
		w.err = errors.Join(w.err, w.file.Close())
		w.file = nil
	}
	if w.err != nil {
		return fmt.Errorf("node: recording: %w", w.err)
	}
	return nil
}
