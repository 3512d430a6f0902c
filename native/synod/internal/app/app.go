// Package app assembles the synod command from the other packages, and adds its help, its manual
// pages, its version and its licenses.
package app

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/synod/internal/admin"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/ctl"
	"github.com/synodlab/synod/native/synod/internal/datadir"
	"github.com/synodlab/synod/native/synod/internal/lab"
	"github.com/synodlab/synod/native/synod/internal/play"
	"github.com/synodlab/synod/native/synod/internal/serve"
	"github.com/synodlab/synod/native/synod/internal/setup"
	"github.com/synodlab/synod/native/synod/internal/status"
	"github.com/synodlab/synod/native/synod/internal/witness"
)

// Command returns the root of all commands.
func Command() *cobra.Command {
	root := &cobra.Command{
		Use:   "synod",
		Short: "Paxos that you can see, share and run",
		Long: `Synod is Paxos that you can see, share and run.

The same core runs in scenarios on this machine, in a browser tab, and in the nodes of a
cluster. To get started:

  synod library            list the built-in scenarios
  synod run K-15           run one of them, check its expectations and print its final state
  synod play               run a real cluster on this machine, with a web page to watch it
  synod init HOST...       prepare a cluster with TLS, and print the commands that start it;
                           for three nodes on this machine, give localhost three times`,
		Version:            version.Get().String(),
		SilenceUsage:       true,
		SilenceErrors:      true,
		DisableSuggestions: true, // commandSuggestions makes them
	}
	root.SetVersionTemplate("synod {{.Version}}\n")
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetHelpCommand(helpCommand())
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return cli.BadInputf("%w%s", cli.ExplainValue(err),
			cli.WithHelp(cli.SuggestFlag(c, err), c, "flags"))
	})
	// A configurable command also reads its flags from a file and the environment.
	configurable := cli.Configurable
	addGroup(root, "Run nodes", configurable(cli.RunsNodes(play.Command())), setup.Command(),
		configurable(cli.RunsNodes(serve.Command())),
		configurable(cli.RunsNodes(witness.Command())), setup.CertCommand())
	addGroup(root, "Read and write data",
		append(ctl.KeyCommands(), configurable(admin.HistoryCommand()), ctl.Command())...)
	addGroup(root, "Inspect and change a cluster", configurable(status.Command()),
		configurable(admin.MemberCommand(status.AwaitNewVoter)), configurable(admin.TraceCommand()),
		configurable(admin.BenchCommand()), configurable(admin.DuCommand()),
		configurable(admin.ClientsCommand()))
	addGroup(root, "Back up and recover", configurable(admin.BackupCommand()),
		configurable(admin.RevertCommand()), configurable(datadir.RestoreCommand()),
		configurable(datadir.TakeOverCommand()), datadir.DiskCommand())
	addGroup(root, "Run and share scenarios", lab.LibraryCommand(), lab.RunCommand(),
		lab.ShowCommand(), lab.LinkCommand(), lab.FmtCommand(), lab.ProtocolsCommand())
	addGroup(root, "Find bugs", lab.ExploreCommand(), lab.FuzzCommand(), lab.ReplayCommand())
	root.AddCommand(versionCommand(), licensesCommand(), manCommand(), scenarioHelp())
	addSynonyms(root)
	root.SetGlobalNormalizationFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "endpoints" { // etcdctl's spelling
			return "endpoint"
		}
		return pflag.NormalizedName(name)
	})
	return root
}

// addGroup adds commands that the help lists together under a heading.
func addGroup(root *cobra.Command, heading string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: heading, Title: heading + ":"})
	for _, c := range commands {
		c.GroupID = heading
		root.AddCommand(c)
	}
}

// errorRecordingWriter wraps standard output and remembers the first write error. A command whose
// output was lost, for example on a full disk, must not exit with 0.
type errorRecordingWriter struct {
	out io.Writer
	err error
}

func (w *errorRecordingWriter) Write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	if w.err == nil {
		w.err = err
	}
	return n, err
}

// Unwrap lets cli.IsTerminal see standard output.
func (w *errorRecordingWriter) Unwrap() io.Writer { return w.out }

// rejectUnicodeDashFlags rejects an argument that begins with a long dash. Word processors replace
// two hyphens with a long dash, and the flag would then be mistaken for a file name.
func rejectUnicodeDashFlags(c *cobra.Command, args []string) error {
	for _, arg := range args {
		if arg == "--" {
			break
		}
		name := strings.TrimLeft(arg, "–—−")
		if flag, _, _ := strings.Cut(name, "="); ctl.Owns(c) && c.Flag(flag) == nil {
			continue // a key or a value may be any text
		}
		if name != arg && name != "" && 'a' <= name[0] && name[0] <= 'z' {
			return fmt.Errorf("`%s` begins with a long dash; did you mean `--%s`?", arg, name)
		}
	}
	return nil
}

// Main runs the command line of this process, and exits.
func Main() {
	ctl.RunIfGuard()
	cli.ExitOnUncaughtSignals()
	cli.ExitProcess(runCommandLine())
}

// runCommandLine runs the command that the arguments name, and returns its exit code.
func runCommandLine() int {
	root := Command()
	out := &errorRecordingWriter{out: os.Stdout}
	root.SetOut(out)

	// Only etcdctl's commands may be abbreviated, as in `synod ctl user del`.
	c, _, _ := root.Find(os.Args[1:]) // Execute reports an unknown command
	if ctl.Owns(c) {
		cobra.EnablePrefixMatching = true
		c, _, _ = root.Find(os.Args[1:])
	}

	err := cli.BadInput(rejectUnicodeDashFlags(c, os.Args[1:]))
	if err == nil {
		err = root.Execute()
	}
	if err == nil {
		err = cli.BadInput(out.err)
	}
	if err == nil {
		return 0
	}

	code := cli.ExitBad
	var e *cli.Exit
	if errors.As(err, &e) {
		code = e.Code
	}
	if text := err.Error(); text != "" {
		fmt.Fprintln(os.Stderr, "synod: "+text+scenarioErrorHint(err)+commandSuggestions(root, err))
	}
	return code
}

// scenarioErrorHint returns a suffix for a scenario error that names a helpful command, or "". The
// scenario package cannot add the suffix itself, because its messages also appear in the browser.
func scenarioErrorHint(err error) string {
	var one *scenario.Error
	var all scenario.Errors
	if errors.As(err, &all) {
		one = all[len(all)-1]
	} else if !errors.As(err, &one) {
		return ""
	}
	switch one.Topic {
	case "protocols":
		return "; `synod protocols` lists them"
	case "recordings":
		return "; `synod replay` is for recordings"
	}
	return ""
}
