package node

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// stateMachine is the store. The loop applies; readers get a copy, which costs a few words.
type stateMachine struct {
	mu    sync.Mutex
	store *kv.Store
	buf   []byte // of the last response
	limit int64  // bytes that the store holds at feature level 0

	changed   chan struct{} // closed when the store changes next; nil if nobody waits for that
	followers []*follower

	usedBytes atomic.Int64            // of the store
	usedLevel atomic.Uint32           // of the store
	auth      atomic.Pointer[kv.Auth] // of the store
}

func newStateMachine() *stateMachine {
	s := kv.New(storeLimits)
	return &stateMachine{store: s, limit: s.Limits().Bytes}
}

// apply executes one chosen entry and returns the response, borrowed until the next call, or for
// ever if it is larger than keptBytes; nil for an entry that holds no command. The caller holds mu.
func (m *stateMachine) apply(e *paxos.Entry) []byte {
	if e.Kind != paxos.Value {
		return nil
	}
	if len(m.followers) > 0 {
		m.keep(compactedBy(e.Data))
	}
	response := m.store.ApplyOnce(e.Client, e.Seq, e.Data, m.buf[:0])
	m.publish()
	if cap(response) <= keptBytes {
		m.buf = response
	}
	return response
}

// keptBytes is how large a response may be whose memory is used for the next.
const keptBytes = 1 << 20

func (m *stateMachine) clone() *kv.Store {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.store.Clone()
}

func (m *stateMachine) replace(store *kv.Store) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.keep(math.MaxInt64)
	m.store = store
	m.publish()
	m.tell()
}

// tell wakes those who wait for a change. The caller holds mu.
func (m *stateMachine) tell() {
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
}

// change returns a channel that is closed by the next change. The caller holds mu.
func (m *stateMachine) change() <-chan struct{} {
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	return m.changed
}

func (m *stateMachine) level() uint16 { return uint16(m.usedLevel.Load()) }

func (m *stateMachine) stats() kv.Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.store.Stats()
}

// sweeps reports whether a compaction has left something to free.
func (m *stateMachine) sweeps() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.store.Sweeping()
}

// expired reports whether a response says that the store has forgotten the client.
func expired(response []byte) bool {
	var r kv.Response
	const small = 32 // such a response carries nothing but its code and the revision
	return len(response) <= small && kv.DecodeResponse(response, &r) == nil &&
		r.Code == kv.SessionExpired
}

// ReadLocal answers a read-only command from this node's state, however old, without talking to
// anyone. The caller owns the response, command is borrowed. A large read delays nobody. The error
// is ErrNotReady, as long as this disk has never held the state of the cluster, or ErrAstray.
func (n *Node) ReadLocal(command []byte) ([]byte, error) {
	if err := n.ready.obstacle(); err != nil {
		return nil, err
	}
	return n.machine.clone().Read(command, nil), nil
}

// State returns a copy of this node's store, however old, and a channel that is closed when the
// node has executed more, or has stopped being behind by taking over a snapshot. The copy is the
// caller's, and costs a few words; but each copy has later writes copy the parts of the trees that
// they pass, so one that many share is better than many. The error is that of ReadLocal.
func (n *Node) State() (store *kv.Store, changed <-chan struct{}, err error) {
	if err := n.ready.obstacle(); err != nil {
		return nil, nil, err
	}
	m := n.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.store.Clone(), m.change(), nil
}
