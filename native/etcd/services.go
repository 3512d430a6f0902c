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
	service(r, "etcdserverpb.KV", s,
		unary("Range", s.Range),
		unary("Put", s.Put),
		unary("DeleteRange", s.DeleteRange),
		unary("Txn", s.Txn),
		unary("Compact", s.Compact),
		serverStreaming[rangeChunk]("RangeStream", s.RangeStream),
	)
}

func (s *watchServer) register(r grpc.ServiceRegistrar) {
	service(r, "etcdserverpb.Watch", s,
		bidiStreaming[pb.WatchRequest, pb.WatchResponse]("Watch", s.Watch),
	)
}

func (s *leaseServer) register(r grpc.ServiceRegistrar) {
	service(r, "etcdserverpb.Lease", s,
		unary("LeaseGrant", s.LeaseGrant),
		unary("LeaseRevoke", s.LeaseRevoke),
		unary("LeaseTimeToLive", s.LeaseTimeToLive),
		unary("LeaseLeases", s.LeaseLeases),
		bidiStreaming[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse]("LeaseKeepAlive",
			s.LeaseKeepAlive),
	)
}

func (s *clusterServer) register(r grpc.ServiceRegistrar) {
	service(r, "etcdserverpb.Cluster", s,
		unary("MemberAdd", s.MemberAdd),
		unary("MemberRemove", s.MemberRemove),
		unary("MemberUpdate", s.MemberUpdate),
		unary("MemberList", s.MemberList),
		unary("MemberPromote", s.MemberPromote),
	)
}

func (s *maintenanceServer) register(r grpc.ServiceRegistrar) {
	service(r, "etcdserverpb.Maintenance", s,
		unary("Alarm", s.Alarm),
		unary("Status", s.Status),
		unary("Defragment", s.Defragment),
		unary("Hash", s.Hash),
		unary("HashKV", s.HashKV),
		unary("MoveLeader", s.MoveLeader),
		unary("Downgrade", s.Downgrade),
		serverStreaming[pb.SnapshotResponse]("Snapshot", s.Snapshot),
	)
}

func (s *authServer) register(r grpc.ServiceRegistrar) {
	service(r, "etcdserverpb.Auth", s,
		unary("AuthEnable", s.AuthEnable),
		unary("AuthDisable", s.AuthDisable),
		unary("AuthStatus", s.AuthStatus),
		unary("Authenticate", s.Authenticate),
		unary("UserAdd", s.UserAdd),
		unary("UserGet", s.UserGet),
		unary("UserList", s.UserList),
		unary("UserDelete", s.UserDelete),
		unary("UserChangePassword", s.UserChangePassword),
		unary("UserGrantRole", s.UserGrantRole),
		unary("UserRevokeRole", s.UserRevokeRole),
		unary("RoleAdd", s.RoleAdd),
		unary("RoleGet", s.RoleGet),
		unary("RoleList", s.RoleList),
		unary("RoleDelete", s.RoleDelete),
		unary("RoleGrantPermission", s.RoleGrantPermission),
		unary("RoleRevokePermission", s.RoleRevokePermission),
	)
}

func (s lockServer) register(r grpc.ServiceRegistrar) {
	service(r, "v3lockpb.Lock", s,
		unary("Lock", s.Lock),
		unary("Unlock", s.Unlock),
	)
}

func (s electionServer) register(r grpc.ServiceRegistrar) {
	service(r, "v3electionpb.Election", s,
		unary("Campaign", s.Campaign),
		unary("Proclaim", s.Proclaim),
		unary("Leader", s.Leader),
		unary("Resign", s.Resign),
		serverStreaming[v3electionpb.LeaderResponse]("Observe", s.Observe),
	)
}

// method is a function that adds one method to a service description.
type method func(*grpc.ServiceDesc)

func service(r grpc.ServiceRegistrar, name string, server any, methods ...method) {
	desc := &grpc.ServiceDesc{ServiceName: name, HandlerType: (*any)(nil)}
	for _, add := range methods {
		add(desc)
	}
	r.RegisterService(desc, server)
}

// unary describes a method with one request and one response.
func unary[In, Out any](name string, serve func(context.Context, *In) (*Out, error)) method {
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

// serverStreaming describes a server-streaming method.
func serverStreaming[Out, In, Stream any](name string, serve func(*In, Stream) error) method {
	return streaming(name, false, func(_ any, s grpc.ServerStream) error {
		in := new(In)
		if err := s.RecvMsg(in); err != nil {
			return err
		}
		return serve(in, any(&grpc.GenericServerStream[In, Out]{ServerStream: s}).(Stream))
	})
}

// bidiStreaming describes a bidirectional streaming method.
func bidiStreaming[In, Out, Stream any](name string, serve func(Stream) error) method {
	return streaming(name, true, func(_ any, s grpc.ServerStream) error {
		return serve(any(&grpc.GenericServerStream[In, Out]{ServerStream: s}).(Stream))
	})
}

func streaming(name string, requests bool, handle grpc.StreamHandler) method {
	return func(d *grpc.ServiceDesc) {
		d.Streams = append(d.Streams, grpc.StreamDesc{StreamName: name, Handler: handle,
			ServerStreams: true, ClientStreams: requests})
	}
}
