// Package storesim runs the key-value store of package node in the whole-node simulation. Its
// simulated clients write, read, hold leases and watch keys. Their results are checked against a
// reference store that executes each chosen entry once.
package storesim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/engine"
	"github.com/synodlab/synod/native/internal/rsm/request"
	"github.com/synodlab/synod/native/internal/rsm/sim"
	"github.com/synodlab/synod/native/node"
)

// Run simulates the key-value store with one seed.
func Run(seed uint64, o sim.Options) *sim.Result {
	return sim.Run(seed, o, func(w *sim.World) sim.Service { return newService(w) })
}

// service implements sim.Writer.
type service struct {
	w             *sim.World
	ledger        *sim.Ledger
	retention     time.Duration // how long nodes retain old revisions; 0 means forever
	largeRequests bool          // clients also send requests that are too large for one log entry

	reference *kv.Store
	events    []kv.Event // all events, including those that the nodes have compacted
	next      kv.Position
	versions  map[string][]kv.Event // the same events, grouped by key
	leases    map[int64]*lease
	watchers  map[*sim.Process]*watcher
}

var allKeys = kv.Watch{Key: []byte{0}, End: []byte{0}}

func newService(w *sim.World) sim.Writer {
	reference, _ := node.NewBuilder().Store(0)
	return &service{w: w, ledger: sim.NewLedger(w), reference: reference,
		retention:     sim.Pick(w.Random, 0, 0, 3*time.Second),
		largeRequests: w.Chance(3),
		next:          kv.Position{Revision: 1},
		versions:      map[string][]kv.Event{}, leases: map[int64]*lease{},
		watchers: map[*sim.Process]*watcher{}}
}

func (s *service) Open(p *sim.Process, c *base.Config, adjust func(*base.Config)) error {
	config := node.Config{Dir: c.Dir, Cluster: c.Cluster,
		Node: c.Node, Peers: c.Peers, Join: c.Join, Election: c.Election, Limits: c.Limits,
		SegmentBytes: c.SegmentBytes, SnapshotBytes: c.SnapshotBytes, ClientURLs: c.ClientURLs,
		TraceValues: c.TraceValues, Logger: c.Logger, KeepFor: s.retention}
	base.SetOverride(&config, adjust)
	n, err := node.Open(config)
	if err == nil {
		p.Node, p.Engine = n, engine.Of(n)
		p.Go(func() { s.watch(p) })
	}
	return err
}

func nodeOf(p *sim.Process) *node.Node { return p.Node.(*node.Node) }

func (s *service) Chosen(_ paxos.Slot, e *paxos.Entry) (hash uint64, known bool) {
	if e.Kind != paxos.Value {
		return s.reference.Hash(), true
	}
	s.noteExpiry(decode(s.reference.ApplyOnce(e.Client, e.Seq, e.Data, nil)))
	var events []kv.Event
	events, s.next, _ = s.reference.Watch(&allKeys, s.next, math.MaxInt, nil)
	for _, e := range events {
		s.events = append(s.events, e)
		s.versions[string(e.KV.Key)] = append(s.versions[string(e.KV.Key)], e)
		if !e.Delete {
			digits, _, _ := bytes.Cut(e.KV.Value, []byte(" "))
			tag, _ := strconv.Atoi(string(digits))
			s.ledger.Executed(tag, uint64(e.KV.Mod))
		}
	}
	return s.reference.Hash(), true
}

func encode(r kv.Request) []byte { return kv.AppendRequest(nil, &r) }

func decode(b []byte) (r kv.Response) {
	if err := kv.DecodeResponse(b, &r); err != nil {
		panic(err)
	}
	return r
}

func (s *service) anyKey() []byte { return fmt.Appendf(nil, "k%d", s.w.Random.IntN(12)) }

// newPut returns a put request and its tag, the number that identifies it in the linearizability
// check. The value begins with the tag.
func (s *service) newPut(lease int64) (tag int, r kv.Request) {
	tag = s.ledger.Begin()
	value := fmt.Appendf(nil, "%d %s", tag,
		bytes.Repeat([]byte("v"), s.w.Random.IntN(s.w.Plan.ValueBytes)))
	return tag, kv.Request{Op: kv.OpPut, Put: kv.Put{Key: s.anyKey(), Value: value, Lease: lease}}
}

func (s *service) Operate(ctx context.Context, p *sim.Process) {
	// Deletes and compactions are not registered with sim.Ledger, so their outcomes are not
	// checked.
	switch n, choice := nodeOf(p), s.w.Random.IntN(100); {
	case choice < 6 && s.largeRequests:
		s.writeInParts(ctx, p)
	case choice < 45:
		_ = s.put(ctx, p, 0)
	case choice < 75:
		_ = s.get(ctx, p)
	case choice < 85:
		s.compareAndSwap(ctx, p)
	case choice < 92:
		_, _ = n.Do(ctx, encode(kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: s.anyKey()}}))
	case choice < 95:
		_, _ = n.Do(ctx, encode(kv.Request{Op: kv.OpCompact, Revision: n.Stats().Revision}))
	default:
		s.grant(ctx, p)
	}
}

func (s *service) put(ctx context.Context, p *sim.Process, lease int64) error {
	tag, put := s.newPut(lease)
	b, err := nodeOf(p).Do(ctx, encode(put))
	return s.checkWrite(tag, b, err)
}

func (s *service) Write(ctx context.Context, p *sim.Process, size int) error {
	tag, r := s.newPut(0)
	r.Put.Value = append(r.Put.Value, bytes.Repeat([]byte("v"), size)...)
	r.Large = size > s.w.Plan.Limits.EntryBytes
	b, err := nodeOf(p).Do(ctx, encode(r))
	return s.checkWrite(tag, b, err)
}

