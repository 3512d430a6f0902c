// Package invariant is a supporting package that checks every message, record and chosen entry at
// the moment when it leaves a [paxos.Replica].
//
// To test your own state machine, use [github.com/synodlab/synod/native/rsm/rsmtest].
//
// A check of end results finds a bug only if the faulty message reaches a node in exactly the state
// in which it does harm, which may take millions of runs. A [Checker] detects the faulty message
// itself. It derives the chosen entries from the durable votes on all disks, and never relies on a
// replica's own view.
//
// A violation names the node at which it appeared, and one of these invariants:
//
//	certificate  A leader's chosen prefix never covers a slot in which its proposal lost.
//	prepared     A proposal has promises from a prepare quorum of its slot's configuration, and
//	             respects the votes that this quorum reported.
//	read         A read is confirmed by quorums that have promised no higher ballot, and its
//	             index covers every slot that was executed before the read began.
//	full         A leader with no commands in flight does not refuse a command as Full.
//	chosen       Only chosen values are executed, recorded or sent as chosen, and none is executed
//	             twice.
//	members      A replica knows the configuration of each slot, and votes only as a member of it.
//	snapshot     Slots that came from a snapshot are never read from the log.
//	proposal     A ballot has one value per slot, which equals any value chosen at a lower ballot.
//	durable      A node sends only promises and votes that are durable, and keeps its promises.
//	report       A promise reports the sender's latest vote in each slot that it covers.
//	outcome      A command's reported outcome matches the entry chosen in its slot.
//	alarm        No replica claims that a disk has lost data.
//
// The invariants hold as long as disks keep their durable writes and, if leases are used, clock
// drift stays within the configured bound. Entries are compared by a hash that includes their
// payload. A Checker remembers every slot and ballot, so it is suitable only for simulations and
// tests. It stops checking once it has seen more than 64 disks. It does not see your state machine,
// so also compare the commands that the nodes have executed.
package invariant

import (
	"strconv"

	"github.com/synodlab/synod/core/paxos"
)

// A Checker watches all replicas of one cluster. The code that runs the replicas reports each event
// to the Checker, and identifies each replica by its disk ID. The zero value checks nothing.
type Checker struct {
	voteHistory
	enabled         bool
	singleReplica   bool         // only one replica is observed; see Isolate
	maxExecutedSlot paxos.Slot   // the highest slot that any replica has returned for execution
	actor           paxos.NodeID // the node whose event is being checked
	breach          *Breach      // the first violation, until it is taken
}

// A Breach is the violation of an invariant.
type Breach struct {
	Invariant string       // one of the names in the package's comment
	Node      paxos.NodeID // NoNode for a disk that is in no configuration, and whose replica has not run
	Problem   string       // for people only: what the node does wrong, as a clause without its subject
}

// New returns a Checker for a cluster that has not started. g must be valid.
func New(g *paxos.Genesis) *Checker {
	c := &Checker{enabled: true}
	c.voteHistory.init(g)
	return c
}

// Violation returns a description of the first violation, such as:
//
//	node 2 has forgotten a promise after a restart (invariant "durable")
//
// The cause is usually an earlier mistake of that node's driver, such as calling Persisted too soon.
// Violation returns the description only once, and otherwise returns "". The Checker stops after
// the first violation, because its own history is unreliable from then on.
func (c *Checker) Violation() string {
	b := c.TakeBreach()
	if b == nil {
		return ""
	}
	subject := "node " + strconv.Itoa(int(b.Node))
	if b.Node == paxos.NoNode {
		subject = "some node"
	}
	return subject + " " + b.Problem + ` (invariant "` + b.Invariant + `")`
}

// TakeBreach is like Violation, but returns the violation's parts, or nil.
func (c *Checker) TakeBreach() *Breach {
	b := c.breach
	c.breach = nil
	return b
}

