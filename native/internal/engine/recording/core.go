// Package recording wraps a node's core and records all of its inputs in the transcript format of
// package paxos. `synod replay` feeds such a file to a new core, natively or in WebAssembly, and
// gets byte-identical output.
//
// The wrapped core can be modified only through the methods of [Core], and each of them
// records its input. A caller therefore cannot forget to record an input, which would make the rest
// of the file useless.
package recording

import (
	"log/slog"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/version"
)

// State holds the methods of a core that do not affect its behavior, and so are not recorded.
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

// Core is a [paxos.Replica] that records its inputs once RecordTo has been called. Its methods
// have the same contracts as those of [paxos.Replica]. Before Open, only IsOpen, LiveLeader,
// RecordTo and Close may be called.
type Core struct {
	State
	core                 *paxos.Replica // nil before Open
	recorder             transcriptWriter
	flightRecorderInputs *paxos.Excerpt // collects inputs for the flight recorder; may be nil

	// Observer may be set before Open.
	Observer Observer
}

// An Observer checks a core from outside, as package invariant does in the simulator.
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

// New returns a core that is not open yet and records nothing.
func New(logger *slog.Logger) *Core {
	return &Core{recorder: transcriptWriter{logger: logger}}
}

// RecordTo records all inputs from Open on to the named file. If that file has content, it uses the
// first unused name of name.2, name.3 and so on. An empty name records nothing.
func (c *Core) RecordTo(name string) error { return c.recorder.open(name) }

// Close ends the recording, and returns the error that ended it before, if one did.
func (c *Core) Close() error { return c.recorder.close() }

// Reset drops a core that was not started, and ends its recording. Open may be called again.
func (c *Core) Reset() error {
	err := c.recorder.close()
	c.State = nil
	c.core = nil
	c.recorder = transcriptWriter{logger: c.recorder.logger}
	return err
}

// BeginExcerpt starts a recording in the middle of a run. It stores the core's current state in
// x, followed by all later inputs. The core must have been started. The argument epoch is as in
// [paxos.Excerpt.Resume].
func (c *Core) BeginExcerpt(x *paxos.Excerpt, epoch int64) {
	c.flightRecorderInputs = x
	x.Origin(version.Get().Build())
	x.Resume(c.core, epoch)
}

// EndExcerpt stops the recording that BeginExcerpt started.
func (c *Core) EndExcerpt() { c.flightRecorderInputs = nil }

// IsOpen reports whether Open has succeeded.
func (c *Core) IsOpen() bool { return c.core != nil }

// LiveLeader returns the current leader, which may be this node. It returns NoNode before Open, and
// if the leader has been silent for too long.
func (c *Core) LiveLeader() paxos.NodeID {
	if !c.IsOpen() || !c.Led() {
		return paxos.NoNode
	}
	return c.Leader()
}

// Open creates the core. After an error it is not open, and nothing has been recorded.
func (c *Core) Open(config *paxos.Config) error {
	opened, err := paxos.Open(config)
	if err != nil {
		return err
	}
	if c.recorder.enabled() {
		c.recorder.transcript.Origin(version.Get().Build())
		c.recorder.transcript.Open(config)
	}
	c.core = opened
	c.State = opened
	if c.Observer != nil {
		c.Observer.Opened(config, opened)
	}
	return nil
}

// Replay records its input and calls [paxos.Replica.Replay].
func (c *Core) Replay(rec *paxos.Record) error {
	if c.recorder.enabled() {
		c.recorder.transcript.Replay(rec)
		c.recorder.flushIfLarge() // a whole log is too large to buffer in memory
	}
	if c.Observer != nil {
		c.Observer.Replayed(rec)
	}
	return c.core.Replay(rec)
}

// Start records its input and calls [paxos.Replica.Start].
func (c *Core) Start(now paxos.Time) {
	if c.recorder.enabled() {
		c.recorder.transcript.Start(now)
	}
	c.core.Start(now)
	if c.Observer != nil {
		c.Observer.Started()
	}
}

// Tick records its input and calls [paxos.Replica.Tick].
func (c *Core) Tick(now paxos.Time) {
	if c.recorder.enabled() {
		c.recorder.transcript.Tick(now)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Tick(now)
	}
	c.core.Tick(now)
}

// Receive records its input and calls [paxos.Replica.Receive].
func (c *Core) Receive(now paxos.Time, m *paxos.Message) (again bool) {
	if c.recorder.enabled() {
		c.recorder.transcript.Step(now, m)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Step(now, m)
	}
	again = c.core.Receive(now, m)
	if c.Observer != nil {
		c.Observer.Received(new(*m)) // passing m itself would move every message to the heap
	}
	return again
}

// Persisted records its input and calls [paxos.Replica.Persisted].
func (c *Core) Persisted(to paxos.LSN) {
	if c.recorder.enabled() {
		c.recorder.transcript.Persisted(to)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Persisted(to)
	}
	c.core.Persisted(to)
	if c.Observer != nil {
		c.Observer.Persisted(to)
	}
}

// Propose records its input and calls [paxos.Replica.Propose].
func (c *Core) Propose(e *paxos.Entry) (paxos.Slot, paxos.Refusal) {
	if c.recorder.enabled() {
		c.recorder.transcript.Propose(e)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Propose(e)
	}
	slot, refusal := c.core.Propose(e)
	if c.Observer != nil {
		c.Observer.Proposed(refusal)
	}
	return slot, refusal
}

