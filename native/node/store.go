package node

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/who"
)

// stateMachine implements base.Machine for the key-value store. Only one goroutine at a time
// applies commands and changes the store. Long reads get a copy-on-write clone.
type stateMachine struct {
	storeCodec

	cfg            *base.Config
	onBatchApplied func(took time.Duration) // may be nil
	hasDiverged    func() bool              // may be nil
	costLimits     writeCostLimits
	authors        who.Authors

	mu             sync.Mutex
	store          *kv.Store
	storeChanged   chan struct{} // closed at the next change; nil if there are no waiters
	subscribers    []*storeSubscriber
	quotaAlarm     quotaAlarm
	scratchRequest kv.Request // reused to decode read-only commands
	storeDropped   bool       // store is a placeholder, while a large snapshot is loaded

	reloadMu            sync.Mutex // held while storeDropped is true
	largeStoreThreshold int64

	storeGeneration atomic.Uint64 // counts the replacements of store
	latestSummary   atomic.Pointer[storeSummary]
	replyCacheSize  atomic.Pointer[replyCacheSize]
	leaseClock      leaseClock
	overfill        overfillWatch

	// The remaining fields belong to the goroutine that applies commands.
	buf               []byte // reused for encoding responses
	responseArena     []byte // memory for the next short responses
	appliedSlot       paxos.Slot
	scannedKeys       int64 // by the entries of the log, in every store that this machine has had
	leaseExpirer      leaseExpirer
	compactor         compactor
	multipartCommands multipartCommandTracker
	batchStartedAt    paxos.Time
}

// storeSummary is an immutable summary of the store, which requests can read without taking its
// lock.
type storeSummary struct {
	stats                kv.Stats
	featureLevel         uint16
	auth                 *kv.Auth
	compactionInProgress bool
	largeValues          kv.LargeValues
}

func newStateMachine(cfg *base.Config) *stateMachine {
	s := kv.New(storeLimits)
	m := &stateMachine{cfg: cfg, store: s}
	m.leaseExpirer.clock = &m.leaseClock
	m.leaseClock.electionTimeout = cfg.Election
	m.compactor.schedule.nextCheckAt = paxos.Never
	m.replyCacheSize.Store(new(replyCacheSize))
	m.latestSummary.Store(&storeSummary{stats: s.Stats(), auth: s.Auth()})
	return m
}

// BeginBatch implements base.Machine.
func (m *stateMachine) BeginBatch() {
	m.mu.Lock()
	if m.onBatchApplied != nil {
		m.batchStartedAt = m.cfg.Now()
	}
}

// EndBatch implements base.Machine. It publishes the new state and wakes the waiters.
func (m *stateMachine) EndBatch() {
	defer m.mu.Unlock()
	if m.onBatchApplied != nil {
		m.onBatchApplied(time.Duration(m.cfg.Now() - m.batchStartedAt))
	}
	s := m.store
	now := &storeSummary{s.Stats(), s.Level(), s.Auth(), s.Sweeping(), s.LargeValues()}
	if was := m.latestSummary.Swap(now); was.stats.Alarms != now.stats.Alarms {
		logAlarms(m.cfg.Logger, now.stats.Alarms)
	}
	m.wakeWaiters()
}

// wakeWaiters wakes the goroutines that are waiting for a change. The caller must hold mu.
func (m *stateMachine) wakeWaiters() {
	if m.storeChanged != nil {
		close(m.storeChanged)
		m.storeChanged = nil
	}
	for _, f := range m.subscribers {
		select {
		case f.changed <- struct{}{}:
		default:
		}
	}
}

// Apply implements base.Machine.
func (m *stateMachine) Apply(slot paxos.Slot, e *paxos.Entry, wanted bool) (r base.Result) {
	m.appliedSlot = slot
	if e.Kind == paxos.Value {
		if len(m.subscribers) > 0 {
			m.copyStoreForSubscribers(compactionRevision(e.Data))
		}

		var maxBytes int64
		if wanted {
			// The store may have grown since the command's cost was estimated. If the response has
			// outgrown its limit by far, the client loses it, and the node survives.
			maxBytes = 2 * m.costLimits.responseBytes(&m.latestSummary.Load().stats)
		}

		var shared *kv.Response
		scannedBefore := m.store.ScannedKeys()
		revisionBefore := m.store.Revision()
		m.buf, shared = m.store.ApplyShared(e.Client, e.Seq, e.Data, m.buf[:0], maxBytes)
		m.scannedKeys += m.store.ScannedKeys() - scannedBefore
		if shared != nil {
			r.Shared = sharedResponse{shared}
		} else if wanted {
			r.Response = m.copyResponse(m.buf)
			r.Forgotten = sessionExpired(m.buf)
		}

		op := kv.OpOf(e.Data)
		switch revision := m.store.Revision(); {
		case revision == revisionBefore:
		// Every node can tell an expiry, so it stays known when the leader that proposed it is gone.
		case op == kv.OpLeaseExpire:
			m.authors.Add(who.Client{Kind: who.LeaseExpired}, revision)
		default:
			r.CreatedRevision = revision
		}

		m.overfill.onCommand(m.store, e.Data)
		if op == kv.OpAlarm {
			m.quotaAlarm.onCommand(m.cfg.Node, slot, e.Data, m.store.Stats().Alarms)
		}
	}

	r.Hash = m.store.Hash()
	r.Level = m.store.Level()
	return r
}

