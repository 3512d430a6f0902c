package datadir

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// DiskCommand returns `synod disk`.
func DiskCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "disk",
		Short: "Look into the data directory of a node, or check all of it",
		Long: `Look into the data directory of a node, or check all of it. Nothing in it is changed.

Stop the node first: of a directory that is in use 'inspect' tells little, and 'verify' nothing.
'synod status' tells how a node is that runs.`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.BadInputf("there is no command %q; `synod disk --help` lists them",
					"disk "+args[0])
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(directoryCommand("inspect",
		"Tell whose directory it is, and what each file holds",
		`Tell whose data directory it is, what its node promised and knows, what is in its store,
and what each file holds.`, false), directoryCommand("verify", "Read everything, and check it",
		`Read a data directory whole, and check it: every sum, that no record of the log is missing,
and that the log leads from the oldest state that it goes back to, to what each later snapshot
holds. It tells what the node will have in its store when it has started, before it hears of
others. 'etcdctl endpoint hashkv' shows the same hash for the same revision.`, true))
	return c
}

func directoryCommand(name, short, long string, verify bool) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   name + " DIR",
		Short: short,
		Long: long + `

Nothing in the directory is changed, and no node can start there meanwhile. It takes as much
memory as the node would.

The exit code is 0 if all is well, 1 if something is damaged, and 2 if that cannot be told: there is
no data directory, another version wrote it, or a flag is wrong.`,
		Example: "  synod disk " + name + " /var/lib/synod",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.BadInputf("%s: one data directory is expected", c.CommandPath())
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			bar := cli.NewBar(c.ErrOrStderr(), "reading "+args[0])
			d, err := node.Examine(args[0], verify, bar.Show)
			bar.End()
			if errors.As(err, new(*disk.LockedError)) {
				err = fmt.Errorf("%w: stop the node first", err)
			}
			if err != nil {
				return cli.BadInput(err)
			}
			out := c.OutOrStdout()
			switch {
			case asJSON:
				err = cli.PrintJSON(out, d)
			case verify:
				writeVerdict(out, d)
			default:
				err = writeDirectory(out, d)
			}
			if err == nil && len(d.Damage) > 0 {
				return &cli.Exit{Code: cli.ExitUnmet, Err: nil}
			}
			return err
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print what was found as JSON")
	return c
}

