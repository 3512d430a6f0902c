package kv

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// naiveStore is a naive implementation of the data model, which stores a whole map for every
// revision.
type naiveStore struct {
	revisions   []map[string]KeyValue // revisions[i] is revision i+1
	writtenKeys [][]string            // writtenKeys[i] are the writes of revision i+1, in order
	compacted   int64
	leases      map[int64]Lease
	renewals    uint64
	granted     uint64
	level       uint16
	alarms      map[string]bool // such as "nospace 3"
}

func newNaiveStore() *naiveStore {
	return &naiveStore{
		revisions: []map[string]KeyValue{{}}, writtenKeys: [][]string{nil}, compacted: -1,
		leases: map[int64]Lease{}, alarms: map[string]bool{},
	}
}

func (m *naiveStore) revision() int64 { return int64(len(m.revisions)) }

func (m *naiveStore) inRange(now map[string]KeyValue, key, end []byte) []KeyValue {
	var out []KeyValue
	for _, k := range slices.Sorted(maps.Keys(now)) {
		if keyInRange([]byte(k), key, end) {
			out = append(out, now[k])
		}
	}
	return out
}

// apply executes r. A refused request changes nothing.
func (m *naiveStore) apply(r Request) Response {
	now := maps.Clone(m.revisions[len(m.revisions)-1])
	if code := m.validate(&r, now, false); code != OK {
		return Response{Code: code, Revision: m.revision()}
	}
	var wrote []string
	out := m.run(&r, now, maps.Clone(now), &wrote)
	if len(wrote) > 0 {
		m.revisions, m.writtenKeys = append(m.revisions, now), append(m.writtenKeys, wrote)
	}
	return out
}

func (m *naiveStore) validate(r *Request, now map[string]KeyValue, inTxn bool) Code {
	if r.Op == OpAlarm && m.level == 0 {
		return Malformed
	} else if hasOverlappingWrites(r) {
		return DuplicateKey
	} else if code := m.checkAlarms(r); code != OK && !inTxn {
		return code
	}
	switch r.Op {
	case OpRange:
		if r.Range.Revision > m.revision() {
			return FutureRevision
		} else if r.Range.Revision > 0 && r.Range.Revision < m.compacted {
			return Compacted
		}
	case OpPut:
		_, found := now[string(r.Put.Key)]
		_, granted := m.leases[r.Put.Lease]
		if wrong := r.Put.Lease != 0 && !granted; wrong && (!inTxn || found) {
			return LeaseNotFound
		} else if !found && (r.Put.IgnoreValue || r.Put.IgnoreLease) {
			return KeyNotFound
		} else if wrong {
			return LeaseNotFound
		}
	case OpLeaseGrant:
		if _, found := m.leases[r.Lease.ID]; found {
			return LeaseExists
		}
	case OpLeaseRevoke:
		if _, found := m.leases[r.Lease.ID]; !found {
			return LeaseNotFound
		}
	case OpCompact:
		if r.Revision <= m.compacted {
			return Compacted
		} else if r.Revision > m.revision() {
			return FutureRevision
		}
	case OpTxn:
		return m.validateBranch(r.Txn, now)
	}
	return OK
}

// overlaps reports whether one of the two writes puts a key that the other also writes. It is a
// simple reference implementation of the check in overlap.go.
func (w *txnWrite) overlaps(x *txnWrite) bool {
	return (w.isPut && keyInRange(w.key, x.key, x.rangeEnd)) ||
		(x.isPut && keyInRange(x.key, w.key, w.rangeEnd))
}

// hasOverlappingWrites says whether r could put a key that it also writes elsewhere.
func hasOverlappingWrites(r *Request) bool {
	for _, way := range possibleWrites(r) {
		for i := range way {
			for j := range way[:i] {
				if way[i].overlaps(&way[j]) {
					return true
				}
			}
		}
	}
	return false
}

func (m *naiveStore) checkAlarms(r *Request) Code {
	puts, writes := r.Op == OpLeaseGrant, slices.Contains([]Op{
		OpLeaseGrant, OpLeaseRevoke, OpLeaseExpire, OpCompact}, r.Op)
	for _, way := range possibleWrites(r) {
		for _, w := range way {
			puts, writes = puts || w.isPut, true
		}
	}
	for name := range m.alarms {
		if writes && strings.HasPrefix(name, "corrupt") {
			return Corrupt
		}
	}
	for name := range m.alarms {
		if puts && strings.HasPrefix(name, "nospace") {
			return NoSpace
		}
	}
	return OK
}

