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
	// waitingBytes is how much of a recording waits in memory at most.
	waitingBytes = 1 << 20
	// flushPeriod is how long it waits at most.
	flushPeriod = time.Second
)

// file is where a transcript goes. The zero value takes none.
type file struct {
	transcript paxos.Transcript
	file       *os.File // nil if nothing is recorded
	logger     *slog.Logger
	err        error // of the first write that failed
	flushed    time.Time
}

// begin records to a file of this name, or to the next one that is free; "" records nothing.
func (f *file) begin(name string) error {
	if name == "" {
		return nil
	}
	file, err := unwritten(name)
	if err != nil {
		return fmt.Errorf("node: recording: %w", err)
	}
	if file.Name() != name {
		f.logger.Warn("this start has a recording of its own, since the file holds one",
			"file", name, "recording", file.Name())
	}
	f.file, f.flushed = file, time.Now()
	return nil
}

// unwritten opens the first of name, name.2, name.3 … that holds nothing. What a node did before it
// was restarted is often what its recording was made for.
func unwritten(name string) (*os.File, error) {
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

func (f *file) on() bool { return f.file != nil }

// flush writes what was recorded since.
func (f *file) flush() {
	if f.err == nil && f.file != nil {
		_, f.err = f.file.Write(f.transcript)
		f.transcript, f.flushed = f.transcript[:0], time.Now()
	}
	if f.err != nil && f.file != nil {
		f.logger.Error("the recording has ended", "err", f.err)
		f.err = errors.Join(f.err, f.file.Close())
		f.file = nil
	}
}

func (f *file) flushIfLarge() {
	if len(f.transcript) >= waitingBytes {
		f.flush()
	}
}

func (f *file) flushIfDue() {
	if f.on() && (len(f.transcript) >= waitingBytes || time.Since(f.flushed) >= flushPeriod) {
		f.flush()
	}
}

func (f *file) close() error {
	f.flush()
	if f.file != nil {
		f.err = f.file.Close()
		f.file = nil
	}
	if f.err != nil {
		return fmt.Errorf("node: recording: %w", f.err)
	}
	return nil
}
