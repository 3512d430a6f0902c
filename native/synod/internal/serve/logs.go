package serve

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/logsink"
)

// serverLogs holds the destinations of the node's log and of the audit log. They outlive a restart
// of the node, and neither of them can hold it up.
type serverLogs struct {
	standardError, audit logsink.Queue
	// sharedSpace is the running node's disk, if the audit log is on it too.
	sharedSpace atomic.Pointer[storage.Space]
	auditPath   string // "" if there is no audit log
}

// openLogs sets p.logs and p.log.
func (f *serveFlags) openLogs(p *serverConfig, standardError io.Writer) (err error) {
	if f.auditLog == "-" {
		return errors.New(
			"--audit-log -: must name a file; for standard output, use /dev/stdout, except on Windows or with systemd's journal")
	}
	p.logs = &serverLogs{auditPath: f.auditLog}
	if p.log, err = f.newLogger(&p.logs.standardError); err != nil {
		return err
	}
	p.logs.standardError = logsink.Queue{Out: standardError, OnLoss: warnOfLoss(p.log, "stderr")}
	return nil
}

func warnOfLoss(log *slog.Logger, name string) func(uint64, error) {
	return func(total uint64, why error) {
		log.Warn("lines of a log were lost", "log", name, "total", total, "err", why)
	}
}

// openAuditLog opens the audit log, if there is one.
func (l *serverLogs) openAuditLog(log *slog.Logger, dataDir string) error {
	if l.auditPath == "" {
		return nil
	}
	// At the first start, the node has not created its directory yet. Any other missing directory
	// may be a disk that is not mounted.
	if samePath(filepath.Dir(l.auditPath), dataDir) {
		if _, err := disk.ReadWrite(dataDir); err != nil {
			return fmt.Errorf("--data-dir: %w", err)
		}
	}
	file, err := logsink.OpenFile(l.auditPath)
	if err != nil {
		return fmt.Errorf("--audit-log: %w; name a file that the node may write", err)
	}
	file.CheckSpace = l.checkSpace
	l.audit = logsink.Queue{Out: file, Batched: true, OnLoss: warnOfLoss(log, "audit")}
	return nil
}

func samePath(a, b string) bool {
	a, errA := filepath.Abs(a)
	b, errB := filepath.Abs(b)
	return errA == nil && errB == nil && a == b
}

// auditWriter returns the audit log, or nil.
func (l *serverLogs) auditWriter() io.Writer {
	if l.auditPath == "" {
		return nil
	}
	return &l.audit
}

// spareDisk keeps the audit log from using up the space of a node's data directory.
func (l *serverLogs) spareDisk(dir string, space *storage.Space) {
	if l.auditPath != "" && takesSpaceFrom(l.auditPath, dir) {
		l.sharedSpace.Store(space)
	}
}

var errSpaceNeeded = errors.New(
	"the data directory needs the remaining disk space; free some, or put --audit-log on another file system")

func (l *serverLogs) checkSpace() error {
	if space := l.sharedSpace.Load(); space != nil && space.Scarce() {
		return errSpaceNeeded
	}
	return nil
}

func (l *serverLogs) flush() {
	l.audit.Flush()
	l.standardError.Flush()
}

func (l *serverLogs) metrics() (all []prometheus.Collector) {
	for name, q := range map[string]*logsink.Queue{"stderr": &l.standardError, "audit": &l.audit} {
		all = append(all, prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name:        "synod_log_lines_lost_total",
			ConstLabels: prometheus.Labels{"log": name},
			Help:        "Number of lines that were lost because standard error or the audit log was slow or full.",
		}, func() float64 { return float64(q.Lost()) }))
	}
	return all
}
