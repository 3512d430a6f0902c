package kv

import "github.com/tidwall/btree"

// Limits bound what the store keeps. They decide what a command is answered, so they must be the
// same on every replica; a snapshot holds them. A field that is 0 or less has its default, and one
// above its bound the bound.
type Limits struct {
	// Sessions is how many clients are remembered: 64 unless told, at most 65,536. The one whose
	// last command is the oldest goes first; finding it costs in proportion to this number.
	Sessions int
	// Window is how many of a client's latest sequence numbers are remembered: 1024 unless told, at
	// most 2^20.
	Window int
	// ReplyBytes is the longest encoded response that is remembered: 1024 unless told, at most 1
	// MiB. Of a longer one only a digest is kept. The replies take Sessions * Window * ReplyBytes
	// at worst.
	ReplyBytes int
	// Leases is how many leases there may be: 65,536 unless told, at most 2^24. From feature level
	// 4 on there is no bound.
	Leases int
	// Bytes is how many bytes the keys and values of all versions may take: 2 GiB unless told. Puts
	// beyond are refused with NoSpace, at feature level 0; above it an alarm has them refused.
	Bytes int64
}

func (l Limits) filled() Limits {
	return Limits{
		Sessions:   limit(l.Sessions, 64, 1<<16),
		Window:     limit(l.Window, 1024, 1<<20),
		ReplyBytes: limit(l.ReplyBytes, 1024, 1<<20),
		Leases:     limit(l.Leases, 1<<16, 1<<24),
		Bytes:      limit(l.Bytes, 2<<30, 1<<62),
	}
}

// limit is n, at most most, or usual if n is not positive.
func limit[N int | int64](n, usual, most N) N {
	if n <= 0 {
		return usual
	}
	return min(n, most)
}

// firstRevision is the revision of an empty store, and neverCompacted the compaction revision of a
// store that was never compacted: etcd's numbers.
const (
	firstRevision  = 1
	neverCompacted = -1
)

// Store is the replicated state. It is driven from one goroutine at a time.
type Store struct {
	limits    Limits
	level     uint16 // feature level of the cluster
	alarms    Alarms // none at level 0
	auth      *Auth  // none below level 2
	memo      string // empty below level 2
	memoSum   uint64 // its digest
	revision  int64
	compacted int64 // reads below are refused; what only they could see is swept little by little
	unveiled  int64 // how many changes of the compacted revision lost what they replaced

	owner owner // of what this store may write in place

	keys     index                   // the versions of each key
	versions int64                   // how many there are
	changes  *btree.BTreeG[*version] // those not swept yet, changedBefore
	bytes    int64                   // what keys and values of all versions take
	live     int64                   // how many keys have a pair

	leases   *btree.BTreeG[*Lease]   // lowerID
	renewals *btree.BTreeG[*Lease]   // the same ones, renewedBefore
	attached *btree.BTreeG[*version] // pairs that have a lease, lowerOfLease
	renewed  uint64                  // the number of the latest grant or renewal
	granted  uint64                  // counts the ids that the store chose

	sessions *btree.BTreeG[*session] // lowerClient
	floor    uint64                  // the highest client id that was ever evicted
	turn     uint64                  // counts the commands of sessions that were not refused

	parts     []*heldPart // of unfinished commands, in the order of their arrival
	partBytes int
	partsSum  uint64

	sum uint64 // of the digests of all versions, leases, sessions and replies; see Hash

	sweptAt int64 // a compaction known to have left nothing; it spares each command a search

	// The rest is working memory of one command, and no part of the state.
	request      Request
	response     Response
	changed      int64      // writes so far
	incoming     int64      // bytes that the puts will add
	outcomes     []bool     // of each transaction that runs, outermost first
	nextOutcome  int        // index in outcomes
	answers      []Response // zeroed room for those of a transaction
	matched      []*version // pairs that the command deletes
	versionProbe version    // key of a search in a tree of versions
	leaseProbe   Lease      // key of a search in a tree of leases
	sessionProbe session    // key of a search in the tree of sessions
}

// New returns an empty store at revision 1.
func New(limits Limits) *Store {
	return &Store{
		limits:    limits.filled(),
		revision:  firstRevision,
		compacted: neverCompacted,
		owner:     newOwner(),
		changes:   tree(changedBefore),
		leases:    tree(lowerID),
		renewals:  tree(renewedBefore),
		attached:  tree(lowerOfLease),
		sessions:  tree(lowerClient),
	}
}

