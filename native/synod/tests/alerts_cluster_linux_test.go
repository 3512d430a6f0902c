package tests

// These are the cases of the alerts about nodes, their links and their clients.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
)

func stopANode(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	c.kill(3)
	s.expectAfter(2*time.Minute, "SynodNodeDown 3")
	c.start(3)
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

func loseTheMajority(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1) // the leader is the last to admit that there is none
	c.kill(2)
	c.kill(3)
	c.awaitHealthText(1, "no leader")
	s.expectAfter(2*time.Minute, "SynodNoLeader 1", "SynodNodeDown 2 3")
	c.start(2)
	c.start(3)
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

func cutALink(s *scraper) {
	c := newAlertCluster(s.t)
	cut := c.startWithRelays()
	startScraped(s, c).lead(1)
	cut("31")
	c.awaitHealthText(1, "the link from node 3 to node 1")
	c.awaitHealthText(3, "the link from node 3 to node 1")
	s.expectAfter(2*time.Minute, "SynodLinkBroken 1 3", "SynodNodeCannotServe 3")
	cut("")
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

func skewAClock(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	restart := c.embedNode3(&faultyEnv{lead: time.Minute})
	c.awaitHealthText(1, "behind that of node 3")
	s.expectAfter(6*time.Minute, "SynodClocksDiffer")
	restart()
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

func forgetAVolume(s *scraper) {
	s.interval = time.Minute
	c := startScraped(s, newAlertCluster(s.t, "--auto-replace", "30s"))
	c.lead(1)
	c.swapDisks(3)
	c.awaitHealthText(3, "will get the vote automatically by")
	s.expectAfter(time.Minute, "SynodDiskReplaced")
	c.awaitHealthy()
	out, _, _ := run(s.t, "status", "--endpoint", c.addrs[0].client)
	require.Contains(s.t, out, "node 3: its disk was replaced automatically")
	s.expectAfter(30*time.Minute, "SynodDiskReplaced")
	s.expectAfter(32 * time.Minute)
}

func freezeLeaders(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	s.expectAfter(16 * time.Minute) // the start of the cluster excuses no election after this
	for range 4 {
		old := c.leader()
		process, other := c.nodes[old-1].cmd.Process, old%clusterSize+1
		require.NoError(s.t, process.Signal(syscall.SIGSTOP))
		c.eventually("another leader", func() bool {
			leader := int(c.metric(other, "synod_leader"))
			return leader != 0 && leader != old
		})
		require.NoError(s.t, process.Signal(syscall.SIGCONT))
		c.eventually("the old leader to follow", func() bool {
			return c.metric(old, "synod_leader") == c.metric(other, "synod_leader")
		})
		c.awaitHealthy()
		s.wait(time.Minute)
	}
	s.expectAfter(time.Minute, "SynodManyElections 1 2 3")
	s.expectAfter(15 * time.Minute)
}

// startWithAThinLink starts a cluster in which node 1 leads, and linkRate limits only the links of
// node 3.
func startWithAThinLink(s *scraper) (c *loadedCluster, startNode3 func(flags ...string)) {
	c = &loadedCluster{processCluster: newAlertCluster(s.t)}
	start := func(n int, flags ...string) {
		var peers []string
		for i, a := range c.addrs {
			switch {
			case i+1 == n: // peers learn this address, and must not use it instead of their own
				a.peer = startRelay(s.t, a.peer, func() bool { return false })
			case n == 3 || i+1 == 3:
				a.peer = c.startThinRelay(a.peer)
			}
			peers = append(peers, fmt.Sprint(i+1, "=", a.peer))
		}
		c.start(n, append(flags, "--peers", strings.Join(peers, ","))...)
	}
	for n := 1; n <= clusterSize; n++ {
		start(n)
	}
	startScraped(s, c.processCluster).lead(1)
	return c, func(flags ...string) { start(3, flags...) }
}

// startWithAReplica is like startWithAThinLink, but node 3 is a replica.
func startWithAReplica(s *scraper) (c *loadedCluster, startReplica func()) {
	c, startNode3 := startWithAThinLink(s)
	c.member(1, "remove", "3", "--wait", "50s")
	c.kill(3)
	require.NoError(s.t, os.RemoveAll(c.dataDir(3)))
	startNode3("--replica")
	c.awaitHealthy()
	s.expectAfter(16 * time.Minute)
	return c, func() { startNode3("--replica") }
}

func stopAReplica(s *scraper) {
	c, startReplica := startWithAReplica(s)
	awaitAway := func(want float64) {
		c.eventually("the voters to notice", func() bool {
			const away = `synod_replica_away{peer="3"}`
			return c.metric(1, away) == want && c.metric(2, away) == want
		})
	}

	c.kill(3)
	awaitAway(1)
	s.expectAfter(2*time.Minute, "SynodReplicaAway 3", "SynodNodeDown 3")
	startReplica()
	awaitAway(0)
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

func outrunAReplica(s *scraper) {
	c, _ := startWithAReplica(s)
	lag := func() float64 { return c.metric(3, "synod_replica_lag_seconds") }

	c.linkRate.Store(thinLinkRate)
	client := c.client(1)
	for range 1000 {
		put(s.t, client, "k", strings.Repeat("v", 20_000))
	}
	c.eventually("the replica to fall behind", func() bool { return lag() > 15 })
	s.expectAfter(11*time.Minute, "SynodReplicaBehind 3")

	c.linkRate.Store(0)
	c.eventually("the replica to catch up", func() bool { return lag() < 3 })
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

const thinLinkRate = 100_000 // bytes per second

func restartBehindAThinLink(s *scraper) {
	c, startNode3 := startWithAThinLink(s)
	require.NoError(s.t, c.stop(3))
	client := c.client(1)
	for range 1000 {
		put(s.t, client, "k", strings.Repeat("v", 20_000))
	}
	c.linkRate.Store(thinLinkRate)
	startNode3()
	c.eventually("a leader at node 3", func() bool { return c.metric(3, "synod_leader") == 1 })
	s.expectAfter(11*time.Minute, "SynodNodeCatchesUp 3")
	c.linkRate.Store(0)
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

func outrunAThinLink(s *scraper) {
	c, _ := startWithAThinLink(s)
	c.linkRate.Store(thinLinkRate)
	// The link needs ten minutes for the large values, so the later slots queue up behind them
	// however slowly a busy machine produces those.
	client := c.client(1)
	for range 300 {
		put(s.t, client, "k", strings.Repeat("v", 2*thinLinkRate))
	}
	stop := c.repeat(16, func(ctx context.Context, _ int) { _, _ = client.Put(ctx, "k", "v") })
	for _, lag := range []float64{2000, 4000, 6000, 8000, 11_000} {
		c.eventually("node 3 to fall behind", func() bool {
			return c.metric(1, "synod_chosen_slots")-c.metric(3, "synod_chosen_slots") > lag
		})
	}
	stop()
	s.expectAfter(6*time.Minute, "SynodNodeFallsBehind 3")
	c.linkRate.Store(0)
	c.eventually("node 3 to catch up", func() bool {
		return c.metric(1, `synod_peer_behind_slots{peer="3"}`) == 0
	})
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

// missDeadlines makes requests fail in a cluster that has a leader. Without one, a node would send
// its clients elsewhere.
func missDeadlines(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	client := c.client(1)
	put(s.t, client, "k", "v")
	end2, end3 := c.delayWrites(2, time.Second/2), c.delayWrites(3, time.Second/2)
	s.beforeScrape = func() {
		ctx, cancel := context.WithTimeout(s.t.Context(), 200*time.Millisecond)
		defer cancel()
		_, _ = client.Put(ctx, "k", "v") // the node counts the failures
	}
	s.expectAfter(7*time.Minute, "SynodRequestsFail 1")
	end2()
	end3()
	s.beforeScrape = func() { put(s.t, client, "k", "v") }
	expectNoAlertOnceSyncsAreFast(s, c, 2, 3)
}

func overloadANode(s *scraper) {
	c := newLoadedCluster(s.t)
	startScraped(s, c.processCluster)
	node := c.nodeAt[atLeader]
	client, value := c.connect(node), strings.Repeat("v", importValueBytes)
	c.linkRate.Store(importLinkRate)
	stop := c.repeat(importWriters, func(ctx context.Context, i int) {
		ctx, cancel := context.WithTimeout(ctx, importQueueTime/2)
		defer cancel()
		_, _ = client.Put(ctx, fmt.Sprint("import/", i), value) // the node counts the refusals
	})
	var refused float64
	s.beforeScrape = func() {
		c.eventually("another refusal", func() bool {
			before := refused
			refused = c.metric(node, `synod_overload_refusals_total{reason="deadline"}`)
			return refused > before
		})
	}
	s.expectAfter(4*time.Minute, fmt.Sprint("SynodOverloaded ", node))
	s.beforeScrape = nil
	c.linkRate.Store(0)
	stop()
	c.awaitHealthy()
	s.expectAfter(6 * time.Minute)
}

func leakConnections(s *scraper) {
	c := newAlertCluster(s.t)
	c.prepareWithShell(3, "", "ulimit -n 256")
	startScraped(s, c)
	release := c.leakConnectionsOfNode3()
	s.expectAfter(2*time.Minute, "SynodConnectionsNearlyFull 3")
	release()
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

func shortenACertificate(s *scraper) {
	c := newTLSCluster(s.t)
	for n := 1; n <= clusterSize; n++ {
		c.start(n, append(c.tlsFlags(fmt.Sprint("node-", n)), "--election", "3s")...)
	}
	startScraped(s, c.processCluster)
	renew := func(days string) {
		const expiry = `synod_certificate_expiry_timestamp_seconds{port="%s"}`
		before := c.metric(3, fmt.Sprintf(expiry, "peers"))
		requireExit(s.t, 0, "cert", "renew", c.file("node-3.crt"), "--dir", c.dir, "--days", days)
		c.eventually("the node to read the certificate", func() bool {
			return c.metric(3, fmt.Sprintf(expiry, "peers")) != before &&
				c.metric(3, fmt.Sprintf(expiry, "clients")) != before
		})
	}
	renew("15")
	s.expectAfter(time.Minute)
	renew("13")
	s.expectAfter(time.Minute, "SynodCertificateEnds 3")
	renew("365")
	s.expectAfter(time.Minute)
}

func startScrapedWithAWitness(s *scraper) nativeWitnessCluster {
	c := newNativeWitnessCluster(s.t)
	s.addTargets(c.processCluster, 1, 2)
	c.awaitWitnessAndNodes()
	s.expectAfter(time.Minute)
	return c
}

func (c nativeWitnessCluster) awaitWitnessAndNodes() {
	for n := 1; n <= 2; n++ {
		c.eventually("the witness to vote", func() bool {
			return c.metric(n, "synod_witness_can_vote") == 1
		})
		c.awaitReady(n)
	}
}

func stopTheWitness(s *scraper) {
	c := startScrapedWithAWitness(s)
	c.kill(3)
	c.awaitHealthText(1, "witness 3")
	c.awaitHealthText(2, "witness 3")
	s.expectAfter(6*time.Minute, "SynodWitnessCannotVote 1 2")
	c.startWitness()
	c.awaitWitnessAndNodes()
	s.expectAfter(time.Minute)
}

func outrunTheWitness(s *scraper) {
	c := startScrapedWithAWitness(s)
	c.kill(2)
	client := c.client(1)
	put(s.t, client, "k", "the witness keeps this")
	s.expectAfter(2*time.Minute, "SynodNodeDown 2")
	for range 300 { // the witness keeps 64 MiB
		put(s.t, client, "k", strings.Repeat("v", 256<<10))
	}
	c.awaitHealthText(1, "on this disk alone")
	s.expectAfter(2*time.Minute, "SynodWritesOnOneDisk 1", "SynodNodeDown 2")
	c.startNode(2)
	c.awaitWitnessAndNodes()
	s.expectAfter(time.Minute)
}

// backUp makes a backup of node 1.
func (c *processCluster) backUp() {
	requireExit(c.t, 0, "backup", filepath.Join(c.t.TempDir(), "backup.db"), "--endpoint",
		c.addrs[0].client)
}

func stopBackingUp(s *scraper) {
	s.interval = time.Minute
	c := startScraped(s, newAlertCluster(s.t))
	for range 3 {
		c.backUp()
		s.wait(time.Hour)
	}
	s.wait(110 * time.Minute)
	s.expectNoAlertSoFar()
	s.expectAfter(15*time.Minute, "SynodBackupTooOld")
	c.backUp()
	s.expectAfter(time.Minute)
}

func abandonAnUpgrade(s *scraper) {
	s.interval = 4 * time.Minute
	c := newAlertCluster(s.t)
	c.programs[2] = previousRelease(s.t)
	startScraped(s, c).lead(1)
	s.expectAfter(23*time.Hour, "SynodBackupTooOld")
	s.expectAfter(2*time.Hour, "SynodVersionsDiffer", "SynodBackupTooOld")
	require.NoError(s.t, c.stop(3))
	c.programs[2] = ""
	c.start(3)
	c.awaitHealthy()
	c.backUp()
	s.expectAfter(s.interval)
}

func foundARivalCluster(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	c.discardNode(3)
	c.start(3, c.listOnly(3))
	c.awaitRivalReport(metRival, 1, 2)
	c.awaitRivalReport(stoppedByRival, 3)
	s.expectAfter(2*time.Minute, "SynodRivalCluster 1 2 3")
	c.rejoinRival(3, 1, "replace")
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}