// runAlarm updates m.alarms and responds with the alarms that were active before.
func (m *naiveStore) runAlarm(r *Request, out *Response) {
	for member := range 64 {
		for name, set := range map[string][3]*uint64{
			"nospace": {&out.Alarms.NoSpace, &r.Clear.NoSpace, &r.Raise.NoSpace},
			"corrupt": {&out.Alarms.Corrupt, &r.Clear.Corrupt, &r.Raise.Corrupt},
		} {
			name, bit := fmt.Sprint(name, " ", member), uint64(1)<<member
			if m.alarms[name] {
				*set[0] |= bit
			}
			if *set[1]&bit != 0 {
				delete(m.alarms, name)
			}
			if *set[2]&bit != 0 {
				m.alarms[name] = true
			}
		}
	}
}

func (m *naiveStore) validateBranch(t *Txn, now map[string]KeyValue) Code {
	ops := t.branch(m.comparesHold(t, now))
	for i := range ops {
		var code Code
		if ops[i].Op == OpTxn {
			code = m.validateBranch(ops[i].Txn, now)
		} else {
			code = m.validate(&ops[i], now, true)
		}
		if code != OK {
			return code
		}
	}
	return OK
}

// possibleWrites lists the writes of r for each possible outcome of its transactions.
func possibleWrites(r *Request) [][]txnWrite {
	switch r.Op {
	case OpPut:
		return [][]txnWrite{{{key: r.Put.Key, isPut: true}}}
	case OpDelete:
		return [][]txnWrite{{{key: r.Delete.Key, rangeEnd: r.Delete.End}}}
	case OpTxn:
		var all [][]txnWrite
		for _, branch := range [][]Request{r.Txn.Success, r.Txn.Failure} {
			some := [][]txnWrite{nil}
			for i := range branch {
				var longer [][]txnWrite
				for _, before := range some {
					for _, next := range possibleWrites(&branch[i]) {
						longer = append(longer, slices.Concat(before, next))
					}
				}
				some = longer
			}
			all = append(all, some...)
		}
		return all
	}
	return [][]txnWrite{nil}
}

func (m *naiveStore) comparesHold(t *Txn, now map[string]KeyValue) bool {
	for _, c := range t.Compare {
		found := m.inRange(now, c.Key, c.End)
		if len(found) == 0 && c.Target == CompareValue {
			return false
		} else if len(found) == 0 {
			found = []KeyValue{{}}
		}
		for _, p := range found {
			stored := map[CompareTarget]int{
				CompareVersion: cmp.Compare(p.Version, c.Number),
				CompareCreate:  cmp.Compare(p.Create, c.Number),
				CompareMod:     cmp.Compare(p.Mod, c.Number),
				CompareLease:   cmp.Compare(p.Lease, c.Number),
				CompareValue:   bytes.Compare(p.Value, c.Value),
			}[c.Target]
			if !map[CompareResult]bool{
				Equal: stored == 0, NotEqual: stored != 0, Greater: stored > 0, Less: stored < 0,
			}[c.Result] {
				return false
			}
		}
	}
	return true
}

// run applies r to now, the current keys. It evaluates compares against before, the keys as they
// were before the command.
func (m *naiveStore) run(r *Request, now, before map[string]KeyValue, wrote *[]string) Response {
	out := Response{Op: r.Op}
	switch r.Op {
	case OpRange:
		at := now
		if r.Range.Revision > 0 {
			at = m.revisions[r.Range.Revision-1]
		}
		m.runRange(&r.Range, at, &out)
	case OpPut:
		p := now[string(r.Put.Key)]
		if r.Put.PrevKV && p.Version > 0 {
			out.KVs = []KeyValue{p}
		}
		if p.Version == 0 {
			p = KeyValue{Key: r.Put.Key, Create: m.revision() + 1}
		}
		if !r.Put.IgnoreValue {
			p.Value = r.Put.Value
		}
		if !r.Put.IgnoreLease {
			p.Lease = r.Put.Lease
		}
		p.Mod, p.Version = m.revision()+1, p.Version+1
		now[string(p.Key)] = p
		*wrote = append(*wrote, string(p.Key))
	case OpDelete:
		gone := m.inRange(now, r.Delete.Key, r.Delete.End)
		m.remove(gone, now, wrote)
		out.Count = int64(len(gone))
		if r.Delete.PrevKV {
			out.KVs = gone
		}
	case OpTxn:
		out.Succeeded = m.comparesHold(r.Txn, before)
		ops := r.Txn.branch(out.Succeeded)
		for i := range ops {
			out.Responses = append(out.Responses, m.run(&ops[i], now, before, wrote))
		}
	case OpCompact:
		m.compacted = r.Revision
	case OpLevel:
		m.level = max(m.level, r.Level)
	case OpAlarm:
		m.runAlarm(r, &out)
	default:
		m.runLeaseOp(r, now, wrote, &out)
	}
	out.Revision = m.revision()
	if len(*wrote) > 0 {
		out.Revision++
	}
	return out
}

