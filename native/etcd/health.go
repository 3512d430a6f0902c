package etcd

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/health"
)

// healthPollInterval is how often the node's health is checked while clients watch it, and
// therefore the longest delay before they learn of a change.
const healthPollInterval = 500 * time.Millisecond

// healthServer implements the gRPC health protocol, except for List. A member is SERVING if it
// knows a leader, has caught up at least once, is not a learner, and does not turn clients away.
type healthServer struct {
	healthpb.UnimplementedHealthServer
	serviceBase
	// changeFrom holds, for each status, the condition under which it no longer applies.
	changeFrom map[healthpb.HealthCheckResponse_ServingStatus]*sharedCheck
}

func newHealthServer(e serviceBase) *healthServer {
	s := &healthServer{serviceBase: e}
	serving := func() bool { return s.servingStatus() == healthpb.HealthCheckResponse_SERVING }
	check := func(holds func() bool) *sharedCheck {
		return &sharedCheck{interval: healthPollInterval, holds: holds}
	}
	s.changeFrom = map[healthpb.HealthCheckResponse_ServingStatus]*sharedCheck{
		healthpb.HealthCheckResponse_SERVING:         check(func() bool { return !serving() }),
		healthpb.HealthCheckResponse_NOT_SERVING:     check(serving),
		healthpb.HealthCheckResponse_SERVICE_UNKNOWN: check(func() bool { return false }),
	}
	return s
}

// Check reports the health of the whole member, which is the service with the empty name. As the
// protocol requires, any other name is an error.
func (s *healthServer) Check(_ context.Context, r *healthpb.HealthCheckRequest) (
	*healthpb.HealthCheckResponse, error) {
	if r.Service != "" {
		return nil, status.Error(codes.NotFound, "unknown service")
	}
	return &healthpb.HealthCheckResponse{Status: s.servingStatus()}, nil
}

func (s *healthServer) servingStatus() healthpb.HealthCheckResponse_ServingStatus {
	if s.node.conditions().Fails(health.GRPC) || s.node.unavailable() {
		return healthpb.HealthCheckResponse_NOT_SERVING
	}
	return healthpb.HealthCheckResponse_SERVING
}

// Watch sends the member's health immediately, and again whenever it changes. gRPC clients that
// balance across members use it to avoid unhealthy ones. As the protocol requires, an unknown
// service name is not an error here.
func (s *healthServer) Watch(r *healthpb.HealthCheckRequest,
	stream healthpb.Health_WatchServer) error {
	for reported := healthpb.HealthCheckResponse_UNKNOWN; ; {
		now := healthpb.HealthCheckResponse_SERVICE_UNKNOWN
		if r.Service == "" {
			now = s.servingStatus()
		}
		if now != reported {
			if err := stream.Send(&healthpb.HealthCheckResponse{Status: now}); err != nil {
				return err
			}
			reported = now
		}
		err := s.changeFrom[reported].await(stream.Context(), s.node.Done())
		switch {
		case stream.Context().Err() != nil:
			return status.FromContextError(stream.Context().Err()).Err()
		case err != nil: // end the stream, because a graceful stop waits for it
			return nodeErrorToGRPC(err)
		}
	}
}
