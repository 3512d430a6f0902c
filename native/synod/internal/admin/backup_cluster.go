package admin

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// compareClustersTimeout is short, because a node that is down delays every backup by this long.
const compareClustersTimeout = 3 * time.Second

var errMixedClusters = errors.New("the endpoints belong to different clusters")

// compareClusters asks all endpoints for their cluster, so that a wrong address is noticed before
// the day on which the other nodes are down. It ignores those that do not answer.
func (f *backupFlags) compareClusters(ctx context.Context) error {
	if len(f.connection.endpoints.list) == 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, compareClustersTimeout)
	defer cancel()
	answers := make([]backupInfo, len(f.connection.endpoints.list))
	var calls sync.WaitGroup
	for i, endpoint := range f.connection.endpoints.list {
		if conn, err := f.connection.connect(endpoint); err == nil {
			calls.Go(func() {
				defer conn.Close()
				s, _ := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
				answers[i] = backupInfo{endpoint: endpoint, cluster: s.GetHeader().GetClusterId()}
			})
		}
	}
	calls.Wait()
	for _, b := range answers {
		if err := f.checkCluster(b); err != nil {
			return err
		}
	}
	return nil
}

// checkCluster returns an error if an endpoint has reported another cluster than an earlier one.
func (f *backupFlags) checkCluster(b backupInfo) error {
	switch {
	case b.cluster == 0: // the node has not answered, or has not joined a cluster yet
	case f.first == nil:
		f.first = &b
	case f.first.cluster != b.cluster:
		return fmt.Errorf("%w: %s to %016x, and %s to %016x; correct --endpoint", errMixedClusters,
			f.first.endpoint, f.first.cluster, b.endpoint, b.cluster)
	}
	return nil
}
