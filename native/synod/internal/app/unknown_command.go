package app

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// synonyms lists, for some commands, the words that other programs use for the same task. They only
// lead to a suggestion.
var synonyms = map[string][]string{
	"synod backup":        {"snapshot", "save", "dump"},
	"synod del":           {"delete", "remove", "rm"},
	"synod disk verify":   {"check"},
	"synod get":           {"read", "ls"},
	"synod library":       {"list", "ls", "search", "find", "examples", "scenarios"},
	"synod link":          {"share", "url", "html", "export"},
	"synod member lead":   {"move-leader", "transfer"},
	"synod member list":   {"ls", "status"},
	"synod member remove": {"delete", "del", "rm"},
	"synod play":          {"start", "demo", "playground", "web", "ui", "open"},
	"synod put":           {"set", "write"},
	"synod run":           {"simulate", "check"},
	"synod serve":         {"start", "daemon"},
	"synod status":        {"health", "info"},
}

// addSynonyms makes c and the commands below it the suggestions for their synonyms.
func addSynonyms(c *cobra.Command) {
	c.SuggestFor = append(c.SuggestFor, synonyms[c.CommandPath()]...)
	for _, below := range c.Commands() {
		addSynonyms(below)
	}
}

// commandSuggestions returns a suffix for cobra's error about an unknown command, or "" for any
// other error. It replaces cobra's own suggestions, which include every name within two edits.
func commandSuggestions(root *cobra.Command, err error) string {
	var word string
	if _, err := fmt.Sscanf(err.Error(), `unknown command %q for "synod"`, &word); err != nil {
		return ""
	}
	names := cli.SimilarCommands(root, word)
	if len(names) == 0 {
		return cli.WithHelp("", root, "commands")
	}
	return "\n\nDid you mean this?\n\t" + strings.Join(names, "\n\t")
}
