package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/synodlab/synod/native/internal/backupfile"
	"github.com/synodlab/synod/native/internal/keychanges"
	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/internal/textfile"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// revertFlags are the flags of `synod revert`.
type revertFlags struct {
	options          keychanges.Options
	revision, backup string
	yes, listAll     bool
	period           periodFlags
	connection       remote.Flags
}

// RevertCommand returns `synod revert`.
func RevertCommand() *cobra.Command {
	var f revertFlags
	c := &cobra.Command{
		Use:   "revert --prefix PREFIX [--revision N]",
		Short: "Undo a mistaken write on a running cluster",
		Long: `Undo what some revisions did to the keys under a prefix, and nothing else.
Without --revision, list the largest and the latest changes under the prefix, with their times.

The old values come from the cluster's history, or from --backup if that has been compacted. The
command shows what it would change, and asks before it writes. It skips and reports each key that
has been written since the mistake, or whose lease has ended. To review every key, redirect the
output to a file.

A large revert is not atomic. If it is interrupted, run the same command again, but note that
--overwrite then also covers the writes made in between. At the end, it prints the command that
would undo it. A revert needs room under the quota for a second copy of the old values.

The exit code is 0 if no key was skipped. Every key is then as it was before the mistake, or, with
a backup from before the mistake, only as it is in the backup. The code is 1 if a key was skipped,
if such a backup has nothing to revert, or if the revert failed or was not confirmed. It is 2 if a
flag or the backup is invalid, or if the only failure is that the output could not be written.`,
		Example: `  synod revert --prefix /app/
  synod revert --prefix /app/ --since 13:55 --until 14:05
  synod revert --prefix /app/ --revision 1234
  synod revert --prefix /app/ --revision 1234-1240 --backup backup.db`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := f.load(c); err != nil {
				return cli.BadInput(err)
			}
			switch err := f.run(c); {
			case errors.Is(err, keychanges.ErrForeignBackup) || errors.Is(err, keychanges.ErrUntrustedBackup):
				return cli.BadInput(err)
			case errors.Is(err, keychanges.ErrDenied):
				return cli.Failed(fmt.Errorf("%w\n"+deniedAdvice, err, f.options.Prefix))
			case err != nil:
				return cli.Failed(errors.New(remote.ErrorWithHint(err)))
			}
			return nil
		},
	}
	flags := c.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.options.Prefix, "prefix", "",
		"revert only keys that start with `PREFIX`; required, and '' means all keys")
	flags.StringVar(&f.revision, "revision", "",
		"the mistake: a `REVISION`, a list like 7,10-20, @FILE with such a list, or 'unknown' if it was compacted after the backup (default: list the changes)")
	flags.BoolVar(&f.listAll, "list-all", false,
		"list every revision that wrote under the prefix, not only the largest and the latest")
	f.period.register(flags)
	flags.StringVar(&f.backup, "backup", "",
		"backup `FILE` to read if the history has been compacted; it may be gzipped")
	flags.BoolVar(&f.options.TrustBackup, "trust-backup", false,
		"accept a backup that names another cluster or none, such as one from before a restore")
	flags.BoolVar(&f.options.Overwrite, "overwrite", false,
		"also revert keys that have been written since the mistake")
	flags.BoolVar(&f.options.IncludeUncertain, "include-uncertain", false,
		"also revert keys for which the history is missing, even if they were deleted on purpose")
	flags.BoolVar(&f.yes, "yes", false, "write without asking for confirmation")
	f.connection.Register(flags)
	return c
}

const deniedAdvice = `a revert needs permission to read all keys that start with %q, even if only one exists
to restore a single key without that, find its old value with 'synod history KEY', and put it again`

