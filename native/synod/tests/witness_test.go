package tests

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

func (c *witnessCluster) addWitness() {
	require.Regexp(c.t, `3 +witness`, c.member(1, "add", "3", "--witness", c.url, "--wait", "50s"))
	put(c.t, c.client(2), "added", "")
}

func (c *witnessCluster) requireRefusal(why string, args ...string) {
	c.t.Helper()
	args = append([]string{"member", "--endpoint", c.addrs[0].client}, args...)
	_, log, code := run(c.t, args...)
	require.NotZero(c.t, code)
	require.Contains(c.t, log, why)
	require.NotContains(c.t, log, witnessSecret)
}

func (c *witnessCluster) awaitMemberList(by int, text string) {
	c.t.Helper()
	c.eventually(text, func() bool { return strings.Contains(c.member(by, "list"), text) })
}

// keepWritingAtTwoNodes writes through nodes 1 and 2 until the test ends. The returned function
// checks that a node accepts a write and has every write that was acknowledged.
func (c *processCluster) keepWritingAtTwoNodes() (serves func(node int)) {
	var mu sync.Mutex
	var acknowledged []string
	var writers sync.WaitGroup
	for n := range 4 {
		client := c.client(1 + n%2)
		writers.Go(func() {
			for i := 0; c.t.Context().Err() == nil; i++ {
				key := fmt.Sprintf("k/%d/%d", n, i)
				if _, err := client.Put(c.t.Context(), key, ""); err == nil {
					mu.Lock()
					acknowledged = append(acknowledged, key)
					mu.Unlock()
				}
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	c.t.Cleanup(writers.Wait)
	return func(node int) {
		c.t.Helper()
		client, key := c.client(node), fmt.Sprint("k/", rand.Uint64())
		defer client.Close()
		put(c.t, client, key, "")
		mu.Lock()
		acknowledged = append(acknowledged, key)
		want := acknowledged
		mu.Unlock()
		var got *clientv3.GetResponse
		retry(c.t, func(ctx context.Context) (err error) {
			got, err = client.Get(ctx, "k/", clientv3.WithPrefix())
			return err
		})
		has := map[string]bool{}
		for _, kv := range got.Kvs {
			has[string(kv.Key)] = true
		}
		for _, key := range want {
			require.True(c.t, has[key], "node %d has lost %s", node, key)
		}
	}
}

func TestOneNodeAndTheWitnessKeepServingWithoutDataLoss(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newWitnessCluster(t, "400ms")
	c.setSecret(witnessSecret + "-not")
	c.requireRefusal("the secret is missing or wrong", "add", "3", "--witness", c.url)
	c.setSecret(witnessSecret)
	c.requireRefusal("no query", "add", "3", "--witness", c.url+"?"+witnessSecret)
	c.requireRefusal("has the number 2", "add", "2", "--witness", c.url)
	c.addWitness()
	c.requireRefusal("already a witness", "add", "4", "--witness", c.url)
	require.NotContains(t, c.nodes[0].log.String()+c.member(1, "list", "--json"), witnessSecret)

	serves := c.keepWritingAtTwoNodes()
	c.kill(1)
	serves(2)
	// The other node can now get these writes only from the witness's storage.
	c.kill(3)
	c.kill(2)
	c.start(3, 1)
	serves(1)
	c.start(2)
	c.eventually("the witness to get no message", func() bool {
		before := c.usage().Requests
		serves(2)
		time.Sleep(400 * time.Millisecond) // ten heartbeats
		return c.usage().Requests == before
	})
	c.kill(3)
	serves(1)
	c.awaitMemberList(1, "witness 3 is unreachable")
	if os.Getenv("SYNOD_SOAK") == "" {
		return
	}
	// Keep one voter down at all times. The sequence covers every ordered pair of voters twice.
	down := 3
	for _, next := range []int{1, 2, 3, 2, 1, 3, 1, 2, 3, 2, 1, 3} {
		time.Sleep(rand.N(2 * time.Second))
		c.kill(next)
		c.start(down)
		down = next
		serves(1 + next%2)
	}
}

func soakWitnessCluster(t *testing.T) *witnessCluster {
	testenv.Soak(t)
	c := newWitnessCluster(t, "1s")
	c.addWitness()
	return c
}

func TestNodeTooFarBehindTheWitnessReportsWaitingForItsPeer(t *testing.T) {
	testenv.NoRace(t)
	c := soakWitnessCluster(t)
	serves := c.keepWritingAtTwoNodes()
	c.kill(2)
	client := c.client(1)
	var writers sync.WaitGroup
	for range 16 { // enough writers to reach the limit on slots in flight
		writers.Go(func() {
			for range 8 {
				put(t, client, "large", strings.Repeat("x", 1<<20))
			}
		})
	}
	writers.Wait()
	c.eventually("node 1 to say that it has the only copy", func() bool {
		return strings.Contains(c.httpGet(1, "/healthz"), "may be on this disk alone")
	})
	u := c.usage()
	t.Logf("after 128 MiB: %+v", u)
	require.Less(t, u.StorageBytes, 70<<20)
	require.Less(t, u.MemoryBytes, 100<<20)
	c.kill(1)
	c.start(2)
	c.awaitMemberList(2, "node 2 is waiting for the other machine")
	c.start(1)
	serves(2)
	c.kill(1)
	serves(2)
}

func TestWipedWitnessHasNoVoteUntilItIsAddedAgain(t *testing.T) {
	c := soakWitnessCluster(t)
	c.requireRefusal("never leads", "lead", "3")
	serves := c.keepWritingAtTwoNodes()
	c.kill(2)
	serves(1)
	c.kill(1)
	c.kill(3)
	require.NoError(t, os.RemoveAll(c.dataDir(3)))
	c.start(3, 2)
	c.awaitMemberList(2, "has lost its storage")
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	_, err := c.client(2).Get(ctx, "added")
	require.Error(t, err)
	c.start(1)
	serves(2)
	c.member(1, "remove", "3")
	c.addWitness()

	// Use the witness's vote to replace the disk of a node.
	c.kill(1)
	serves(2)
	require.NoError(t, os.RemoveAll(c.dataDir(1)))
	c.start(1)
	c.member(2, "replace", "1", "--wait", "50s")
	serves(1)
	c.kill(2)
	serves(1)

	// Use the witness's vote to remove a dead node, and then the witness itself.
	c.member(1, "remove", "2")
	c.requireRefusal("remove it first", "remove", "1")
	c.member(1, "remove", "3")
	c.kill(3)
	serves(1)
	c.eventually("its address to go", func() bool {
		return !strings.Contains(c.member(1, "list"), c.url)
	})
}

func TestTwoNodeClusterStaysAvailableWhicheverLinkIsCut(t *testing.T) {
	c := soakWitnessCluster(t)
	serves := c.keepWritingAtTwoNodes()
	takesWrites := func(node int) bool {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := c.client(node).Put(ctx, "probe", "")
		return err == nil
	}
	for range 3 {
		c.nodeLinkCut.Store(true)
		var survivor int
		c.eventually("a node to serve with the witness", func() bool {
			survivor = survivor%2 + 1
			return takesWrites(survivor)
		})
		serves(survivor)
		other := survivor%2 + 1
		require.False(t, takesWrites(other), "it has no way to the leader")

		// The other node can learn what it has missed only from the witness.
		c.kill(survivor)
		serves(other)
		c.witnessLinkCut.Store(true)
		c.awaitMemberList(other, "witness 3 is unreachable")
		require.False(t, takesWrites(other), "a node alone is no quorum")

		c.start(survivor)
		c.nodeLinkCut.Store(false)
		serves(survivor)
		c.witnessLinkCut.Store(false)
	}
}

func TestIdleWitnessHibernatesWithoutDisconnectingAndWakesWhenNeeded(t *testing.T) {
	c := soakWitnessCluster(t)
	c.eventually("the object to leave memory", func() bool {
		time.Sleep(15 * time.Second) // poll rarely, because each request wakes the sleeping witness
		return c.usage().MemoryBytes == 0
	})
	out, _, code := run(t, "status", "--endpoint", c.addrs[0].client)
	require.Zero(t, code, out)
	c.kill(2)
	client := c.client(1)
	const writes = 2000
	for range writes {
		put(t, client, "small", "x")
	}
	require.NotContains(t, c.nodes[0].log.String(), "is unreachable")
	c.start(2)
	put(t, c.client(2), "back", "")
	out, _, code = run(t, "trace", "--endpoint", c.addrs[0].client, "--out", c.dir+"/trace")
	require.Zero(t, code, out)
	t.Logf("after %d writes: %+v; workerd took %v", writes, c.usage(), c.killWorkerd())
}

// nativeWitnessCluster is a TLS cluster of nodes 1 and 2, with `synod witness` as node 3.
type nativeWitnessCluster struct{ *tlsCluster }

func newNativeWitnessCluster(t *testing.T) nativeWitnessCluster {
	return newWitnessClusterOfProgram(t, "")
}

func newWitnessClusterOfProgram(t *testing.T, program string) nativeWitnessCluster {
	c := nativeWitnessCluster{newTLSCluster(t)}
	c.programs = [clusterSize]string{program, program, program}
	require.NoError(t, os.WriteFile(c.file("secret"), []byte(witnessSecret), 0o600))
	c.startWitness()
	c.startNode(1)
	c.startNode(2)
	put(t, c.client(1), "founded", "")
	c.eventually("the witness to be added", func() bool {
		run(t, "member", "add", "3", "--witness", "wss://"+c.addrs[2].peer+"/test", "--endpoint",
			c.addrs[0].client, "--cacert", c.file("ca.crt"), "--cert", c.file("client.crt"),
			"--key", c.file("client.key"), "--wait", "10s")
		return strings.Contains(c.httpGet(1, "/metrics"), "\nsynod_era 2\n")
	})
	c.awaitMetric("\nsynod_witness_can_vote 1\n")
	return c
}

func (c nativeWitnessCluster) startWitness() {
	p := &process{log: new(syncBuffer), exited: make(chan error, 1)}
	p.cmd = c.commandOf(3, "witness", "--data-dir", c.dataDir(3),
		"--listen", c.addrs[2].peer, "--witness-secret-file", c.file("secret"),
		"--cert-file", c.file("node-3.crt"), "--key-file", c.file("node-3.key"))
	p.cmd.Stderr = p.log
	require.NoError(c.t, p.cmd.Start())
	go func() { p.exited <- p.cmd.Wait() }()
	c.nodes[2] = p
}

func (c nativeWitnessCluster) startNode(number int) {
	c.start(number, append(c.tlsFlags(fmt.Sprint("node-", number)), "--election", "400ms",
		"--peers", "1="+c.addrs[0].peer+",2="+c.addrs[1].peer,
		"--witness-secret-file", c.file("secret"))...)
}

// awaitMetric waits until the metrics of node 1 contain a text.
func (c nativeWitnessCluster) awaitMetric(metric string) {
	c.eventually(metric, func() bool { return strings.Contains(c.httpGet(1, "/metrics"), metric) })
}

func TestWitnessProcessServesOverTLSAndItsOutageIsReported(t *testing.T) {
	t.Parallel()
	c := newNativeWitnessCluster(t)
	put(t, c.client(2), "k", "known to both")
	c.kill(3)
	c.awaitMetric("\nsynod_witness_can_vote 0\n")
	c.startWitness()

	// The other node can get this write only from the witness's storage.
	c.kill(2)
	put(t, c.client(1), "k", "v")
	c.kill(3)
	c.kill(1)
	c.startWitness()
	c.startNode(2)
	client := c.client(2)
	retry(t, func(ctx context.Context) error {
		got, err := client.Get(ctx, "k")
		require.True(t, err != nil || string(got.Kvs[0].Value) == "v")
		return err
	})

	put(t, client, "k", "unknown to node 1")
	c.kill(3)
	require.NoError(t, os.RemoveAll(c.dataDir(3)))
	c.startWitness()
	c.eventually("node 2 to say that it has the only copy", func() bool {
		return strings.Contains(c.httpGet(2, "/healthz"), "may be on this disk alone") &&
			!strings.Contains(c.httpGet(2, "/metrics"), "\nsynod_single_copy_slots 0\n")
	})
}

func TestClusterWithAWitnessLosesNothingInAnUpgradeAndARollback(t *testing.T) {
	t.Parallel()
	old := previousRelease(t)
	c := newWitnessClusterOfProgram(t, old)
	serves := c.keepWritingAtTwoNodes()
	for _, program := range []string{"", old} {
		// Each node needs the witness while the other is down, whichever release the witness runs.
		for _, n := range []int{1, 3, 2} {
			require.NoError(t, c.stop(n))
			c.programs[n-1] = program
			if n == 3 {
				serves(1)
				c.startWitness()
				continue
			}
			serves(3 - n)
			c.startNode(n)
			serves(n)
		}
	}
}
