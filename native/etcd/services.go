package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc"
)

// This file lists the methods of each service. etcd's generated functions can only register with a
// grpc.Server, whereas these also work with a Frontend, and thus with its gateway and /kv.

func (s *kvServer) register(r grpc.ServiceRegistrar) {
	registerService(r, "etcdserverpb.KV", s,
		unaryMethod("Range", s.Range),
		unaryMethod("Put", s.Put),
		unaryMethod("DeleteRange", s.DeleteRange),
		unaryMethod("Txn", s.Txn),
		unaryMethod("Compact", s.Compact),
		serverStreamMethod[rangeStreamChunk]("RangeStream", s.RangeStream),
	)
}

func (s *watchServer) register(r grpc.ServiceRegistrar) {
	registerService(r, "etcdserverpb.Watch", s,
		bidiStreamMethod[pb.WatchRequest, pb.WatchResponse]("Watch", s.Watch),
	)
}

func (s *leaseServer) register(r grpc.ServiceRegistrar) {
	registerService(r, "etcdserverpb.Lease", s,
		unaryMethod("LeaseGrant", s.LeaseGrant),
		unaryMethod("LeaseRevoke", s.LeaseRevoke),
		unaryMethod("LeaseTimeToLive", s.LeaseTimeToLive),
		unaryMethod("LeaseLeases", s.LeaseLeases),
		bidiStreamMethod[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse]("LeaseKeepAlive",
			s.LeaseKeepAlive),
	)
}

func (s *clusterServer) register(r grpc.ServiceRegistrar) {
	registerService(r, "etcdserverpb.Cluster", s,
		unaryMethod("MemberAdd", s.MemberAdd),
		unaryMethod("MemberRemove", s.MemberRemove),
		unaryMethod("MemberUpdate", s.MemberUpdate),
		unaryMethod("MemberList", s.MemberList),
		unaryMethod("MemberPromote", s.MemberPromote),
	)
}

func (s *maintenanceServer) register(r grpc.ServiceRegistrar) {
	registerService(r, "etcdserverpb.Maintenance", s,
		unaryMethod("Alarm", s.Alarm),
		unaryMethod("Status", s.Status),
		unaryMethod("Defragment", s.Defragment),
		unaryMethod("Hash", s.Hash),
		unaryMethod("HashKV", s.HashKV),
		unaryMethod("MoveLeader", s.MoveLeader),
		unaryMethod("Downgrade", s.Downgrade),
		serverStreamMethod[pb.SnapshotResponse]("Snapshot", s.Snapshot),
	)
}

func (s *authServer) register(r grpc.ServiceRegistrar) {
	registerService(r, "etcdserverpb.Auth", s,
		unaryMethod("AuthEnable", s.AuthEnable),
		unaryMethod("AuthDisable", s.AuthDisable),
		unaryMethod("AuthStatus", s.AuthStatus),
		unaryMethod("Authenticate", s.Authenticate),
		unaryMethod("UserAdd", s.UserAdd),
		unaryMethod("UserGet", s.UserGet),
		unaryMethod("UserList", s.UserList),
		unaryMethod("UserDelete", s.UserDelete),
		unaryMethod("UserChangePassword", s.UserChangePassword),
		unaryMethod("UserGrantRole", s.UserGrantRole),
		unaryMethod("UserRevokeRole", s.UserRevokeRole),
		unaryMethod("RoleAdd", s.RoleAdd),
		unaryMethod("RoleGet", s.RoleGet),
		unaryMethod("RoleList", s.RoleList),
		unaryMethod("RoleDelete", s.RoleDelete),
		unaryMethod("RoleGrantPermission", s.RoleGrantPermission),
		unaryMethod("RoleRevokePermission", s.RoleRevokePermission),
	)
}

func (s lockServer) register(r grpc.ServiceRegistrar) {
	registerService(r, "v3lockpb.Lock", s,
		unaryMethod("Lock", s.Lock),
		unaryMethod("Unlock", s.Unlock),
	)
}

func (s electionServer) register(r grpc.ServiceRegistrar) {
	registerService(r, "v3electionpb.Election", s,
		unaryMethod("Campaign", s.Campaign),
		unaryMethod("Proclaim", s.Proclaim),
		unaryMethod("Leader", s.Leader),
		unaryMethod("Resign", s.Resign),
		serverStreamMethod[v3electionpb.LeaderResponse]("Observe", s.Observe),
	)
}

// addMethodFunc is a function that adds one method to a service description.
type addMethodFunc func(*grpc.ServiceDesc)

func registerService(r grpc.ServiceRegistrar, name string, server any, methods ...addMethodFunc) {
	desc := &grpc.ServiceDesc{ServiceName: name, HandlerType: (*any)(nil)}
	for _, add := range methods {
		add(desc)
	}
	r.RegisterService(desc, server)
}

// unaryMethod describes a method with one request and one response.
func unaryMethod[In, Out any](name string,
	serve func(context.Context, *In) (*Out, error)) addMethodFunc {
	next := func(ctx context.Context, in any) (any, error) { return serve(ctx, in.(*In)) }
	return func(d *grpc.ServiceDesc) {
		path := "/" + d.ServiceName + "/" + name
		handle := func(server any, ctx context.Context, decode func(any) error,
			intercept grpc.UnaryServerInterceptor) (any, error) {
			in := new(In)
			if err := decode(in); err != nil {
				return nil, err
			}
			if intercept == nil {
				return next(ctx, in)
			}
			return intercept(ctx, in, &grpc.UnaryServerInfo{Server: server, FullMethod: path}, next)
		}
		d.Methods = append(d.Methods, grpc.MethodDesc{MethodName: name, Handler: handle})
	}
}

// serverStreamMethod describes a server-streaming method.
func serverStreamMethod[Out, In, Stream any](name string,
	serve func(*In, Stream) error) addMethodFunc {
	return streamMethod(name, false, func(_ any, s grpc.ServerStream) error {
		in := new(In)
		if err := s.RecvMsg(in); err != nil {
			return err
		}
		return serve(in, any(&grpc.GenericServerStream[In, Out]{ServerStream: s}).(Stream))
	})
}

// bidiStreamMethod describes a bidirectional streaming method.
func bidiStreamMethod[In, Out, Stream any](name string, serve func(Stream) error) addMethodFunc {
	return streamMethod(name, true, func(_ any, s grpc.ServerStream) error {
		return serve(any(&grpc.GenericServerStream[In, Out]{ServerStream: s}).(Stream))
	})
}

func streamMethod(name string, requests bool, handle grpc.StreamHandler) addMethodFunc {
	return func(d *grpc.ServiceDesc) {
		d.Streams = append(d.Streams, grpc.StreamDesc{StreamName: name, Handler: handle,
			ServerStreams: true, ClientStreams: requests})
	}
}