// load validates the flags, and reads the files that they name.
func (f *revertFlags) load(c *cobra.Command) (err error) {
	switch {
	case !c.Flags().Changed("prefix"):
		return errors.New("--prefix is required; use --prefix '' for all keys")
	case f.revision == "unknown" && f.backup == "":
		return errors.New("--revision unknown requires --backup")
	case f.revision != "" && f.listAll:
		return errors.New("specify either --revision or --list-all, not both")
	case f.revision != "" && f.period.isSet():
		return errors.New("--since and --until only narrow the list of changes; leave them out with --revision")
	case f.revision == "" && f.yes:
		return errors.New("--yes requires --revision; leave out both to list the changes")
	}

	if text := f.revision; text != "unknown" && c.Flags().Changed("revision") {
		if name, ok := strings.CutPrefix(text, "@"); ok {
			content, err := textfile.Read(name)
			if err != nil {
				return fmt.Errorf("--revision: %w", err)
			}
			text = string(content)
		}
		if f.options.Mistake, err = keychanges.ParseRevisions(text); err != nil {
			return fmt.Errorf("--revision: %w", err)
		}
	}

	if f.options.Times, err = f.period.parse(time.Now()); err != nil {
		return err
	}
	if err := f.connection.Validate(); err != nil {
		return err
	}

	if f.backup != "" {
		bar := cli.NewBar(c.ErrOrStderr(), "reading "+f.backup)
		defer bar.End()
		f.options.Backup, f.options.BackupCluster, err = backupfile.Read(f.backup, bar.Show)
		if err != nil {
			return fmt.Errorf("--backup %s: %w", f.backup, err)
		}
	}

	return nil
}

// newHistoryClient returns a client that begins with the given one of the endpoints.
func newHistoryClient(connection *remote.Flags, endpoint string, log io.Writer) *keychanges.Client {
	list := connection.Endpoints.List
	first := slices.Index(list, endpoint)
	return &keychanges.Client{
		Endpoints: slices.Concat(list[first:], list[:first]),
		Connect:   connection.Connect,
		Retrying:  func(err error) { fmt.Fprintf(log, "synod: %v; trying again\n", err) },
	}
}

func (f *revertFlags) run(c *cobra.Command) error {
	ctx := c.Context()
	out := c.OutOrStdout()
	log := c.ErrOrStderr()

	node, err := f.connection.FindNode(ctx, remote.DialTimeout, remote.RequestTimeout)
	if err != nil {
		return err
	}
	if node.Reach == remote.ReachedNode {
		defer f.connection.ExplainWaits(ctx, log, remote.WaitNoticeDelay, node.Endpoint)()
	}
	client := newHistoryClient(&f.connection, node.Endpoint, log)
	defer client.Close()

	bar := cli.NewBar(log, "reading the history")
	if f.revision == "" {
		f.options.Times.Ask = timeReader{&f.connection, client.Endpoints[0], log}.clock
		listing, err := keychanges.List(ctx, client, f.options, f.listAll)
		bar.End()
		if err == nil {
			listing.Print(out)
		}
		return err
	}

	plan, err := keychanges.NewPlan(ctx, client, f.options)
	bar.End()
	if err != nil {
		return err
	}

	second := &keychanges.Client{
		Endpoints: client.Endpoints,
		Connect:   client.Connect,
		Retrying:  func(error) {},
	}
	plan.WarnOfOtherKeys(ctx, second, log)
	second.Close()

	onScreen := term.IsTerminal(int(os.Stdout.Fd()))
	counts := plan.Counts()
	if counts.Pending() == 0 { // the preview is the only report, so it must name the skipped keys
		plan.PrintPreview(out, !onScreen || counts[keychanges.Uncertain] == 0)
		fmt.Fprintln(out, "\nNothing was changed.")
		if counts == (keychanges.Counts{}) && plan.Err() == nil {
			fmt.Fprintf(log, "synod: warning: there is nothing to revert under %q; check --prefix and --revision\n",
				f.options.Prefix)
		} else if plan.Err() == nil {
			fmt.Fprintln(log,
				"synod: warning: there is nothing to revert, because the keys already have their old values")
		}
		return plan.Err()
	}

	// The end of a pipe's reader must not stop a revert halfway.
	signal.Ignore(syscall.SIGPIPE)
	plan.PrintPreview(out, !onScreen && !f.yes)
	checkSpace := func() error {
		return plan.CheckSpace(ctx, spaceOfVoters(ctx, &f.connection, client.Endpoint(), log))
	}
	if err := checkSpace(); errors.Is(err, keychanges.ErrNoSpace) {
		return fmt.Errorf("%w\nnothing was changed; %s", err,
			f.noSpaceAdvice(plan.SafeCompaction(ctx), f.connectionFlags(c)))
	} else if err != nil {
		return err
	}

	if !f.yes {
		if !onScreen || !term.IsTerminal(int(os.Stdin.Fd())) {
			return errors.New("nothing was changed; add --yes to confirm without a terminal")
		}
		if err := confirmRevert(ctx, out, plan, "Revert %d keys?", counts.Pending()); err != nil {
			return err
		}
	}

	err = applyRevert(ctx, log, plan)
	// The plan may hold the only copy of the old values, so do not discard them without asking.
	if lost := plan.Counts()[keychanges.Uncertain]; err == nil && !f.yes && lost > 0 &&
		counts[keychanges.Uncertain] == 0 {
		plan.PrintResult(out, false)
		if confirmRevert(ctx, out, plan, "Revert the %d uncertain keys too?", lost) == nil {
			plan.IncludeUncertain = true
			if err = checkSpace(); err == nil {
				err = applyRevert(ctx, log, plan)
			}
		}
	}

	plan.PrintResult(out, !onScreen)
	f.printUndo(c, plan.Undo(), err != nil)
	if err != nil {
		advice := f.howToContinue(err, f.connectionFlags(c),
			func() int64 { return plan.SafeCompaction(ctx) })
		return fmt.Errorf("%w\nthe revert is incomplete; %s", err, advice)
	}
	return plan.Err()
}

