package paxos

import (
	"bytes"
	"fmt"
)

// transferLeader makes the leader nd transfer leadership to another node.
func (w *network) transferLeader(nd *simNode, to NodeID) Refusal {
	if w.recording {
		nd.transcript.Transfer(to)
	}
	ref := nd.r.Transfer(to)
	w.drain(nd)
	return ref
}

// read starts a read on node nd.
func (w *network) read(nd *simNode) Refusal {
	if w.recording {
		nd.transcript.Read(w.clock(nd))
	}
	round, ref := nd.r.Read(w.clock(nd))
	if ref == Taken {
		nd.pendingReads = append(nd.pendingReads, pendingRead{round, Slot(len(w.log))})
		w.drain(nd)
	}
	return ref
}

func (w *network) completeReads(nd *simNode, c *Confirmed) {
	kept := nd.pendingReads[:0]
	for _, a := range nd.pendingReads {
		switch {
		case a.round > c.Round:
			kept = append(kept, a)
		case c.Refusal == Taken && w.now < c.Until:
			w.must(c.Index >= a.minIndex, "node %d: a read at %d misses slot %d, which was "+
				"executed when it arrived", nd.id, c.Index, a.minIndex)
			w.reads++
			if c.Until != Never {
				w.leaseReads++
			}
		}
	}
	nd.pendingReads = kept
}

// reconfigure asks the leader nd for a configuration of the given nodes, with their current disks.
func (w *network) reconfigure(nd *simNode, prepare, accept int, ids ...NodeID) Refusal {
	base := nd.r.Era()
	var voters []Member
	for _, id := range ids {
		voters = append(voters, nd.r.Voter(id, w.nodes[id].disk))
	}
	members, err := NewMembers(prepare, accept, voters...)
	w.must(err == nil, "members: %v", err)
	if w.recording {
		nd.transcript.Reconfigure(base.Era, &members)
	}
	s, ref := nd.r.Reconfigure(base.Era, &members)
	if ref == Taken {
		w.proposedConfigs = append(w.proposedConfigs, Governed{Era: base.Era, Members: members})
		w.proposed[uint64(s)<<32|uint64(nd.r.Ballot())] = true
		w.drain(nd)
	}
	return ref
}

func (w *network) recordOutcome(nd *simNode, f Fate) {
	id := f.Seq
	if f.Kind == Configure {
		id = f.Seq<<32 | f.Client
	}
	w.must(w.proposed[id], "unexpected or duplicate outcome: %+v", f)
	delete(w.proposed, id)
	if f.Outcome == Decided && f.Kind == Value {
		w.must(f.Slot <= nd.executed, "outcome reported before the entry was delivered")
		w.must(bytes.Contains(w.log[f.Slot-1], fmt.Appendf(nil, "command %d.", f.Seq)),
			"wrong outcome")
		w.acked[f.Seq] = f.Slot
	}
}

// propose proposes a new command on node nd, and returns the result.
func (w *network) propose(nd *simNode) Refusal {
	w.seq++
	e := value(1+uint64(nd.id), w.seq, fmt.Sprintf("command %d.", w.seq))
	if w.rng.Intn(3) == 0 {
		maxPadding := min(w.limits.EntryBytes, w.maxCommandBytes) - len(e.Data)
		e.Data = append(e.Data, make([]byte, w.rng.Intn(maxPadding+1))...)
	}
	if w.recording {
		nd.transcript.Propose(&e)
	}
	_, ref := nd.r.Propose(&e)
	if ref == Taken {
		w.proposed[w.seq] = true
		w.drain(nd)
	}
	return ref
}

// heal ends all faults, restarts any crashed nodes, and requires that a new command is then chosen
// and executed on all nodes.
func (w *network) heal() {
	w.lossPercent, w.dupPercent, w.cut = 0, 0, nil
	for _, nd := range w.nodes {
		nd.pausedUntil = 0
		if !nd.up {
			w.start(nd)
		}
	}
	for range 300 {
		w.run(100 * millisecond)
		if lead := w.leader(); lead != nil && w.propose(lead) == Taken {
			seq := w.seq
			w.run(100 * millisecond)
			if s, ok := w.acked[seq]; ok && w.allExecuted(s) {
				return
			}
		}
	}
	w.must(false, "no progress after heal: %s", w.describe())
}

func (w *network) allExecuted(s Slot) bool {
	for _, nd := range w.nodes {
		if nd.executed < s {
			return false
		}
	}
	return true
}

func (w *network) describe() string {
	s := fmt.Sprint(len(w.log), " executed")
	for _, nd := range w.nodes {
		r := nd.r
		for _, g := range r.Governing(nil) {
			s += fmt.Sprintf("\n    from %d era %d prepare %d accept %d:", g.From, g.Era,
				g.Members.Prepare(), g.Members.Accept())
			for v := g.Members.Voters().Next(0); v != NoNode; v = g.Members.Voters().Next(v + 1) {
				s += fmt.Sprintf(" %d.%d", v, g.Members.Life(v))
				if g.Members.Disk(v) != w.nodes[v].disk {
					s += "(lost)"
				}
			}
		}
		s += fmt.Sprintf("\n  life %d abdications %d", r.incarnation, r.Counter(Abdications))
		s += fmt.Sprintf("\n  node %d %v ballot %x promised %x prefix %d executed %d "+
			"next %d refill %d match %v "+
			"catchup %d..%d unanswered %d lsn %d/%d",
			nd.id, r.Role(), r.Ballot(), r.Promised(), r.Prefix(), nd.executed, r.proposer.nextSlot,
			r.lastSlotToRepropose, r.proposer.ackedSlotsEnd[:len(w.nodes)], r.catchup.peerAhead,
			r.catchup.peerChosenPrefix, r.catchup.unansweredFetches, r.Durable(), r.Written())
	}
	return s
}

// requireAckedInLog requires that every command that was reported as chosen is still in its slot.
func (w *network) requireAckedInLog() {
	for seq, s := range w.acked {
		w.must(int(s) <= len(w.log) && bytes.Contains(w.log[s-1], fmt.Appendf(nil, "command %d.",
			seq)),
			"command %d was reported in slot %d and is lost", seq, s)
	}
}

// awaitLeader runs until there is a leader.
func (w *network) awaitLeader() *simNode {
	for range 1000 {
		if lead := w.leader(); lead != nil {
			return lead
		}
		w.run(10 * millisecond)
	}
	w.must(false, "no leader: %s", w.describe())
	return nil
}

// commit gets n more commands chosen, and gives the running nodes time to execute them.
func (w *network) commit(n int) {
	began := w.now
	for end := len(w.acked) + n; len(w.acked) < end; w.run(5 * millisecond) {
		w.must(w.now-began < 60_000*millisecond, "%d are not chosen: %s", n, w.describe())
		w.propose(w.awaitLeader())
	}
	w.run(50 * millisecond)
}
