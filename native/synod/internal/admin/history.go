package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/internal/keychanges"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// historyFlags are the flags of `synod history`.
type historyFlags struct {
	options     keychanges.HistoryOptions
	period      periodFlags
	json        bool
	consistency string
	connection  remote.Flags
}

// HistoryCommand returns `synod history`.
func HistoryCommand() *cobra.Command {
	var f historyFlags
	c := &cobra.Command{
		Use:   "history KEY",
		Short: "List the versions of a key, with their times and authors",
		Long: `List the versions of a key, newest first, with the revision, time, operation and value of each.
You need permission to read the key. Compaction removes old versions, and the output says where.

Each time has a margin within which it is right, or is "unknown". The margin is a few seconds for
the last hour, and under a minute for the last day. --since and --until also list the versions that
may be just inside their period, and those whose time is unknown.

WHO is the user and address that made a change, or "lease expired", or "unknown". If authentication
is enabled, only users with the role root see it. Each node keeps the authors of its own clients'
writes in memory, so they are unknown while it does not answer, and after it has restarted.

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
	flags.StringVar(&f.consistency, "consistency", "l",
		"`LEVEL` of the reads: l (linearizable), or s (serializable), which needs no leader but may lack recent writes")
	cli.CommandLineOnly(flags.Lookup("consistency")) // as for `synod get`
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
	case f.consistency != "l" && f.consistency != "s":
		return fmt.Errorf("--consistency %q: must be l (linearizable) or s (serializable)", f.consistency)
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

	node, err := f.connection.FindNode(ctx, remote.DialTimeout, remote.RequestTimeout)
	if err != nil {
		return err
	}
	serializable := f.consistency == "s"
	if node.Reach == remote.ReachedNode && !serializable {
		if node.Endpoint, err = f.awaitLeader(ctx, node.Endpoint); err != nil {
			return err
		}
		defer f.connection.ExplainWaits(ctx, log, remote.WaitNoticeDelay, node.Endpoint)()
	}

	client := newHistoryClient(&f.connection, node.Endpoint, log)
	client.Serializable = serializable
	defer client.Close()

	f.options.AskAuthors = authorReader{&f.connection, node.Endpoint, log}.authors
	f.options.Ask = timeReader{&f.connection, node.Endpoint, log}.clock
	history, err := keychanges.ReadHistory(ctx, client, f.options)
	// The node may have lost its leader only a moment ago.
	if errors.Is(err, keychanges.ErrGaveUp) && !serializable {
		return fmt.Errorf("%w\n%s", err, serializableAdvice)
	} else if err != nil {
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

const serializableAdvice = "add --consistency s to list the versions that the node has, which may lack recent writes"

// awaitLeader returns an endpoint whose node knows a leader, or else the first one. It fails if that
// node has none even after the time that an election takes. A read would wait much longer, especially
// at a node that has just started.
func (f *historyFlags) awaitLeader(ctx context.Context, first string) (endpoint string, err error) {
	const electionTime, pause = 2500 * time.Millisecond, 250 * time.Millisecond
	began := time.Now()
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	list := f.connection.Endpoints.List
	withLeader := make(chan string, len(list))
	var lacksLeader atomic.Bool
	var queries sync.WaitGroup
	for _, endpoint := range list {
		queries.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				answer, err := f.connection.QueryNode(ctx, endpoint, electionTime)
				if err != nil {
					return // the read reports the error
				}
				if answer.Leader != 0 {
					withLeader <- endpoint
					stop()
					return
				}
				if endpoint == first {
					lacksLeader.Store(true)
				}

				timeout := time.Duration(answer.Self.ElectionMS) * time.Millisecond
				if time.Since(began) > max(electionTime, timeout*5/2) {
					return
				}
			}
		})
	}
	queries.Wait()

	switch {
	case len(withLeader) > 0:
		return <-withLeader, nil
	case lacksLeader.Load():
		return "", fmt.Errorf("the node at %s has no leader; %s", first, serializableAdvice)
	}
	return first, nil
}
