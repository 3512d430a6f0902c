package tests

// These are the cases of the alerts about disks and the store.

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// prepareWithShell makes a node run a shell command before it starts. If launcher is not "", that
// command starts the shell.
func (c *processCluster) prepareWithShell(n int, launcher, command string) {
	script := filepath.Join(c.t.TempDir(), "synod")
	text := fmt.Sprintf("%s=1 exec %s sh -ec '%s; exec \"$0\" \"$@\"' %s \"$@\"\n",
		runAsSynodEnv, launcher, command, os.Args[0])
	testenv.WriteScript(c.t, script, text)
	c.programs[n-1] = script
}

// startEmpty restarts a node with an empty data directory.
func (c *processCluster) startEmpty(n int) {
	c.kill(n)
	require.NoError(c.t, os.RemoveAll(c.dataDir(n)))
	c.start(n)
}

// replaceNode3 gives the vote of node 3 to its new disk.
func (c *processCluster) replaceNode3() {
	c.member(1, "replace", "3", "--wait", "50s")
	c.awaitHealthy()
}

func wipeADisk(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	c.startEmpty(3)
	c.awaitHealthText(3, "wiped or replaced")
	s.expectAfter(16*time.Minute, "SynodNodeDoesNotVote 3")
	c.replaceNode3()
	s.expectAfter(time.Minute)
}

func revertADisk(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	c.startFromOldCopies(3)
	c.awaitHealthText(1, "has lost log records")
	c.awaitHealthText(2, "has lost log records")
	s.expectAfter(2*time.Minute, "SynodDiskForgot 3", "SynodNoLeader 3")
	c.startEmpty(3)
	c.replaceNode3()
	s.expectAfter(time.Minute)
}

