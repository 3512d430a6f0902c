package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A soloReplica is a single replica for which the test plays the part of all peers.
type soloReplica struct {
	t           *testing.T
	clusterSize int
	r           *Replica
	out         *Output
	now         Time
	seq         uint64
}

func newSolo(t *testing.T, n int, id NodeID) *soloReplica {
	return soloOf(t, n, configOf(n, id, smallLimits(), 1))
}

// soloOf returns a started replica with an empty log, in a cluster with n initial members.
func soloOf(t *testing.T, n int, c Config) *soloReplica {
	r, err := Open(&c)
	require.NoError(t, err)
	r.Start(0)
	s := &soloReplica{t: t, clusterSize: n, r: r}
	s.persist()
	return s
}

func (s *soloReplica) drain() *Output {
	s.out = s.r.Drain()
	return s.out
}

// persist makes all records durable, and returns the output that was waiting for them.
func (s *soloReplica) persist() *Output {
	s.drain()
	s.r.Persisted(s.r.Written())
	return s.drain()
}

func (s *soloReplica) step(m Message) { s.r.Step(s.now, &m) }

// countSent returns the number of messages of kind k in the last output.
func (s *soloReplica) countSent(k Kind) (n int) {
	for i := range s.out.Send {
		if s.out.Send[i].Kind == k {
			n++
		}
	}
	return n
}

// elect makes the replica the leader of a three-node cluster, using the promise of the given node.
func (s *soloReplica) elect(with NodeID, parts ...Message) {
	s.campaign()
	require.Positive(s.t, s.countSent(Prepare))
	if parts == nil {
		parts = []Message{{Span: Span{s.r.Prefix() + 1, Forever}}}
	}
	for _, m := range parts {
		s.promise(with, m)
	}
	require.Equal(s.t, Leader, s.r.Role())
}

// promise delivers m as one part of a promise from the given node.
func (s *soloReplica) promise(from NodeID, m Message) {
	m.Kind, m.From, m.To, m.Echo = Promise, from, s.r.Node(), 1
	m.Life, m.Ballot, m.Era = max(m.Life, 1), s.r.proposer.ballot, 1
	s.step(m)
}

// emptyPromise returns a complete promise that reports no entries.
func (s *soloReplica) emptyPromise() Message {
	return Message{Span: Span{s.r.Prefix() + 1, Forever}}
}

// campaign lets the election timeout pass while all peers are reachable, so that the replica
// becomes a candidate.
func (s *soloReplica) campaign() {
	s.now += 300 * millisecond
	s.heartbeats(0)
	s.r.Tick(s.now)
	s.persist()
}

// heartbeats delivers a heartbeat with the given flags from each of the other initial members.
func (s *soloReplica) heartbeats(flags peerStatus) {
	for n := range NodeID(s.clusterSize) {
		if n != s.r.Node() {
			s.step(s.heartbeat(n, flags))
		}
	}
}

// heartbeat returns a heartbeat with the given flags from a node that hears all other nodes.
func (s *soloReplica) heartbeat(from NodeID, flags peerStatus) Message {
	return Message{Kind: Beat, From: from, To: s.r.Node(), Life: 1, Era: 1,
		Round: uint64(flags | peerStatus(1<<MaxNodes-1)<<statusHeardNodesShift)}
}

func (s *soloReplica) accept(from NodeID, b Ballot, lo Slot, chosen Slot, vs ...string) Message {
	m := Message{Kind: Accept, From: from, To: s.r.Node(), Life: 1, Era: 1, Ballot: b,
		Chosen: chosen,
		Span:   Span{lo, lo + Slot(len(vs))}}
	for i, v := range vs {
		m.Entries = append(m.Entries, value(9, uint64(lo)+uint64(i), v))
	}
	return m
}

func (s *soloReplica) accepted(from NodeID, lo, hi Slot) Message {
	return Message{Kind: Accepted, From: from, To: s.r.Node(), Life: 1, Echo: 1, Era: 1,
		Ballot: s.r.Ballot(), Span: Span{lo, hi}}
}

// stepChosen sends the replica a Chosen message with entries for its first undecided slots.
func (s *soloReplica) stepChosen(from NodeID, entries ...Entry) {
	lo := s.r.Prefix() + 1
	hi := lo + Slot(len(entries))
	s.step(Message{Kind: Chosen, From: from, To: s.r.Node(), Life: 1, Echo: s.r.Life(), Era: 1,
		Span: Span{lo, hi}, Chosen: hi - 1, Entries: entries})
	require.Equal(s.t, hi-1, s.r.Prefix())
}

// propose makes the leader propose n commands, and makes its own votes durable.
func (s *soloReplica) propose(n int) {
	for range n {
		s.seq++
		e := value(1, s.seq, "x")
		_, ref := s.r.Propose(&e)
		require.Equal(s.t, Taken, ref)
	}
	s.persist()
}

// execute reports all delivered slots as applied.
func (s *soloReplica) execute() { s.r.Applied(s.r.deliveredSlot) }

// sent returns the messages of kind k to the given node in the last output.
func (s *soloReplica) sent(k Kind, to NodeID) (all []Message) {
	for _, m := range s.out.Send {
		if m.Kind == k && m.To == to {
			all = append(all, m)
		}
	}
	return all
}

// majorityOf returns a majority configuration of the given nodes, with their original disks.
func majorityOf(t *testing.T, nodes ...NodeID) Members {
	var all []Member
	for _, n := range nodes {
		all = append(all, Member{n, 1, DiskID{byte(n + 1)}})
	}
	m, err := Majority(all...)
	require.NoError(t, err)
	return m
}

// configEntry returns a membership change entry that replaces configuration number base with m.
func configEntry(base Era, m Members) Entry {
	return Entry{Kind: Configure, Client: 1, Seq: uint64(base),
		Data: m.AppendTo(byteOrder.AppendUint32(nil, uint32(base)))}
}

func largeLimits() Limits {
	return Limits{Window: 8, EntryBytes: 160, WindowBytes: 1024, BatchEntries: 4, BatchBytes: 320}
}
