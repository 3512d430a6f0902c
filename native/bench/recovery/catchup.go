package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	catchUpLinkMbit = 100
	valueBytes      = 4 << 10
	// catchUpTimeout is the time limit for a follower to catch up. It is 2.5 times as long as
	// sending the snapshot over the link takes.
	catchUpTimeout = 20 * time.Second
)

// A catchUpScenario measures how long a follower takes to fetch the writes that it missed while
// stopped.
type catchUpScenario struct {
	missedMiB       int
	roundTrip       time.Duration
	expectsSnapshot bool // whether the follower is expected to receive a snapshot
}

func catchUpFromLogBenchmark(roundTrip time.Duration) benchmark {
	// By default, etcd would discard some of these 12,288 entries and send a snapshot.
	return catchUpScenario{48, roundTrip, false}.asBenchmark("log", map[string][]string{
		"etcd": {"--snapshot-count", "100000", "--snapshot-catchup-entries", "100000"},
	})
}

func catchUpFromSnapshotBenchmark(roundTrip time.Duration) benchmark {
	return catchUpScenario{96, roundTrip, true}.asBenchmark("snapshot", map[string][]string{
		"etcd":  {"--snapshot-count", "2000", "--snapshot-catchup-entries", "2000"},
		"synod": {"--snapshot-mib", "8", "--segment-mib", "8"},
	})
}

func (c catchUpScenario) asBenchmark(name string, flags map[string][]string) benchmark {
	return benchmark{
		name:        name,
		serverFlags: flags,
		measure:     c.measure,
		title: fmt.Sprintf(
			"Catch-up, %s, %d MiB, %d Mbit/s, round trip %v", name, c.missedMiB, catchUpLinkMbit,
			c.roundTrip),
	}
}

func (c catchUpScenario) measure(ctx context.Context, x *cluster) ([]metric, error) {
	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}
	follower := followers(leader)[0]
	if err := x.terminateNode(follower); err != nil {
		return nil, err
	}

	var written ackedWrites
	if err := writeKeys(ctx, x, &written, leader, c.missedMiB<<20/valueBytes); err != nil {
		return nil, fmt.Errorf("writing the values: %w", err)
	}
	target, err := x.nodeRevision(ctx, leader)
	if err != nil {
		return nil, err
	}

	x.throttleLinks(catchUpLinkMbit, c.roundTrip)
	before := x.inboundLinks[follower].Carried()
	started := time.Now()
	if err := x.StartNode(ctx, follower); err != nil {
		return nil, err
	}

	err = pollUntil(ctx, "the follower to answer", func() bool {
		return x.nodeResponds(ctx, follower)
	})
	if err != nil {
		return nil, err
	}
	answered := time.Now()

	capped, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	late := pollUntil(capped, "the follower to catch up", func() bool {
		revision, err := x.nodeRevision(capped, follower)
		return err == nil && revision >= target
	}) != nil
	seconds := time.Since(answered).Seconds()
	total := time.Since(started).Seconds()
	received := float64(x.inboundLinks[follower].Carried()-before) / (1 << 20)

	b := exactValue
	if late {
		b = lowerBoundOnly
		err = ctx.Err()
	} else if got := x.receivedSnapshot(ctx, follower); got != c.expectsSnapshot {
		err = fmt.Errorf("snapshot received: %t, expected %t", got, c.expectsSnapshot)
	} else {
		err = written.verifyStored(ctx, x, follower, false)
	}

	ideal := float64(c.missedMiB<<20) * 8 / (catchUpLinkMbit * 1e6)
	return []metric{
		{name: "seconds from the first answer", value: seconds, decimals: 2, exactness: b},
		{name: "percent of the link's rate", value: 100 * ideal / seconds, exactness: -b},
		{name: "seconds from the start of the process", value: total, decimals: 2, exactness: b},
		{name: "MiB sent to the follower", value: received, decimals: 1, exactness: b},
	}, err
}

// writeKeys writes a number of keys through one node.
func writeKeys(ctx context.Context, x *cluster, written *ackedWrites, node, keys int) error {
	var errs [128]error // one for each writer
	var writers sync.WaitGroup
	for w := range errs {
		writers.Go(func() {
			for n := w; n < keys && errs[w] == nil; n += len(errs) {
				errs[w] = written.putAndRecord(ctx, x, node, n, valueBytes, nodeWaitTimeout)
			}
		})
	}
	writers.Wait()
	return cmp.Or(errs[:]...)
}

// nodeResponds reports whether a node responds to HTTP, with any status. It uses the peer port for
// etcd, because etcd serves no clients until it has caught up.
func (cl *cluster) nodeResponds(ctx context.Context, i int) bool {
	address := cl.HTTP(i)
	path := "/healthz"
	if cl.Name == "etcd" {
		address = cl.Peer(i)
		path = "/version"
	}
	status, _ := httpGet(ctx, address, path)
	return status != 0
}

// nodeRevision returns the revision of a node's own copy of the data.
func (cl *cluster) nodeRevision(ctx context.Context, i int) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	status, err := pb.NewMaintenanceClient(cl.conns[i]).Status(ctx, &pb.StatusRequest{})
	return status.GetHeader().GetRevision(), err
}

// receivedSnapshot reports whether a peer has sent a snapshot to a node.
func (cl *cluster) receivedSnapshot(ctx context.Context, i int) bool {
	if cl.Name == "etcd" {
		_, metrics := httpGet(ctx, cl.Endpoint(i), "/metrics")
		return strings.Contains(metrics, "etcd_network_snapshot_receive_success{")
	}
	log, _ := os.ReadFile(cl.LogFile(i))
	return strings.Contains(string(log), "a snapshot was installed")
}
