package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/forward"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

// These constants index every list that has one cluster or one sample for each program.
const contenderSynod, contenderEtcd, contenderBaseline = 0, 1, 2

var contenderNames = [...]string{
	contenderSynod:    "Synod",
	contenderEtcd:     "etcd",
	contenderBaseline: "the baseline",
}

// programsToCompare returns the programs to measure.
func (b *bench) programsToCompare() []servers.Contender {
	all := []servers.Contender{
		contenderSynod:    {Name: "synod", Program: b.synodBinary},
		contenderEtcd:     {Name: "etcd", Program: filepath.Join(b.etcdBinDir, "server")},
		contenderBaseline: {Name: "synod", Program: b.baselineBinary},
	}
	switch {
	case b.profiler.enabled():
		return all[:contenderEtcd]
	case b.baselineBinary == "":
		return all[:contenderBaseline]
	}
	return all
}

// A networkConfig describes the connections of a cluster. The zero value is plain loopback TCP.
type networkConfig struct {
	tls       bool
	roundTrip time.Duration // between any two nodes
}

// newCluster returns a cluster of one contender, which has not been started yet.
func (b *bench) newCluster(which int) *servers.Cluster {
	x := &servers.Cluster{
		Contender: b.programsToCompare()[which],
		Dir:       filepath.Join(b.dataDir, strconv.Itoa(which)),
		Port:      b.basePort + 4*servers.Nodes*which,
	}
	if b.profiler.enabled() {
		x.Flags = []string{"--enable-pprof"}
	}
	return x
}

// withClusters starts clusters, calls use, and then stops them and deletes their data.
func (b *bench) withClusters(ctx context.Context, n networkConfig, all []*servers.Cluster,
	use func() error) error {
	for _, x := range all {
		defer os.RemoveAll(x.Dir)
		defer x.Stop()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := runParallel(ctx, len(all), func(_ context.Context, i int) error {
		if err := b.startCluster(ctx, n, all[i]); err != nil {
			return fmt.Errorf("starting %s: %w", all[i].Program, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return use()
}

func (b *bench) startCluster(ctx context.Context, n networkConfig, x *servers.Cluster) error {
	if n.tls {
		x.Certs = filepath.Join(x.Dir, "certs")
		if _, err := commandOutput(ctx, b.synodBinary, "cert", "cluster", "--dir", x.Certs,
			"--peers", "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3"); err != nil {
			return err
		}
	}

	if n.roundTrip > 0 {
		wire := new(forward.Wire) // it has no rate limit, so all links can share it
		wire.Set(0, n.roundTrip/2)
		route := func(net.Conn) (in, out *forward.Wire) { return wire, wire }
		for i := range servers.Nodes {
			x.Links = append(x.Links, servers.Address(x.Port+3*servers.Nodes+i))
			if err := forward.Listen(ctx, x.Links[i], x.Peer(i), route); err != nil {
				return err
			}
		}
	}

	if err := x.Start(ctx); err != nil {
		return err
	}
	// Start waits only for a quorum.
	return runParallel(ctx, servers.Nodes, func(ctx context.Context, i int) error {
		return x.Write(ctx, i, keyForReads, smallValue, time.Minute)
	})
}

// runParallel runs n calls of f at once and waits for them. The first error cancels the others.
func runParallel(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			if err := f(ctx, i); err != nil {
				cancel(err)
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// httpGet fetches a path from the client port of node i.
func httpGet(ctx context.Context, x *servers.Cluster, i int, path string) (string, error) {
	secure, err := x.ClientTLS()
	if err != nil {
		return "", err
	}
	url := "http://" + x.Endpoint(i) + path
	if secure != nil {
		url = "https://" + x.Endpoint(i) + path
	}
	transport := &http.Transport{
		TLSClientConfig:    secure,
		DisableKeepAlives:  true,
		DisableCompression: true,
	}
	r, err := testenv.Fetch(ctx, &http.Client{Transport: transport}, "GET", url, "")
	if err == nil && r.Status != http.StatusOK {
		err = fmt.Errorf("%s: status %d", url, r.Status)
	}
	return r.Body, err
}

var mallocsMetricPattern = regexp.MustCompile(`\ngo_memstats_mallocs_total (\S+)`)

// totalAllocations returns the number of objects that all nodes together have allocated.
func totalAllocations(ctx context.Context, x *servers.Cluster) (sum float64, err error) {
	for i := range servers.Nodes {
		metrics, err := httpGet(ctx, x, i, "/metrics")
		if err != nil {
			return 0, err
		}
		found := mallocsMetricPattern.FindStringSubmatch(metrics)
		if found == nil {
			return 0, fmt.Errorf("node %d does not report go_memstats_mallocs_total", i+1)
		}
		n, err := strconv.ParseFloat(found[1], 64)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}