// tree returns an empty tree. All hold pointers, so that one copy of the code serves all: the tab
// pays for it.
func tree[T any](before func(a, b *T) bool) *btree.BTreeG[*T] {
	return btree.NewBTreeGOptions(before, btree.Options{NoLocks: true})
}

// Clone returns a copy that another goroutine may read, watch, hash, encode or even write while s
// goes on. It costs a few words, and afterwards each write to s copies the tree nodes that it
// passes, once.
func (s *Store) Clone() *Store {
	c := *s
	s.owner.clones++
	c.owner = newOwner()
	c.changes, c.sessions = s.changes.Copy(), s.sessions.Copy()
	c.leases, c.renewals, c.attached = s.leases.Copy(), s.renewals.Copy(), s.attached.Copy()
	c.request, c.response = Request{}, Response{}
	c.outcomes, c.matched, c.answers = nil, nil, nil
	return &c
}

// Limits returns the limits in force, which for a restored store are those of its snapshot.
func (s *Store) Limits() Limits { return s.limits }

// Stats counts what a store holds.
type Stats struct {
	Revision        int64 // of the last command that changed something; 1 at first
	CompactRevision int64 // of the last compaction; -1 if there was none
	Keys            int64 // with a pair now
	Versions        int64 // kept, deletions and superseded ones included
	Bytes           int64 // of keys and values of all versions, without what the trees take
	Sessions        int   // remembered clients
	Leases          int   // granted and not ended
	Alarms          Alarms
}

// Stats returns the counts, which are kept up to date and cost nothing to ask for.
func (s *Store) Stats() Stats {
	return Stats{
		Revision: s.revision, CompactRevision: s.compacted,
		Keys: s.live, Versions: s.versions, Bytes: s.bytes,
		Sessions: s.sessions.Len(), Leases: s.leases.Len(), Alarms: s.alarms,
	}
}

// Apply executes one chosen command and appends the encoded response to dst. It borrows command and
// returns the extended slice. Whatever the bytes are, it answers: a refusal is a response with a
// code, the same on every replica, and changes nothing.
//
// Apply executes a repeated command again. ApplyOnce and ApplyNext do not.
func (s *Store) Apply(command, dst []byte) []byte {
	return s.applyWith((*Store).executePermitted, command, dst)
}

// ApplyWithoutUsers is Apply for a small program whose stores never have users: if it calls no
// other, it does not hold their code. All that has to do with users is Malformed, and so is all
// of feature level 4.
func (s *Store) ApplyWithoutUsers(command, dst []byte) []byte {
	if s.auth != nil || LevelNeeded(command) >= authLevel {
		return s.refuse(dst, Malformed)
	}
	return s.applyWith((*Store).execute, command, dst)
}

func (s *Store) applyWith(execute func(*Store, []byte) []byte, command, dst []byte) []byte {
	code := s.decode(command)
	if code == OK && LevelNeeded(command) > s.level {
		code = Malformed
	}
	if code != OK {
		return s.refuse(dst, code)
	}
	dst = execute(s, dst)
	if s.request.Large { // its working memory is too large to keep
		s.request, s.answers, s.outcomes = Request{}, nil, nil
	}
	s.sweep()
	return dst
}

// Read executes a command that writes nothing against the state as it is, without the log, and
// appends the encoded response to dst. It leaves the state untouched; a command that writes gets
// NotReadOnly. What it answers is as old as the last command applied here.
func (s *Store) Read(command, dst []byte) []byte {
	if code := s.decode(command); code != OK {
		return s.refuse(dst, code)
	}
	if !s.request.ReadOnly() {
		return s.refuse(dst, NotReadOnly)
	}
	return s.executePermitted(dst)
}

// Query answers a request as Read would, but that the pairs in the response share memory with the
// store: they may be kept, and must not be written.
func (s *Store) Query(r *Request) Response {
	if !r.ReadOnly() {
		return Response{Code: NotReadOnly, Revision: s.revision}
	}
	if code := s.Permits(r); code != OK {
		return Response{Code: code, Revision: s.revision}
	}
	s.request = *r
	out := Response{Code: s.perform(), Revision: s.revision}
	if out.Code == OK {
		out = s.response
	}
	s.request, s.response = Request{}, Response{}
	return out
}

