package invariant_test

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

// A mistake is a rule of core/docs/embedding.md that a driver breaks.
type mistake int

const (
	noMistake           mistake = iota
	suppliesTooEarly            // it reads its log while records are queued
	loadsAnySnapshot            // it does not compare a snapshot with Prefix
	ignoresTheClusterID         // it takes messages and snapshots from anyone
)

// A driver follows core/docs/embedding.md, apart from its network's mistake. It writes records and
// snapshots in the background, and supplies old entries from its disk.
type driver struct {
	*network
	config paxos.Config

	// These fields are on the disk.
	log    [][]byte
	stored *snapshot

	// A crash loses these fields.
	replica  *paxos.Replica
	state    []string // the data of every executed slot
	queued   [][]byte // records that are not written yet
	unsaved  []*snapshot
	supplies []waitingSupply

	diskStalled bool
}

type snapshot struct {
	slot   paxos.Slot
	record []byte
	state  []string
	ofPeer bool
}

// A waitingSupply may be served from the log once the record lsn is durable.
type waitingSupply struct {
	paxos.Supply
	lsn paxos.LSN
}

func (d *driver) decode(b []byte) *paxos.Record {
	rec := new(paxos.Record)
	_, err := paxos.DecodeRecord(b, rec, make([]paxos.Entry, driverLimits.BatchEntries))
	check(err)
	return rec
}

// restart starts the replica from the disk alone.
func (d *driver) restart() {
	*d = driver{network: d.network, config: d.config, log: d.log, stored: d.stored}
	var err error
	d.replica, err = paxos.Open(&d.config)
	require.NoError(d.t, err)

	records := d.log
	if d.stored != nil {
		d.state = slices.Clone(d.stored.state)
		records = slices.Concat(d.log[:1], [][]byte{d.stored.record}, d.log[1:])
	}
	for _, b := range records {
		rec := d.decode(b)
		d.checker.Replayed(d.config.Disk, rec)
		require.NoError(d.t, d.replica.Replay(rec))
		d.drain()
	}

	d.replica.Start(d.now)
	d.checker.Started(d.config.Disk, d.replica)
	d.drain()
}

func (d *driver) drain() {
	for more := true; more; {
		out := d.replica.Drain()
		d.checker.Drained(d.config.Disk, d.replica, out)
		for i := range out.Send {
			d.sendMessage(&out.Send[i])
		}
		for i := range out.Write {
			d.queued = append(d.queued, paxos.AppendRecord(nil, &out.Write[i]))
		}
		for i, e := range out.Chosen {
			d.state = append(d.state, string(e.Data))
			d.replica.Applied(out.First + paxos.Slot(i))
		}
		for _, s := range out.Supply {
			d.supplies = append(d.supplies, waitingSupply{s, d.replica.Written()})
		}
		more = out.More
	}

	d.supplies = slices.DeleteFunc(d.supplies, func(s waitingSupply) bool {
		ready := s.lsn <= d.replica.Durable() || d.mistake == suppliesTooEarly
		if ready {
			d.supply(&s.Supply)
		}
		return ready
	})
}

func (d *driver) sendMessage(m *paxos.Message) {
	d.send(d, packet{to: m.To, message: paxos.AppendMessage(nil, m)})
}

// readBatch returns the first entries of span, as far as the log has them.
func (d *driver) readBatch(span paxos.Span) (entries []paxos.Entry) {
	span.Hi = min(span.Hi, span.Lo+paxos.Slot(driverLimits.BatchEntries))
	latest := map[paxos.Slot]paxos.Entry{}
	for _, b := range d.log {
		rec := d.decode(b)
		for s := max(span.Lo, rec.Span.Lo); s < min(span.Hi, rec.Span.Hi); s++ {
			latest[s] = rec.Entries[s-rec.Span.Lo]
		}
	}

	for s := span.Lo; s < span.Hi; s++ {
		e, found := latest[s]
		if !found {
			break
		}
		entries = append(entries, e)
	}
	return entries
}

// supply sends a peer entries from the log, or a snapshot if the log cannot help.
func (d *driver) supply(s *paxos.Supply) {
	var m paxos.Message
	if d.replica.Supplied(s, d.readBatch(s.Span), &m) {
		d.checker.Sent(d.config.Disk, &m)
		d.sendMessage(&m)
		d.suppliedFromLog++
	} else if d.stored != nil && d.stored.slot >= s.Span.Lo {
		copied := *d.stored
		copied.ofPeer = true
		d.send(d, packet{to: s.To, snapshot: &copied})
	}
}

func (d *driver) receive(p packet) {
	if p.cluster != d.replica.Cluster() && d.mistake != ignoresTheClusterID {
		d.foreignPackets++
		return
	}
	if p.snapshot != nil {
		if d.replica.Durable() > 0 && d.isAhead(p.snapshot) {
			d.unsaved = append(d.unsaved, p.snapshot)
		}
		return
	}

	var m paxos.Message
	_, err := paxos.DecodeMessage(p.message, &m, make([]paxos.Entry, driverLimits.BatchEntries))
	check(err)
	d.checker.Received(p.disk, &m)
	if d.replica.Receive(d.now, &m) {
		d.drain()
		d.replica.Receive(d.now, &m)
	}
	d.drain()
}

func (d *driver) isAhead(s *snapshot) bool {
	if s.slot <= d.replica.Prefix() && d.mistake != loadsAnySnapshot {
		d.outdatedSnapshots++
		return false
	}
	return true
}

// writeRecords completes the background write of the first n queued records.
func (d *driver) writeRecords(n int) {
	if n == 0 {
		return
	}
	d.log = append(d.log, d.queued[:n]...)
	d.queued = d.queued[n:]

	lsn := d.decode(d.log[len(d.log)-1]).LSN
	d.checker.Persisted(d.config.Disk, lsn)
	d.replica.Persisted(lsn)
	d.drain()
}

// takeSnapshot begins to write a snapshot of the current state.
func (d *driver) takeSnapshot() {
	var rec paxos.Record
	if d.replica.Durable() > 0 && d.replica.Checkpoint(&rec) {
		d.unsaved = append(d.unsaved, &snapshot{
			slot:   rec.Chosen,
			record: paxos.AppendRecord(nil, &rec),
			state:  slices.Clone(d.state),
		})
	}
}

// saveSnapshot completes the background write of the oldest unsaved snapshot, and returns it.
func (d *driver) saveSnapshot() *snapshot {
	s := d.unsaved[0]
	d.unsaved = d.unsaved[1:]
	if d.stored == nil || d.stored.slot < s.slot {
		d.stored = s
	}
	return s
}

// install loads a peer's snapshot that has been saved.
func (d *driver) install(s *snapshot) {
	d.drain()
	if !d.isAhead(s) {
		return
	}
	require.NoError(d.t, d.replica.Installed(d.decode(s.record)))
	d.state = slices.Clone(s.state)
	d.installedSnapshots++
	d.drain()
}

// truncate replaces the written records that a saved snapshot covers with a header.
func (d *driver) truncate(s *snapshot) {
	var header paxos.Record
	d.replica.Header(&header)
	header.LSN = 0
	kept := d.log
	for len(kept) > 0 && d.decode(kept[0]).Span.Hi <= s.slot+1 {
		header.LSN = max(header.LSN, d.decode(kept[0]).LSN)
		kept = kept[1:]
	}
	d.log = slices.Concat([][]byte{paxos.AppendRecord(nil, &header)}, kept)
	d.replica.Snapshotted(s.slot)
}
