// Package recording wraps a Paxos replica and records all of its inputs in the transcript format of
// package paxos. `synod replay` feeds such a file to a new replica, natively or in WebAssembly, and
// gets byte-identical output.
//
// The wrapped replica can be modified only through the methods of [Replica], and each of them
// records its input. A caller therefore cannot forget to record an input, which would make the rest
// of the file useless.
package recording

import (
	"log/slog"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/version"
)

// State holds the methods of a replica that do not affect its behavior, and so are not recorded.
type State interface {
	Node() paxos.NodeID
	Life() paxos.Life
	Cluster() paxos.ClusterID
	Members() paxos.Members
	Era() paxos.Governed
	Governing(dst []paxos.Governed) []paxos.Governed
	Voter(n paxos.NodeID, disk paxos.DiskID) paxos.Member
	Votes() bool
	Role() paxos.Role
	Leader() paxos.NodeID
	Led() bool
	Ballot() paxos.Ballot
	Promised() paxos.Ballot
	Heard(n paxos.NodeID) (prefix paxos.Slot, lately bool)
	Vouch() paxos.Ballot
	ReadFor(n paxos.NodeID, life paxos.Life, vouched paxos.Ballot) (paxos.Slot, bool)
	Prefix() paxos.Slot
	AppliedTo() paxos.Slot
	Written() paxos.LSN
	Durable() paxos.LSN
	Accepted(s paxos.Slot, e *paxos.Entry) paxos.Ballot
	Counter(c paxos.Counter) uint64
	FetchMessage(to paxos.NodeID, end paxos.Slot, accepted paxos.Ballot) paxos.Message
	Header(rec *paxos.Record)
	Checkpoint(rec *paxos.Record) bool
	Trim()
}

// Replica is a Paxos replica that records its inputs once RecordTo has been called. Its methods
// have the same contracts as those of [paxos.Replica]. Before Open, only IsOpen, LiveLeader,
// RecordTo and Close may be called.
type Replica struct {
	State
	replica              *paxos.Replica // nil before Open
	recorder             transcriptWriter
	flightRecorderInputs *paxos.Excerpt // collects inputs for the flight recorder; may be nil

	// Observer may be set before Open.
	Observer Observer
}

// An Observer checks a replica from outside, as package invariant does in the simulator.
type Observer interface {
	Opened(*paxos.Config, *paxos.Replica)
	Replayed(*paxos.Record)
	Started()
	Received(*paxos.Message)
	Persisted(paxos.LSN)
	Proposed(paxos.Refusal)
	Read(round uint64)
	Vouched(paxos.Ballot)
	ReadFor(n paxos.NodeID, life paxos.Life, vouched paxos.Ballot, index paxos.Slot)
	Supplied(*paxos.Message)
	Drained(*paxos.Output)
}

// New returns a replica that is not open yet and records nothing.
func New(logger *slog.Logger) *Replica {
	return &Replica{recorder: transcriptWriter{logger: logger}}
}

// RecordTo records all inputs from Open on to the named file. If that file has content, it uses the
// first unused name of name.2, name.3 and so on. An empty name records nothing.
func (r *Replica) RecordTo(name string) error { return r.recorder.open(name) }

// Close ends the recording, and returns the error that ended it before, if one did.
func (r *Replica) Close() error { return r.recorder.close() }

// Reset drops a replica that was not started, and ends its recording. Open may be called again.
func (r *Replica) Reset() error {
	err := r.recorder.close()
	r.State = nil
	r.replica = nil
	r.recorder = transcriptWriter{logger: r.recorder.logger}
	return err
}

// BeginExcerpt starts a recording in the middle of a run. It stores the replica's current state in
// x, followed by all later inputs. The replica must have been started. The argument epoch is as in
// [paxos.Excerpt.Resume].
func (r *Replica) BeginExcerpt(x *paxos.Excerpt, epoch int64) {
	r.flightRecorderInputs = x
	x.Origin(version.Get().Build())
	x.Resume(r.replica, epoch)
}

// EndExcerpt stops the recording that BeginExcerpt started.
func (r *Replica) EndExcerpt() { r.flightRecorderInputs = nil }

// IsOpen reports whether Open has succeeded.
func (r *Replica) IsOpen() bool { return r.replica != nil }