// fail records that c.actor has violated the named invariant. s is the affected slot, or 0 if there
// is none.
func (c *Checker) fail(name string, s paxos.Slot, problem string) {
	if !c.enabled {
		return
	}
	if s != 0 {
		problem += " in slot " + strconv.FormatUint(uint64(s), 10)
	}
	c.enabled = false
	c.breach = &Breach{Invariant: name, Node: c.actor, Problem: problem}
}

// replicaUnlessStopped returns the Checker's state for a disk, or nil if the Checker has stopped.
// It makes the disk's node the subject of any violation that follows. node is the node that the
// event names, or NoNode.
func (c *Checker) replicaUnlessStopped(id paxos.DiskID, node paxos.NodeID) *replicaState {
	if !c.enabled {
		return nil
	}
	d := c.replicaByDiskID(id)
	d.noteNode(node)
	c.actor = d.node
	c.enabled = len(c.replicas) <= maxDisks
	return d
}

// Replayed reports a record that a restarting replica found on its disk. Call it before r.Replay.
func (c *Checker) Replayed(id paxos.DiskID, rec *paxos.Record) {
	c.enabled = c.enabled && !c.singleReplica
	if d := c.replicaUnlessStopped(id, paxos.NoNode); d != nil {
		// After a restart, a replica executes the chosen slots above its snapshot a second time,
		// which is not a violation.
		d.replaying = true
		d.hasLostVotes = d.hasLostVotes || rec.Kind == paxos.Unreadable
		c.noteVotes(rec)
		c.noteRecordDurable(d, &pendingLogRecord{rec.Kind, rec.LSN, rec.Ballot, rec.Span})
	}
}

// Started reports that r has replayed its log and started. Call it directly after r.Start.
func (c *Checker) Started(id paxos.DiskID, r *paxos.Replica) {
	c.enabled = c.enabled && !c.singleReplica
	d := c.replicaUnlessStopped(id, r.Node())
	if d == nil {
		return
	}
	d.unsyncedRecords = d.unsyncedRecords[:0]
	d.pendingReads = d.pendingReads[:0]
	d.replaying = false
	d.deliveredSlot = r.Prefix()
	d.installedSnapshotSlot = 0
	if r.Promised() < d.promised {
		c.fail("durable", 0, "has forgotten a promise after a restart")
	}
}

// Persisted reports that the records up to lsn are durable. Call it when the simulated disk has
// really stored them, and before the replica's next Drain.
func (c *Checker) Persisted(id paxos.DiskID, lsn paxos.LSN) {
	d := c.replicaUnlessStopped(id, paxos.NoNode)
	n := 0
	if d == nil {
		return
	}
	for ; n < len(d.unsyncedRecords) && d.unsyncedRecords[n].lsn <= lsn; n++ {
		c.noteRecordDurable(d, &d.unsyncedRecords[n])
	}
	d.unsyncedRecords = append(d.unsyncedRecords[:0], d.unsyncedRecords[n:]...)
}

// Believe treats the reply m as proof that the promise or votes in it are durable. Use it for
// senders whose disks the Checker does not watch, such as witnesses. Call it before the recipient's
// next Drain.
func (c *Checker) Believe(id paxos.DiskID, m *paxos.Message) {
	// An Accepted reply without slots stands for no vote, and so for no promise either.
	binds := m.Kind == paxos.Promise || (m.Kind == paxos.Accepted && m.Span.Len() > 0)
	if d := c.replicaUnlessStopped(id, m.From); d != nil && binds {
		c.noteRecordDurable(d, &pendingLogRecord{kind: m.Kind, ballot: m.Ballot, span: m.Span})
	}
}

// Isolate tells the Checker that it will see only one replica from now on. It is meant for a model
// checker that explores each node separately. Such a search reaches the same node state along many
// paths, so a check must not depend on which path was taken.
//
// An isolated Checker assumes that the entries in the replica's Output.Chosen really are chosen,
// and checks all other output against those entries. It stops checking when the replica restarts.
func (c *Checker) Isolate() { c.singleReplica = true }

