package datadir

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file holds the part of `synod restore` that founds a group of package rsm.

// rejectKVOnlyFlags returns an error if a flag was given that would have no effect on a group.
func rejectKVOnlyFlags(c *cobra.Command) error {
	for _, name := range [...]string{
		"peers", "window", "bump-revision", "mark-compacted",
		"skip-hash-check",
	} {
		if c.Flags().Changed(name) {
			return cli.BadInputf(
				"--%s applies only to the key-value store, and this is the data of a program built on package rsm",
				name)
		}
	}
	return nil
}

func (f *restoreFlags) restoreRSMFromBackup(c *cobra.Command, r *backup.Reader) error {
	if err := rejectKVOnlyFlags(c); err != nil {
		return err
	}
	if !c.Flags().Changed("cluster") {
		f.clusterName = r.Name
	}
	return f.createRSMDataDir(c, r.String(), func(ctx context.Context, config base.Config) error {
		return backup.Restore(ctx, config, r)
	})
}

func (f *restoreFlags) restoreRSMFromSurvivor(c *cobra.Command, log *slog.Logger) error {
	if err := rejectKVOnlyFlags(c); err != nil {
		return err
	}
	bar := cli.NewBar(c.ErrOrStderr(), "reading "+f.survivingNodeDir)
	s, err := backup.ReadSurvivor(base.Config{Dir: f.survivingNodeDir, Logger: log})
	bar.End()
	if err != nil {
		return cli.BadInput(err)
	}
	held := describeStateMachine(s.Slot(), &s.Facts)
	if err := f.confirmDataLoss(c, s.Survivor, held, "slot", int64(s.Slot())); err != nil {
		return err
	}
	fmt.Fprintln(c.OutOrStdout())
	held += ".\nA machine that keeps its state on disk must start with the survivor's files"
	return f.createRSMDataDir(c, held, func(ctx context.Context, config base.Config) error {
		return backup.Recover(ctx, config, s)
	})
}

// describeStateMachine returns a one-line summary of the state of a user's machine.
func describeStateMachine(slot paxos.Slot, facts *plain.Facts) string {
	text := fmt.Sprintf("a machine of package rsm after slot %d, at version %d", slot,
		facts.Version)
	if facts.Checkpoint {
		text += ", except for the machine's own files"
	}
	return text
}

// createRSMDataDir calls write to fill the data directory, and prints how to start the group.
func (f *restoreFlags) createRSMDataDir(c *cobra.Command, held string,
	write func(context.Context, base.Config) error) error {
	config := base.Config{
		Dir:          f.dir,
		Cluster:      f.clusterName,
		Node:         paxos.NodeID(f.nodeID),
		SegmentBytes: disk.SegmentBytesFor(f.dir),
		Codec:        plain.Codec{},
		Logger:       warningLogger(c),
	}
	err := f.createDataDir(c, func(ctx context.Context) error { return write(ctx, config) })
	if err != nil {
		return err
	}

	fmt.Fprintf(c.OutOrStdout(), `%s holds %s.

Start your program there as node %d of cluster %q. Then start the other nodes with empty
data directories (do not restore them), with Config.Join and all nodes in Config.Peers.
Make each a voter:

    synod member add NODE --endpoint HOST:PORT --wait 10m

Restore on one machine only, because each restore creates a separate cluster. If the new node meets
another restored node or one of the old cluster before it has a second voter, it stops serving.
In that case, stop the other node, and run this against the new one:

    synod member keep %[3]d
`, f.dir, held, f.nodeID, f.clusterName)
	return nil
}
