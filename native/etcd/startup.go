package etcd

import "google.golang.org/grpc"

// keepStreamsResumable wraps the interceptors that end streams with "no leader". Libraries such as
// jetcd give up their watches after that error, which a starting etcd never sends. Until the node
// has caught up for the first time, their streams therefore end with "not ready" instead.
func (b serviceBase) keepStreamsResumable(service any, s grpc.ServerStream,
	info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	err := next(service, s)

	method := info.FullMethod
	isLongLived := method == watchPath || method == keepAlivePath || method == observePath
	// etcd's Go client has rules of its own, in redirectStream.
	if !isLongLived || b.hasCaughtUpOnce() || isGoClient(metadataLookupFunc(s.Context())) {
		return err
	}
	return makeCatchUpErrorRetryable(err)
}