// decode reads command into s.request.
func (s *Store) decode(command []byte) Code {
	if len(command) > boundsOf(isLarge(command)).commandBytes {
		return TooLarge
	}
	// The operations of a transaction take several times the memory of its pairs, so the next one
	// uses it again.
	var room []Request
	if last := s.request.Txn; last != nil {
		room = last.Success
		clear(room)
	}
	if decodeRequest(command, &s.request, room) != nil {
		return Malformed
	}
	return OK
}

func (s *Store) refuse(dst []byte, code Code) []byte {
	return AppendResponse(dst, &Response{Code: code, Revision: s.revision})
}

// execute runs s.request, and appends the encoded response to dst.
func (s *Store) execute(dst []byte) []byte {
	if code := s.perform(); code != OK {
		return s.refuse(dst, code)
	}
	dst = AppendResponse(dst, &s.response)
	s.dropScratch()
	return dst
}

// perform runs s.request in four steps: check it, decide all its compares, admit it against the
// state, write. A command that is refused so has written nothing; else the answer is in s.response.
func (s *Store) perform() Code {
	r, out := &s.request, &s.response
	code := r.Check()
	if code == OK {
		code = s.alarmed(r)
	}
	if code == OK {
		s.outcomes = s.decide(r, s.outcomes[:0])
		s.nextOutcome, s.incoming = 0, 0
		code = s.admit(r)
	}
	if code != OK {
		return code
	}
	*out = Response{KVs: out.KVs[:0]}
	s.nextOutcome = 0
	s.run(r, out)
	// One revision for all writes of a command, as in etcd. A command that writes nothing has none.
	if s.changed > 0 {
		s.revision++
		s.changed = 0
	}
	return OK
}

// scratchPairs is how many pairs of working memory are kept for the next command. One large range
// would otherwise hold its memory for ever.
const scratchPairs = 64

// dropScratch drops the references to the pairs of the last command. A later compaction may free
// these pairs, and the memory should go with them.
func (s *Store) dropScratch() {
	kvs, found := s.response.KVs, s.matched
	if cap(kvs) > scratchPairs {
		s.response.KVs = nil
	} else if len(kvs) > 0 {
		clear(kvs[:cap(kvs)])
	}
	if answers := s.response.Responses; answers != nil {
		clear(answers)
		s.answers, s.response.Responses = answers, nil
	}
	if cap(found) > scratchPairs {
		s.matched = nil
	}
}

// admit judges r against the state before the command: whether the revisions that it asks for and
// the pairs that it builds on are there.
func (s *Store) admit(r *Request) Code {
	switch r.Op {
	case OpRange:
		return s.readable(r.Range.Revision)
	case OpPut:
		return s.admitPut(&r.Put)
	case OpTxn:
		ops := r.Txn.branch(s.outcome())
		for i := range ops {
			if code := s.admit(&ops[i]); code != OK {
				return code
			}
		}
	case OpCompact:
		return s.admitCompact(r.Revision)
	case OpHash:
		return s.readable(r.Revision)
	case OpLeaseGrant:
		return s.admitGrant(&r.Lease)
	case OpLeaseRevoke:
		if s.lease(r.Lease.ID) == nil {
			return LeaseNotFound
		}
	}
	return OK
}

// run executes r, which was admitted, so it cannot fail.
func (s *Store) run(r *Request, out *Response) {
	out.Op = r.Op
	switch r.Op {
	case OpRange:
		s.runRange(&r.Range, out)
	case OpPut:
		s.runPut(&r.Put, out)
	case OpDelete:
		s.runDelete(&r.Delete, out)
	case OpTxn:
		s.runTxn(r.Txn, out)
	case OpCompact:
		s.compacted, s.unveiled = r.Revision, 0
	case OpHash:
		s.runHash(r.Revision, out)
	case OpLevel:
		s.raiseLevel(r.Level)
	case OpAlarm:
		s.runAlarm(r, out)
	default:
		s.runLeaseOp(r, out)
	}
	out.Revision = s.now()
}

// now is the revision that an operation sees: with the first write of a command, the next one.
func (s *Store) now() int64 {
	if s.changed > 0 {
		return s.revision + 1
	}
	return s.revision
}
