package node

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// stallingDisk is a disk in memory whose writes wait while stall is locked.
type stallingDisk struct {
	*memDisk
	stall sync.RWMutex
}

type stallingFile struct {
	disk.File
	disk *stallingDisk
}

func (d *stallingDisk) Open(name string) (disk.File, error) {
	f, err := d.memDisk.Open(name)
	return stallingFile{f, d}, err
}

func (d *stallingDisk) Create(name string, bytes int64) (disk.File, error) {
	f, err := d.memDisk.Create(name, bytes)
	return stallingFile{f, d}, err
}

func (f stallingFile) WriteAt(b []byte, at int64) (int, error) {
	f.disk.stall.RLock()
	defer f.disk.stall.RUnlock()
	return f.File.WriteAt(b, at)
}

// poweredCluster is a cluster whose power can be cut.
type poweredCluster struct {
	*cluster
	disks map[paxos.NodeID]*stallingDisk
}

func newPoweredCluster(t *testing.T, size int) *poweredCluster {
	c := &poweredCluster{disks: map[paxos.NodeID]*stallingDisk{}}
	c.cluster = newCluster(t, size, func(cfg *Config) {
		if c.disks[cfg.Node] == nil {
			c.disks[cfg.Node] = &stallingDisk{memDisk: newMemDisk(1 << 30)}
		}
		cfg.files = c.disks[cfg.Node]
	})
	c.startAll()
	c.leader()
	return c
}

// cutPower stops all nodes, and leaves their disks as they are at this instant.
func (c *poweredCluster) cutPower() {
	running := make([]*stallingDisk, 0, len(c.disks))
	for _, d := range c.disks {
		d.mu.Lock()
		running = append(running, d)
	}
	for id, d := range c.disks {
		left := newMemDisk(d.size)
		for name, f := range d.files {
			left.files[name] = &memFile{disk: left, data: slices.Clone(f.data)}
		}
		left.taken = d.taken
		c.disks[id] = &stallingDisk{memDisk: left}
	}
	for _, d := range running {
		d.mu.Unlock()
	}
	for id := range c.nodes {
		c.stop(id)
	}
}

func authChange(c kv.AuthChange) []byte { return encode(kv.Request{Op: kv.OpAuth, Auth: &c}) }

func TestANodeEnforcesAccessRulesOnlyOnceTheySurviveAPowerCut(t *testing.T) {
	t.Parallel()
	for name, learner := range map[string]bool{"follower": false, "learner": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newPoweredCluster(t, 3)
			leader := c.leader()
			id := leader%3 + 1
			if learner {
				id = 4
				c.join(id)
			}
			for _, change := range []kv.AuthChange{
				{Action: kv.AddUser, User: "root", NoPassword: true},
				{Action: kv.AddRole, Role: "root"},
				{Action: kv.GrantRole, User: "root", Role: "root"},
			} {
				do(t, c.nodes[leader], authChange(change))
			}
			c.sameState()

			n, stall := c.nodes[id], &c.disks[id].stall
			stall.Lock()
			resume := sync.OnceFunc(stall.Unlock)
			defer resume()
			do(t, c.nodes[leader], authChange(kv.AuthChange{Action: kv.EnableAuth}))
			c.eventually("the node to learn that the change is chosen", func() bool {
				s := c.nodes[leader].Status()
				return s.Applied == s.Chosen && n.Status().Chosen > n.Status().Applied
			})
			require.False(t, n.Auth().Enabled())
			resume()
			c.eventually("the node to enforce it", func() bool { return n.Auth().Enabled() })
			c.cutPower()
			c.start(id)
			require.True(t, c.nodes[id].Auth().Enabled())
		})
	}
}

func TestEveryChangeOfRulesIsHeldButNoLoginOrWrite(t *testing.T) {
	for action := kv.EnableAuth; action <= kv.RenewToken; action++ {
		e := paxos.Entry{Kind: paxos.Value, Data: authChange(kv.AuthChange{Action: action})}
		require.Equal(t, action < kv.AddToken, changesRules(e), action)
	}
	require.False(t, changesRules(paxos.Entry{Kind: paxos.Value, Data: put("a", "1")}))
}

func TestARemovalThatReturnedSurvivesAPowerCut(t *testing.T) {
	t.Parallel()
	for name, removesLeader := range map[string]bool{"follower": false, "leader": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newPoweredCluster(t, 2)
			stays := c.leader()
			if removesLeader {
				stays = 3 - stays
			}
			c.alter(stays, Change{Op: Remove, Node: 3 - stays})
			c.cutPower()
			c.start(stays)
			do(t, c.nodes[stays], put("a", "1"))
		})
	}
}

func TestTheEndOfAConfigurationIsReportedOnlyOnceItIsDurable(t *testing.T) {
	g := paxos.Genesis{Name: "test", Limits: testLimits()}
	g.Founders[1], g.Founders[2] = paxos.DiskID{1}, paxos.DiskID{2}
	r := recording.New(nil)
	require.NoError(t, r.Open(&paxos.Config{Genesis: g, Node: 1, Disk: g.Founders[1], Life: 1,
		Election: 1000, Beat: 100}))
	r.Start(0)
	h := hold{replica: r}
	learn := func(e paxos.Entry) (held bool) {
		s := r.Prefix() + 1
		r.Step(0, &paxos.Message{Kind: paxos.Chosen, From: 2, To: 1, Life: 1, Echo: 1,
			Span: paxos.Span{Lo: s, Hi: s + 1}, Entries: []paxos.Entry{e}})
		if _, held = h.drain(); !held {
			r.Applied(s)
		}
		return held
	}
	reported := func() paxos.Slot {
		m := paxos.Message{Kind: paxos.Beat, From: 1, Chosen: r.Prefix()}
		h.limitHeartbeat(&m)
		return m.Chosen
	}
	alone, err := paxos.Majority(r.Voter(1, g.Founders[1]))
	require.NoError(t, err)
	require.False(t, learn(paxos.Entry{Kind: paxos.Configure,
		Data: alone.AppendTo([]byte{1, 0, 0, 0})}))
	last := r.Era().From - 1
	for r.Prefix() < last-1 {
		require.False(t, learn(paxos.Entry{Kind: paxos.Noop}))
	}
	require.True(t, learn(paxos.Entry{Kind: paxos.Noop}))
	lsn := r.Written()
	require.True(t, learn(paxos.Entry{Kind: paxos.Noop}), "later entries wait behind it")
	require.Equal(t, last-1, reported())

	var rec paxos.Record
	require.True(t, h.checkpoint(&rec), "a full disk needs a snapshot to get on")
	require.Equal(t, last-1, rec.Chosen)

	require.Empty(t, h.release(lsn-1))
	require.Len(t, h.release(lsn), 2)
	require.Equal(t, last+1, reported())
}

func TestADecidedChangeThatIsNotDurableInTimeIsNoSuccess(t *testing.T) {
	c := &change{state: changeDecided}
	c.answer = make(chan changeResult, 1)
	k := &changes{open: []*change{c}}
	k.expire(paxos.Time(time.Hour), c)
	require.ErrorIs(t, (<-c.answer).err, ErrUnknownOutcome)
}

func TestAStoppedNodeHasWrittenItsChosenPrefix(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.Election = time.Hour }) // it never counts as idle
	c.start(1)
	want := do(t, c.nodes[1], put("a", "1")).Revision
	c.stop(1)
	require.Equal(t, want, examine(t, c.dir(1), true).State.Revision)
}
