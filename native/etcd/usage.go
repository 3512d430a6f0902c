package etcd

import (
	"cmp"
	"context"
	"encoding/json"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/usage"
)

// measureUsage serves usage.Method from a clone of the store. It proposes nothing, so it also works
// on a full store and without a leader.
func (s *maintenanceServer) measureUsage(ctx context.Context,
	in *wrapperspb.BytesValue) (*wrapperspb.BytesValue, error) {
	r := usage.DefaultRequest()
	if len(in.Value) > 0 {
		if err := cmp.Or(json.Unmarshal(in.Value, &r), r.Check()); err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
	}

	s.bestEffortReadBarrier(ctx)
	store, _, err := s.node.State()
	if err != nil {
		return nil, nodeErrorToGRPC(err)
	}

	// The check before this method ran may have used an older state, which had no users yet.
	if _, err := s.authorize(ctx, (*kv.Auth).IsRoot); err != nil {
		return nil, err
	}

	report, err := usage.Measure(ctx, store, r)
	if err != nil {
		return nil, status.FromContextError(err).Err()
	}
	report.Quota = s.node.Status().Quota

	answer, err := json.Marshal(report)
	return wrapperspb.Bytes(answer), err
}
