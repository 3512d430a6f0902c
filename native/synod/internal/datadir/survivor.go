package datadir

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/snapfile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// fromSurvivor makes a new cluster of the disk of a stopped node, if that was confirmed; else it
// says what that would mean.
func (f *restoreFlags) fromSurvivor(c *cobra.Command) error {
	log := slog.New(slog.NewTextHandler(c.ErrOrStderr(), &slog.HandlerOptions{
		Level: slog.LevelWarn}))
	bar := cli.NewBar(c.ErrOrStderr(), "reading "+f.survivor)
	s, err := node.ReadSurvivor(f.survivor, log)
	bar.End()
	if err != nil {
		return cli.BadInput(err)
	}
	// What was not told is as it was.
	flags := c.Flags()
	if !flags.Changed("node") {
		f.node = int(s.Node)
	}
	if !flags.Changed("cluster") {
		f.cluster = s.Name
	}
	if !flags.Changed("window") {
		f.window = s.Limits.Window
	}
	out := c.OutOrStdout()
	f.describe(out, s)
	revision := s.Store.Stats().Revision
	if !flags.Changed("accept-loss") {
		return cli.BadInputf("nothing was done yet; --accept-loss %d makes the new cluster",
			revision)
	}
	if f.acceptLoss != revision {
		return cli.BadInputf("--accept-loss %d: this disk holds revision %d; nothing was done",
			f.acceptLoss, revision)
	}
	b := node.NewBuilder()
	if code := b.Add(s.Store); code != kv.OK {
		return cli.BadInputf("%s: %v", f.survivor, code) // another version had higher limits
	}
	if revision += f.read.BumpRevision; f.read.MarkCompacted {
		b.Compact(revision)
	}
	state, _ := b.Store(revision)
	config, err := f.config(s.Limits)
	if err != nil {
		return cli.BadInput(err)
	}
	err = f.make(c, func(ctx context.Context) error { return node.Restore(ctx, config, state) })
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "\n%s holds %s\n", f.dir, contents(state))
	f.sayNext(out, neededFlags(out, state, new(snapfile.Contents)))
	return nil
}

// describe says what a disk holds, and what is lost if it alone goes on.
func (f *restoreFlags) describe(out io.Writer, s *node.Survivor) {
	fmt.Fprintf(out, "%s is the disk of node %d of cluster %q (%s).\n", f.survivor, s.Node, s.Name,
		hex.EncodeToString(s.Cluster[:]))
	fmt.Fprintf(out, "It holds %s.\n", contents(s.Store))
	fmt.Fprintf(out, "It knows what was chosen up to slot %d", s.Chosen)
	if s.Accepted > 0 {
		fmt.Fprintf(out, ", and has accepted %d more, which may have been: they count", s.Accepted)
	}
	fmt.Fprintln(out, ".")
	if s.Skipped > 0 {
		fmt.Fprintf(out, "%d slots behind a missing one are left out.\n", s.Skipped)
	}
	if s.Damage != "" {
		fmt.Fprintf(out, "THIS DISK IS DAMAGED, and what was written later is left out: %s.\n",
			s.Damage)
	}
	if s.Partial {
		fmt.Fprintln(out, "THIS DISK HAS NEVER HELD ALL KEYS: it was new, and still learning.")
	}
	fmt.Fprintf(out, `
A NEW CLUSTER OF ONE DISK CAN LACK ACKNOWLEDGED WRITES: all that only the other disks had. %d
nodes voted. If a majority of their disks can still be read, start those nodes instead: nothing
is lost then. If more than one disk is left, take the one that holds the highest revision.

No node of the old cluster may run again, this one included: it would serve old keys beside the
new ones. Remove their data directories, or keep copies where nothing starts them.
`, s.Members.Voters().Len())
}
