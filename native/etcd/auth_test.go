package etcd

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestClientWithAPasswordWorksWhileAuthIsDisabled(t *testing.T) {
	endpoint := serve(t, newMemoryNode()).Endpoints()[0]
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Username: "root",
		Password: "secret"})
	require.NoError(t, err)
	defer client.Close()
	_, err = client.Put(t.Context(), "a", "1")
	require.NoError(t, err)
}

func TestNewStoreHasNoUsersOrRoles(t *testing.T) {
	client := serve(t, newMemoryNode())
	ctx := t.Context()
	status, err := client.AuthStatus(ctx)
	require.NoError(t, err)
	require.False(t, status.Enabled)
	_, err = client.AuthDisable(ctx)
	require.NoError(t, err)
	users, err := client.UserList(ctx)
	require.NoError(t, err)
	require.Empty(t, users.Users)
	roles, err := client.RoleList(ctx)
	require.NoError(t, err)
	require.Empty(t, roles.Roles)
	_, err = client.UserGet(ctx, "ann")
	require.ErrorIs(t, err, rpctypes.ErrUserNotFound)
	_, err = client.RoleGet(ctx, "reader")
	require.ErrorIs(t, err, rpctypes.ErrRoleNotFound)
}
