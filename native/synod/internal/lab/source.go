package lab

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground/links"
)

// maxSourceBytes bounds what is read of a file: more than a text or a link can have. A trace has
// a bound of its own.
const maxSourceBytes, maxTraceBytes = 1 << 20, 256 << 20

// source is a scenario text and what to call it in errors.
type source struct {
	events bool // the text is a trace
	name   string
	text   string
	saved  string // what the file holds, however it is saved
	hash   string // the first digits of the trace hash of its first run, which a link carries
}

// read takes a scenario or a trace from a file, a link, an id of the library, or, for `-`, standard
// input.
func read(arg string) (source, error) {
	if arg == "-" {
		return readAll("-", os.Stdin)
	}
	file, err := os.Open(arg)
	switch {
	case err == nil:
		defer file.Close()
		return readAll(arg, file)
	case links.Holds(arg) && !filepath.IsAbs(arg) || strings.Contains(arg, "://") ||
		strings.Contains(arg, "#s="):
		return linked(arg)
	case !errors.Is(err, os.ErrNotExist):
		return source{}, err
	}
	if e, ok := library.Find(arg); ok {
		return source{name: e.ID + ".synod", text: e.Text}, nil
	}
	if s, err := linked(arg); err == nil {
		return s, nil
	}
	return source{}, fmt.Errorf("there is no file %q, and no scenario of that id in the "+
		"library; expected a file, a link, an id of `synod library`, or -", arg)
}

// linked takes what a link holds or names.
func linked(text string) (source, error) {
	l, err := links.Read(text)
	if errors.Is(err, links.ErrNoLink) {
		err = link.ErrNoScenario // the other text is about the paths of the edge Worker
	}
	if err != nil {
		return source{}, fmt.Errorf("the link cannot be read: %w", err)
	}
	s := source{name: "link", text: l.Text, events: l.Events}
	if l.ID != "" {
		s.name = l.ID + ".synod"
	}
	if l.View.Run == 0 && l.View.Case == 0 && !l.View.HasControl {
		s.hash = l.View.Hash
	}
	return s, nil
}

// readAll takes a scenario, a trace, or the link of one, from r.
func readAll(name string, r io.Reader) (source, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxSourceBytes+1))
	if err == nil && links.IsTrace(string(b)) {
		rest, err := io.ReadAll(io.LimitReader(r, maxTraceBytes))
		if len(b)+len(rest) > maxTraceBytes {
			err = errors.New("the trace is longer than 256 MiB")
		}
		return source{name: name, text: fromUTF16(append(b, rest...)), events: true}, err
	}
	if err == nil && len(b) > maxSourceBytes {
		err = errors.New("the input is longer than 1 MiB; a scenario has at most 64 KiB")
	}
	if err != nil {
		return source{}, err
	}
	text, err := scenario.Decode(string(b))
	var place *scenario.Error
	if errors.As(err, &place) {
		place.File = name
	}
	if err == nil && links.Holds(text) {
		return linked(text)
	}
	return source{name: name, text: text, saved: string(b)}, err
}

// parse reads and parses a scenario, with the protocols' words.
func parse(arg string) (*scenario.File, error) {
	s, err := read(arg)
	if err != nil {
		return nil, cli.BadInput(err)
	}
	return s.parse()
}

func (s *source) parse() (*scenario.File, error) {
	if s.events {
		return nil, cli.BadInputf("%s is a trace, and not a scenario: `synod run --svg` draws it",
			s.name)
	}
	f, err := scenario.Parse(s.name, s.text, scenario.Known())
	if err != nil {
		return nil, cli.BadInput(err)
	}
	warn(f.Warnings)
	return f, nil
}

// compare warns of a run that is not the one of which its link was made.
func (s *source) compare(r *scenario.Run) {
	if s.hash != "" && !r.IsOf(s.hash) {
		fmt.Fprintf(os.Stderr, "synod: warning: this text ran differently where the link was "+
			"made (trace %s, here %016x): the link is damaged, or was made by another version\n",
			s.hash, r.Hash())
	}
}

// warn prints what the scenario may have meant otherwise than it was read.
func warn(warnings scenario.Errors) {
	for _, w := range warnings {
		fmt.Fprintln(os.Stderr, "synod: warning: "+w.Error())
	}
}
