package tests

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/pipeline"
)

type auditLine struct {
	User, Op, Key  string
	Keys, Revision int64
	Unconfirmed    bool
}

// awaitAudit waits until an audit log has a line, and returns all of its lines.
func (c *processCluster) awaitAudit(path string, want auditLine) (all []auditLine) {
	c.t.Helper()
	c.eventually(fmt.Sprint("the line ", want), func() bool {
		text, _ := os.ReadFile(path)
		all = nil
		for s := range strings.Lines(string(text)) {
			var line auditLine
			if json.Unmarshal([]byte(s), &line) != nil {
				return false
			}
			all = append(all, line)
		}
		return slices.Contains(all, want)
	})
	return all
}

func (c *processCluster) lostLines(log string) float64 {
	return numberAfter(c.t, `synod_log_lines_lost_total\{log="`+log+`"\}`, c.httpGet(1, "/metrics"))
}

func TestEveryWayOfChangingTheClusterIsRecordedWithoutSecrets(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c, ctx, path := newProcessCluster(t), t.Context(), filepath.Join(t.TempDir(), "audit")
	c.start(1, "--peers", "1="+c.addrs[0].peer, "--audit-log", path, "--bcrypt-cost", "4",
		"--max-request-bytes", "4MiB")
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	anybody, address := c.client(1), c.addrs[0].client
	retry(t, func(ctx context.Context) error { _, err := anybody.Get(ctx, "k"); return err })
	ok(anybody.UserAdd(ctx, "root", "s3cret"))
	ok(anybody.UserGrantRole(ctx, "root", "root"))
	ok(anybody.AuthEnable(ctx))
	for _, name := range []string{"root", "s3cret"} {
		_, err := anybody.Authenticate(ctx, name, "s3cret-typo")
		require.Error(t, err)
	}
	login, err := anybody.Authenticate(ctx, "root", "s3cret")
	require.NoError(t, err)
	root, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Username: "root",
		Password: "s3cret", Logger: zap.NewNop(), MaxCallSendMsgSize: 4 << 20})
	require.NoError(t, err)
	defer root.Close()
	revision := int64(1)
	wrote := func(user, op, key string, keys int64) {
		t.Helper()
		revision++
		c.awaitAudit(path, auditLine{User: user, Op: op, Key: key, Keys: keys, Revision: revision})
	}
	post := func(route, body string) {
		r, _ := http.NewRequest("POST", "http://"+address+"/v3/"+route, strings.NewReader(body))
		r.Header.Set("Authorization", login.Token)
		answer, err := new(http.Transport).RoundTrip(r)
		require.NoError(t, err)
		defer answer.Body.Close()
		require.Equal(t, http.StatusOK, answer.StatusCode, route)
		ok(io.Copy(io.Discard, answer.Body))
	}

	ok(root.Put(ctx, "key/parts", strings.Repeat("s3cret", 500_000)))
	wrote("root", "put", "key/parts", 1)
	ok(root.Txn(ctx).Then(clientv3.OpPut("key/txn", "s3cret")).Commit())
	wrote("root", "put", "key/txn", 1)
	post("kv/put", `{"key":"a2V5Lw=="}`)
	wrote("root", "put", "key/", 1)
	socket, err := pipeline.Dial(ctx, address, nil)
	require.NoError(t, err)
	defer socket.Close()
	ok(nil, socket.Send(1, pipeline.Authenticate,
		&pb.AuthenticateRequest{Name: "root", Password: "s3cret"}))
	ok(socket.Receive())
	ok(nil, socket.Send(2, pipeline.Put, &pb.PutRequest{Key: []byte("key/socket")}))
	ok(socket.Receive())
	wrote("root", "put", "key/socket", 1)
	ok(root.Delete(ctx, "key/", clientv3.WithPrefix(), clientv3.WithPrevKV()))
	wrote("root", "delete", "key/", 4)

	post("lease/grant", `{"ID":1,"TTL":600}`)
	post("lease/grant", `{"ID":2,"TTL":600}`)
	post("lease/grant", `{"ID":3,"TTL":600}`)
	locks, name := v3lockpb.NewLockClient(root.ActiveConnection()), []byte("key")
	ok(locks.Lock(ctx, &v3lockpb.LockRequest{Name: name, Lease: 1}))
	wrote("root", "put", "key/1", 1)
	// Both calls wait before either gives up, because the number of watches need not fall again:
	// etcd's client leaves a watch open until its next event if it is canceled during its creation.
	awaitWatches := func(n float64) {
		c.eventually(fmt.Sprint(n, " watches"), func() bool {
			metrics := c.httpGet(1, "/metrics")
			return numberAfter(t, "etcd_debugging_mvcc_watcher_total", metrics) == n
		})
	}
	locking, stopLocking := context.WithCancel(ctx)
	go locks.Lock(locking, &v3lockpb.LockRequest{Name: name, Lease: 2})
	wrote("root", "put", "key/2", 1)
	awaitWatches(1)
	campaigning, stopCampaigning := context.WithCancel(ctx)
	go v3electionpb.NewElectionClient(root.ActiveConnection()).Campaign(campaigning,
		&v3electionpb.CampaignRequest{Name: name, Lease: 3, Value: []byte("s3cret")})
	wrote("root", "put", "key/3", 1)
	awaitWatches(2)
	stopCampaigning()
	wrote("root", "delete", "key/3", 1)
	stopLocking()
	wrote("root", "delete", "key/2", 1)
	ok(root.Revoke(ctx, 1))
	wrote("root", "lease-revoke", "", 1)
	awaitWatches(0)
	ok(root.Grant(ctx, 2))
	c.awaitAudit(path, auditLine{Op: "lease-expire", Revision: revision})

	ok(root.UserAdd(ctx, "eve\nforged", "s3cret"))
	ok(root.UserChangePassword(ctx, "eve\nforged", "s3cret2"))
	ok(root.RoleAdd(ctx, "app"))
	ok(root.RoleGrantPermission(ctx, "app", "key/", "", 0))
	post("maintenance/alarm", `{"action":"ACTIVATE","memberID":1,"alarm":"NOSPACE"}`)
	ok(root.AlarmDisarm(ctx, &clientv3.AlarmMember{}))
	post("maintenance/snapshot", "")
	added, err := root.MemberAddAsLearner(ctx, []string{"http://" + c.addrs[1].peer})
	require.NoError(t, err)
	ok(root.MemberUpdate(ctx, added.Member.ID, []string{"http://" + c.addrs[2].peer}))
	ok(root.MemberRemove(ctx, added.Member.ID))
	c.member(1, "lead", "1", "--user", "root:s3cret")
	post("auth/disable", "")
	require.NoError(t, c.stop(1))

	log, audit := c.nodes[0].log.String(), string(testenv.ReadFile(t, path))
	for op := range strings.FieldsSeq("user-add user-passwd role-add role-grant-permission " +
		"alarm-raise alarm-disarm backup member-add member-update member-remove member-lead " +
		"auth-disable") {
		require.Contains(t, log, "op="+op+" user=root address=127.")
	}
	require.Equal(t, 2, strings.Count(log, "a login failed"))
	require.Equal(t, 1, strings.Count(audit, `"address":""`), "only the expiry has no client")
	require.NotContains(t, log, "key/")
	for _, secret := range []string{"s3cret", "$2a$", login.Token, "\nforged"} {
		require.NotContains(t, log+audit, secret)
	}
}