// LiveLeader returns the current leader, which may be this node. It returns NoNode before Open, and
// if the leader has been silent for too long.
func (r *Replica) LiveLeader() paxos.NodeID {
	if !r.IsOpen() || !r.Led() {
		return paxos.NoNode
	}
	return r.Leader()
}

// Open creates the replica. After an error it is not open, and nothing has been recorded.
func (r *Replica) Open(c *paxos.Config) error {
	opened, err := paxos.Open(c)
	if err != nil {
		return err
	}
	if r.recorder.enabled() {
		r.recorder.transcript.Origin(version.Get().Build())
		r.recorder.transcript.Open(c)
	}
	r.replica = opened
	r.State = opened
	if r.Observer != nil {
		r.Observer.Opened(c, opened)
	}
	return nil
}

// Replay records its input and calls [paxos.Replica.Replay].
func (r *Replica) Replay(rec *paxos.Record) error {
	if r.recorder.enabled() {
		r.recorder.transcript.Replay(rec)
		r.recorder.flushIfLarge() // a whole log is too large to buffer in memory
	}
	if r.Observer != nil {
		r.Observer.Replayed(rec)
	}
	return r.replica.Replay(rec)
}

// Start records its input and calls [paxos.Replica.Start].
func (r *Replica) Start(now paxos.Time) {
	if r.recorder.enabled() {
		r.recorder.transcript.Start(now)
	}
	r.replica.Start(now)
	if r.Observer != nil {
		r.Observer.Started()
	}
}

// Tick records its input and calls [paxos.Replica.Tick].
func (r *Replica) Tick(now paxos.Time) {
	if r.recorder.enabled() {
		r.recorder.transcript.Tick(now)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Tick(now)
	}
	r.replica.Tick(now)
}

// Receive records its input and calls [paxos.Replica.Receive].
func (r *Replica) Receive(now paxos.Time, m *paxos.Message) (again bool) {
	if r.recorder.enabled() {
		r.recorder.transcript.Step(now, m)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Step(now, m)
	}
	again = r.replica.Receive(now, m)
	if r.Observer != nil {
		r.Observer.Received(new(*m)) // passing m itself would move every message to the heap
	}
	return again
}

// Persisted records its input and calls [paxos.Replica.Persisted].
func (r *Replica) Persisted(to paxos.LSN) {
	if r.recorder.enabled() {
		r.recorder.transcript.Persisted(to)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Persisted(to)
	}
	r.replica.Persisted(to)
	if r.Observer != nil {
		r.Observer.Persisted(to)
	}
}

// Propose records its input and calls [paxos.Replica.Propose].
func (r *Replica) Propose(e *paxos.Entry) (paxos.Slot, paxos.Refusal) {
	if r.recorder.enabled() {
		r.recorder.transcript.Propose(e)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Propose(e)
	}
	slot, refusal := r.replica.Propose(e)
	if r.Observer != nil {
		r.Observer.Proposed(refusal)
	}
	return slot, refusal
}

// Applied records its input and calls [paxos.Replica.Applied].
func (r *Replica) Applied(to paxos.Slot) {
	if r.recorder.enabled() {
		r.recorder.transcript.Applied(to)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Applied(to)
	}
	r.replica.Applied(to)
}

// Supplied records its input and calls [paxos.Replica.Supplied].
func (r *Replica) Supplied(s *paxos.Supply, entries []paxos.Entry, out *paxos.Message) bool {
	if r.recorder.enabled() {
		r.recorder.transcript.Supplied(s, entries)
	}
	if !r.replica.Supplied(s, entries, out) {
		out = nil
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Supplied(s, entries, out)
	}
	if r.Observer != nil && out != nil {
		r.Observer.Supplied(out)
	}
	return out != nil
}

// Read records its input and calls [paxos.Replica.Read].
func (r *Replica) Read(now paxos.Time) (round uint64, refusal paxos.Refusal) {
	if r.recorder.enabled() {
		r.recorder.transcript.Read(now)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Read(now)
	}
	round, refusal = r.replica.Read(now)
	if r.Observer != nil && refusal == paxos.Taken {
		r.Observer.Read(round)
	}
	return round, refusal
}

// Vouch calls [paxos.Replica.Vouch], which changes nothing and so is not recorded.
func (r *Replica) Vouch() paxos.Ballot {
	b := r.replica.Vouch()
	if r.Observer != nil && b != 0 {
		r.Observer.Vouched(b)
	}
	return b
}

