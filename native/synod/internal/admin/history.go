package admin

import (
	"bufio"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/internal/revert"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// historyFlags are the flags of `synod history`.
type historyFlags struct {
	options    revert.HistoryOptions
	period     periodFlags
	json       bool
	connection remote.Flags
}

// HistoryCommand returns `synod history`.
func HistoryCommand() *cobra.Command {
	var f historyFlags
	c := &cobra.Command{
		Use:   "history KEY",
		Short: "List the versions of a key, with their times",
		Long: `List the versions of a key, newest first, with the revision, time, operation and value of each.
You need permission to read the key. Compaction removes old versions, and the output says where.

Each time has a margin within which it is right, or is "unknown". The margin is a few seconds for
the last hour, and under a minute for the last day. --since and --until also list the versions that
may be just inside their period, and those whose time is unknown.

The table quotes a value that is not plain text, and shortens a long one. --json has whole values.

The exit code is 0 on success, 1 if the request failed, and 2 if an argument is invalid.`,
		Example: `  synod history /app/config
  synod history /app/ --prefix --since 13:55 --until 14:05
  synod history /app/config --limit 0 --json`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if err := f.load(args); err != nil {
				return cli.BadInput(err)
			}
			if err := f.run(c); err != nil {
				return cli.Failed(errors.New(remote.ErrorWithHint(err)))
			}
			return nil
		},
	}
	flags := c.Flags()
	flags.SortFlags = false
	flags.BoolVar(&f.options.IsPrefix, "prefix", false, "list all keys that start with KEY")
	cli.CommandLineOnly(flags.Lookup("prefix")) // for other commands, this setting is a key
	f.period.register(flags)
	flags.IntVar(&f.options.Limit, "limit", 20, "`NUMBER` of versions to list; 0 lists all")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	f.connection.Register(flags)
	return c
}

func (f *historyFlags) load(args []string) (err error) {
	switch {
	case len(args) != 1:
		return errors.New("specify one key, as in: synod history /app/config")
	case args[0] == "" && !f.options.IsPrefix:
		return errors.New("the key is empty; add --prefix to list all keys")
	case f.options.Limit < 0:
		return errors.New("--limit must be positive, or 0 to list all versions")
	}

	f.options.Key = args[0]
	if f.options.Times, err = f.period.parse(time.Now()); err != nil {
		return err
	}
	return f.connection.Validate()
}

func (f *historyFlags) run(c *cobra.Command) error {
	ctx := c.Context()
	log := c.ErrOrStderr()

	client, stop, err := connectForHistory(ctx, &f.connection, log)
	if err != nil {
		return err
	}
	defer stop()

	f.options.Ask = timeReader{&f.connection, client.Endpoints[0], log}.clock
	history, err := revert.ReadHistory(ctx, client, f.options)
	if err != nil {
		return err
	}

	if f.json {
		return history.WriteJSON(c.OutOrStdout())
	}
	out := bufio.NewWriter(c.OutOrStdout())
	history.Print(out)
	_ = out.Flush() // main reports write errors
	return nil
}