func TestWriteIsRecordedWithItsRevisionAfterItsClientHasGone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t, "--election", "5s")
	// Of two voters, each is in every quorum, so no new leader can lose the first one's proposal.
	for n := 1; n <= 2; n++ {
		c.start(n, "--peers", "1="+c.addrs[0].peer+",2="+c.addrs[1].peer,
			"--audit-log", c.dataDir(n)+".audit")
	}
	put(t, c.client(1), "k", "v")
	status, err := c.client(1).Status(t.Context(), c.addrs[0].client)
	require.NoError(t, err)
	leader := int(status.Leader)
	client, follower := c.client(leader), c.nodes[2-leader].cmd.Process
	last, err := client.Get(t.Context(), "k")
	require.NoError(t, err)
	require.NoError(t, follower.Signal(syscall.SIGSTOP))
	_, err = syscall.Wait4(follower.Pid, nil, syscall.WUNTRACED, nil)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, err = client.Delete(ctx, "k")
	require.Error(t, err)
	path := c.dataDir(leader) + ".audit"
	c.awaitAudit(path, auditLine{Op: "delete", Key: "k", Unconfirmed: true})
	require.NoError(t, follower.Signal(syscall.SIGCONT))
	c.awaitAudit(path,
		auditLine{Op: "delete", Key: "k", Keys: 1, Revision: last.Header.Revision + 1})
}

func TestNodeServesAndStopsWhileNobodyReadsItsLogs(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c, pipe := newProcessCluster(t), filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	node := synod(t.Context(),
		append(c.arguments(1), "--peers", "1="+c.addrs[0].peer, "--audit-log", pipe)...)
	_, err := node.StderrPipe()
	require.NoError(t, err)
	out, err := node.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, node.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	client, name := c.client(1), strings.Repeat("\x00", 30_000)
	put(t, client, "k", "v")
	for c.lostLines("stderr") == 0 || c.lostLines("audit") == 0 {
		_, err = client.RoleAdd(t.Context(), name)
		require.NoError(t, err)
		_, err = client.RoleDelete(t.Context(), name)
		require.NoError(t, err)
	}
	put(t, client, "k", "v")
	require.NoError(t, node.Process.Signal(syscall.SIGTERM))
	require.NoError(t, node.Wait())
}

func TestFullAuditLogStopsNoWriteAndResumes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	if exec.Command("unshare", "--mount", "true").Run() != nil {
		testenv.Missing(t, "only root may mount file systems")
	}
	for size, withData := range map[string]bool{"1m": false, "64m": true} {
		c, mount := newProcessCluster(t), t.TempDir()
		c.prepareWithShell(1, "unshare --mount", "mount -t tmpfs -o size="+size+" none "+mount)
		if withData {
			c.dir = mount
		}
		c.start(1, "--peers", "1="+c.addrs[0].peer, "--audit-log", mount+"/audit")
		client, key := c.client(1), strings.Repeat("\x00", 30_000)
		put(t, client, "k", "v")
		writes := 1
		for ; c.lostLines("audit") < 20; writes++ {
			_, err := client.Delete(t.Context(), key)
			require.NoError(t, err)
		}
		path := fmt.Sprintf("/proc/%d/root%s/audit", c.nodes[0].cmd.Process.Pid, mount)
		c.eventually("each line to be whole or counted", func() bool {
			lines := c.awaitAudit(path, auditLine{Op: "put", Key: "k", Keys: 1, Revision: 2})
			return len(lines)+int(c.lostLines("audit")) == writes
		})
		put(t, client, "k", "v")
		require.NoError(t, os.Remove(path))
		c.eventually("the log to resume", func() bool {
			put(t, client, "again", "v")
			text, _ := os.ReadFile(path)
			return strings.Contains(string(text), "again")
		})
	}
}