// ReadFor calls [paxos.Replica.ReadFor], which changes nothing and so is not recorded.
func (r *Replica) ReadFor(n paxos.NodeID, life paxos.Life, b paxos.Ballot) (paxos.Slot, bool) {
	index, ok := r.replica.ReadFor(n, life, b)
	if r.Observer != nil && ok {
		r.Observer.ReadFor(n, life, b, index)
	}
	return index, ok
}

// ShareVotes records its input and calls [paxos.Replica.ShareVotes].
func (r *Replica) ShareVotes(peers paxos.NodeSet) {
	if r.recorder.enabled() {
		r.recorder.transcript.ShareVotes(peers)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.ShareVotes(peers)
	}
	r.replica.ShareVotes(peers)
}

// Transfer records its input and calls [paxos.Replica.Transfer].
func (r *Replica) Transfer(to paxos.NodeID) paxos.Refusal {
	if r.recorder.enabled() {
		r.recorder.transcript.Transfer(to)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Transfer(to)
	}
	return r.replica.Transfer(to)
}

// Suspect records its input and calls [paxos.Replica.Suspect].
func (r *Replica) Suspect(now paxos.Time, n paxos.NodeID) {
	if r.recorder.enabled() {
		r.recorder.transcript.Suspect(now, n)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Suspect(now, n)
	}
	r.replica.Suspect(now, n)
}

// Doubt records its input and calls [paxos.Replica.Doubt].
func (r *Replica) Doubt(now paxos.Time) {
	if r.recorder.enabled() {
		r.recorder.transcript.Doubt(now)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Doubt(now)
	}
	r.replica.Doubt(now)
}

// NewWatchdog returns a watchdog for the replica. Its inputs need no recording, because it acts only
// through Doubt.
func (r *Replica) NewWatchdog() paxos.Watchdog { return paxos.NewWatchdog(r.replica) }

// Reconfigure records its input and calls [paxos.Replica.Reconfigure].
func (r *Replica) Reconfigure(base paxos.Era, m *paxos.Members) (paxos.Slot, paxos.Refusal) {
	if r.recorder.enabled() {
		r.recorder.transcript.Reconfigure(base, m)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Reconfigure(base, m)
	}
	return r.replica.Reconfigure(base, m)
}

// Carries records its input and calls [paxos.Replica.Carries].
func (r *Replica) Carries(to paxos.NodeID, rate uint64, queued int) {
	if r.recorder.enabled() {
		r.recorder.transcript.Carries(to, rate, queued)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Carries(to, rate, queued)
	}
	r.replica.Carries(to, rate, queued)
}

// Snapshotted records its input and calls [paxos.Replica.Snapshotted].
func (r *Replica) Snapshotted(to paxos.Slot) {
	if r.recorder.enabled() {
		r.recorder.transcript.Snapshotted(to)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Snapshotted(to)
	}
	r.replica.Snapshotted(to)
}

// WritePrefix records its input and calls [paxos.Replica.WritePrefix].
func (r *Replica) WritePrefix() paxos.LSN {
	if r.recorder.enabled() {
		r.recorder.transcript.WritePrefix()
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.WritePrefix()
	}
	return r.replica.WritePrefix()
}

// Installed records its input and calls [paxos.Replica.Installed].
func (r *Replica) Installed(rec *paxos.Record) error {
	if r.recorder.enabled() {
		r.recorder.transcript.Installed(rec)
	}
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Installed(rec)
	}
	return r.replica.Installed(rec)
}

// Drain records its input and calls [paxos.Replica.Drain].
func (r *Replica) Drain() *paxos.Output {
	if r.recorder.enabled() {
		r.recorder.transcript.Drain()
	}
	o := r.replica.Drain()
	if r.flightRecorderInputs != nil {
		r.flightRecorderInputs.Drain(o)
	}
	if r.Observer != nil {
		r.Observer.Drained(o)
	}
	return o
}

// AppendHeader appends the encoding of the record that Header returns. It does not allocate.
func (r *Replica) AppendHeader(dst []byte) []byte {
	var rec paxos.Record
	r.replica.Header(&rec)
	return paxos.AppendRecord(dst, &rec)
}
