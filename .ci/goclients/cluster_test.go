//go:build goclients

package goclients

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// cluster is three processes whose connections to each other pass through the test.
type cluster struct {
	t    *testing.T
	host string
	user string // also the password; empty if authentication is disabled

	direct [4]*clientv3.Client // by node; each has only that endpoint

	// The connections of a node carry nothing while its lock is held.
	links [4]sync.RWMutex
}

func startCluster(t *testing.T, user string, flags ...string) *cluster {
	c := &cluster{t: t, host: fmt.Sprintf("127.%d.%d.1", 1+rand.N(250), rand.N(250))}
	for n := 1; n <= 3; n++ {
		var peers []string
		for peer := 1; peer <= 3; peer++ {
			peers = append(peers, fmt.Sprintf("%d=%s", peer, c.relay(n, peer)))
		}
		cmd := exec.Command(os.Getenv("SYNOD"), append([]string{"serve", "--node", fmt.Sprint(n),
			"--data-dir", t.TempDir(), "--segment-mib", "8", "--bcrypt-cost", "4",
			"--peers", strings.Join(peers, ","), "--client-listen", c.address(n),
			"--peer-listen", c.address(10 + n), "--http-listen", c.address(20 + n)}, flags...)...)
		c.ok(nil, cmd.Start())
		t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	}
	ctx := c.within(time.Minute)
	for n := 1; n <= 3; n++ {
		c.ok(c.client(n).Get(ctx, "ready"))
	}
	if admin := c.client(1); user != "" {
		c.ok(admin.UserAdd(ctx, user, user))
		c.ok(admin.UserGrantRole(ctx, user, "root"))
		c.ok(admin.AuthEnable(ctx))
	}
	c.user = user
	for n := 1; n <= 3; n++ {
		c.direct[n] = c.client(n)
	}
	return c
}

func (c *cluster) address(offset int) string { return fmt.Sprintf("%s:%d", c.host, 23700+offset) }

// relay returns the address at which one node reaches another.
func (c *cluster) relay(from, to int) string {
	if from == to { // the node announces this address, which must not offer a way around a cut
		return c.address(30 + from)
	}
	l, err := net.Listen("tcp", c.host+":0")
	c.ok(nil, err)
	c.t.Cleanup(func() { _ = l.Close() })
	carry := func(dst, src net.Conn) {
		_, _ = io.Copy(gatedWriter{gatedWriter{dst, &c.links[to]}, &c.links[from]}, src)
		_ = dst.Close()
	}
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", c.address(10+to))
			if err != nil {
				_ = in.Close()
				continue
			}
			go carry(in, out)
			go carry(out, in)
		}
	}()
	return l.Addr().String()
}

// gatedWriter waits before each write while its gate is locked.
type gatedWriter struct {
	io.Writer
	gate *sync.RWMutex
}

func (w gatedWriter) Write(p []byte) (int, error) {
	w.gate.RLock()
	w.gate.RUnlock()
	return w.Writer.Write(p)
}

func (c *cluster) isolate(node int)   { c.links[node].Lock() }
func (c *cluster) reconnect(node int) { c.links[node].Unlock() }

func (c *cluster) client(nodes ...int) *clientv3.Client {
	config := clientv3.Config{Username: c.user, Password: c.user, Logger: zap.NewNop()}
	for _, n := range nodes {
		config.Endpoints = append(config.Endpoints, c.address(n))
	}
	client, err := clientv3.New(config)
	c.ok(nil, err)
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

func (c *cluster) within(limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	c.t.Cleanup(cancel)
	return ctx
}

func (c *cluster) ok(_ any, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}
