package tests

import (
	"context"
	"flag"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/synodlab/synod/.ci/testenv"
)

var loadsPreviousRelease = flag.Bool("previous", false,
	"run the tests of heavy clients against the previous release")

const (
	atLeader, atFollower = "at the leader", "at a follower"
	loadPassword         = "password"
	// A page of 300 kB consists of the keys with this prefix.
	pagePrefix, pageKeys = "page/", 30
)

var places = []string{atLeader, atFollower}

// A loadedCluster is a running cluster whose links can be slowed down. The tests that use one do
// not run in parallel with other tests, because a heavy client can occupy the whole machine.
type loadedCluster struct {
	*processCluster
	nodeAt    map[string]int // by place
	linkRate  atomic.Int64   // bytes per second in each direction of a link, or 0 for no limit
	passwords bool
}

func newLoadedCluster(t *testing.T) *loadedCluster {
	// At this cost a login takes about 1 ms, so the light clients' own logins are not a load.
	c := &loadedCluster{processCluster: newProcessCluster(t, "--bcrypt-cost", "4")}
	if *loadsPreviousRelease {
		old := previousRelease(t)
		c.programs = [clusterSize]string{old, old, old}
	}
	var peers []string
	for i, a := range c.addrs {
		peers = append(peers, fmt.Sprint(i+1, "=", c.startThinRelay(a.peer)))
	}
	for n := 1; n <= clusterSize; n++ {
		c.start(n, "--peers", strings.Join(peers, ","))
	}
	for n := 1; n <= clusterSize; n++ {
		put(t, c.client(n), "ready", "")
	}
	leader := c.leader()
	c.nodeAt = map[string]int{atLeader: leader, atFollower: leader%clusterSize + 1}
	return c
}

// startThinRelay forwards connections to an address at linkRate, and returns its own address.
func (c *loadedCluster) startThinRelay(to string) string {
	l, err := net.Listen("tcp", testenv.FreeAddress(c.t))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			go c.copyAtLinkRate(in, out)
			go c.copyAtLinkRate(out, in)
		}
	}()
	return l.Addr().String()
}

func (c *loadedCluster) copyAtLinkRate(to, from net.Conn) {
	defer to.Close()
	// The kernel would otherwise let this buffer grow to several seconds of traffic.
	_ = from.(*net.TCPConn).SetReadBuffer(64 << 10)
	buffer := make([]byte, 16<<10)
	var busyUntil time.Time
	for {
		n, err := from.Read(buffer)
		if rate := c.linkRate.Load(); rate > 0 {
			// A late wake-up on a busy machine is made up for, so that it does not lower the rate.
			if earliest := time.Now().Add(-100 * time.Millisecond); busyUntil.Before(earliest) {
				busyUntil = earliest
			}
			busyUntil = busyUntil.Add(time.Duration(n) * time.Second / time.Duration(rate))
			time.Sleep(time.Until(busyUntil))
		}
		if _, failed := to.Write(buffer[:n]); failed != nil || err != nil {
			return
		}
	}
}

// requirePasswords adds the users "light" and "heavy", who may use all keys, and enables logins.
func (c *loadedCluster) requirePasswords() {
	admin, ctx := c.client(), c.t.Context()
	must := func(_ any, err error) { require.NoError(c.t, err) }
	must(admin.RoleAdd(ctx, "app"))
	must(admin.RoleGrantPermission(ctx, "app", "a", "z",
		clientv3.PermissionType(clientv3.PermReadWrite)))
	for user, role := range map[string]string{"root": "root", "light": "app", "heavy": "app"} {
		must(admin.UserAdd(ctx, user, loadPassword))
		must(admin.UserGrantRole(ctx, user, role))
	}
	must(admin.AuthEnable(ctx))
	c.passwords = true
}

func loadClientConfig(endpoint, user string, passwords bool) clientv3.Config {
	config := clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop(),
		DialTimeout: waitLimit}
	if passwords {
		config.Username, config.Password = user, loadPassword
	}
	return config
}

// connect opens another connection of the heavy client to a node.
func (c *loadedCluster) connect(node int, dial ...grpc.DialOption) *clientv3.Client {
	config := loadClientConfig(c.addrs[node-1].client, "heavy", c.passwords)
	config.DialOptions = dial
	client, err := clientv3.New(config)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	retry(c.t, func(ctx context.Context) error { return list(ctx, client, "ready", 1) })
	return client
}

func (c *loadedCluster) connectMany(node, connections int) (clients []*clientv3.Client) {
	for range connections {
		clients = append(clients, c.connect(node))
	}
	return clients
}

// fill writes keys with values of 10 kB.
func (c *loadedCluster) fill(prefix string, keys int) {
	client := c.connect(c.nodeAt[atLeader])
	for i := range keys {
		put(c.t, client, fmt.Sprintf("%s%04d", prefix, i), strings.Repeat("v", 10_000))
	}
}

// repeat calls work again and again on several goroutines. stop waits for the calls in flight.
func (c *loadedCluster) repeat(workers int, work func(context.Context, int)) (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	for i := range workers {
		running.Go(func() {
			for !stopped.Load() {
				work(c.t.Context(), i)
			}
		})
	}
	stop = func() {
		stopped.Store(true)
		running.Wait()
	}
	c.t.Cleanup(stop)
	return stop
}

// A tally counts the results of calls.
type tally struct {
	mu        sync.Mutex
	Succeeded int
	Failures  map[string]int // by the text of the error
	Slowest   time.Duration
}

func (r *tally) call(ctx context.Context, limit time.Duration, f func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began := time.Now()
	err := f(ctx)
	took := time.Since(began)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Slowest = max(r.Slowest, took)
	if err == nil {
		r.Succeeded++
		return true
	}
	if r.Failures == nil {
		r.Failures = map[string]int{}
	}
	r.Failures[err.Error()]++
	return false
}

// callAndBackOff makes a call of a heavy client, and waits after an error as the manual advises.
func (r *tally) callAndBackOff(ctx context.Context, f func(context.Context) error) {
	if !r.call(ctx, heavyDeadline, f) {
		time.Sleep(300 * time.Millisecond)
	}
}

func (r *tally) successes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Succeeded
}

func (r *tally) requireNoFailure(t *testing.T) {
	t.Helper()
	t.Log("the heavy client:", r)
	require.Empty(t, r.Failures, "the heavy client's errors")
}

func (r *tally) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Sprintf("%d calls succeeded, the slowest took %v, and the failures were %v",
		r.Succeeded, r.Slowest.Round(time.Millisecond), r.Failures)
}