// sharedResponse is a large response whose keys and values are those of the store.
type sharedResponse struct{ response *kv.Response }

// Encode implements base.SharedResponse.
func (r sharedResponse) Encode() []byte { return kv.AppendResponse(nil, r.response) }

// Decoded returns the response. The caller must not modify its keys and values.
func (r sharedResponse) Decoded() *kv.Response { return r.response }

// copyResponse returns a copy that the client owns. Short responses are cut from a shared block,
// which is never reused.
func (m *stateMachine) copyResponse(response []byte) []byte {
	const short, block = 32, 512
	n := len(response)
	if n > short {
		return bytes.Clone(response)
	}
	if n > len(m.responseArena) {
		m.responseArena = make([]byte, block)
	}
	own := append(m.responseArena[:0:n], response...)
	m.responseArena = m.responseArena[n:]
	return own
}

// sessionExpiredReplyPrefix is the format version and the code with which a refusal for an evicted
// session begins.
var sessionExpiredReplyPrefix = kv.AppendResponse(nil, &kv.Response{Code: kv.SessionExpired})[:2]

// sessionExpired reports whether a response says that the client's session has been evicted from
// the session table.
func sessionExpired(response []byte) bool {
	return bytes.HasPrefix(response, sessionExpiredReplyPrefix)
}

// Freeze implements base.Machine.
func (m *stateMachine) Freeze(slot paxos.Slot) io.WriterTo {
	return storeSnapshotWriter{
		m.cloneStore(),
		func(replies int64) {
			m.replyCacheSize.Store(&replyCacheSize{replies, slot})
		},
	}
}

// Tick implements base.Machine. It returns commands that expire leases, discard incomplete large
// commands, and compact the store.
func (m *stateMachine) Tick(v base.View) (commands [][]byte, next paxos.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	ends, endAt := m.leaseExpirer.tick(&v, m.store, m.cfg.Now)
	ends = append(ends, m.multipartCommands.discardAbandoned(&v, m.store)...)
	// Freeing compacted versions has the lowest priority, so unless it has fallen behind, do it
	// only if no other maintenance commands are pending.
	owed := m.store.SweepsOwed()
	v.Idle = v.Idle && (len(ends) == 0 || owed > 0)
	compactions, compactAt := m.compactor.tick(&v, m.latestSummary.Load(), owed)
	return append(ends, compactions...), min(endAt, compactAt)
}

// typicalKeyBytes is the assumed length of keys when the cost of deleting all of them is estimated.
const typicalKeyBytes = 128

// Summary implements base.Machine.
func (m *stateMachine) Summary() base.Summary {
	m.mu.Lock()
	defer m.mu.Unlock()
	state := m.latestSummary.Load()
	t := &state.stats
	return base.Summary{
		Hash:          m.store.Hash(),
		Level:         state.featureLevel,
		Memo:          m.store.Memo(),
		Revision:      t.Revision,
		Bytes:         t.Bytes,
		SnapshotBytes: m.estimateSnapshotBytes(t) + m.multipartCommands.totalBytes(),
		ScannedKeys:   m.scannedKeys,
		Shrinking:     state.compactionInProgress,
		DeletionBytes: min(t.Bytes, typicalKeyBytes*t.Keys) + snapshotBytesPerVersion*t.Keys,
	}
}

// Trim implements base.Machine.
func (m *stateMachine) Trim() { m.buf = nil }

func (m *stateMachine) cloneStore() *kv.Store {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.store.Clone()
}

// storeChangedChan returns a channel that is closed by the next change. The caller holds mu.
func (m *stateMachine) storeChangedChan() <-chan struct{} {
	if m.storeChanged == nil {
		m.storeChanged = make(chan struct{})
	}
	return m.storeChanged
}
