package engine

import (
	"context"
	"log/slog"
	"sync"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// maxQueuedLogLines is the number of log records above which further ones are dropped.
const maxQueuedLogLines = 4096

// loggerQueue writes log records on another goroutine while the loop runs, because the log may go
// to a pipe that nobody reads, or to the very disk that has stalled.
type loggerQueue struct {
	env base.Env

	writeMu sync.Mutex // keeps the records in order; taken before mu

	mu            sync.Mutex
	async         bool
	writerStarted bool // a goroutine has been started to write the records
	records       []queuedLogLine
	dropped       int
}

type queuedLogLine struct {
	handler slog.Handler
	record  slog.Record
}

// wrapLoggerWithQueue replaces the logger of a configuration by one that uses a queue.
func wrapLoggerWithQueue(cfg *base.Config) *loggerQueue {
	q := &loggerQueue{env: cfg.Env}
	cfg.Logger = slog.New(queueingLogHandler{cfg.Logger.Handler(), q})
	return q
}

// setAsync sets whether records are written on another goroutine, and writes those that wait.
func (q *loggerQueue) setAsync(deferred bool) {
	q.mu.Lock()
	q.async = deferred
	q.mu.Unlock()
	q.flush()
}

func (q *loggerQueue) add(h slog.Handler, r slog.Record) {
	q.mu.Lock()
	if len(q.records) < maxQueuedLogLines {
		q.records = append(q.records, queuedLogLine{h, r.Clone()})
	} else {
		q.dropped++
	}
	deferred := q.async
	started := q.writerStarted
	q.writerStarted = true
	q.mu.Unlock()
	if !deferred {
		q.flush()
	} else if !started {
		q.env.Run(base.ExternalJob, q.flush)
	}
}

func (q *loggerQueue) flush() {
	q.writeMu.Lock()
	defer q.writeMu.Unlock()
	q.mu.Lock()
	records := q.records
	dropped := q.dropped
	q.records = nil
	q.dropped = 0
	q.writerStarted = false
	q.mu.Unlock()
	if dropped > 0 {
		r := slog.NewRecord(q.env.Now(), slog.LevelWarn,
			"dropped log lines because the log output was blocked", 0)
		r.AddAttrs(slog.Int("lines", dropped))
		records = append(records, queuedLogLine{records[0].handler, r})
	}
	for _, r := range records {
		_ = r.handler.Handle(context.Background(), r.record) // there is nowhere to report a failure
	}
}

// queueingLogHandler is a slog.Handler that passes its records on through a queue.
type queueingLogHandler struct {
	slog.Handler
	queue *loggerQueue
}

func (h queueingLogHandler) Handle(_ context.Context, r slog.Record) error {
	h.queue.add(h.Handler, r)
	return nil
}

func (h queueingLogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return queueingLogHandler{h.Handler.WithAttrs(attrs), h.queue}
}

func (h queueingLogHandler) WithGroup(name string) slog.Handler {
	return queueingLogHandler{h.Handler.WithGroup(name), h.queue}
}
