package ctl

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/synod/internal/cli"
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

// needsPasswordHeader is a metadata key that package etcd serves.
const needsPasswordHeader = "synod-needs-password"

// checkUserHasPassword refuses `user passwd` for a user who was added with --no-password. Like etcd,
// the cluster would acknowledge the change, and ignore it.
func (f *ctlFlags) checkUserHasPassword(c *cobra.Command, args []string) error {
	if len(args) != 1 {
		return nil // etcdctl reports that
	}
	client, err := f.newClient(c.Flags())
	if err != nil {
		return err
	}
	defer client.Close()

	ctx := metadata.AppendToOutgoingContext(context.Background(), needsPasswordHeader, "true")
	_, err = client.UserGet(ctx, args[0])
	switch {
	case status.Code(err) == codes.FailedPrecondition: // the client converts etcd's own errors
		return cli.Failed(fmt.Errorf(
			"nothing was changed: %s was added with --no-password, and cannot get one; note its roles with `synod ctl user get %[1]s`, run `synod ctl user delete %[1]s` and `synod ctl user add %[1]s`, and grant the roles again%s",
			cli.ShellQuote(args[0]), rootAdvice(args[0])))
	case err != nil:
		return requestFailed(err)
	}
	return nil
}

// rootAdvice returns the end of a message that suggests deleting a user.
func rootAdvice(user string) string {
	if user != "root" {
		return ""
	}
	return "; root cannot be deleted while authentication is enabled, so in that case add another user with a password and the role root"
}