// noSpaceAdvice says how to make space for a revert, given the result of Plan.SafeCompaction.
func (f *revertFlags) noSpaceAdvice(safeCompaction int64, connectionFlags string) string {
	// A new backup may lack the old values, and could replace the only one that has them.
	if safeCompaction == 0 && f.backup != "" {
		return fmt.Sprintf(waysToMakeSpaceWithBackup, f.backup)
	}
	if safeCompaction == 0 {
		return "do not compact yet, because that removes the old values\n" + otherWaysToMakeSpace
	}
	return fmt.Sprintf(`to discard only the history from before the mistake, for all keys, run

    synod ctl compact --physical %d --command-timeout 1h%s

and then the same revert again; do not compact further, because that removes the old values
if that frees too little, or you need that history,
%s`, safeCompaction, connectionFlags, otherWaysToMakeSpace)
}

const otherWaysToMakeSpace = `either raise --quota-backend-bytes on every node, and revert again,
or run 'synod backup FILE', compact at its revision with --physical, and continue with --backup FILE
(if authentication is enabled, a compaction and a backup need the role root)`

// A compaction keeps the deletions of its own revision, so only a later one frees their space.
const waysToMakeSpaceWithBackup = `keep %s, because it may have the only copy of the old values
either raise --quota-backend-bytes on every node, and revert again,
or, if you have already compacted at the mistake or later, write any key outside the prefix,
compact at that write's revision with --physical, and run the same revert again`

// howToContinue returns the advice after a run that err has stopped.
func (f *revertFlags) howToContinue(err error, connectionFlags string,
	safeCompaction func() int64) string {
	advice := "run the same command to continue"
	if errors.Is(err, keychanges.ErrNoSpace) {
		advice = f.noSpaceAdvice(safeCompaction(), connectionFlags) +
			"\nbefore you run it again, clear any alarm: synod ctl alarm disarm" + connectionFlags
	}
	if f.options.Overwrite {
		advice += "\n" +
			"with --overwrite, the next run also overwrites every write made until then, even to keys\n" +
			"that this run has reverted; leave out --yes, and review its preview"
	}
	return advice
}

