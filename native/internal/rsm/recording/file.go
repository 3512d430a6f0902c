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
	flushPeriod = paxos.Time(time.Second)
	// maxWaitingBytes is the backlog at which a recording ends because its disk is too slow.
	maxWaitingBytes = 256 << 20
)

// file is where a transcript goes. The zero value takes none.
type file struct {
	transcript paxos.Transcript
	file       *os.File // nil if nothing is recorded
	logger     *slog.Logger
	err        error // of the first write that failed
	flushedAt  paxos.Time
	spare      []byte // the buffer that was written last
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
	f.file = file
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

func (f *file) on() bool { return f.file != nil && f.err == nil }

// flush writes what was recorded since, on the caller's goroutine.
func (f *file) flush() {
	if f.on() {
		_, err := f.file.Write(f.transcript)
		f.transcript = f.transcript[:0]
		f.end(err)
	}
}

// end ends the recording if err is not nil.
func (f *file) end(err error) {
	if err != nil && f.err == nil {
		f.logger.Error("the recording has ended", "err", err)
		f.err, f.transcript = err, nil
	}
}

func (f *file) flushIfLarge() {
	if len(f.transcript) >= waitingBytes {
		f.flush()
	}
}

// NextWrite returns a function that writes what was recorded, or nil if no write is due. Another
// goroutine may call that function. Pass its result to Wrote, and set busy in all calls until then.
func (r *Replica) NextWrite(now paxos.Time, busy bool) (write func() error) {
	f := &r.file
	if len(f.transcript) > maxWaitingBytes {
		f.end(errors.New("its disk is too slow"))
	}
	if busy || !f.on() || len(f.transcript) < waitingBytes && now < f.flushedAt+flushPeriod {
		return nil
	}
	file, b := f.file, []byte(f.transcript)
	f.transcript, f.spare, f.flushedAt = f.spare[:0], b, now
	return func() error {
		_, err := file.Write(b)
		return err
	}
}

// Wrote takes the result of a write. After an error the recording ends, and the replica goes on.
func (r *Replica) Wrote(err error) { r.file.end(err) }

func (f *file) close() error {
	f.flush()
	if f.file != nil {
		f.err = errors.Join(f.err, f.file.Close())
		f.file = nil
	}
	if f.err != nil {
		return fmt.Errorf("node: recording: %w", f.err)
	}
	return nil
}
