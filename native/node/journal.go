package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// journal writes the replica's records to the log. The loop appends, a goroutine of its own syncs:
// what is appended while it waits for the disk is the next sync's.
type journal struct {
	cfg     *Config
	replica *recording.Replica
	inbox   *inbox
	metrics *metrics

	log           *disk.Log
	buf           []byte // of the record being appended
	sinceSnapshot int64  // bytes appended since a snapshot was ordered
	appended      int64  // bytes appended in all
	slots         slots

	backlog [][]byte    // records that the disk has no room for, in their order
	behind  int         // bytes of them
	retryAt paxos.Time  // when they are written again
	stuck   atomic.Bool // nor has it for what was appended

	unsynced chan struct{} // holds one token while something is to be synced
	end      chan struct{}
	once     sync.Once
}

func newJournal(cfg *Config, r *recording.Replica, in *inbox, m *metrics) *journal {
	return &journal{cfg: cfg, replica: r, inbox: in, metrics: m,
		unsynced: make(chan struct{}, 1), end: make(chan struct{})}
}

// open opens the data directory and sees that it is this node's.
func (j *journal) open() error {
	l, err := disk.Open(j.cfg.Dir, disk.Options{
		Header: j.appendHeader, Logger: j.cfg.Logger, Buffered: j.cfg.Buffered,
		SegmentBytes: j.cfg.SegmentBytes, FS: j.cfg.files,
	})
	if err != nil {
		return j.cfg.withDir(err)
	}
	if err := j.cfg.checkHeader(l.Header()); err != nil {
		return errors.Join(err, l.Close())
	}
	j.log = l
	return nil
}

// append adds a record, and finds its slots again for peers that lack them. After an error that
// wraps disk.ErrNoRoom it may be called again.
func (j *journal) append(rec *paxos.Record) error {
	j.buf = paxos.AppendRecord(j.buf[:0], rec)
	lsn, err := j.log.Append(j.buf)
	if err == nil {
		j.grow(len(j.buf))
	}
	// The replica is told how far the log is durable, by the log's count: it must be its own.
	if err == nil && lsn != uint64(rec.LSN) {
		err = fmt.Errorf("node: record %d became record %d of the log", rec.LSN, lsn)
	}
	if err == nil {
		j.slots.note(rec)
	}
	return err
}

// grow counts bytes that were appended.
func (j *journal) grow(bytes int) {
	j.sinceSnapshot += int64(bytes)
	j.appended += int64(bytes)
}

// write is append for a node that runs. What the disk has no room for waits in memory: for the
// replica it is a disk that takes its time.
func (j *journal) write(rec *paxos.Record) error {
	if len(j.backlog) == 0 {
		err := j.append(rec)
		if !errors.Is(err, disk.ErrNoRoom) {
			return err
		}
		j.retryAt = 0
	}
	b := paxos.AppendRecord(nil, rec)
	j.backlog = append(j.backlog, b)
	j.behind += len(b)
	j.slots.note(rec)
	return nil
}

// retry writes what waits, as far as there is room.
func (j *journal) retry() error {
	for len(j.backlog) > 0 {
		b := j.backlog[0]
		if _, err := j.log.Append(b); errors.Is(err, disk.ErrNoRoom) {
			return nil
		} else if err != nil {
			return err
		}
		j.grow(len(b))
		j.behind -= len(b)
		j.backlog[0] = nil
		j.backlog = j.backlog[1:]
		j.requestSync()
	}
	j.backlog = nil
	return nil
}

// waits reports whether something is not on the disk for want of room.
func (j *journal) waits() bool { return len(j.backlog) > 0 || j.stuck.Load() }

// overdrawn reports whether so much waits that no more entries may come: they are sent again.
func (j *journal) overdrawn() bool { return j.behind > 2*j.cfg.Limits.WindowBytes }

// requestSync has all that was appended synced.
func (j *journal) requestSync() {
	select {
	case j.unsynced <- struct{}{}:
	default:
	}
}