// confirmRevert asks a question on the terminal, and keeps the plan up to date while it waits.
func confirmRevert(ctx context.Context, out io.Writer, plan *keychanges.Plan, question string,
	keys int) error {
	fmt.Fprintf(out, "\n"+question+" Type yes to confirm: ", keys)
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(os.Stdin).ReadString('\n') // an error is a refusal
		answer <- strings.TrimSpace(line)
	}()
	for {
		select {
		case text := <-answer:
			if !strings.EqualFold(text, "yes") {
				return errors.New("not confirmed; nothing was changed")
			}
			return nil
		case <-time.After(time.Second):
			if err := plan.CatchUp(ctx); err != nil {
				return err
			}
		}
	}
}

// applyRevert applies a plan and shows its progress. A signal stops it after the current
// transaction, and a second signal ends the process.
func applyRevert(ctx context.Context, log io.Writer, plan *keychanges.Plan) error {
	ctx, stop := cli.InterruptContext(ctx)
	defer stop()
	context.AfterFunc(ctx, stop)
	bar := cli.NewBar(log, "reverting")
	defer bar.End()
	tenths := 0
	err := plan.Apply(ctx, func(share float64) {
		bar.Show(share)
		if int(10*share) > tenths && share < 1 && !cli.IsTerminal(log) {
			tenths = int(10 * share)
			fmt.Fprintf(log, "reverting: %d%%\n", 10*tenths)
		}
	})
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted")
	}
	return err
}

// connectionFlags returns the flags that direct a printed command to this run's cluster. Without
// them, it would change the default cluster, which may be another one. The password is left out.
func (f *revertFlags) connectionFlags(c *cobra.Command) (flags string) {
	for _, name := range [...]string{"endpoint", "cacert", "cert", "key"} {
		if flag := c.Flags().Lookup(name); flag.Changed ||
			flag.Value.String() != flag.DefValue {
			flags += " --" + name + " " + shellWord(flag.Value.String())
		}
	}
	if user, _ := f.connection.UserAndPassword(); user != "" {
		flags += " --user " + shellWord(user)
	}
	return flags
}

// printUndo prints the command that reverts the given revisions. stopped says that the run ended
// early.
func (f *revertFlags) printUndo(c *cobra.Command, undo keychanges.Revisions, stopped bool) {
	if len(undo) == 0 {
		return
	}
	const maxInline = 400
	list := undo.String()
	if len(list) > maxInline { // other clients wrote under the prefix between the transactions
		list = saveRevisions(list)
	}
	command := c.CommandPath() + " --prefix " + shellWord(f.options.Prefix) + " --revision " +
		shellWord(list) + f.connectionFlags(c)
	text := "\nUntil the history is compacted, this command undoes the revert:\n\n    " + command
	_, err := fmt.Fprintln(c.OutOrStdout(), text)
	// A successful write to a pipe does not mean that anyone reads it.
	if !sameFile(os.Stdout, os.Stderr) {
		_, err = fmt.Fprintln(c.ErrOrStderr(), text)
	}
	// Standard error may be such a pipe too, and Ctrl-C also ends its reader.
	if (err != nil || (stopped && !cli.IsTerminal(c.ErrOrStderr()))) && list[0] != '@' {
		saveRevisions(list)
	}
}

// saveRevisions saves a list in a temporary file, and returns the value of --revision for that
// file. If it fails, it returns the list.
func saveRevisions(list string) string {
	file, err := os.CreateTemp("", "synod-undo-*.txt")
	if err != nil {
		return list
	}
	if _, err := fmt.Fprintln(file, list); errors.Join(err, file.Close()) != nil {
		return list
	}
	_ = safefile.Sync(file.Name()) // even a file that is not durable is better than none
	return "@" + file.Name()
}

func sameFile(a, b *os.File) bool {
	infoA, errA := a.Stat()
	infoB, errB := b.Stat()
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// shellWord quotes text as one word for a POSIX shell, using only printable characters.
func shellWord(text string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/.,:@_-"
	if text != "" && strings.Trim(text, plain) == "" {
		return text
	}
	if utf8.ValidString(text) &&
		!strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	var word strings.Builder
	for _, b := range []byte(text) {
		if strings.IndexByte(plain, b) >= 0 {
			word.WriteByte(b)
		} else {
			fmt.Fprintf(&word, `\%03o`, b)
		}
	}
	return "$'" + word.String() + "'"
}