// Read tells the Checker that r.Read has started a linearizable read. round is the number that
// r.Read returned.
func (c *Checker) Read(id paxos.DiskID, r *paxos.Replica, round uint64) {
	if d := c.replicaUnlessStopped(id, r.Node()); d != nil {
		d.pendingReads = append(d.pendingReads, pendingRead{r.Ballot(), round, c.maxExecutedSlot})
	}
}

// Proposed checks the result of r.Propose, or the result for the first command of r.ProposeAll.
func (c *Checker) Proposed(r *paxos.Replica, refusal paxos.Refusal) {
	var e paxos.Entry
	// A replica may refuse a command as Full while it has commands in flight, slots waiting to be
	// executed, or records waiting for the disk. Otherwise that refusal is a violation.
	if refusal == paxos.Full && r.AppliedTo() == r.Prefix() && r.Durable() == r.Written() &&
		r.Accepted(r.Prefix()+1, &e) == 0 {
		c.actor = r.Node()
		c.fail("full", 0, "refuses a command for lack of space, although no slot is undecided")
	}
}

// Drained checks the output of r.Drain. Call it after every Drain, also during a replay, and before
// you carry out the output.
func (c *Checker) Drained(id paxos.DiskID, r *paxos.Replica, o *paxos.Output) {
	d := c.replicaUnlessStopped(id, r.Node())
	if d == nil {
		return
	}

	c.checkExecutedAreChosen(o.First, o.Chosen)
	if len(o.Chosen) > 0 && c.enabled {
		c.checkMembers(r)
	}
	if !d.replaying {
		c.checkDeliveredOnce(d, o)
	}

	for i := range o.Write {
		c.checkLogRecord(d, &o.Write[i])
		c.checkMayVote(d, r, &o.Write[i])
	}
	for _, s := range o.Supply {
		if !s.Snapshot && s.Span.Lo <= d.installedSnapshotSlot {
			c.fail("snapshot", s.Span.Lo, "asks its log for an entry that came with a snapshot")
		}
	}

	for i := range o.Send {
		c.Sent(id, &o.Send[i])
	}
	for i := range o.Fates {
		c.checkProposalOutcome(&o.Fates[i])
	}
	for i := range o.Reads {
		c.checkReads(d, &o.Reads[i])
	}

	if r.Counter(paxos.Contradictions) > 0 {
		c.fail("alarm", 0, "claims that a disk has lost data, though none has")
	}
}

func (c *Checker) checkExecutedAreChosen(first paxos.Slot, entries []paxos.Entry) {
	if c.singleReplica {
		// Stop checking if a snapshot skipped slots, because they may have held configurations that
		// this Checker has not seen.
		c.enabled = c.enabled && first <= c.chosenPrefix()+1
		for s := c.chosenPrefix() + 1; c.enabled && s < first+paxos.Slot(len(entries)); s++ {
			c.markChosen(newProposal(paxos.Certain, &entries[s-first]))
		}
	}
	c.checkChosen(first, entries, "executes a value that is not chosen")
	c.maxExecutedSlot = max(c.maxExecutedSlot, first+paxos.Slot(len(entries))-1)
}

// checkDeliveredOnce checks that the replica returns each chosen slot for execution only once. It
// also notes any slots that the replica skipped by installing a snapshot.
func (c *Checker) checkDeliveredOnce(d *replicaState, o *paxos.Output) {
	switch {
	case o.First <= d.deliveredSlot:
		c.fail("chosen", o.First, "goes back to execute a command again")
	case o.First > d.deliveredSlot+1:
		d.installedSnapshotSlot = o.First - 1
	}
	d.deliveredSlot = o.First + paxos.Slot(len(o.Chosen)) - 1
}

// checkMembers checks that r has the right configuration for its first undecided slot.
func (c *Checker) checkMembers(r *paxos.Replica) {
	if s := r.Prefix() + 1; r.Members() != c.membershipAt(s).members {
		c.fail("members", s, "has the wrong configuration")
	}
}

// checkChosen checks that entries are the chosen entries of the slots starting at first.
func (c *Checker) checkChosen(first paxos.Slot, entries []paxos.Entry, problem string) {
	for i := range entries {
		s := first + paxos.Slot(i)
		if s > c.chosenPrefix() || c.chosen[s-1].digest != entryDigest(&entries[i]) {
			c.fail("chosen", s, problem)
		}
	}
}

