package invariant_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/invariant"
	"github.com/synodlab/synod/core/paxos"
)

// A cluster feeds the Checker scripted events for three disks, so that a test can make one of them
// break a rule.
type cluster struct {
	*invariant.Checker
	replicas [3]*paxos.Replica // used only to identify the node to the Checker
	lsn      paxos.LSN
}

var (
	firstBallot, secondBallot = paxos.NewBallot(1, 1, 0), paxos.NewBallot(2, 1, 1)
	slotOne                   = paxos.Span{Lo: 1, Hi: 2}
	everySlot                 = paxos.Span{Lo: 1, Hi: paxos.Forever}
	red                       = []paxos.Entry{{Kind: paxos.Value, Client: 1, Seq: 1}}
	blue                      = []paxos.Entry{{Kind: paxos.Value, Client: 2, Seq: 1}}
)

func diskID(n paxos.NodeID) paxos.DiskID { return paxos.DiskID{byte(n) + 1} }

func newCluster(t *testing.T) *cluster {
	g := paxos.Genesis{Name: "test", Limits: paxos.OneSlot(64)}
	g.Founders[0], g.Founders[1], g.Founders[2] = diskID(0), diskID(1), diskID(2)
	c := &cluster{Checker: invariant.New(&g)}
	for n := range paxos.NodeID(3) {
		var err error
		c.replicas[n], err = paxos.Open(
			&paxos.Config{Genesis: g, Node: n, Life: 1, Disk: diskID(n)})
		require.NoError(t, err)
	}
	return c
}

func (c *cluster) drain(n paxos.NodeID, o paxos.Output) {
	o.First = max(o.First, 1)
	c.Drained(diskID(n), c.replicas[n], &o)
}

func (c *cluster) write(n paxos.NodeID, rec paxos.Record) {
	c.lsn++
	rec.LSN = c.lsn
	c.drain(n, paxos.Output{Write: []paxos.Record{rec}})
	c.Persisted(diskID(n), c.lsn)
}

// prepare makes the owner of b and node 2 promise ballot b. The promise of node 2 covers span.
func (c *cluster) prepare(b paxos.Ballot, span paxos.Span) {
	c.write(b.Node(), paxos.Record{Kind: paxos.Promised, Ballot: b})
	c.write(2, paxos.Record{Kind: paxos.Promised, Ballot: b})
	c.Received(diskID(2), &paxos.Message{Kind: paxos.Promise, Ballot: b, Span: span})
}

func (c *cluster) vote(n paxos.NodeID, b paxos.Ballot, value []paxos.Entry) {
	c.write(n, paxos.Record{Kind: paxos.Accepted, Ballot: b, Span: slotOne, Entries: value})
}

// propose makes node 0 complete phase 1 at the first ballot and accept the value red. This single
// vote is not a quorum, so red is not chosen yet.
func (c *cluster) propose() {
	c.prepare(firstBallot, everySlot)
	c.vote(0, firstBallot, red)
}

func TestCorrectChangeOfLeaderBreaksNoInvariant(t *testing.T) {
	c := newCluster(t)
	c.propose()
	c.vote(2, firstBallot, red)
	c.prepare(secondBallot, everySlot)
	c.vote(1, secondBallot, red)
	c.drain(1, paxos.Output{Chosen: red})
	require.Empty(t, c.Violation())
}

func TestEmptyAcceptedMessageImpliesNoPromise(t *testing.T) {
	c := newCluster(t)
	c.Believe(diskID(2), &paxos.Message{Kind: paxos.Accepted, Ballot: secondBallot})
	c.SentByWitness(diskID(2),
		&paxos.Message{Kind: paxos.Accepted, Ballot: firstBallot, Span: slotOne})
	require.Empty(t, c.Violation())
}

func TestSnapshotImpliesNoPromise(t *testing.T) {
	c := newCluster(t)
	c.Replayed(diskID(2), &paxos.Record{Kind: paxos.Snapshot, Ballot: secondBallot})
	c.Started(diskID(2), c.replicas[2])
	require.Empty(t, c.Violation())
}

