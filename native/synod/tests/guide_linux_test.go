package tests

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// A guideCluster runs the programs and commands of store.md.
type guideCluster struct {
	*processCluster
	guide     string
	endpoints string
}

func TestStoreGuideSurvivesFaultsAfterACompaction(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	c := &guideCluster{processCluster: newProcessCluster(t),
		guide: readDocument(t, manualDir+"store.md")}
	cut := c.startWithRelays()
	c.awaitHealthy()
	c.endpoints = strings.Join(c.client().Endpoints(), ",")
	programs := map[string]string{"/app/lock/": c.build("report"), "/app/leader/": c.build("lead")}
	signal := func(s syscall.Signal) { require.NoError(t, c.nodes[2].cmd.Process.Signal(s)) }
	restart := func() {
		for n := 1; n <= clusterSize; n++ {
			require.NoError(t, c.stop(n))
			c.start(n)
			c.awaitHealthy()
		}
	}
	for _, fault := range []struct {
		name       string
		begin, end func()
		expiresAll bool // the standbys lose their keys, together with the holder
	}{
		{"cut", func() { cut("13 31 23 32") }, func() { cut("") }, false},
		{"cut-and-expiry", func() { cut("13 31 23 32") }, func() { cut("") }, true},
		{"freeze", func() { signal(syscall.SIGSTOP) }, func() { signal(syscall.SIGCONT) }, false},
		{"restart", restart, func() {}, false},
	} {
		t.Log(fault.name)
		var awaitStandbys []func(bool)
		for prefix, program := range programs {
			awaitStandbys = append(awaitStandbys, c.startStandbys(prefix, program))
		}
		c.discardHistory()
		fault.begin()
		c.incrementOnce(fault.name)
		for _, await := range awaitStandbys {
			await(fault.expiresAll)
		}
		fault.end()
		c.awaitHealthy()
	}
}

// build compiles the guide's client with one of its jobs, for this cluster and without TLS.
func (c *guideCluster) build(job string) (program string) {
	source := ""
	for _, block := range fencedBlock.FindAllStringSubmatch(c.guide, -1) {
		if block[1] == "go" {
			source += block[2]
		}
	}
	for pattern, replacement := range map[string]string{
		`client, report\)`: "client, " + job + ")",
		`"localhost:.*"`:   `"` + strings.ReplaceAll(c.endpoints, ",", `","`) + `"`,
		`"admin/.*"`:       `""`,
		`tlsConfig, err`:   "_, err",
		`TLS: .*`:          "",
	} {
		require.Regexp(c.t, pattern, source)
		source = regexp.MustCompile(pattern).ReplaceAllString(source, replacement)
	}
	program = filepath.Join(c.dir, job)
	testenv.WriteFile(c.t, program+".go", []byte(source))
	out, err := exec.Command("go", "build", "-o", program, program+".go").CombinedOutput()
	require.NoError(c.t, err, "%s", out)
	return program
}

func (c *guideCluster) watchersAt(nodes ...int) (sum int) {
	for _, n := range nodes {
		_, rest, _ := strings.Cut(c.httpGet(n, "/metrics"), "\netcd_debugging_mvcc_watcher_total ")
		value, _, _ := strings.Cut(rest, "\n")
		count, err := strconv.Atoi(value)
		require.NoError(c.t, err)
		sum += count
	}
	return sum
}

// startStandbys takes a lock, and starts contenders until two of them wait at node 3. The returned
// function releases the lock, and requires that each of them gets its turn, and its own token.
func (c *guideCluster) startStandbys(prefix, program string) (await func(expiresAll bool)) {
	put(c.t, c.client(1), prefix+"holder", "")
	ctx, cancel := context.WithCancel(c.t.Context())
	c.t.Cleanup(cancel)
	var standbys []*exec.Cmd
	for enough := c.watchersAt(3) + 2; c.watchersAt(3) < enough; {
		require.Less(c.t, len(standbys), 100, "no standby waits at node 3")
		before, standby := c.watchersAt(1, 2, 3), exec.CommandContext(ctx, program)
		standby.Stdout = new(syncBuffer)
		standby.Stderr = new(syncBuffer)
		require.NoError(c.t, standby.Start())
		standbys = append(standbys, standby)
		c.eventually("a standby to wait", func() bool { return c.watchersAt(1, 2, 3) > before })
	}
	return func(expiresAll bool) {
		deletion := clientv3.OpDelete(prefix + "holder")
		if expiresAll {
			deletion = clientv3.OpDelete(prefix, clientv3.WithPrefix())
		}
		_, heldAt := c.readCounter()
		retry(c.t, func(ctx context.Context) error {
			_, err := c.client(1).Do(ctx, deletion)
			return err
		})

		// Each standby may lose a lease's TTL if it cannot release the lock.
		defer time.AfterFunc(time.Duration(len(standbys))*waitLimit, cancel).Stop()
		var tokens []int64
		for _, standby := range standbys {
			require.NoError(c.t, standby.Wait(), "%s: %s", prefix, standby.Stderr)
			token := c.lastNumber(fmt.Sprint(standby.Stdout))
			require.Greater(c.t, token, heldAt, "%s: a token is from the holder's time", prefix)
			require.NotContains(c.t, tokens, token, "%s: two standbys have one token", prefix)
			tokens = append(tokens, token)
		}
	}
}

// lastNumber returns the revision with which the output of the guide's client ends.
func (c *guideCluster) lastNumber(output string) int64 {
	word := strings.TrimSpace(output[strings.LastIndex(output, " ")+1:])
	number, err := strconv.ParseInt(word, 10, 64)
	require.NoError(c.t, err, output)
	return number
}

func (c *guideCluster) discardHistory() {
	for range 2 {
		put(c.t, c.client(3), "/app/color", "0")
	}
	_, revision := c.readCounter()
	_, err := c.client(3).Compact(c.t.Context(), revision, clientv3.WithCompactPhysical())
	require.NoError(c.t, err)
}

func (c *guideCluster) readCounter() (value int, revision int64) {
	retry(c.t, func(ctx context.Context) error {
		r, err := c.client(1).Get(ctx, "/app/color")
		if err == nil {
			revision = r.Kvs[0].ModRevision
			value, err = strconv.Atoi(string(r.Kvs[0].Value))
		}
		return err
	})
	return value, revision
}

// incrementOnce follows the guide's rules for a transaction. Another client's write overtakes its
// first attempt, and the first answer to each attempt is lost.
func (c *guideCluster) incrementOnce(id string) {
	transaction := regexp.MustCompile(`(?s)synod ctl txn <<EOF\n(.*?)EOF`).
		FindStringSubmatch(c.guide)[1]
	for _, overtaken := range []bool{true, false} {
		value, revision := c.readCounter()
		if overtaken {
			put(c.t, c.client(1), "/app/color", "10")
		}
		input := strings.NewReplacer(`"5"`, fmt.Sprintf(`"%d"`, revision),
			"blue", strconv.Itoa(value+1), "7f3a", id).Replace(transaction)
		var answer string
		for range 2 {
			c.eventually("an answer", func() bool {
				out, _, code := runWithInput(c.t, input, "ctl", "txn", "--endpoint", c.endpoints)
				answer = out
				return code == 0
			})
		}
		require.Contains(c.t, answer, "FAILURE")
		require.Equal(c.t, !overtaken, strings.Contains(answer, id), answer)
	}
	value, _ := c.readCounter()
	require.Equal(c.t, 11, value)
}
