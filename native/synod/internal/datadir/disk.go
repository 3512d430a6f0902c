package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/examine"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// DiskCommand returns `synod disk`.
func DiskCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "disk",
		Short: "Inspect or verify a data directory or a backup file",
		Long: `Inspect or verify the data directory of a node, or a backup, without modifying it.

Stop the node first. While the directory is in use, 'inspect' shows only a few details and
'verify' does not run. To check a running node, use 'synod status'.`,
		Args: cli.OnlySubcommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newInspectOrVerifyCommand("inspect",
		"Show which node a data directory belongs to, and what its files contain",
		`Show which node a data directory belongs to, the node's Paxos state, a summary of its
store, and what each file contains.`, false), newInspectOrVerifyCommand("verify",
		"Read a whole data directory or backup file, and check it for damage",
		`Read a whole data directory and check it for damage. The command verifies every checksum,
checks that no log record is missing, and checks that replaying the log from the oldest available
state reproduces each later snapshot. It then prints the revision and hash that the store will
have after a start, before the node hears from its peers. 'synod ctl endpoint hashkv' shows the
same hash for the same revision.`, true))
	return c
}

func newInspectOrVerifyCommand(name, short, long string, verify bool) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   name + " DIR | FILE",
		Short: short,
		Long: long + `

The directory may also belong to a program that is built on package rsm. The command cannot run
that program's machine, so it checks the files and the sequence of commands, but not their effects.

The directory is not modified, and no node can start in it while the command runs. The command
needs as much memory as the node would.

Given a backup FILE, which may be gzipped, the command checks all of it and prints a summary. It
exits with 1 if the file is damaged, and with 2 if it does not begin like a backup.

The exit code is 0 if no damage was found, and 1 if something is damaged. It is 2 if the directory
cannot be checked: it is not a data directory, another version wrote it, a read fails only some of
the time, or a flag is invalid.`,
		Example: "  synod disk " + name + " /var/lib/synod\n  synod disk " + name + " backup.db",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.BadInputf("%s takes one argument: a data directory or a backup file",
					c.CommandPath())
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			info, err := os.Stat(args[0])
			if err != nil {
				return cli.BadInput(err)
			}
			if info.Mode().IsRegular() {
				return verifyBackup(c, args[0], asJSON)
			}
			bar := cli.NewBar(c.ErrOrStderr(), "reading "+args[0])
			d, err := examineDirectory(args[0], verify, bar.Show)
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
				printVerifyReport(out, d)
			default:
				err = printInspectReport(out, d)
			}
			if err == nil && len(d.Damage) > 0 {
				return &cli.Exit{Code: cli.ExitUnmet, Err: nil}
			}
			return err
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return c
}

// directoryReport is the result of `synod disk`.
type directoryReport struct {
	*node.Directory
	Machine *plain.Facts `json:"machine,omitempty"` // nil for the key-value store
}

// examineDirectory examines the data directory of either kind of node.
func examineDirectory(dir string, verify bool, progress func(float64)) (*directoryReport, error) {
	if err := backup.CheckFinished(dir); err != nil {
		return nil, err
	}
	d, err := node.Examine(dir, verify, progress)
	if !errors.Is(err, storage.ErrOtherMachine) {
		return &directoryReport{Directory: d}, err
	}
	d, facts, err := backup.Examine(dir, verify, progress)
	return &directoryReport{d, &facts}, err
}

// printInspectReport prints the output of `synod disk inspect`.
func printInspectReport(out io.Writer, d *directoryReport) error {
	fmt.Fprintf(out, "%s is %s\n", d.Path, describeOwningNode(d))
	if d.InUse {
		fmt.Fprintf(out, "It is in use%s. Stop the node to see more here, or run `synod status` to check the running node.\n",
			describeLockHolder(d))
	}

	tw := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(tw, "\ndisk\t%s\n", d.Disk)
	if s := d.State; s != nil {
		fmt.Fprintf(tw, "cluster\t%s, feature level %d\n", s.ClusterID, s.Level)
		fmt.Fprintf(tw, "voters\t%s%s\n", strings.Trim(fmt.Sprint(s.Voters), "[]"),
			nonVoterNote(s))
		fmt.Fprintf(tw, "promised\tballot %s\n", s.Promised)
		fmt.Fprintf(tw, "chosen\tup to slot %d; accepted slots after it: %d\n", s.Chosen,
			s.Accepted)
		label := "store"
		if d.Machine != nil {
			label = "state"
		}
		fmt.Fprintf(tw, "%s\t%s\n", label, describeStoredState(d))
	}
	fmt.Fprintf(tw, "size\t%s on disk\n", cli.FormatBytes(d.Bytes))

	fmt.Fprintf(tw, "\nFILE\tSIZE\tFORMAT\tHOLDS\n")
	for _, f := range d.Files {
		format := f.Format
		if format == "" {
			format = "-"
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", f.Name, cli.FormatBytes(f.Size), format,
			describeFile(&f))
	}
	if err := tw.Flush(); err != nil {
		return err
	}

	if d.Cut != nil || len(d.Damage) > 0 {
		fmt.Fprintln(out)
	}
	printDamage(out, d)
	return nil
}