// Applied records its input and calls [paxos.Replica.Applied].
func (c *Core) Applied(to paxos.Slot) {
	if c.recorder.enabled() {
		c.recorder.transcript.Applied(to)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Applied(to)
	}
	c.core.Applied(to)
}

// Supplied records its input and calls [paxos.Replica.Supplied].
func (c *Core) Supplied(s *paxos.Supply, entries []paxos.Entry, out *paxos.Message) bool {
	if c.recorder.enabled() {
		c.recorder.transcript.Supplied(s, entries)
	}
	if !c.core.Supplied(s, entries, out) {
		out = nil
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Supplied(s, entries, out)
	}
	if c.Observer != nil && out != nil {
		c.Observer.Supplied(out)
	}
	return out != nil
}

// Read records its input and calls [paxos.Replica.Read].
func (c *Core) Read(now paxos.Time) (round uint64, refusal paxos.Refusal) {
	if c.recorder.enabled() {
		c.recorder.transcript.Read(now)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Read(now)
	}
	round, refusal = c.core.Read(now)
	if c.Observer != nil && refusal == paxos.Taken {
		c.Observer.Read(round)
	}
	return round, refusal
}

// Vouch calls [paxos.Replica.Vouch], which changes nothing and so is not recorded.
func (c *Core) Vouch() paxos.Ballot {
	b := c.core.Vouch()
	if c.Observer != nil && b != 0 {
		c.Observer.Vouched(b)
	}
	return b
}

// ReadFor calls [paxos.Replica.ReadFor], which changes nothing and so is not recorded.
func (c *Core) ReadFor(n paxos.NodeID, life paxos.Life, b paxos.Ballot) (paxos.Slot, bool) {
	index, ok := c.core.ReadFor(n, life, b)
	if c.Observer != nil && ok {
		c.Observer.ReadFor(n, life, b, index)
	}
	return index, ok
}

// ShareVotes records its input and calls [paxos.Replica.ShareVotes].
func (c *Core) ShareVotes(peers paxos.NodeSet) {
	if c.recorder.enabled() {
		c.recorder.transcript.ShareVotes(peers)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.ShareVotes(peers)
	}
	c.core.ShareVotes(peers)
}

// Transfer records its input and calls [paxos.Replica.Transfer].
func (c *Core) Transfer(to paxos.NodeID) paxos.Refusal {
	if c.recorder.enabled() {
		c.recorder.transcript.Transfer(to)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Transfer(to)
	}
	return c.core.Transfer(to)
}

// Suspect records its input and calls [paxos.Replica.Suspect].
func (c *Core) Suspect(now paxos.Time, n paxos.NodeID) {
	if c.recorder.enabled() {
		c.recorder.transcript.Suspect(now, n)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Suspect(now, n)
	}
	c.core.Suspect(now, n)
}

// Doubt records its input and calls [paxos.Replica.Doubt].
func (c *Core) Doubt(now paxos.Time) {
	if c.recorder.enabled() {
		c.recorder.transcript.Doubt(now)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Doubt(now)
	}
	c.core.Doubt(now)
}

// NewWatchdog returns a watchdog for the core. Its inputs need no recording, because it acts only
// through Doubt.
func (c *Core) NewWatchdog() paxos.Watchdog { return paxos.NewWatchdog(c.core) }

// Reconfigure records its input and calls [paxos.Replica.Reconfigure].
func (c *Core) Reconfigure(base paxos.Era, m *paxos.Members) (paxos.Slot, paxos.Refusal) {
	if c.recorder.enabled() {
		c.recorder.transcript.Reconfigure(base, m)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Reconfigure(base, m)
	}
	return c.core.Reconfigure(base, m)
}

// Carries records its input and calls [paxos.Replica.Carries].
func (c *Core) Carries(to paxos.NodeID, rate uint64, queued int) {
	if c.recorder.enabled() {
		c.recorder.transcript.Carries(to, rate, queued)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Carries(to, rate, queued)
	}
	c.core.Carries(to, rate, queued)
}

// Snapshotted records its input and calls [paxos.Replica.Snapshotted].
func (c *Core) Snapshotted(to paxos.Slot) {
	if c.recorder.enabled() {
		c.recorder.transcript.Snapshotted(to)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Snapshotted(to)
	}
	c.core.Snapshotted(to)
}

// WritePrefix records its input and calls [paxos.Replica.WritePrefix].
func (c *Core) WritePrefix() paxos.LSN {
	if c.recorder.enabled() {
		c.recorder.transcript.WritePrefix()
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.WritePrefix()
	}
	return c.core.WritePrefix()
}

// Installed records its input and calls [paxos.Replica.Installed].
func (c *Core) Installed(rec *paxos.Record) error {
	if c.recorder.enabled() {
		c.recorder.transcript.Installed(rec)
	}
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Installed(rec)
	}
	return c.core.Installed(rec)
}

// Drain records its input and calls [paxos.Replica.Drain].
func (c *Core) Drain() *paxos.Output {
	if c.recorder.enabled() {
		c.recorder.transcript.Drain()
	}
	o := c.core.Drain()
	if c.flightRecorderInputs != nil {
		c.flightRecorderInputs.Drain(o)
	}
	if c.Observer != nil {
		c.Observer.Drained(o)
	}
	return o
}

// AppendHeader appends the encoding of the record that Header returns. It does not allocate.
func (c *Core) AppendHeader(dst []byte) []byte {
	var rec paxos.Record
	c.core.Header(&rec)
	return paxos.AppendRecord(dst, &rec)
}
