package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// featureLevelFlags are the flags of `synod level`.
type featureLevelFlags struct{ memberFlags }

// LevelCommand returns `synod level`.
func LevelCommand() *cobra.Command {
	var f featureLevelFlags
	c := &cobra.Command{
		Use:   "level",
		Short: "Show or raise the feature level of a running cluster",
		Long: `Show the feature level of a running cluster, as the node at --endpoint knows it.

A new cluster begins at level 4. An older cluster raises its level when it first uses a feature that
needs a higher one, such as a user or an alarm. That request is refused while a voter is down. To
avoid this, raise the level in advance with 'synod level raise'.

The exit code is 0 on success, 1 if the request was refused or its outcome is unknown, and 2 if an
argument is invalid.`,
		Example: `  synod level
  synod level raise 4 --endpoint 10.0.0.1:2379`,
		Args: cli.OnlySubcommands,
		RunE: func(c *cobra.Command, _ []string) error {
			return f.run(c.Context(), c.OutOrStdout(), 0)
		},
	}
	f.register(c.PersistentFlags())
	c.AddCommand(&cobra.Command{
		Use:   "raise LEVEL",
		Short: "Raise the feature level, which rules out a downgrade to releases without it",
		Long: `Raise the feature level to LEVEL, unless it is already that high.

You cannot undo this, and you can no longer downgrade to a release that lacks the level. All voters
must be running and support it. If authentication is enabled, you need the role root.`,
		Args: cli.OneArg("a feature level"),
		RunE: func(c *cobra.Command, args []string) error {
			level, err := strconv.ParseUint(args[0], 10, 16)
			if err != nil || level == 0 {
				return cli.BadInputf(
					"invalid level %q: must be a number from 1 to the highest level that `synod level` shows",
					args[0])
			}
			return f.run(c.Context(), c.OutOrStdout(), uint16(level))
		},
	})
	return c
}

// run raises the feature level if it is below atLeast, and prints it.
func (f *featureLevelFlags) run(ctx context.Context, out io.Writer, atLeast uint16) error {
	if err := f.connection.ValidateSyntax(); err != nil {
		return cli.BadInput(err)
	}
	if err := f.chooseEndpoint(ctx); err != nil {
		return cli.Failed(err)
	}

	// Ask first, because an older node would only answer that the operation is unknown.
	state, err := f.fetchNodeState(ctx, remote.RequestTimeout, &adminapi.MemberRequest{Op: "list"})
	if err == nil && state.Level < atLeast {
		limit := base.ScaleTimeout(remote.RequestTimeout,
			time.Duration(state.ElectionMS)*time.Millisecond)
		state, err = f.fetchNodeState(ctx, limit,
			&adminapi.MemberRequest{Op: adminapi.RaiseLevel, Level: atLeast})
	}
	if err != nil {
		return cli.Failed(fmt.Errorf("%s: %s", f.endpoint, remote.ErrorWithHint(err)))
	}

	if f.json {
		return cli.Failed(json.NewEncoder(out).Encode(
			map[string]uint16{"level": state.Level, "max_level": state.MaxLevel}))
	}
	fmt.Fprintf(out, "feature level %d; node %d supports levels up to %d\n", state.Level,
		state.Node, state.MaxLevel)
	if state.Level > 0 {
		fmt.Fprintf(out, "you cannot downgrade to a release that lacks level %d\n", state.Level)
	}
	return nil
}

// fetchNodeState sends a request, and returns the node's state if that includes the feature level.
func (f *featureLevelFlags) fetchNodeState(ctx context.Context, limit time.Duration,
	r *adminapi.MemberRequest) (*adminapi.NodeState, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	answer, err := remote.SendMemberRequest(ctx, &f.connection, f.endpoint, r)
	switch {
	case err != nil:
		return nil, err
	case answer.Self != nil && answer.Self.NoStore:
		return nil, errors.New("this command does not apply to a program built on package rsm")
	case answer.Self == nil || answer.Self.MaxLevel == 0:
		return nil, errors.New(
			"the node runs release 0.3 or earlier, which does not report its feature level; upgrade it, or ask another node")
	case !answer.Self.Ready:
		return nil, errors.New("the node does not have the cluster's data yet; ask another node")
	}
	return answer.Self, nil
}
