// Package library is a supporting package that holds the scenario files that come with Synod. Five
// folders each follow one introduction to Paxos. The folder cross covers the ideas that all five
// share, and pitfalls shows mistakes that implementers have made, each with its fix. Index assigns
// each scenario a topic.
//
// To run a scenario, use [github.com/synodlab/synod/core/scenario].
package library

import (
	"embed"
	"io/fs"
	"path"
	"slices"
	"strings"
)

//go:embed */*.synod
var scenarioFiles embed.FS

// Entry is one scenario of the library.
type Entry struct {
	ID       string // the start of its file name, such as K-15
	Document string // the name of its folder, such as karp
	Text     string
}

// All returns every scenario, ordered by document and then by id.
func All() []Entry {
	var entries []Entry
	for _, d := range scenarioCollections {
		entries = append(entries, scenariosInFolder(d.name)...)
	}
	return entries
}

// scenariosInFolder returns the scenarios in one folder of the library.
func scenariosInFolder(document string) []Entry {
	names, err := fs.Glob(scenarioFiles, document+"/*.synod")
	if err != nil {
		panic("library: invalid file pattern: " + err.Error())
	}
	slices.Sort(names)
	entries := make([]Entry, len(names))
	for i, name := range names {
		text, err := scenarioFiles.ReadFile(name)
		if err != nil {
			panic("library: an embedded file cannot be read: " + err.Error())
		}
		entries[i] = Entry{
			ID:       idFromFileName(path.Base(name)),
			Document: document,
			Text:     string(text),
		}
	}
	return entries
}

// idFromFileName returns the id at the start of a file name, such as B-14.
func idFromFileName(name string) string {
	letter, rest, _ := strings.Cut(strings.TrimSuffix(name, ".synod"), "-")
	number, _, _ := strings.Cut(rest, "-")
	return letter + "-" + number
}

// Find returns the scenario with the given id, ignoring case, and reports whether it exists.
func Find(id string) (Entry, bool) {
	for _, e := range All() {
		if strings.EqualFold(e.ID, id) {
			return e, true
		}
	}
	return Entry{}, false
}