// writeDirectory writes all that is known of a directory.
func writeDirectory(out io.Writer, d *node.Directory) error {
	fmt.Fprintf(out, "%s is %s\n", d.Path, owner(d))
	if d.InUse {
		fmt.Fprintf(out, "It is in use%s: `synod status` tells how the node is. Stop it to see "+
			"more here.\n", byProcess(d))
	}
	tw := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(tw, "\ndisk\t%s\n", d.Disk)
	if s := d.State; s != nil {
		fmt.Fprintf(tw, "cluster\t%s, feature level %d\n", s.ClusterID, s.Level)
		fmt.Fprintf(tw, "voters\t%s%s\n", strings.Trim(fmt.Sprint(s.Voters), "[]"), standing(s))
		fmt.Fprintf(tw, "promised\tballot %s\n", s.Promised)
		fmt.Fprintf(tw, "chosen\tup to slot %d; slots accepted behind it: %d\n", s.Chosen,
			s.Accepted)
		fmt.Fprintf(tw, "store\t%s\n", stored(s))
	}
	fmt.Fprintf(tw, "size\t%s on the disk\n", cli.FormatBytes(d.Bytes))
	fmt.Fprintf(tw, "\nFILE\tSIZE\tFORMAT\tHOLDS\n")
	for _, f := range d.Files {
		format := f.Format
		if format == "" {
			format = "-"
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", f.Name, cli.FormatBytes(f.Size), format, held(&f))
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	if d.Cut != nil || len(d.Damage) > 0 {
		fmt.Fprintln(out)
	}
	writeDamage(out, d)
	return nil
}

func byProcess(d *node.Directory) string {
	if d.Process == 0 {
		return ""
	}
	return fmt.Sprintf(" by process %d", d.Process)
}

func owner(d *node.Directory) string {
	if d.Node == 0 {
		return "a data directory that does not tell whose it is"
	}
	text := fmt.Sprintf("the data directory of node %d of cluster %q", d.Node, d.Cluster)
	if d.State == nil && !d.InUse && d.Starts {
		text += ", which has not met its cluster yet"
	}
	return text
}

func standing(s *node.DirectoryState) string {
	if s.Votes {
		return ""
	}
	return "; this disk does not vote"
}

func stored(s *node.DirectoryState) string {
	text := fmt.Sprintf("revision %d: keys %d, versions %d, leases %d", s.Revision, s.Keys,
		s.Versions, s.Leases)
	if s.Compacted > 0 {
		text += fmt.Sprintf(", compacted at %d", s.Compacted)
	}
	text += fmt.Sprintf("; hash %d", s.Hash)
	if s.Partial {
		text += "; it has never held all keys of its cluster"
	}
	return text
}

// held says what is in a file.
func held(f *node.DirectoryFile) string {
	text := f.Holds
	if f.LastRecord > 0 {
		text += fmt.Sprintf(": records %d to %d", f.FirstRecord, f.LastRecord)
	}
	if f.LastSlot > 0 {
		text += fmt.Sprintf(", slots %d to %d", f.FirstSlot, f.LastSlot)
	}
	if f.Slot > 0 {
		text += fmt.Sprintf(" after slot %d", f.Slot)
	}
	if f.Revision > 0 {
		text += fmt.Sprintf(": revision %d, keys %d", f.Revision, f.Keys)
	}
	return text
}

// writeVerdict says whether a directory is sound, and what a node will have there.
func writeVerdict(out io.Writer, d *node.Directory) {
	writeDamage(out, d)
	if len(d.Damage) > 0 {
		return
	}
	fmt.Fprintf(out, "ok: %s is %s\n", d.Path, owner(d))
	if d.State != nil {
		fmt.Fprintf(out, "After a start it holds %s\n", stored(d.State))
		if d.State.Accepted > 0 {
			fmt.Fprintf(out, "Slots accepted behind that: %d. They count once a majority is up.\n",
				d.State.Accepted)
		}
	}
}

// writeDamage says what is wrong, and what to do.
func writeDamage(out io.Writer, d *node.Directory) {
	if c := d.Cut; c != nil {
		fmt.Fprintf(out, "%s, byte %d: %s, as after a power cut: nobody was told that it was done"+
			", and the next start removes it\n", c.File, c.Offset, c.What)
	}
	for _, f := range d.Damage {
		if f.File == "" {
			fmt.Fprintf(out, "DAMAGED: %s\n", f.What)
			continue
		}
		fmt.Fprintf(out, "DAMAGED: %s, byte %d: %s\n", f.File, f.Offset, f.What)
	}
	if len(d.Damage) > 0 {
		fmt.Fprintf(out, "\n%s\n", remedy(d))
	}
}

// remedy says what to do about damage.
func remedy(d *node.Directory) string {
	if d.Starts && !d.Differs {
		return "The node can start without what is damaged, and writes it anew in time.\n" +
			"If this happens again, replace the disk."
	}
	number := "NODE"
	if d.Node != 0 {
		number = fmt.Sprint(d.Node)
	}
	text := "The node may have forgotten a vote. Start it: it tries to fetch the lost data from\n" +
		"its peers, and does not vote until then. The rest applies if it refuses to start, or\n" +
		"does not become ready."
	if d.Differs {
		text = "A machine computed wrongly, and clients may get wrong answers here: test its " +
			"memory."
	}
	return fmt.Sprintf(`%s
If a majority of the other nodes is up, move the directory away, start the node with an empty
one, and give that its vote: synod member replace %s
If not, restore a backup, or see what is left: synod restore --survivor %s --data-dir NEW`,
		text, number, d.Path)
}