func (m *naiveStore) remove(gone []KeyValue, now map[string]KeyValue, wrote *[]string) {
	for _, p := range gone {
		delete(now, string(p.Key))
		*wrote = append(*wrote, string(p.Key))
	}
}

func (m *naiveStore) runRange(q *Range, at map[string]KeyValue, out *Response) {
	all := m.inRange(at, q.Key, q.End)
	out.Count = int64(len(all))
	if q.CountOnly {
		return
	}
	for _, p := range all {
		if p.Mod >= q.MinMod && (q.MaxMod == 0 || p.Mod <= q.MaxMod) {
			out.KVs = append(out.KVs, p)
		}
	}
	slices.SortStableFunc(out.KVs, func(a, b KeyValue) int {
		order := map[SortTarget]int{
			SortByKey: bytes.Compare(a.Key, b.Key), SortByValue: bytes.Compare(a.Value, b.Value),
			SortByVersion: cmp.Compare(a.Version, b.Version),
			SortByCreate:  cmp.Compare(a.Create, b.Create), SortByMod: cmp.Compare(a.Mod, b.Mod),
		}[q.Target]
		if q.Order == SortDescend {
			return -order
		}
		return order
	})
	if q.Limit > 0 && int64(len(out.KVs)) > q.Limit {
		out.KVs, out.More = out.KVs[:q.Limit], true
	}
	for i := range out.KVs {
		if q.KeysOnly {
			out.KVs[i].Value = nil
		}
	}
}

func (m *naiveStore) runLeaseOp(
	r *Request, now map[string]KeyValue, wrote *[]string, out *Response,
) {
	switch r.Op {
	case OpLeaseGrant:
		l := r.Lease
		if l.ID == 0 {
			m.granted++
			l.ID = int64(mixHashBits(m.granted) >> 1)
		}
		l.TTL = max(l.TTL, 2)
		out.Leases = []Lease{m.renew(l)}
	case OpLeaseRevoke:
		out.Count = m.revokeLease(r.Lease.ID, now, wrote)
	case OpLeaseKeepAlive:
		for _, asked := range r.Leases {
			if l, found := m.leases[asked.ID]; found {
				asked = m.renew(l)
			}
			out.Leases = append(out.Leases, asked)
		}
	case OpLeaseExpire:
		for _, due := range r.Leases {
			if l, found := m.leases[due.ID]; found && l.Renewal == due.Renewal {
				out.Leases = append(out.Leases, l)
				out.Count += m.revokeLease(l.ID, now, wrote)
			}
		}
	case OpLeaseTimeToLive:
		l, found := m.leases[r.Lease.ID]
		if !found {
			l = Lease{ID: r.Lease.ID, TTL: -1}
		}
		out.Leases = []Lease{l}
		for _, p := range m.leaseKeys(l.ID, now) {
			out.Keys = append(out.Keys, p.Key)
		}
	case OpLeases:
		for _, id := range slices.Sorted(maps.Keys(m.leases)) {
			out.Leases = append(out.Leases, m.leases[id])
		}
	}
}

func (m *naiveStore) renew(l Lease) Lease {
	m.renewals++
	l.Renewal = m.renewals
	m.leases[l.ID] = l
	return l
}

func (m *naiveStore) leaseKeys(id int64, now map[string]KeyValue) []KeyValue {
	return slices.DeleteFunc(m.inRange(now, []byte{0}, []byte{0}), func(p KeyValue) bool {
		return p.Lease != id
	})
}

func (m *naiveStore) revokeLease(id int64, now map[string]KeyValue, wrote *[]string) int64 {
	gone := m.leaseKeys(id, now)
	delete(m.leases, id)
	m.remove(gone, now, wrote)
	return int64(len(gone))
}

// watch returns the events from revision from on.
func (m *naiveStore) watch(w *Watch, from int64) []Event {
	var events []Event
	for rev := max(from, 2); rev <= m.revision(); rev++ {
		before, after := m.revisions[rev-2], m.revisions[rev-1]
		for _, key := range m.writtenKeys[rev-1] {
			p, exists := after[key]
			e := Event{Delete: !exists, KV: &p}
			if !exists {
				p = KeyValue{Key: []byte(key), Mod: rev}
			}
			if old, found := before[key]; found && w.PrevKV && rev > m.compacted {
				e.Prev = &old
			}
			if keyInRange([]byte(key), w.Key, w.End) && !(exists && w.NoPut) &&
				(exists || !w.NoDelete) {
				events = append(events, e)
			}
		}
	}
	return events
}
