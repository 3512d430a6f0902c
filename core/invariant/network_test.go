package invariant_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/invariant"
	"github.com/synodlab/synod/core/paxos"
)

const millisecond paxos.Time = 1_000_000

// The window is small, so that entries soon leave the replicas' memory.
var driverLimits = paxos.Limits{
	Window: 8, EntryBytes: 32, WindowBytes: 1024, BatchEntries: 4, BatchBytes: 256}

// learner is the node that is not a founder.
const learner = 3

// A network runs the drivers of three voters and a learner in virtual time.
type network struct {
	t       *testing.T
	name    string
	mistake mistake
	checker *invariant.Checker
	drivers [4]*driver
	now     paxos.Time
	seq     uint64

	inFlight []packet
	cutOff   paxos.NodeSet
	random   *rand.Rand // nil if there are no random faults
	leaksTo  *network   // another cluster that receives some of this one's packets

	// These counters show that a test has reached the cases that it is meant for.
	suppliedFromLog, installedSnapshots, outdatedSnapshots, foreignPackets int
}

// A packet holds a message or a snapshot.
type packet struct {
	cluster   paxos.ClusterID
	disk      paxos.DiskID
	to        paxos.NodeID
	arrivesAt paxos.Time
	message   []byte
	snapshot  *snapshot
}

func newNetwork(t *testing.T, name string, m mistake) *network {
	n := &network{t: t, name: name, mistake: m}
	var disks [len(n.drivers)]paxos.DiskID
	for i := range disks {
		copy(disks[i][:], name+strconv.Itoa(i))
	}
	genesis := paxos.Genesis{Name: name, Limits: driverLimits}
	copy(genesis.Founders[:], disks[:learner])

	n.checker = invariant.New(&genesis)
	for i, disk := range disks {
		n.drivers[i] = &driver{network: n, config: paxos.Config{
			Genesis:  genesis,
			Node:     paxos.NodeID(i),
			Disk:     disk,
			Seed:     uint64(i),
			Election: 200 * millisecond,
		}}
		n.drivers[i].restart()
	}
	return n
}

// chance reports true once in so many calls, if there are random faults.
func (n *network) chance(oneIn int) bool { return n.random != nil && n.random.IntN(oneIn) == 0 }

func (n *network) send(from *driver, p packet) {
	p.cluster = from.replica.Cluster()
	p.disk = from.config.Disk
	if n.leaksTo != nil && n.leaksTo.chance(10) {
		n.leaksTo.inFlight = append(n.leaksTo.inFlight, p)
	}
	if n.cutOff.Has(from.config.Node) || n.cutOff.Has(p.to) || n.chance(20) {
		return
	}

	if !n.chance(20) {
		n.inFlight = append(n.inFlight, p)
	}
	if n.chance(10) { // a repeated packet, or a delayed one if it was just left out
		p.arrivesAt = n.now + paxos.Time(n.random.IntN(1000))*millisecond
		n.inFlight = append(n.inFlight, p)
	}
}

// run advances the clock by so many steps of 10 ms.
func (n *network) run(steps int) {
	for range steps {
		n.now += 10 * millisecond
		packets := n.inFlight
		n.inFlight = nil
		for _, p := range packets {
			if p.arrivesAt > n.now {
				n.inFlight = append(n.inFlight, p)
			} else {
				n.drivers[p.to].receive(p)
			}
		}

		for _, d := range n.drivers {
			d.replica.Tick(n.now)
			d.drain()
			n.runDisk(d)
		}
	}
}

func (n *network) runDisk(d *driver) {
	if d.diskStalled {
		return
	}
	if n.chance(3) {
		d.writeRecords(len(d.queued) / 2)
	} else {
		d.writeRecords(len(d.queued))
	}

	if len(d.unsaved) == 0 || n.chance(2) {
		return
	}
	s := d.saveSnapshot()
	if n.chance(10) {
		d.restart()
		return
	}
	if s.ofPeer {
		d.install(s)
	}
	d.truncate(s)
}

// propose gives a new command to each node that believes that it leads.
func (n *network) propose(word string) {
	for _, d := range n.drivers {
		n.seq++
		d.replica.Propose(&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: n.seq, Data: []byte(word)})
		d.drain()
	}
}

func (n *network) elect(node int) {
	n.drivers[node].replica.Campaign()
	n.run(15)
	require.Equal(n.t, paxos.Leader, n.drivers[node].replica.Role())
}

// injectFault sometimes crashes a node, stalls its disk, cuts it off, or ends such a fault.
func (n *network) injectFault() {
	d := n.drivers[n.random.IntN(len(n.drivers))]
	switch {
	case n.chance(60):
		d.restart()
	case n.chance(40):
		d.diskStalled = true
	case n.chance(8):
		d.diskStalled = false
	case n.chance(25):
		d.takeSnapshot()
	case n.chance(40):
		n.cutOff = paxos.NodeSet(0).With(d.config.Node)
	}
}

// endFaults repairs the network and the disks, and lets all nodes catch up.
func (n *network) endFaults() {
	n.random = nil
	n.cutOff = 0
	for _, d := range n.drivers {
		d.diskStalled = false
	}
	n.run(200)
	n.propose("last")
	n.run(200)
}

// diverged reports whether two nodes have executed different commands at the same position, or a
// node has executed a command of another cluster.
func (n *network) diverged() bool {
	for _, a := range n.drivers {
		for _, b := range n.drivers {
			common := min(len(a.state), len(b.state))
			if !slices.Equal(a.state[:common], b.state[:common]) {
				return true
			}
		}
		if slices.Contains(a.state, foreignCommand) {
			return true
		}
	}
	return false
}

const foreignCommand = "foreign"
