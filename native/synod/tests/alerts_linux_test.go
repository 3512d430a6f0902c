package tests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// alertCases has a case for each shipped alert. A case causes the alert's condition on real nodes,
// and names all alerts that must then fire. It then follows the alert's advice, which must end it.
var alertCases = map[string]func(*scraper){
	"SynodNodeDown":              stopANode,
	"SynodNoLeader":              loseTheMajority,
	"SynodNodeDoesNotVote":       wipeADisk,
	"SynodNodeCannotServe":       cutALink,
	"SynodLinkBroken":            cutALink,
	"SynodClocksDiffer":          skewAClock,
	"SynodDiskReplaced":          forgetAVolume,
	"SynodAlarm":                 exceedTheQuota,
	"SynodDiskFull":              fillADisk,
	"SynodDiskStalled":           stallADisk,
	"SynodDiskUnwritable":        moveADirectoryAway,
	"SynodWriteErrors":           failWritesBriefly,
	"SynodFileDamaged":           damageALog,
	"SynodNodeCatchesUp":         restartBehindAThinLink,
	"SynodRivalCluster":          foundARivalCluster,
	"SynodStoresDiffer":          corruptMemory,
	"SynodCertificateEnds":       shortenACertificate,
	"SynodStoreNearlyFull":       storeSmallRecords,
	"SynodDiskForgot":            revertADisk,
	"SynodConnectionsNearlyFull": leakConnections,
	"SynodWitnessCannotVote":     stopTheWitness,
	"SynodWritesOnOneDisk":       outrunTheWitness,
	"SynodManyElections":         freezeLeaders,
	"SynodNodeFallsBehind":       outrunAThinLink,
	"SynodReplicaAway":           stopAReplica,
	"SynodReplicaBehind":         outrunAReplica,
	"SynodSlowDisk":              slowADisk,
	"SynodRequestsFail":          missDeadlines,
	"SynodOverloaded":            overloadANode,
	"SynodBackupTooOld":          stopBackingUp,
	"SynodVersionsDiffer":        abandonAnUpgrade,
}

func TestEveryAlertHasACaseAndIsInTheManual(t *testing.T) {
	var names []string
	guide := readDocument(t, manualDir+"reference/alerts.md")
	for _, rule := range alertRules(t) {
		names = append(names, rule.Alert)
		require.Contains(t, guide, "| `"+rule.Alert+"` |")
	}
	require.ElementsMatch(t, names, slices.Collect(maps.Keys(alertCases)))
}

func TestAlertsFireOnRealNodes(t *testing.T) {
	testenv.Soak(t)
	testenv.NoRace(t)
	for name, cause := range alertCases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScraper(t)
			cause(s)
			require.Contains(t, s.fired, name)
			s.evaluate()
		})
	}
}

func TestAlertsAreSilentUnderLoadAndInARollingRestart(t *testing.T) {
	testenv.Soak(t)
	testenv.NoRace(t)
	s := newScraper(t)
	s.interval = 5 * time.Second
	c := startScraped(s, newAlertCluster(t))
	c.lead(1)
	client := c.client()
	lease, err := client.Grant(t.Context(), 60)
	require.NoError(t, err)
	renewals, err := client.KeepAlive(t.Context(), lease.ID)
	require.NoError(t, err)
	events := client.Watch(t.Context(), "load/", clientv3.WithPrefix())
	go drain(renewals)
	go drain(events)
	c.keepBusy(func(ctx context.Context, i int) {
		key := fmt.Sprint("load/", i)
		_, _ = client.Put(ctx, key, "v") // a restart may fail a request
		_, _ = client.Get(ctx, key)
		_, _ = client.Get(ctx, key, clientv3.WithRev(1<<40)) // the client's own mistake
	})
	for range 16 {
		s.wait(time.Minute)
		requireExit(t, 0, "status", "--endpoint", c.addrs[0].client)
	}
	c.eventually("a ping", func() bool {
		return strings.Contains(c.httpGet(1, "/metrics"), "round_trip_time_seconds_count")
	})
	s.inRealTime(func() {
		// In the worst order, each node leads when it is stopped.
		for n := 1; n <= clusterSize; n++ {
			c.lead(n)
			require.NoError(t, c.stop(n))
			time.Sleep(s.interval) // so that a scrape fails
			c.start(n)
			c.awaitHealthy()
		}
	})
	s.wait(time.Minute)
	for _, panel := range dashboardPanels(t) {
		s.expectPanel(panel, ">= 0")
	}
	s.wait(16 * time.Minute)
	s.expectNoAlertSoFar()
	s.evaluate()
}

func drain[T any](c <-chan T) {
	for range c {
		continue
	}
}

// newAlertCluster returns a cluster whose election timeout is so long that a busy machine causes no
// election, which the stretched clock would turn into an outage.
func newAlertCluster(t *testing.T, flags ...string) *processCluster {
	return newProcessCluster(t, append([]string{"--election", "3s"}, flags...)...)
}

// startScraped starts the nodes of a cluster that are not running yet, and expects no alert.
func startScraped(s *scraper, c *processCluster) *processCluster {
	for i, p := range c.nodes {
		if p == nil {
			c.start(i + 1)
		}
	}
	s.addTargets(c, 1, 2, 3)
	c.awaitHealthy()
	s.expectAfter(time.Minute)
	return c
}

// awaitHealthText waits until a node's health check mentions a problem.
func (c *processCluster) awaitHealthText(n int, text string) {
	c.t.Helper()
	c.eventually(text, func() bool { return strings.Contains(c.httpGet(n, "/healthz"), text) })
}

// keepBusy calls work again and again on a few goroutines, until stop is called or the test ends.
func (c *processCluster) keepBusy(work func(context.Context, int)) (stop func()) {
	return (&loadedCluster{processCluster: c}).repeat(4, work)
}
