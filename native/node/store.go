package node

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// stateMachine implements base.Machine for the key-value store. Only one goroutine at a time
// applies commands and changes the store. Long reads get a copy-on-write clone.
type stateMachine struct {
	codec

	cfg     *base.Config
	onBatch func(took time.Duration) // may be nil
	limit   int64                    // the store's built-in size limit at feature level 0

	mu          sync.Mutex
	store       *kv.Store
	changed     chan struct{} // closed at the next change; nil if there are no waiters
	subscribers []*subscriber
	request     kv.Request // reused to decode read-only commands
	dropped     bool       // store is a placeholder, while a large snapshot is loaded

	reloading  sync.Mutex // held while dropped is true
	largeBytes int64

	published  atomic.Pointer[storeSummary]
	replies    atomic.Pointer[measuredReplies]
	leaseClock leaseClock

	// The remaining fields belong to the goroutine that applies commands.
	buf        []byte // reused for encoding responses
	spare      []byte // memory for the next short responses
	applied    paxos.Slot
	leases     leaseExpirer
	compaction compaction
	partial    partialCommands
	batchBegan paxos.Time
}

// storeSummary is an immutable summary of the store, which requests can read without taking its
// lock.
type storeSummary struct {
	stats    kv.Stats
	level    uint16
	auth     *kv.Auth
	sweeping bool
}

func newStateMachine(cfg *base.Config) *stateMachine {
	s := kv.New(storeLimits)
	m := &stateMachine{cfg: cfg, store: s, limit: s.Limits().Bytes}
	m.leases.clock, m.leaseClock.election = &m.leaseClock, cfg.Election
	m.compaction.auto.next = paxos.Never
	m.replies.Store(new(measuredReplies))
	m.published.Store(&storeSummary{stats: s.Stats(), auth: s.Auth()})
	return m
}

// BeginBatch implements base.Machine.
func (m *stateMachine) BeginBatch() {
	if m.mu.Lock(); m.onBatch != nil {
		m.batchBegan = m.cfg.Now()
	}
}

// EndBatch implements base.Machine. It publishes the new state and wakes the waiters.
func (m *stateMachine) EndBatch() {
	defer m.mu.Unlock()
	if m.onBatch != nil {
		m.onBatch(time.Duration(m.cfg.Now() - m.batchBegan))
	}
	s := m.store
	now := &storeSummary{s.Stats(), s.Level(), s.Auth(), s.Sweeping()}
	if was := m.published.Swap(now); was.stats.Alarms != now.stats.Alarms {
		logAlarms(m.cfg.Logger, now.stats.Alarms)
	}
	m.wakeWaiters()
}

// wakeWaiters wakes the goroutines that are waiting for a change. The caller must hold mu.
func (m *stateMachine) wakeWaiters() {
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
	for _, f := range m.subscribers {
		select {
		case f.changed <- struct{}{}:
		default:
		}
	}
}

// maxReusedBytes is the size of the largest response buffer that is reused.
const maxReusedBytes = 1 << 20

// Apply implements base.Machine.
func (m *stateMachine) Apply(slot paxos.Slot, e *paxos.Entry, wanted bool) (r base.Result) {
	m.applied = slot
	if e.Kind == paxos.Value {
		if len(m.subscribers) > 0 {
			m.saveForSubscribers(compactedBy(e.Data))
		}
		response := m.store.ApplyOnce(e.Client, e.Seq, e.Data, m.buf[:0])
		reused := cap(response) <= maxReusedBytes
		if reused {
			m.buf = response
		}
		if wanted {
			// Copy the response if its buffer will be reused. A large response is returned without
			// a copy, which would double its memory.
			if r.Response, r.Forgotten = response, sessionExpired(response); reused {
				r.Response = m.copyResponse(response)
			}
		}
	}
	r.Hash, r.Level = m.store.Hash(), m.store.Level()
	return r
}

// copyResponse returns a copy that the client owns. Short responses are cut from a shared block,
// which is never reused.
func (m *stateMachine) copyResponse(response []byte) []byte {
	const short, block = 32, 512
	n := len(response)
	if n > short {
		return bytes.Clone(response)
	}
	if n > len(m.spare) {
		m.spare = make([]byte, block)
	}
	own := append(m.spare[:0:n], response...)
	m.spare = m.spare[n:]
	return own
}

// expiredPrefix is the format version and the code with which a refusal for an evicted session
// begins.
var expiredPrefix = kv.AppendResponse(nil, &kv.Response{Code: kv.SessionExpired})[:2]

// sessionExpired reports whether a response says that the client's session has been evicted from
// the session table.
func sessionExpired(response []byte) bool { return bytes.HasPrefix(response, expiredPrefix) }

// Freeze implements base.Machine.
func (m *stateMachine) Freeze(slot paxos.Slot) io.WriterTo {
	return frozenStore{m.clone(), func(replies int64) {
		m.replies.Store(&measuredReplies{replies, slot})
	}}
}

// Tick implements base.Machine. It returns commands that expire leases, discard incomplete large
// commands, and compact the store.
func (m *stateMachine) Tick(v base.View) (commands [][]byte, next paxos.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	ends, endAt := m.leases.tick(&v, m.store, m.cfg.Now)
	ends = append(ends, m.partial.tick(&v, m.store)...)
	// Freeing compacted versions has the lowest priority, so do it only if no other maintenance
	// commands are pending.
	v.Idle = v.Idle && len(ends) == 0
	compactions, compactAt := m.compaction.tick(&v, m.published.Load())
	return append(ends, compactions...), min(endAt, compactAt)
}

// typicalKeyBytes is the assumed length of keys when the cost of deleting all of them is estimated.
const typicalKeyBytes = 128

// Summary implements base.Machine.
func (m *stateMachine) Summary() base.Summary {
	m.mu.Lock()
	defer m.mu.Unlock()
	state := m.published.Load()
	t := &state.stats
	return base.Summary{
		Hash: m.store.Hash(), Level: state.level, Memo: m.store.Memo(), Revision: t.Revision,
		Bytes: t.Bytes, SnapshotBytes: m.snapshotBytes(t) + m.partial.bytes(),
		Shrinking:     state.sweeping,
		DeletionBytes: min(t.Bytes, typicalKeyBytes*t.Keys) + versionBytes*t.Keys,
	}
}

// Trim implements base.Machine.
func (m *stateMachine) Trim() { m.buf = nil }

func (m *stateMachine) clone() *kv.Store {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.store.Clone()
}

// nextChange returns a channel that is closed by the next change. The caller holds mu.
func (m *stateMachine) nextChange() <-chan struct{} {
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	return m.changed
}
