package serve

import (
	"context"
	"time"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/node"
)

// removedNodeGracePeriod is how long a removed node may still answer its requests in flight. One of
// them may be the request for the removal.
const removedNodeGracePeriod = request.ChangeGrace + time.Second

// awaitNodeStatus waits until the node's status meets a condition. It returns false if ctx ends
// first.
func (s *server) awaitNodeStatus(ctx context.Context, condition func(node.Status) bool) bool {
	for {
		updated := base.LoadOf(s.node).Health.NextUpdate()
		if condition(s.node.Status()) {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-updated:
		}
	}
}

// refuseClientsWhileRemoved keeps clients away for as long as the node is removed from the cluster.
// Refusing their requests is not enough, because a client's load balancer keeps using a healthy
// connection.
func (s *server) refuseClientsWhileRemoved(ctx context.Context) {
	clients := s.connectionLimits.clients
	for s.awaitNodeStatus(ctx, func(now node.Status) bool { return now.Removed }) {
		s.log.Warn("this node was removed; refusing client connections until it is added again")
		clients.Refuse(true)
		s.grpc.Drain()
		s.clientHTTPServer.SetKeepAlivesEnabled(false)
		late := time.AfterFunc(base.ScaleTimeout(removedNodeGracePeriod, s.node.ElectionTimeout()),
			clients.CloseAll)

		if !s.awaitNodeStatus(ctx, func(now node.Status) bool { return !now.Removed }) {
			return
		}
		late.Stop()
		s.clientHTTPServer.SetKeepAlivesEnabled(true)
		clients.Refuse(false)
	}
}
