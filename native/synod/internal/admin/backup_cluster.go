package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// compareClustersTimeout is short, because a node that is down delays every backup by this long.
const compareClustersTimeout = 3 * time.Second

var errMixedClusters = errors.New("the endpoints belong to different clusters")

// compareClusters asks all endpoints for their cluster, so that a wrong address is noticed before
// the day on which the other nodes are down. It ignores those that do not answer.
//
// It drops the endpoints that a rival has stopped, which could provide only a stale backup. Their
// cluster's backups are safe, because a backup displaces only those of its own cluster.
func (f *backupFlags) compareClusters(ctx context.Context, log io.Writer) error {
	if len(f.connection.Endpoints.List) == 1 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, compareClustersTimeout)
	defer cancel()

	answers := make([]backupInfo, len(f.connection.Endpoints.List))
	stopped := make([]bool, len(answers))
	var calls sync.WaitGroup
	for i, endpoint := range f.connection.Endpoints.List {
		if conn, err := f.connection.Connect(endpoint); err == nil {
			calls.Go(func() {
				defer conn.Close()
				s, _ := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
				answers[i] = backupInfo{endpoint: endpoint, cluster: s.GetHeader().GetClusterId()}
				stopped[i] = !f.allowStale && len(s.GetErrors()) > 0 &&
					f.isStoppedByRival(ctx, endpoint)
			})
		}
	}
	calls.Wait()

	var usable []string
	for i, b := range answers {
		endpoint := f.connection.Endpoints.List[i]
		if stopped[i] {
			fmt.Fprintf(log, "synod: warning: skipping %s, which a rival cluster has stopped; to save its data, use --allow-stale with only that --endpoint\n",
				endpoint)
			continue
		}
		usable = append(usable, endpoint)
		if err := f.checkCluster(b); err != nil {
			return err
		}
	}
	f.connection.Endpoints.List = usable
	return nil
}

func (f *backupFlags) isStoppedByRival(ctx context.Context, endpoint string) bool {
	a, err := remote.SendMemberRequest(ctx, &f.connection, endpoint,
		&adminapi.MemberRequest{Op: "list"})
	return err == nil && reportsCondition(a, health.StoppedByRival)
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