// sync syncs until close. The first error ends it and stops the node: what is on the disk then only
// the next start can tell (B-08). A full disk is tried again.
func (j *journal) sync() {
	for {
		select {
		case <-j.end:
			return
		case <-j.unsynced:
		}
		begin := time.Now()
		to, err := j.log.Sync()
		j.metrics.synced(time.Since(begin))
		full := errors.Is(err, disk.ErrNoRoom)
		if full {
			err = nil
		}
		j.stuck.Store(full)
		j.inbox.add(func(b *batch) {
			b.durable = max(b.durable, paxos.LSN(to))
			b.err = err
		})
		j.inbox.work()
		if err != nil {
			return
		}
		if full {
			j.requestSync()
			select {
			case <-j.end:
				return
			case <-time.After(time.Duration(retryEvery)):
			}
		}
	}
}

func (j *journal) close() { j.once.Do(func() { close(j.end) }) }

// release releases whole segments of the log whose records name no slot above to, and the index of
// these slots. The header of the first segment that stays was durable before its first record
// (B-05); the manifest forgets the others before they go.
func (j *journal) release(to paxos.Slot) error {
	segments := j.log.Segments()
	// From the newest on: the first whose header says that all before it can go is the best one.
	for i := len(segments) - 1; i > 0; i-- {
		h, err := parseHeader(segments[i].Head)
		if err != nil {
			return err
		}
		if h.top <= to {
			if err := j.log.Release(segments[i].First); err != nil {
				return err
			}
			break
		}
	}
	j.slots.release(to)
	return nil
}

// The header record of each segment of the log: who keeps it, known before the first record, and
// what must outlive the segments before it (B-05).
//
//	offset  bytes
//	0       8      "synodnd2"
//	8       1      node
//	9       8      highest slot that a record before this segment names
//	17      1      length n of the cluster's name
//	18      n      name of the cluster
//	18+n    …      Format record of the replica; nothing before genesis
const (
	headerMagic = "synodnd2"
	headerFixed = 18
)

type header struct {
	node   paxos.NodeID
	top    paxos.Slot
	name   string
	record []byte
}

// appendHeader appends the header record. The promise and the life in it may be made by a record
// that is not durable yet: to remember a promise too early is to refuse more, which is safe, and a
// life is given by a configuration that is chosen.
func (j *journal) appendHeader(dst []byte) []byte {
	dst = append(append(dst, headerMagic...), byte(j.cfg.Node))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(j.slots.top))
	dst = append(append(dst, byte(len(j.cfg.Cluster))), j.cfg.Cluster...)
	if !j.replica.IsOpen() {
		return dst
	}
	var rec paxos.Record
	j.replica.Header(&rec)
	return paxos.AppendRecord(dst, &rec)
}

func parseHeader(b []byte) (h header, err error) {
	if err := disk.CheckVersion("the log's header", string(b), headerMagic); err != nil {
		return h, err
	}
	if len(b) < headerFixed || string(b[:8]) != headerMagic || len(b) < headerFixed+int(b[17]) {
		return h, fmt.Errorf("node: the header of a segment is not that of a node of this version")
	}
	n := headerFixed + int(b[17])
	return header{node: paxos.NodeID(b[8]), top: paxos.Slot(binary.LittleEndian.Uint64(b[9:])),
		name: string(b[headerFixed:n]), record: b[n:]}, nil
}

// checkHeader sees that a data directory is that of the configuration.
func (c *Config) checkHeader(b []byte) error {
	h, err := parseHeader(b)
	if err != nil {
		return &MismatchError{c.Dir, err.Error()}
	}
	if h.node != c.Node || h.name != c.Cluster {
		return &MismatchError{c.Dir, fmt.Sprintf("it belongs to node %d of cluster %q, "+
			"expected node %d of cluster %q", h.node, h.name, c.Node, c.Cluster)}
	}
	return nil
}

// withDir adds the data directory to an error that tells of damage, or of another version: several
// nodes of one machine may do so at once.
func (c *Config) withDir(err error) error {
	damage, other := (*disk.CorruptError)(nil), (*disk.VersionError)(nil)
	if errors.As(err, &damage) || errors.As(err, &other) {
		return fmt.Errorf("data directory %s: %w", c.Dir, err)
	}
	return err
}
