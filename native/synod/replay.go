package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/paxos"
)

// replayBytes bounds the memory of a replica that a recording opens.
const replayBytes = 1 << 30

func replayCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "replay FILE",
		Short: "Replay the recording of a node, and print the hash of its output",
		Long: `Replay a recording that 'synod serve --record' made, and print the hash of all that
the replica put out: every message, record and result, byte for byte. The same recording has
the same hash on every machine, and in the browser.

Each start of a node has a recording of its own: FILE, then FILE.2, FILE.3 and so on. If a
recording ends in the middle of an event, as after a crash, that event is left out.

The inputs that 'synod trace' writes begin in the middle of a run, and hold a digest of each
decision of the node. The exit code is 1 if the replica decides otherwise here.`,
		Example: `  synod serve --data-dir d --record run.transcript
  synod replay run.transcript
  synod replay incident.node1.inputs`,
		Args: one("a recording"),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return bad(err)
			}
			defer f.Close()
			p, err := playBack(f)
			if err != nil {
				return bad(fmt.Errorf("%s: %w", args[0], err))
			}
			fmt.Fprintf(c.OutOrStdout(), "%016x  %d events, %d drains\n", p.Hash(), p.Events(),
				p.Drains())
			return printComparison(c.OutOrStdout(), p.Comparison())
		},
	}
}

// printComparison says whether an excerpt was played as it was recorded. Its error is the exit
// code.
func printComparison(out io.Writer, c paxos.Comparison) error {
	switch {
	case c.Different > 0:
		fmt.Fprintf(out, "%d decisions, %d NOT as recorded, the first at event %d: the node ran "+
			"another version, or computed wrongly, or the file is damaged\n", c.Decisions,
			c.Different, c.First)
		return &exit{exitUnmet, nil}
	case c.Images > 0:
		fmt.Fprintf(out, "%d decisions, each as recorded\n", c.Decisions)
	}
	return nil
}

// playBack plays a transcript, a piece at a time.
func playBack(r io.Reader) (*paxos.Player, error) {
	const piece = 1 << 20
	p := paxos.NewPlayer(replayBytes)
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
		if at += played; bad != nil {
			return nil, fmt.Errorf("at byte %d: %w", at, bad)
		}
		b = b[:copy(b, b[played:])]
		if err != nil {
			break
		}
	}
	if p.Events() == 0 {
		return nil, errors.New("it holds no event: a recording of a node is expected")
	}
	return p, nil
}
