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
	catchUpMbit = 100
	valueBytes  = 4 << 10
	// catchUpCap is the time limit for a follower to catch up. It is 2.5 times as long as sending
	// the snapshot over the link takes.
	catchUpCap = 20 * time.Second
)

// A catchUp measures how long a follower takes to fetch the writes that it missed while stopped.
type catchUp struct {
	mib       int
	roundTrip time.Duration
	snapshot  bool // whether the follower is expected to receive a snapshot
}

func fromLog(roundTrip time.Duration) measurement {
	// By default, etcd would discard some of these 12,288 entries and send a snapshot.
	return catchUp{48, roundTrip, false}.measurement("log", map[string][]string{
		"etcd": {"--snapshot-count", "100000", "--snapshot-catchup-entries", "100000"}})
}

func fromSnapshot(roundTrip time.Duration) measurement {
	return catchUp{96, roundTrip, true}.measurement("snapshot", map[string][]string{
		"etcd":  {"--snapshot-count", "2000", "--snapshot-catchup-entries", "2000"},
		"synod": {"--snapshot-mib", "8", "--segment-mib", "8"}})
}

func (c catchUp) measurement(name string, flags map[string][]string) measurement {
	return measurement{name: name, flags: flags, measure: c.measure, title: fmt.Sprintf(
		"Catch-up, %s, %d MiB, %d Mbit/s, round trip %v", name, c.mib, catchUpMbit, c.roundTrip)}
}

func (c catchUp) measure(ctx context.Context, x *cluster) ([]figure, error) {
	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}
	follower := followers(leader)[0]
	if err := x.terminate(follower); err != nil {
		return nil, err
	}
	var written ledger
	if err := fill(ctx, x, &written, leader, c.mib<<20/valueBytes); err != nil {
		return nil, fmt.Errorf("writing the values: %w", err)
	}
	target, err := x.revision(ctx, leader)
	if err != nil {
		return nil, err
	}
	x.setLinks(catchUpMbit, c.roundTrip)
	before, started := x.inbound[follower].Carried(), time.Now()
	if err := x.StartNode(ctx, follower); err != nil {
		return nil, err
	}
	err = await(ctx, "the follower to answer", func() bool { return x.responds(ctx, follower) })
	if err != nil {
		return nil, err
	}
	answered := time.Now()
	capped, cancel := context.WithTimeout(ctx, catchUpCap)
	defer cancel()
	late := await(capped, "the follower to catch up", func() bool {
		revision, err := x.revision(capped, follower)
		return err == nil && revision >= target
	}) != nil
	seconds, total := time.Since(answered).Seconds(), time.Since(started).Seconds()
	received := float64(x.inbound[follower].Carried()-before) / (1 << 20)
	b := exact
	if late {
		b, err = above, ctx.Err()
	} else if got := x.receivedSnapshot(ctx, follower); got != c.snapshot {
		err = fmt.Errorf("snapshot received: %t, expected %t", got, c.snapshot)
	} else {
		err = written.verify(ctx, x, follower, false)
	}
	ideal := float64(c.mib<<20) * 8 / (catchUpMbit * 1e6)
	return []figure{
		{name: "seconds from the first answer", value: seconds, digits: 2, bound: b},
		{name: "percent of the link's rate", value: 100 * ideal / seconds, bound: -b},
		{name: "seconds from the start of the process", value: total, digits: 2, bound: b},
		{name: "MiB sent to the follower", value: received, digits: 1, bound: b},
	}, err
}

// fill writes a number of keys through one node.
func fill(ctx context.Context, x *cluster, written *ledger, node, keys int) error {
	var errs [128]error // one for each writer
	var writers sync.WaitGroup
	for w := range errs {
		writers.Go(func() {
			for n := w; n < keys && errs[w] == nil; n += len(errs) {
				errs[w] = written.put(ctx, x, node, n, valueBytes, nodeTimeout)
			}
		})
	}
	writers.Wait()
	return cmp.Or(errs[:]...)
}

// responds reports whether a node responds to HTTP, with any status. It uses the peer port for
// etcd, because etcd serves no clients until it has caught up.
func (x *cluster) responds(ctx context.Context, i int) bool {
	address, path := x.HTTP(i), "/healthz"
	if x.Name == "etcd" {
		address, path = x.Peer(i), "/version"
	}
	status, _ := get(ctx, address, path)
	return status != 0
}

// revision returns the revision of a node's own copy of the data.
func (x *cluster) revision(ctx context.Context, i int) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	status, err := pb.NewMaintenanceClient(x.conns[i]).Status(ctx, &pb.StatusRequest{})
	return status.GetHeader().GetRevision(), err
}

// receivedSnapshot reports whether a peer has sent a snapshot to a node.
func (x *cluster) receivedSnapshot(ctx context.Context, i int) bool {
	if x.Name == "etcd" {
		_, metrics := get(ctx, x.Endpoint(i), "/metrics")
		return strings.Contains(metrics, "etcd_network_snapshot_receive_success{")
	}
	log, _ := os.ReadFile(x.logFile(i))
	return strings.Contains(string(log), "a snapshot was installed")
}
