// Package testserver replaces the package of the same name in k8s.io/apiserver, which the storage
// tests use to start etcd. This version starts a separate Synod node for each test. The environment
// variable SYNOD holds the path of the synod binary.
package testserver

import (
	"context"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// NewTestConfig returns a configuration that a test may modify before it starts a server. RunEtcd
// uses only its WatchProgressNotifyInterval.
func NewTestConfig(testing.TB) *embed.Config { return embed.NewConfig() }

// RunEtcd starts a single-node cluster and returns a client for it. The node stops when the test
// ends.
func RunEtcd(t testing.TB, cfg *embed.Config) *kubernetes.Client {
	t.Helper()
	at := freeLoopbackAddresses(t)
	flags := []string{
		"serve", "--data-dir", t.TempDir(), "--client-listen", at[0],
		"--peer-listen", at[1], "--http-listen", at[2], "--election", "50ms", "--segment-mib", "8",
	}
	if cfg != nil && cfg.WatchProgressNotifyInterval > 0 {
		flags = append(flags, "--watch-progress", cfg.WatchProgressNotifyInterval.String())
	}

	server := exec.Command(os.Getenv("SYNOD"), flags...)
	server.Stderr = os.Stderr
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Signal(os.Interrupt)
		if err := server.Wait(); err != nil {
			t.Error("synod exited with an error: ", err)
		}
	})

	client, err := kubernetes.New(clientv3.Config{
		Endpoints:   at[:1],
		DialTimeout: 10 * time.Second,
		Logger:      zap.NewNop(),
	})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		// Requests fail with Unavailable until the node has elected itself leader.
		if _, err = client.Client.Get(ctx, "ready"); err == nil {
			break
		}
		if ctx.Err() != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
	}

	// The tests inspect the requests that the client has made, so record them.
	recorder := storagetesting.NewKubernetesRecorder(client.Kubernetes)
	client.KV = storagetesting.NewKVRecorder(client.KV, recorder)
	client.Kubernetes = recorder
	return client
}

// freeLoopbackAddresses returns three unused loopback addresses.
func freeLoopbackAddresses(t testing.TB) (all []string) {
	t.Helper()
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		all = append(all, l.Addr().String())
	}
	return all
}
