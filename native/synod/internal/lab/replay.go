package lab

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// maxReplayMemoryBytes limits the memory of the replica that is created for a replay.
const maxReplayMemoryBytes = 1 << 30

// ReplayCommand returns `synod replay`.
func ReplayCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "replay FILE",
		Short: "Replay the recording of a node, and print the hash of its output",
		Long: `Replay a recording made with 'synod serve --record', and print a hash of the
replica's entire output: every message, record and result, byte for byte. A recording has the
same hash on every machine and in the browser.

Each start of a node writes a separate recording: FILE, then FILE.2, FILE.3 and so on. If a
recording ends in the middle of an event, for example after a crash, that event is ignored.

The input files that 'synod trace' writes begin in the middle of a run, and contain a digest of
each decision that the node made. The exit code is 1 if the replay makes a different decision.

If another version of synod made the recording, the output says so. This version may then
decide differently although the node worked correctly. To check the node, replay the recording
with the version that made it.`,
		Example: `  synod serve --data-dir d --record run.transcript
  synod replay run.transcript
  synod replay incident.node1.inputs`,
		Args: cli.OneArg("a recording"),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return cli.BadInput(err)
			}
			defer f.Close()
			p, err := PlayBack(f)
			if err != nil {
				return cli.BadInputf("%s: %w", args[0], err)
			}
			fmt.Fprintf(c.OutOrStdout(), "%016x  %d events, %d drains\n", p.Hash(), p.Events(),
				p.Drains())
			return printReplayComparison(c.OutOrStdout(), p.Comparison(), p.Foreign())
		},
	}
}

// printReplayComparison reports whether the replay matched the recording, and whether another
// version made the recording. If they did not match, it returns an error with the exit code.
func printReplayComparison(out io.Writer, c paxos.Comparison, f paxos.Foreign) error {
	switch {
	case c.Different > 0:
		fmt.Fprintf(out, "%d decisions, %d NOT as recorded, the first at event %d\n", c.Decisions,
			c.Different, c.First)
	case c.Images > 0 && f.Abandoned == 0:
		fmt.Fprintf(out, "%d decisions, each as recorded\n", c.Decisions)
	}
	if f.Abandoned > 0 {
		fmt.Fprintf(out, "This version cannot follow the recording at event %d, and skipped the rest of that run.\n",
			f.Abandoned)
	}

	if f.Parts > 0 {
		subject := "This file"
		if uint64(f.Parts) < c.Images {
			subject = "Part of this file"
		}
		fmt.Fprintf(out, "%s was %s.\n"+
			"This is synod %s, which may decide differently even if the node worked correctly.\n"+
			"For an exact replay, use the version that made the file.\n",
			subject, recordedByOtherVersionText(f), version.Get().Build())
	}

	if own := c.Different - f.Different; own > 0 {
		fmt.Fprintf(out, "This version recorded %d of the decisions that differ: the node computed wrongly, or the file is damaged.\n",
			own)
	}

	if c.Different > 0 || f.Abandoned > 0 {
		return &cli.Exit{Code: cli.ExitUnmet, Err: nil}
	}
	return nil
}

func recordedByOtherVersionText(f paxos.Foreign) string {
	if f.Program == "" {
		return "recorded by another version of synod, an older one that did not record its name"
	}
	return fmt.Sprintf("recorded by another version of synod, %q", f.Program)
}

// PlayBack reads a node's recorded inputs from r in chunks, and feeds them to a new replica.
func PlayBack(r io.Reader) (*paxos.Player, error) {
	const piece = 1 << 20
	p := paxos.NewPlayer(maxReplayMemoryBytes)
	p.Program = version.Get().Build()

	var b []byte
	for at := 0; ; {
		if len(b)+piece > cap(b) {
			b = append(make([]byte, 0, 2*len(b)+2*piece), b...)
		}
		n, err := r.Read(b[len(b) : len(b)+piece])
		b = b[:len(b)+n]
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}

		played, bad := p.Play(b)
		at += played
		if bad != nil {
			if f := p.Foreign(); f.Parts > 0 {
				bad = fmt.Errorf("%w; the file was %s", bad, recordedByOtherVersionText(f))
			}
			return nil, fmt.Errorf("at byte %d: %w", at, bad)
		}

		b = b[:copy(b, b[played:])]
		if err != nil {
			break
		}
	}

	if p.Replica() == nil {
		return nil, errors.New("the file has no events; expected a recording of a node")
	}
	return p, nil
}
