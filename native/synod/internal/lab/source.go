package lab

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/address"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// maxSourceBytes bounds what is read of a file: more than a text or a link can have.
const maxSourceBytes = 1 << 20

// source is a scenario text and what to call it in errors.
type source struct {
	name  string
	text  string
	saved string // what the file holds, however it is saved
	hash  string // the first digits of the trace hash of its first run, which a link carries
}

// read takes a scenario from a file, a link, an id of the library, or, for `-`, standard input.
func read(arg string) (source, error) {
	entry, named := named(arg)
	switch {
	case arg == "-":
		return readAll("-", os.Stdin)
	case named:
		return source{name: entry.ID + ".synod", text: entry.Text}, nil
	case isLink(arg):
		return linked(arg)
	}
	file, err := os.Open(arg)
	if errors.Is(err, os.ErrNotExist) {
		if e, ok := library.Find(arg); ok {
			return source{name: e.ID + ".synod", text: e.Text}, nil
		}
		return source{}, fmt.Errorf("there is no file %q, and no scenario of that id in the "+
			"library; expected a file, a link, an id of `synod library`, or -", arg)
	}
	if err != nil {
		return source{}, err
	}
	defer file.Close()
	return readAll(arg, file)
}

// named finds the scenario that a short link names, such as https://example.org/synod/#L-08&at=12.
func named(arg string) (library.Entry, bool) {
	_, fragment, _ := strings.Cut(arg, "#")
	id, _, _ := strings.Cut(fragment, "&")
	entry, found := library.Find(id)
	if _, err := os.Stat(arg); err == nil {
		return entry, false // it is the name of a file
	}
	return entry, found
}

// linked takes the scenario that a link holds.
func linked(text string) (source, error) {
	l, err := link.Parse(text)
	if err != nil {
		return source{}, fmt.Errorf("the link cannot be read: %w", err)
	}
	s := source{name: "link", text: l.Text}
	if l.View.Run == 0 && l.View.Case == 0 && !l.View.HasControl {
		s.hash = l.View.Hash
	}
	return s, nil
}

// isLink reports whether arg is a link, or the part of a link behind the #, and not the name of a
// file.
func isLink(arg string) bool {
	like := strings.Contains(arg, "://") || strings.Contains(arg, "#s=") || address.Holds(arg)
	if !like {
		return false
	}
	_, err := os.Stat(arg)
	return err != nil
}

// readAll takes a scenario, or the link of one, from r.
func readAll(name string, r io.Reader) (source, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxSourceBytes+1))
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
	if err == nil && address.Holds(text) {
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
