package node

import (
	"bytes"
	"slices"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// hold delays the execution of the few chosen entries that a restart must not undo, until the log
// says durably that they are chosen. Any other entry is executed at once, and a node that restarts
// may have to learn again from its peers that it was chosen. That is not good enough for
//
//   - a change of the access rules, because a restarted node serves local reads, watches and
//     snapshots from its own store even if no peer is up;
//   - a change of the members, because the peers that could tell may be gone for good.
//
// Entries that follow a held one wait behind it. The loop does not wait: it keeps voting and
// sending heartbeats.
type hold struct {
	replica   *recording.Replica
	runs      []heldRun // oldest first
	governing []paxos.Governed
	before    paxos.Record // the checkpoint before the last drain that delivered entries
}

// heldRun is the chosen entries of one drain.
type heldRun struct {
	first   paxos.Slot
	entries []paxos.Entry
	lsn     paxos.LSN // of the record that must be durable first
}

// drain drains the replica, and keeps the chosen entries if they must wait. If held is true, the
// caller must not execute them, and must drain again to write the record that they wait for.
func (h *hold) drain() (o *paxos.Output, held bool) {
	if len(h.runs) == 0 && h.replica.Prefix() > h.replica.AppliedTo() {
		h.replica.Checkpoint(&h.before)
	}
	o = h.replica.Drain()
	return o, h.take(o)
}

// checkpoint is the replica's Checkpoint, but also works while entries are held. On a full disk
// only a snapshot can make space for the record that they wait for.
func (h *hold) checkpoint(rec *paxos.Record) bool {
	if len(h.runs) == 0 {
		return h.replica.Checkpoint(rec)
	}
	*rec = h.before // still valid: the replica has not made another checkpoint since
	return rec.Chosen == h.replica.AppliedTo()
}

func (h *hold) take(o *paxos.Output) bool {
	if len(o.Chosen) == 0 {
		return false
	}
	var lsn paxos.LSN
	if slices.ContainsFunc(o.Chosen, changesRules) || h.endsConfiguration(o.First) {
		lsn = h.replica.WritePrefix()
	}
	if len(h.runs) == 0 && lsn <= h.replica.Durable() {
		return false
	}
	entries := slices.Clone(o.Chosen)
	for i := range entries {
		entries[i].Data = bytes.Clone(entries[i].Data)
	}
	h.runs = append(h.runs, heldRun{o.First, entries, lsn})
	return true
}

// release removes and returns the runs that may be executed once the log is durable up to lsn.
func (h *hold) release(lsn paxos.LSN) []heldRun {
	n := 0
	for n < len(h.runs) && h.runs[n].lsn <= lsn {
		n++
	}
	if n == 0 {
		return nil
	}
	ready := h.runs[:n]
	h.runs = slices.Clone(h.runs[n:])
	return ready
}

// endsConfiguration reports whether the slots from first up to the chosen prefix include the last
// slot of a configuration.
func (h *hold) endsConfiguration(first paxos.Slot) bool {
	h.governing = h.replica.Governing(h.governing[:0])
	return h.governing[0].From > first
}

// changesRules reports whether an entry may change users, roles or the plans for members.
func changesRules(e paxos.Entry) bool {
	if e.Kind != paxos.Value {
		return false
	}
	switch kv.OpOf(e.Data) {
	case kv.OpMemo:
		return true
	case kv.OpAuth:
		// Logins are frequent, and a node that forgets a token only refuses more.
		var r kv.Request
		return kv.DecodeRequest(e.Data, &r) == nil &&
			r.Auth.Action != kv.AddToken && r.Auth.Action != kv.RenewToken
	}
	return false
}

// limitHeartbeat keeps a voter's heartbeat from reporting held slots as chosen. A leader of any
// version completes a change of the members when enough voters report the last slot of the old
// configuration, so that report must survive a power cut.
func (h *hold) limitHeartbeat(m *paxos.Message) {
	if len(h.runs) == 0 || m.Kind != paxos.Beat {
		return
	}
	// Nobody counts a removed node, and a removed leader's successor needs its whole prefix.
	if members := h.replica.Members(); members.Voters().Has(m.From) {
		m.Chosen = min(m.Chosen, h.runs[0].first-1)
	}
}
