package ctl

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

var errLockout = errors.New("authentication was not enabled, because no administrator could log " +
	"in afterwards: root has no password, and this node does not verify client certificates; " +
	"run `synod ctl user delete root`, `synod ctl user add root` with a password, and " +
	"`synod ctl user grant-role root root`, and then repeat this command")

// wouldLockOut reports whether a node says that nobody could administer it with authentication.
func wouldLockOut(ctx context.Context, c *remote.Flags, endpoint string) bool {
	ctx, cancel := context.WithTimeout(ctx, remote.RequestTimeout)
	defer cancel()
	conn, err := c.Connect(endpoint)
	if err != nil {
		return false // the command itself reports that
	}
	defer conn.Close()
	// A linearizable read makes the node apply the users that were just added through another.
	_, _ = pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte{0}, CountOnly: true})
	a, err := remote.SendMemberRequest(ctx, c, endpoint, &adminapi.MemberRequest{Op: "list"})
	return err == nil && a.Self.NoRootLogin
}
