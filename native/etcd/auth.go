package etcd

import (
	"context"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

// authServer serves the Auth service.
type authServer struct{ serviceBase }

func (s *authServer) currentHeader() *pb.ResponseHeader {
	return s.responseHeader(s.node.Status().Revision)
}

// readAccounts returns the users and roles, including every acknowledged change. The caller must be
// root or, if own is not nil, a user for whom own returns true.
func (s *authServer) readAccounts(ctx context.Context, own func(*kv.User) bool) (*kv.Auth, error) {
	if err := s.readBarrier(ctx); err != nil {
		return nil, err
	}
	a := s.node.Auth()
	_, err := s.authorize(ctx, func(a *kv.Auth, c kv.Caller) kv.Code {
		if u := a.User(c.User); own != nil && u != nil && own(u) {
			return kv.OK
		}
		return a.IsRoot(c)
	})
	return a, err
}

// changeAccounts executes a change to users or roles, and returns the header for the response.
func (s *authServer) changeAccounts(ctx context.Context, c kv.AuthChange) (
	*pb.ResponseHeader, error) {
	a, err := s.readAccounts(ctx, nil)
	if err != nil {
		return nil, err
	}
	// Submit a command only if it changes something. Once the log holds any auth command, the
	// cluster cannot be downgraded to a release without users.
	switch next, code := a.With(&c); {
	case code != kv.OK:
		return nil, storeCodeToGRPC(code)
	case next == a:
		return s.currentHeader(), nil
	}
	response, err := s.executeAsCaller(ctx, &kv.Request{Op: kv.OpAuth, Auth: &c}, false)
	if err != nil {
		return nil, err
	}
	return s.responseHeader(response.Revision), nil
}

func (s *authServer) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (
	*pb.AuthStatusResponse, error) {
	if err := s.readBarrier(ctx); err != nil {
		return nil, err
	}
	all := s.node.Auth().Accounts()
	return &pb.AuthStatusResponse{
		Header:       s.currentHeader(),
		Enabled:      all.Enabled,
		AuthRevision: all.Revision,
	}, nil
}

func (s *authServer) AuthEnable(ctx context.Context, _ *pb.AuthEnableRequest) (
	*pb.AuthEnableResponse, error) {
	header, err := s.changeAccounts(ctx, kv.AuthChange{Action: kv.EnableAuth})
	return &pb.AuthEnableResponse{Header: header}, err
}

func (s *authServer) AuthDisable(ctx context.Context, _ *pb.AuthDisableRequest) (
	*pb.AuthDisableResponse, error) {
	header, err := s.changeAccounts(ctx, kv.AuthChange{Action: kv.DisableAuth})
	return &pb.AuthDisableResponse{Header: header}, err
}

func (s *authServer) UserAdd(ctx context.Context, r *pb.AuthUserAddRequest) (
	_ *pb.AuthUserAddResponse, err error) {
	c := kv.AuthChange{
		Action:     kv.AddUser,
		User:       r.Name,
		NoPassword: r.Options != nil && r.Options.NoPassword,
	}
	if !c.NoPassword {
		if c.Password, err = s.passwordHash(r.Password, r.HashedPassword); err != nil {
			return nil, err
		}
	}
	header, err := s.changeAccounts(ctx, c)
	return &pb.AuthUserAddResponse{Header: header}, err
}

func (s *authServer) UserChangePassword(ctx context.Context, r *pb.AuthUserChangePasswordRequest) (
	_ *pb.AuthUserChangePasswordResponse, err error) {
	c := kv.AuthChange{Action: kv.ChangePassword, User: r.Name}
	if r.Password != "" || r.HashedPassword != "" { // otherwise no password will match, as in etcd
		if c.Password, err = s.passwordHash(r.Password, r.HashedPassword); err != nil {
			return nil, err
		}
	}
	header, err := s.changeAccounts(ctx, c)
	return &pb.AuthUserChangePasswordResponse{Header: header}, err
}

// needsPasswordHeader is a gRPC metadata key that `synod ctl user passwd` sends. If it has any value,
// UserGet fails for a user who cannot have a password, which etcd's API does not reveal.
const needsPasswordHeader = "synod-needs-password"

func (s *authServer) UserGet(ctx context.Context, r *pb.AuthUserGetRequest) (
	*pb.AuthUserGetResponse, error) {
	a, err := s.readAccounts(ctx, func(u *kv.User) bool { return u.Name == r.Name })
	if err != nil {
		return nil, err
	}
	u := a.User(r.Name)
	if u == nil {
		return nil, rpctypes.ErrGRPCUserNotFound
	}
	if u.NoPassword && metadataLookupFunc(ctx)(needsPasswordHeader) != "" {
		return nil, status.Error(codes.FailedPrecondition, "synod: the user cannot have a password")
	}
	return &pb.AuthUserGetResponse{Header: s.currentHeader(), Roles: u.Roles}, nil
}

func (s *authServer) UserList(ctx context.Context, _ *pb.AuthUserListRequest) (
	*pb.AuthUserListResponse, error) {
	a, err := s.readAccounts(ctx, nil)
	if err != nil {
		return nil, err
	}
	answer := &pb.AuthUserListResponse{Header: s.currentHeader()}
	for _, u := range a.Accounts().Users {
		answer.Users = append(answer.Users, u.Name)
	}
	return answer, nil
}

func (s *authServer) UserDelete(ctx context.Context, r *pb.AuthUserDeleteRequest) (
	*pb.AuthUserDeleteResponse, error) {
	header, err := s.changeAccounts(ctx, kv.AuthChange{Action: kv.DeleteUser, User: r.Name})
	return &pb.AuthUserDeleteResponse{Header: header}, err
}

func (s *authServer) UserGrantRole(ctx context.Context, r *pb.AuthUserGrantRoleRequest) (
	*pb.AuthUserGrantRoleResponse, error) {
	header, err := s.changeAccounts(ctx,
		kv.AuthChange{Action: kv.GrantRole, User: r.User, Role: r.Role})
	return &pb.AuthUserGrantRoleResponse{Header: header}, err
}

func (s *authServer) UserRevokeRole(ctx context.Context, r *pb.AuthUserRevokeRoleRequest) (
	*pb.AuthUserRevokeRoleResponse, error) {
	header, err := s.changeAccounts(ctx,
		kv.AuthChange{Action: kv.RevokeRole, User: r.Name, Role: r.Role})
	return &pb.AuthUserRevokeRoleResponse{Header: header}, err
}

func (s *authServer) RoleAdd(ctx context.Context, r *pb.AuthRoleAddRequest) (
	*pb.AuthRoleAddResponse, error) {
	header, err := s.changeAccounts(ctx, kv.AuthChange{Action: kv.AddRole, Role: r.Name})
	return &pb.AuthRoleAddResponse{Header: header}, err
}

func (s *authServer) RoleGet(ctx context.Context, r *pb.AuthRoleGetRequest) (
	*pb.AuthRoleGetResponse, error) {
	a, err := s.readAccounts(ctx, func(u *kv.User) bool { return u.Has(r.Role) })
	if err != nil {
		return nil, err
	}
	role := a.Role(r.Role)
	if role == nil {
		return nil, rpctypes.ErrGRPCRoleNotFound
	}
	all := role.Permissions
	if role.Name == kv.Root { // the root role has full access, regardless of its grants
		all = []kv.Permission{{Access: kv.MayReadWrite, End: []byte{0}}}
	}
	answer := &pb.AuthRoleGetResponse{Header: s.currentHeader()}
	for _, p := range all {
		answer.Perm = append(answer.Perm, &authpb.Permission{
			PermType: authpb.Permission_Type(p.Access),
			Key:      p.Key,
			RangeEnd: p.End,
		})
	}
	return answer, nil
}

func (s *authServer) RoleList(ctx context.Context, _ *pb.AuthRoleListRequest) (
	*pb.AuthRoleListResponse, error) {
	a, err := s.readAccounts(ctx, nil)
	if err != nil {
		return nil, err
	}
	answer := &pb.AuthRoleListResponse{Header: s.currentHeader()}
	for _, role := range a.Accounts().Roles {
		answer.Roles = append(answer.Roles, role.Name)
	}
	return answer, nil
}

func (s *authServer) RoleDelete(ctx context.Context, r *pb.AuthRoleDeleteRequest) (
	*pb.AuthRoleDeleteResponse, error) {
	header, err := s.changeAccounts(ctx, kv.AuthChange{Action: kv.DeleteRole, Role: r.Role})
	return &pb.AuthRoleDeleteResponse{Header: header}, err
}

func (s *authServer) RoleGrantPermission(ctx context.Context,
	r *pb.AuthRoleGrantPermissionRequest) (*pb.AuthRoleGrantPermissionResponse, error) {
	p := r.Perm
	switch {
	case p == nil:
		return nil, rpctypes.ErrGRPCPermissionNotGiven
	case p.PermType < authpb.READ || p.PermType > authpb.READWRITE:
		return nil, rpctypes.ErrGRPCInvalidAuthMgmt
	}
	header, err := s.changeAccounts(ctx, kv.AuthChange{
		Action:     kv.GrantPermission,
		Role:       r.Name,
		Permission: kv.Permission{Access: kv.Access(p.PermType), Key: p.Key, End: p.RangeEnd},
	})
	return &pb.AuthRoleGrantPermissionResponse{Header: header}, err
}

func (s *authServer) RoleRevokePermission(ctx context.Context,
	r *pb.AuthRoleRevokePermissionRequest) (*pb.AuthRoleRevokePermissionResponse, error) {
	header, err := s.changeAccounts(ctx, kv.AuthChange{
		Action:     kv.RevokePermission,
		Role:       r.Role,
		Permission: kv.Permission{Key: r.Key, End: r.RangeEnd},
	})
	return &pb.AuthRoleRevokePermissionResponse{Header: header}, err
}