func fillADisk(s *scraper) {
	c := newAlertCluster(s.t)
	fill := c.startOnSmallDisk()
	startScraped(s, c).lead(1)
	free := fill()
	c.awaitHealthText(3, "the disk is nearly full")
	s.expectAfter(time.Minute, "SynodDiskFull 3")
	c.exhaustLogOfNode3()
	s.expectAfter(time.Minute, "SynodDiskFull 3")
	free()
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

// delayWrites delays each write of a node to its disk, until end is called.
func (c *processCluster) delayWrites(n int, delay time.Duration) (end func()) {
	return c.disturbWrites(n, fmt.Sprint("delay_enter=", delay.Microseconds()))
}

// disturbWrites has strace inject a fault into each write of a node, until end is called.
func (c *processCluster) disturbWrites(n int, fault string) (end func()) {
	const calls = "pwrite64,fdatasync"
	log := new(syncBuffer)
	strace := exec.Command(testenv.Program(c.t, "strace"), "-f", "-o", os.DevNull,
		"-p", strconv.Itoa(c.nodes[n-1].cmd.Process.Pid), "-e", "trace="+calls,
		"-e", "inject="+calls+":"+fault)
	strace.Stderr = log
	require.NoError(c.t, strace.Start())
	end = func() {
		_ = strace.Process.Kill() // it may have ended
		_ = strace.Wait()
	}
	c.t.Cleanup(end)
	c.eventually("strace to start", func() bool { return strings.Contains(log.String(), "\n") })
	if !strings.Contains(log.String(), "attached") {
		testenv.Missing(c.t, "strace cannot trace a node: %s", log)
	}
	return end
}

func stallADisk(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	end := c.delayWrites(3, 10*time.Minute)
	put(s.t, c.client(1), "k", "v")
	c.awaitHealthText(3, "the disk has stalled")
	s.expectAfter(time.Minute, "SynodDiskStalled 3")
	end()
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

func slowADisk(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	end, client := c.delayWrites(3, 120*time.Millisecond), c.client(1)
	s.beforeScrape = func() {
		before := c.metric(3, "synod_fsync_seconds_count")
		c.eventually("a sync", func() bool {
			put(s.t, client, "k", "v")
			return c.metric(3, "synod_fsync_seconds_count") > before
		})
	}
	s.expectAfter(11*time.Minute, "SynodSlowDisk 3")
	end()
	expectNoAlertOnceSyncsAreFast(s, c, 3)
}

// expectNoAlertOnceSyncsAreFast waits until the nodes have had no slow sync for seven minutes, and
// then expects no alert. These tests write so little that a single slow sync on a busy machine
// keeps SynodSlowDisk firing.
func expectNoAlertOnceSyncsAreFast(s *scraper, c *processCluster, nodes ...int) {
	slowSyncs := func() (count float64) {
		for _, n := range nodes {
			count += c.metric(n, "synod_fsync_seconds_count") -
				c.metric(n, `synod_fsync_seconds_bucket{le="0.1024"}`)
		}
		return count
	}
	c.eventually("seven minutes of fast syncs", func() bool {
		before := slowSyncs()
		s.wait(7 * time.Minute)
		return slowSyncs() == before
	})
	s.expectAfter(0)
}

func moveADirectoryAway(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	require.NoError(s.t, os.Rename(c.dataDir(3), c.dataDir(3)+".moved"))
	c.awaitHealthText(3, "cannot write its log")
	s.expectAfter(time.Minute, "SynodDiskUnwritable 3")
	require.NoError(s.t, os.Rename(c.dataDir(3)+".moved", c.dataDir(3)))
	c.awaitHealthy()
	s.expectAfter(time.Minute)
}

// failWritesBriefly ends its fault between two scrapes.
func failWritesBriefly(s *scraper) {
	s.interval = time.Minute
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	c.failLogs(3)[0]()
	c.awaitHealthy()
	s.expectAfter(2*time.Minute, "SynodWriteErrors 3")
	s.expectAfter(62 * time.Minute)
}

// damageALog has a node find damage as it starts, and repair it before it is scraped. The second
// time, its count of damaged files is the same as before the restart.
func damageALog(s *scraper) {
	s.interval = time.Minute
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	for round := range 2 {
		text := fmt.Sprint("the last write of round ", round)
		put(s.t, c.client(3), "k", text)
		require.NoError(s.t, c.stop(3))
		c.zeroLogFrom(3, text)
		c.start(3)
		c.eventually("the repair", func() bool {
			return strings.Contains(c.nodes[2].log.String(), "has been replaced")
		})
		c.awaitHealthy()
		s.expectAfter(2*time.Minute, "SynodFileDamaged 3")
		c.backUp()
		s.expectAfter(time.Hour)
	}
}

// overwriteInMemory replaces a text wherever it occurs in the heap of a node, as faulty memory
// might.
func (c *processCluster) overwriteInMemory(n int, old, changed string) {
	proc := fmt.Sprint("/proc/", c.nodes[n-1].cmd.Process.Pid)
	memory, err := os.OpenFile(proc+"/mem", os.O_RDWR, 0)
	if err != nil {
		testenv.Missing(c.t, "cannot open the memory of a node: %v", err)
	}
	defer memory.Close()
	anonymous := regexp.MustCompile(`(?m)^(\w+)-(\w+) rw-p 0+ 00:00 0\b`)
	for _, m := range anonymous.FindAllStringSubmatch(readDocument(c.t, proc+"/maps"), -1) {
		from, _ := strconv.ParseInt(m[1], 16, 64)
		to, _ := strconv.ParseInt(m[2], 16, 64)
		region := make([]byte, to-from)
		_, _ = memory.ReadAt(region, from) // a region that has just been freed stays empty
		for at := bytes.Index(region, []byte(old)); at >= 0; at = bytes.Index(region, []byte(old)) {
			copy(region[at:], changed)
			_, err := memory.WriteAt([]byte(changed), from+int64(at))
			require.NoError(c.t, err)
		}
	}
}

func corruptMemory(s *scraper) {
	const value = "a value that a cosmic ray will hit"
	c := startScraped(s, newAlertCluster(s.t))
	c.lead(1)
	put(s.t, c.client(3), "k", value)
	// The log rewrites its last block from memory, so move on from the block that has the value.
	const padding = 64 << 10
	put(s.t, c.client(3), "padding", strings.Repeat("v", padding))
	c.eventually("node 3 to write its log", func() bool {
		return c.metric(3, "synod_log_written_bytes_total") > padding
	})
	c.overwriteInMemory(3, value, strings.ToUpper(value))
	_, err := c.client(1).Txn(s.t.Context()).If(clientv3.Compare(clientv3.Value("k"), "=", value)).
		Then(clientv3.OpPut("intact", "")).Commit()
	require.NoError(s.t, err)
	for n := 1; n <= clusterSize; n++ {
		c.awaitHealthText(n, "node 3: its state differs")
	}
	s.expectAfter(time.Minute, "SynodStoresDiffer")
	c.startEmpty(3)
	c.replaceNode3()
	s.expectAfter(time.Minute)
}

// register stores small records, most of whose size is overhead, until it has stored the given
// number or a write is refused.
func register(client *clientv3.Client, records int) error {
	for batch := range records / 100 {
		var puts []clientv3.Op
		for i := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/services/web/%011d", 100*batch+i),
				`{"Addr":"192.0.2.17:8080"}`))
		}
		if _, err := client.Txn(client.Ctx()).Then(puts...).Commit(); err != nil {
			return err
		}
	}
	return nil
}

