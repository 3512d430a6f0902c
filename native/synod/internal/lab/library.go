package lab

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// LibraryCommand returns `synod library`.
func LibraryCommand() *cobra.Command {
	var asJSON, byTopic bool
	var document string
	c := &cobra.Command{
		Use:   "library [WORD...]",
		Short: "List or search the scenarios that come with Synod",
		Long: `List the scenarios that come with Synod. 'synod run ID' runs one of them, and
'synod show ID' prints its text. Each row has the ID, the source document, the protocol with which
the scenario begins, and the title.

With words, only the scenarios that mention all of them are listed, with matches in the title first.
Case, accents and hyphens do not matter, and the beginning of a word is enough. If no scenario
matches, the exit code is 1. A search also finds the exercises of the teacher's guide, which fail
until a student has solved them, and so have no outcome. 'synod library exercises' lists them.

In a terminal, or with --topics, the whole library is grouped by topic, in teaching order. In a pipe
or a file, there is one line per scenario and no headings. --document lists the scenarios of one
source document, in that document's order, and shows the section to which each belongs.

With --json each entry also has its topic (topic), its position in teaching order (rank), a
description of its document (source), its section there (place), the checks that it is about
(checks), the worst result that any of its cases expects (outcome: breaks, stops or holds), the
scenarios that fix its failure (next), and the scenarios whose failure it fixes (previous).`,
		Example: "  synod library livelock\n  synod library --document meling WaitForLearn",
		RunE: func(c *cobra.Command, words []string) error {
			entries, err := scenarioLibraryEntries()
			if err != nil {
				return err
			}
			if document != "" {
				if entries, err = filterBySourceDocument(entries, document); err != nil {
					return cli.BadInput(err)
				}
			}
			// Without words, a script may run every scenario of the list, and an exercise would fail.
			if len(words) > 0 && document == "" {
				exercises, err := exerciseEntries(len(entries) + 1)
				if err != nil {
					return err
				}
				entries = append(entries, exercises...)
			}
			if len(words) > 0 {
				entries = searchLibrary(entries, strings.Join(words, " "))
			}
			// Scripts read one scenario per line, so only a terminal gets headings by default.
			if !c.Flags().Changed("topics") {
				isWhole := document == "" && len(words) == 0
				byTopic = isWhole && !asJSON && cli.IsTerminal(c.OutOrStdout())
			}
			if byTopic {
				slices.SortFunc(entries, func(a, b EntryJSON) int { return a.Rank - b.Rank })
			}
			if asJSON {
				err = cli.PrintJSON(c.OutOrStdout(), entries)
			} else {
				err = listScenarios(c.OutOrStdout(), entries, byTopic, document != "")
			}
			if err == nil && len(entries) == 0 {
				return cli.Failed(fmt.Errorf("no scenario matches %q; try fewer or shorter words",
					strings.Join(words, " ")))
			}
			return err
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false,
		"print the list as JSON, with the texts of the scenarios")
	c.Flags().BoolVar(&byTopic, "topics", false,
		"group the scenarios by topic (the default in a terminal)")
	c.Flags().StringVar(&document, "document", "",
		"list only the scenarios of the document with this `name`, such as karp")
	return c
}

// filterBySourceDocument returns the library's scenarios that come from the named source document,
// such as a paper or a lecture. The error lists the documents that exist.
func filterBySourceDocument(entries []EntryJSON, name string) ([]EntryJSON, error) {
	var found []EntryJSON
	var known []string
	for _, e := range entries {
		if strings.EqualFold(e.Document, name) {
			found = append(found, e)
		}
		known = append(known, fmt.Sprintf("\n  %-9s %s", e.Document, e.Source))
	}
	if found == nil {
		return nil, fmt.Errorf("the library has no document %q; choose one of:%s", name,
			strings.Join(slices.Compact(known), ""))
	}
	return found, nil
}

// listScenarios prints one row per scenario, and optionally a heading wherever the topic changes.
// If sections is set, each row also names the scenario's section in its document. A row has no
// outcome, because that can belong to a later case with another protocol.
func listScenarios(w io.Writer, entries []EntryJSON, headings, sections bool) error {
	// Compute the column widths here, because a tabwriter would align each topic separately.
	var id, document, protocol, section int
	for _, e := range entries {
		id = max(id, len(e.ID))
		document = max(document, len(e.Document))
		protocol = max(protocol, len(e.Protocol))
		section = max(section, len(e.Place))
	}

	var list strings.Builder
	for i, e := range entries {
		if headings && (i == 0 || e.Topic != entries[i-1].Topic) {
			fmt.Fprintf(&list, "\n%s\n", e.Topic)
		}
		fmt.Fprintf(&list, "%-*s  %-*s  %-*s  ", id, e.ID, document, e.Document, protocol,
			e.Protocol)
		if sections {
			fmt.Fprintf(&list, "%-*s  ", section, e.Place)
		}
		fmt.Fprintln(&list, e.Title)
	}
	_, err := io.WriteString(w, strings.TrimPrefix(list.String(), "\n"))
	return err
}

// EntryJSON is a scenario of the library as the page and other tools list it.
type EntryJSON struct {
	ID       string   `json:"id"`
	Title    string   `json:"title"`
	About    []string `json:"about"`
	Topic    string   `json:"topic"`
	Rank     int      `json:"rank"`
	Document string   `json:"document"`
	Source   string   `json:"source"`
	Place    string   `json:"place"`
	Protocol string   `json:"protocol"`
	Checks   []string `json:"checks"`
	Breaks   []string `json:"breaks"`
	Outcome  string   `json:"outcome"`
	Control  bool     `json:"control"`
	Previous []string `json:"previous"`
	Next     []string `json:"next"`
	Cites    []string `json:"cites"`
	Link     string   `json:"link"`
	Text     string   `json:"text"`
}

func scenarioLibraryEntries() ([]EntryJSON, error) {
	cards, err := library.Index()
	if err != nil {
		return nil, err
	}

	entries := make([]EntryJSON, len(cards))
	for i, c := range cards {
		entries[i] = EntryJSON{
			ID:       c.ID,
			Title:    c.Title,
			About:    c.About,
			Document: c.Document,
			Place:    c.Place,
			Protocol: c.Protocol,
			Checks:   emptyIfNil(c.Checks),
			Breaks:   emptyIfNil(c.Breaks),
			Outcome:  string(c.Outcome),
			Control:  c.Control,
			Previous: emptyIfNil(c.Previous),
			Next:     emptyIfNil(c.Next),
			Cites:    c.Cites,
			Link:     link.Link{Text: c.Canonical}.String(),
			Text:     c.Text,
			Topic:    c.Topic,
			Rank:     c.Rank,
			Source:   c.Source,
		}
	}

	return entries, nil
}

// emptyIfNil returns list, or an empty list if it is nil, which JSON would encode as null.
func emptyIfNil(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}