func describeLockHolder(d *directoryReport) string {
	if d.Process == 0 {
		return ""
	}
	return fmt.Sprintf(" by process %d", d.Process)
}

func describeOwningNode(d *directoryReport) string {
	if d.Node == 0 {
		return "the data directory of an unknown node"
	}
	text := fmt.Sprintf("the data directory of node %d of cluster %q", d.Node, d.Cluster)
	if d.State == nil && !d.InUse && d.Starts {
		text += ", which has not connected to its cluster yet"
	}
	return text
}

func nonVoterNote(s *node.DirectoryState) string {
	if s.Votes {
		return ""
	}
	return "; this disk does not vote"
}

func describeStoredState(d *directoryReport) string {
	s := d.State
	if d.Machine == nil {
		return describeKVState(s)
	}
	text := describeStateMachine(s.Chosen, d.Machine)
	if s.Partial {
		text += "; it has never caught up with its group"
	}
	return text
}

func describeKVState(s *node.DirectoryState) string {
	text := fmt.Sprintf("revision %d: keys %d, versions %d, leases %d", s.Revision, s.Keys,
		s.Versions, s.Leases)
	if s.Compacted > 0 {
		text += fmt.Sprintf(", compacted at %d", s.Compacted)
	}
	text += fmt.Sprintf("; hash %d", s.Hash)
	if s.Partial {
		text += "; it has never held a complete copy of the cluster's keys"
	}
	return text
}

// describeFile describes the contents of a file.
func describeFile(f *node.DirectoryFile) string {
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

// printVerifyReport prints the output of `synod disk verify`. That is any damage or, if there is
// none, the state that the store would have if the node were started.
func printVerifyReport(out io.Writer, d *directoryReport) {
	printDamage(out, d)
	defer printDivergence(out, d) // scripts may expect the first line to be the verdict
	if len(d.Damage) > 0 {
		return
	}
	fmt.Fprintf(out, "ok: %s is %s\n", d.Path, describeOwningNode(d))
	if d.State != nil {
		fmt.Fprintf(out, "After a start it holds %s\n", describeStoredState(d))
		if d.State.Accepted > 0 {
			fmt.Fprintf(out, "Accepted slots after that: %d. They take effect once a majority is up.\n",
				d.State.Accepted)
		}
	}
}

// printDivergence warns of a wrong state, which no checksum reveals.
func printDivergence(out io.Writer, d *directoryReport) {
	for _, f := range d.Files {
		if f.Name == datafile.Verdict {
			fmt.Fprintf(out, "WARNING: the file %s records that this node's state differs from the majority's.\n"+
				"Do not recover a cluster from this directory, but keep it, because it may hold writes that the others lack.\n",
				f.Name)
		}
	}
}

// printDamage prints an incomplete last write and any damage, with advice on repairing the damage.
func printDamage(out io.Writer, d *directoryReport) {
	if c := d.Cut; c != nil {
		fmt.Fprintf(out, "%s, byte %d: %s. "+
			"This is normal after a power failure: the write was never acknowledged, and the next start removes it.\n",
			c.File, c.Offset, c.What)
	}
	for _, f := range d.Damage {
		if f.File == "" {
			fmt.Fprintf(out, "DAMAGED: %s\n", f.What)
			continue
		}
		fmt.Fprintf(out, "DAMAGED: %s, byte %d: %s\n", f.File, f.Offset, f.What)
	}
	if len(d.Damage) > 0 {
		fmt.Fprintf(out, "\n%s\n", repairAdvice(d))
	}
}

// repairAdvice returns advice on repairing a damaged directory.
func repairAdvice(d *directoryReport) string {
	end := examine.LogEndOf(d.Directory)
	if d.Starts && !d.Differs {
		if end == examine.EndUnreadable {
			return "The node can start, but then forgets any votes in the unreadable end of its log.\n" +
				"Check the disk, and verify again first. If the error lasts, plan to replace the disk."
		}
		return "The node can start without the damaged data, and will rewrite it later.\n" +
			"If this happens again, replace the disk."
	}

	number := "NODE"
	if d.Node != 0 {
		number = fmt.Sprint(d.Node)
	}

	text := "The node has lost data that it needs. Start it: it tries to fetch the data from\n" +
		"its peers. If it refuses to start or does not become healthy, continue as follows."
	if end == examine.EndUnknown {
		text = "The node cannot start while the device fails to read the end of its log. Delete no file.\n" +
			"Check the disk, and verify again. If the errors last, continue as follows."
	}
	if d.Differs {
		text = "A machine computed a wrong result, and this node may give clients wrong answers.\nTest the machine's memory."
	}

	return fmt.Sprintf(`%s
Start all other nodes. If they have a leader, move the directory away, start the node with an
empty one, with --join and all nodes in --peers, and run: synod member replace %s
Only if they cannot elect one, restore a backup, or see what is left:
synod restore --survivor %s --data-dir NEW`,
		text, number, d.Path)
}