// freeTheStore deletes the records in steps, and compacts after each. Deleting all of them at once
// would exceed the quota, because a deletion takes space too.
func (c *processCluster) freeTheStore() {
	client, ctx := c.client(1), c.t.Context()
	for thousand := range 4 {
		_, err := client.Delete(ctx, fmt.Sprintf("/services/web/%08d", thousand),
			clientv3.WithPrefix())
		require.NoError(c.t, err)
		now, err := client.Get(ctx, "k")
		require.NoError(c.t, err)
		_, err = client.Compact(ctx, now.Header.Revision, clientv3.WithCompactPhysical())
		require.NoError(c.t, err)
	}
	for n := 1; n <= clusterSize; n++ {
		c.eventually("the compaction", func() bool {
			return c.metric(n, "synod_quota_used_bytes") < 512<<10
		})
	}
}

func storeSmallRecords(s *scraper) {
	c := newAlertCluster(s.t, "--quota-backend-bytes", "1MiB")
	c.programs[2] = previousRelease(s.t)
	startScraped(s, c)
	require.NoError(s.t, register(c.client(1), 4700))
	for n := 1; n <= clusterSize; n++ {
		put(s.t, c.client(n), "k", "writes still succeed")
	}
	s.expectAfter(6*time.Minute, "SynodStoreNearlyFull 1 2 3")
	panels := dashboardPanels(s.t)
	s.expectPanel(panels[slices.IndexFunc(panels, func(p dashboardPanel) bool {
		return p.Title == "Quota in use"
	})], "> 0.9 < 0.91")
	out, _, _ := run(s.t, "status", "--endpoint", c.addrs[0].client)
	require.Equal(s.t, clusterSize, strings.Count(out, "the store uses 90 % of its quota"), out)
	c.freeTheStore()
	s.expectAfter(time.Minute)
}

func exceedTheQuota(s *scraper) {
	c := startScraped(s, newAlertCluster(s.t, "--quota-backend-bytes", "1MiB"))
	client := c.client(1)
	require.ErrorIs(s.t, register(client, 10_000), rpctypes.ErrNoSpace)
	s.expectAfter(6*time.Minute, "SynodAlarm", "SynodStoreNearlyFull 1 2 3")
	c.freeTheStore()
	s.expectAfter(time.Minute, "SynodAlarm")
	_, err := client.AlarmDisarm(s.t.Context(), &clientv3.AlarmMember{})
	require.NoError(s.t, err)
	for n := 1; n <= clusterSize; n++ {
		put(s.t, c.client(n), "k", "v")
	}
	s.expectAfter(time.Minute)
}
