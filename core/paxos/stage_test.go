package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A scriptedCluster is a test cluster of real replicas and a real witness, in which the test
// decides which messages arrive. It can lose or delay messages, but never forges any.
type scriptedCluster struct {
	t         *testing.T
	now       Time
	nodes     []*scriptedNode
	inFlight  []Message
	allow     func(m *Message) bool
	witness   *Witness
	witnessID NodeID
}

type scriptedNode struct {
	cfg               Config
	r                 *Replica
	log               []Record
	down, diskStalled bool
	executed          Slot
	reads             []Confirmed
	wakeAt            Time
}

type memWitnessStore map[Slot][]byte

func (z memWitnessStore) Next(s Slot) (at Slot, row []byte) {
	for k, v := range z {
		if k >= s && (row == nil || k < at) {
			at, row = k, v
		}
	}
	return
}

func (z memWitnessStore) Put(s Slot, row []byte) {
	delete(z, s)
	if row != nil {
		z[s] = append([]byte(nil), row...)
	}
}

func newScriptedCluster(
	t *testing.T, founders, all int, l Limits, f func(*Config,
	)) *scriptedCluster {
	w := &scriptedCluster{t: t, witnessID: NoNode}
	for i := range all {
		c := configOf(founders, NodeID(i), l, 1)
		if i >= founders {
			c.Life, c.Disk = 0, DiskID{byte(i + 1)}
		}
		c.Contacts = NodeSet(1<<all - 1)
		if f != nil {
			f(&c)
		}
		w.nodes = append(w.nodes, &scriptedNode{cfg: c})
		w.start(w.nodes[i])
	}
	return w
}

func (w *scriptedCluster) start(n *scriptedNode) {
	r, err := Open(&n.cfg)
	require.NoError(w.t, err)
	n.r, n.down = r, false
	for i := range n.log {
		require.NoError(w.t, r.Replay(&n.log[i]))
		w.drain(n)
	}
	r.Start(w.now)
	w.drain(n)
}

func (w *scriptedCluster) drain(n *scriptedNode) {
	for {
		o := n.r.Drain()
		for _, m := range o.Send {
			m.Entries = cloneEntries(m.Entries)
			w.inFlight = append(w.inFlight, m)
		}
		for _, rec := range o.Write {
			rec.Entries = cloneEntries(rec.Entries)
			n.log = append(n.log, rec)
		}
		if len(o.Chosen) > 0 {
			n.executed = o.First + Slot(len(o.Chosen)) - 1
			n.r.Applied(n.executed)
		}
		n.reads, n.wakeAt = append(n.reads, o.Reads...), o.WakeAt
		if k := len(n.log); !n.diskStalled && k > 0 && n.r.Durable() < n.log[k-1].LSN &&
			n.r.started {
			n.r.Persisted(n.log[k-1].LSN)
		} else if !o.More {
			return
		}
	}
}

func (w *scriptedCluster) deliverAll() {
	for len(w.inFlight) > 0 {
		m := w.inFlight[0]
		w.inFlight = w.inFlight[1:]
		if w.allow != nil && !w.allow(&m) {
			continue
		}
		if m.To == w.witnessID {
			w.witness.Step(w.now, 100*millisecond, &m, func(a *Message) {
				c := *a
				c.Life, c.Entries = 1, cloneEntries(a.Entries)
				w.inFlight = append(w.inFlight, c)
			})
		} else if n := w.nodes[m.To]; !n.down {
			n.r.Step(w.now, &m)
			w.drain(n)
		}
	}
}

func (w *scriptedCluster) run(ms int) {
	for range ms {
		w.now += millisecond
		for _, n := range w.nodes {
			if !n.down && n.wakeAt <= w.now {
				n.r.Tick(w.now)
				w.drain(n)
			}
		}
		w.deliverAll()
	}
}

func (w *scriptedCluster) elect(i int) {
	w.deliverAll()
	require.Equal(w.t, Taken, w.nodes[i].r.Campaign())
	w.drain(w.nodes[i])
	w.deliverAll()
	require.Equal(w.t, Leader, w.nodes[i].r.Role())
}

func (w *scriptedCluster) put(i int, seq uint64) Refusal {
	e := Entry{Kind: Value, Client: 9, Seq: seq, Data: []byte("x")}
	_, ref := w.nodes[i].r.Propose(&e)
	w.drain(w.nodes[i])
	return ref
}

func (w *scriptedCluster) reconfigure(i int, ids ...NodeID) {
	r := w.nodes[i].r
	var v []Member
	for _, id := range ids {
		v = append(v, r.Voter(id, w.nodes[id].cfg.Disk))
	}
	m, err := Majority(v...)
	require.NoError(w.t, err)
	_, ref := r.Reconfigure(r.Era().Era, &m)
	require.Equal(w.t, Taken, ref)
	w.drain(w.nodes[i])
}

func isBetween(m *Message, a, b NodeID) bool {
	return (m.From == a && m.To == b) || (m.From == b && m.To == a)
}
