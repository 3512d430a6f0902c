package main

import (
	"context"
	"errors"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// prepareLoadNearFollower prepares a load whose clients are all in the region of one follower.
func (*bench) prepareLoadNearFollower(
	ctx context.Context, x *servers.Cluster, l *workload,
) (loadSender, error) {
	leader, err := x.Leader(ctx)
	follower := x.Clients[(leader+1)%servers.Nodes]
	request := func(ctx context.Context, _, number int) (err error) {
		if l.kind == readLoad {
			_, err = follower.Get(ctx, keyForReads)
		} else {
			_, err = follower.Put(ctx, numberedKey(number), smallValue)
		}
		return err
	}
	return func(ctx context.Context) (metricSample, error) {
		s, err := timeRequests(ctx, l, request)
		if err != nil {
			return s, err
		}
		now, err := x.Leader(ctx)
		if err == nil && now != leader {
			err = errors.New("the leader changed during the measurement")
		}
		return s, err
	}, err
}