// writeInParts sends a request that must be split across log entries: a put with a long value, or a
// transaction with many operations.
func (s *service) writeInParts(ctx context.Context, p *sim.Process) {
	tag, r := s.newPut(0)
	if size := s.w.Plan.Limits.EntryBytes; s.w.Chance(2) {
		r.Put.Value = append(r.Put.Value, make([]byte, size+s.w.Random.IntN(4*size))...)
	} else {
		absent := kv.Request{Op: kv.OpDelete,
			Delete: kv.Delete{Key: []byte("no key has this name")}}
		r = kv.Request{Op: kv.OpTxn,
			Txn: &kv.Txn{Success: append(slices.Repeat([]kv.Request{absent}, size/10), r)}}
	}
	r.Large = true
	b, err := nodeOf(p).Do(ctx, encode(r))
	_ = s.checkWrite(tag, b, err) // any outcome is acceptable
}

// checkWrite checks the outcome of a put, or of a transaction that puts if it succeeds.
func (s *service) checkWrite(tag int, b []byte, err error) error {
	if err != nil {
		s.ledger.Failed(tag, err)
		return err
	}
	switch r := decode(b); {
	case r.Code == kv.SessionExpired || r.Code == kv.ReplyGone: // the outcome is unknown
		return errors.New(r.Code.String())
	case r.Code == kv.NoSpace && s.w.QuorumHasSpace():
		s.w.Fail("full disk", "a write was refused although a quorum of the disks had free space")
		return nil
	case r.Code != kv.OK || r.Op == kv.OpTxn && !r.Succeeded:
		s.ledger.Failed(tag, nil)
		return errors.New(r.Code.String())
	default:
		if at := s.ledger.Succeeded(tag); at != uint64(r.Revision) {
			s.w.Fail("linearizability", "put %d returned revision %d but was executed at "+
				"revision %d", tag, r.Revision, at)
		}
		return nil
	}
}

func (s *service) compareAndSwap(ctx context.Context, p *sim.Process) {
	tag, put := s.newPut(0)
	seen := kv.Compare{Key: put.Put.Key, Target: kv.CompareMod, Result: kv.Equal}
	if pair := s.valueAt(seen.Key, nodeOf(p).Stats().Revision); pair != nil {
		seen.Number = pair.Mod
	}
	b, err := nodeOf(p).Do(ctx, encode(kv.Request{Op: kv.OpTxn,
		Txn: &kv.Txn{Compare: []kv.Compare{seen}, Success: []kv.Request{put}}}))
	_ = s.checkWrite(tag, b, err) // any outcome is acceptable
}

// valueAt returns the key-value pair for key as of a revision, or nil if the key did not exist.
func (s *service) valueAt(key []byte, revision int64) *kv.KeyValue {
	for _, e := range slices.Backward(s.versions[string(key)]) {
		if e.KV.Mod <= revision {
			if e.Delete {
				return nil
			}
			return e.KV
		}
	}
	return nil
}

// get reads a random key and checks the result. It uses either Read, or Confirm followed by Peek,
// which is the fast path of the etcd API.
func (s *service) get(ctx context.Context, p *sim.Process) (err error) {
	n, key, end := nodeOf(p), s.anyKey(), s.ledger.BeginRead()
	command := encode(kv.Request{Op: kv.OpRange, Range: kv.Range{Key: key}})
	var b []byte
	if call := request.NewCall(); s.w.Chance(2) && n.Confirm(call) {
		n.Work()
		if _, err = call.Wait(ctx, p, nil); err == nil {
			b, err = n.Peek(command)
		}
	} else {
		b, err = n.Read(ctx, command)
	}
	if err != nil {
		return err
	}
	r := decode(b)
	end(uint64(r.Revision))
	want := s.valueAt(key, r.Revision)
	if r.Code != kv.OK || (want == nil) != (len(r.KVs) == 0) ||
		want != nil && !bytes.Equal(want.Value, r.KVs[0].Value) {
		s.w.Fail("linearizability", "node %d returned the wrong value for key %s at revision %d",
			p.ID(), key, r.Revision)
	}
	return nil
}

func (s *service) Overload(p *sim.Process, commands int, timeout time.Duration) {
	if commands > s.w.Plan.Limits.Window { // add a lease that must survive the overload
		ctx, cancel := p.WithTimeout(context.Background(), time.Second)
		defer cancel()
		s.grant(ctx, p)
	}
	n, leaves := nodeOf(p), s.w.Now()+timeout
	for range commands {
		tag, put := s.newPut(0)
		if !n.Start(encode(put), &timedWaiter{s, tag, leaves}) {
			s.ledger.Failed(tag, nil)
		}
	}
	n.Work()
}

// timedWaiter is a node.Waiter whose client gives up at a fixed time.
type timedWaiter struct {
	s        *service
	tag      int
	deadline time.Duration
}

func (c *timedWaiter) Answer(b []byte, err error) { _ = c.s.checkWrite(c.tag, b, err) }
func (c *timedWaiter) Flush()                     {}
func (c *timedWaiter) Gone() bool                 { return c.s.w.Now() >= c.deadline }

func (s *service) Probe(ctx context.Context, p *sim.Process) error {
	if err := s.put(ctx, p, 0); err != nil {
		return err
	}
	if err := s.get(ctx, p); err != nil {
		return err
	}
	return s.awaitWatcher(p)
}

func (s *service) Finish(p *sim.Process) {
	if alarms := nodeOf(p).Stats().Alarms; alarms.Corrupt != 0 {
		s.w.Fail("equal states", "node %d has raised the CORRUPT alarm", p.ID())
	}
}