func TestCheckerNamesTheNodeAndTheInvariantOfEachFault(t *testing.T) {
	send := func(c *cluster, n paxos.NodeID, m paxos.Message) { c.Sent(diskID(n), &m) }
	for name, test := range map[string]struct {
		invariant string
		node      string
		steps     func(*cluster)
	}{
		"a promise with a gap": {"prepared", "node 0", func(c *cluster) {
			c.prepare(firstBallot, paxos.Span{Lo: 2, Hi: paxos.Forever})
			c.vote(0, firstBallot, red)
		}},
		"two values at one ballot": {"proposal", "node 2", func(c *cluster) {
			c.propose()
			c.vote(2, firstBallot, blue)
		}},
		"executing what only one disk holds": {"chosen", "node 0", func(c *cluster) {
			c.propose()
			c.drain(0, paxos.Output{Chosen: red})
		}},
		"two payloads of equal length at one ballot": {"proposal", "node 2", func(c *cluster) {
			c.prepare(firstBallot, everySlot)
			c.vote(0, firstBallot, []paxos.Entry{{Kind: paxos.Value, Data: []byte("put(key,1)")}})
			c.vote(2, firstBallot, []paxos.Entry{{Kind: paxos.Value, Data: []byte("put(key,2)")}})
		}},
		"a witness that votes below its promise": {"durable", "node 2", func(c *cluster) {
			c.Believe(diskID(2), &paxos.Message{Kind: paxos.Promise, Ballot: secondBallot})
			c.SentByWitness(diskID(2),
				&paxos.Message{Kind: paxos.Accepted, Ballot: firstBallot, Span: slotOne})
		}},
		"executing a slot twice": {"chosen", "node 0", func(c *cluster) {
			c.propose()
			c.vote(2, firstBallot, red)
			c.drain(0, paxos.Output{Chosen: red})
			c.drain(0, paxos.Output{Chosen: red})
		}},
		"certifying a proposal that lost": {"certificate", "node 0", func(c *cluster) {
			c.propose()
			c.prepare(secondBallot, everySlot)
			c.vote(1, secondBallot, blue)
			c.vote(2, secondBallot, blue)
			send(c, 0, paxos.Message{Kind: paxos.Chosen, Life: 1, Ballot: firstBallot, Chosen: 1})
		}},
		"acknowledging before the write": {"durable", "node 2", func(c *cluster) {
			c.propose()
			send(c, 2, paxos.Message{Kind: paxos.Accepted, Ballot: firstBallot, Span: slotOne})
		}},
		"hiding a vote": {"report", "node 0", func(c *cluster) {
			c.propose()
			c.write(0, paxos.Record{Kind: paxos.Promised, Ballot: secondBallot})
			send(c, 0, paxos.Message{Kind: paxos.Promise, Ballot: secondBallot, Span: everySlot})
		}},
		"confirming a deposed leader": {"read", "node 2", func(c *cluster) {
			c.prepare(secondBallot, everySlot)
			send(c, 2,
				paxos.Message{Kind: paxos.ReadOK, Ballot: firstBallot, VBallot: secondBallot})
		}},
		"refusing a command with nothing in flight": {"full", "node 1", func(c *cluster) {
			c.drain(2, paxos.Output{})
			c.Proposed(c.replicas[1], paxos.Full)
		}},
		"a learner that sends an unchosen value": {"chosen", "node 7", func(c *cluster) {
			send(c, 7, paxos.Message{Kind: paxos.Chosen, From: 7, Span: slotOne, Entries: red})
		}},
		"an unknown disk with a second value": {"proposal", "some node", func(c *cluster) {
			c.propose()
			c.Replayed(diskID(7), &paxos.Record{
				Kind: paxos.Accepted, Ballot: firstBallot, Span: slotOne, Entries: blue})
		}},
		"supplying from below a snapshot": {"snapshot", "node 1", func(c *cluster) {
			c.drain(1, paxos.Output{First: 2, Supply: []paxos.Supply{{Span: slotOne}}})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			test.steps(c)
			require.Regexp(t, `^`+test.node+` .+ \(invariant "`+test.invariant+`"\)$`, c.Violation())
			require.Empty(t, c.Violation(), "a violation is reported once")
		})
	}
}
