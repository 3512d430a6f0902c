package apply

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// hold delays the execution of the few chosen entries that a restart must not undo, until the log
// says durably that they are chosen. Any other entry is executed at once, and a node that restarts
// may have to learn again from its peers that it was chosen. That is not good enough for
//
//   - a command that Dialect.Held names, such as a change of the access rules, because a restarted
//     node serves local reads from its own state even if no peer is up;
//   - a change of the members, because the peers that could tell may be gone for good.
//
// Entries that follow a held one wait behind it. The loop does not wait: it keeps voting and
// sending heartbeats.
type hold struct {
	replica   *recording.Replica
	held      func(command []byte) bool
	steps     []*step      // oldest first
	commands  []paxos.Slot // of the first such command in each step that is not executed yet
	governing []paxos.Governed
	before    paxos.Record // the checkpoint before the last drain that delivered entries
}

// beforeDrain remembers the checkpoint that belongs to the state before the next entries.
func (h *hold) beforeDrain() {
	if len(h.steps) == 0 && h.replica.Prefix() > h.replica.AppliedTo() {
		h.replica.Checkpoint(&h.before)
	}
}

// checkpoint returns the record for a snapshot of all entries that are not held. On a full disk
// only a snapshot can make space for the record that the held ones wait for.
func (h *hold) checkpoint(rec *paxos.Record) bool {
	if len(h.steps) == 0 {
		return h.replica.Checkpoint(rec)
	}
	*rec = h.before // still valid: the replica has not made another checkpoint since
	return rec.Chosen != 0 && rec.Chosen == h.steps[0].first-1
}

// take keeps the entries of the last drain if they must wait, and reports whether it did.
func (h *hold) take(s *step) bool {
	i := slices.IndexFunc(s.entries, h.mustSurvive)
	if i >= 0 {
		h.commands = append(h.commands, s.first+paxos.Slot(i))
	}
	if i >= 0 || h.endsConfiguration(s.first) {
		s.lsn = h.replica.WritePrefix()
	}
	if len(h.steps) == 0 && s.lsn <= h.replica.Durable() {
		return false
	}
	h.steps = append(h.steps, s)
	return true
}

func (h *hold) mustSurvive(e paxos.Entry) bool { return e.Kind == paxos.Value && h.held(e.Data) }

// release appends the steps to ready that may be executed once the log is durable up to lsn.
func (h *hold) release(ready []*step, lsn paxos.LSN) []*step {
	n := 0
	for n < len(h.steps) && h.steps[n].lsn <= lsn {
		n++
	}
	ready = append(ready, h.steps[:n]...)
	h.steps = slices.Delete(h.steps, 0, n)
	return ready
}

// endsConfiguration reports whether the slots from first up to the chosen prefix include the last
// slot of a configuration.
func (h *hold) endsConfiguration(first paxos.Slot) bool {
	h.governing = h.replica.Governing(h.governing[:0])
	return h.governing[0].From > first
}

// limitHeartbeat keeps a voter's heartbeat from reporting held slots as chosen. A leader of any
// version completes a change of the members when enough voters report the last slot of the old
// configuration, so that report must survive a power cut.
func (h *hold) limitHeartbeat(m *paxos.Message) {
	if len(h.steps) == 0 || m.Kind != paxos.Beat {
		return
	}
	// Nobody counts a removed node, and a removed leader's successor needs its whole prefix.
	if members := h.replica.Members(); members.Voters().Has(m.From) {
		m.Chosen = min(m.Chosen, h.steps[0].first-1)
	}
}
