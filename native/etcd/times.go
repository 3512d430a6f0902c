package etcd

import (
	"context"
	"encoding/json"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/native/internal/revtime"
)

// reportTimes serves revtime.Method. It names no keys, so every user may call it.
func (s *maintenanceServer) reportTimes(context.Context,
	*wrapperspb.BytesValue) (*wrapperspb.BytesValue, error) {
	// A node that is not ready may not know its users yet, and one that has diverged may give other
	// numbers to its revisions.
	status := s.node.Status()
	if status.NotReady {
		return nil, nodeErrorToGRPC(ErrNotReady)
	}

	marks, now := s.node.RevisionTimes()
	answer, err := json.Marshal(revtime.Answer{
		Cluster:   status.ClusterID,
		Node:      uint8(status.MemberID),
		UnixMilli: now.UnixMilli(),
		Marks:     marks,
	})
	return wrapperspb.Bytes(answer), err
}