func (c *Checker) checkLogRecord(d *replicaState, rec *paxos.Record) {
	if snapshot, ok := rec.Mark(); ok {
		d.loggedSnapshotSlot = max(d.loggedSnapshotSlot, snapshot)
	}
	switch {
	case rec.Chosen >= d.installedSnapshotSlot && d.loggedSnapshotSlot < d.installedSnapshotSlot:
		c.fail("snapshot", d.installedSnapshotSlot,
			"records a chosen prefix, but not the snapshot that ends")
	case rec.Chosen > c.chosenPrefix():
		c.fail("chosen", c.chosenPrefix()+1, "records a chosen prefix, though nothing is chosen")
	case rec.Kind == paxos.Chosen:
		c.checkChosen(rec.Span.Lo, rec.Entries, "records as chosen a value that is not")
	case rec.Kind != paxos.Format && rec.Ballot < d.promised:
		c.fail("durable", rec.Span.Lo, "goes back on a promise")
	}
	c.noteVotes(rec)
	d.unsyncedRecords = append(d.unsyncedRecords,
		pendingLogRecord{rec.Kind, rec.LSN, rec.Ballot, rec.Span})
}

// checkMayVote checks that r is allowed to make the promise or cast the votes in rec.
func (c *Checker) checkMayVote(d *replicaState, r *paxos.Replica, rec *paxos.Record) {
	own := rec.Ballot.Node() == r.Node()
	if own && rec.Kind == paxos.Promised {
		c.stateOfBallot(rec.Ballot).addPromise(d, paxos.Span{Lo: 1, Hi: paxos.Forever})
	}
	for s := rec.Span.Lo; rec.Kind == paxos.Accepted && s < rec.Span.Hi; s++ {
		// A leader records each proposal as its own vote, even in slots where it is not a voter.
		if own {
			c.checkSafeProposal(d, s, c.findProposal(s, rec.Ballot))
		} else if c.membershipAt(s).voters&d.diskSetBit == 0 {
			c.fail("members", s, "votes without being a member")
		}
	}
}

// noteVotes records the entries of an Accepted record as proposals.
func (c *Checker) noteVotes(rec *paxos.Record) {
	if rec.Kind == paxos.Accepted {
		c.noteProposals(rec.Ballot, rec.Span.Lo, rec.Entries)
	}
}

func (c *Checker) checkProposalOutcome(f *paxos.Fate) {
	if f.Outcome == paxos.Unknown {
		return
	}
	if f.Slot > c.chosenPrefix() || f.Outcome != c.expectedOutcome(f) {
		c.fail("outcome", f.Slot, "reports the wrong outcome of the command")
	}
}

// expectedOutcome works out from the chosen entries which outcome the replica should have reported
// in f. The slot f.Slot must be chosen.
func (c *Checker) expectedOutcome(f *paxos.Fate) paxos.Outcome {
	switch e, from := &c.chosen[f.Slot-1].entry, f.Slot+c.configActivationDelay; {
	case e.Kind != f.Kind || e.Client != f.Client || e.Seq != f.Seq:
		return paxos.Lost
	case e.Kind == paxos.Configure && c.membershipAt(from).firstSlot != from:
		return paxos.Superseded
	}
	return paxos.Decided
}

func (c *Checker) checkReads(d *replicaState, done *paxos.Confirmed) {
	n := 0
	for ; n < len(d.pendingReads) && d.pendingReads[n].round <= done.Round; n++ {
		if done.Refusal != paxos.Taken {
			continue
		}
		if done.Index < d.pendingReads[n].minIndex {
			c.fail("read", done.Index+1, "is about to answer a read, although it has missed the entry")
		}
		c.checkReadQuorums(d, &d.pendingReads[n], done.Index, done.Until != paxos.Never)
	}
	d.pendingReads = append(d.pendingReads[:0], d.pendingReads[n:]...)
}
