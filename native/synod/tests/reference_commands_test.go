package tests

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/ctl"
)

const flagTableHeader = "\n| Flag | Description |\n|---|---|\n"

// connectionFlags are the flags with which commands reach a cluster. The reference lists them once.
var connectionFlags = []string{"endpoint", "config", "cacert", "cert", "key", "user", "password"}

func sentence(text string) string {
	return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".") + "."
}

func flagRow(f *pflag.Flag) string {
	value, usage := pflag.UnquoteUsage(f)
	// The default number of workers depends on the machine, and the usage describes it.
	if f.Name != "workers" && !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		usage += " (default: `" + strings.Trim(f.DefValue, "[]") + "`)"
	}
	return tableRow("`"+strings.TrimSpace("--"+f.Name+" "+value)+"`", sentence(usage))
}

// flagTable lists the flags that a command defines itself. If it has all connection flags, the
// table leaves out their rows in shared. It only names a flag whose row is already in lastRows,
// which the subcommands of one command share.
func flagTable(c *cobra.Command, shared string, lastRows map[string]string) (text string) {
	connects := !slices.ContainsFunc(connectionFlags, func(name string) bool {
		return c.LocalFlags().Lookup(name) == nil
	})
	var repeated []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		switch row := flagRow(f); {
		case connects && strings.Contains(shared, row):
		case row == lastRows[f.Name]:
			repeated = append(repeated, "`--"+f.Name+"`")
		default:
			text += row
			lastRows[f.Name] = row
		}
	})
	if text != "" {
		text = flagTableHeader + text
	}
	if len(repeated) > 0 {
		text += "\nFlags as above: " + strings.Join(repeated, ", ") + "\n"
	}
	if connects {
		text += "\nIt takes the [connection flags](cluster-commands.md#connection-flags).\n"
	}
	return text
}

func usageOf(c *cobra.Command) string { return strings.Replace(c.UseLine(), " [flags]", "", 1) }

func commandSections(c *cobra.Command, shared string, lastRows map[string]string) string {
	text := fmt.Sprintf("\n## %s\n\n%s\n", c.CommandPath(), sentence(c.Short))
	// Without arguments, the usage would only repeat the heading.
	if !c.HasSubCommands() && usageOf(c) != c.CommandPath() {
		text += textBlock(usageOf(c))
	}
	if c.Example != "" {
		text += "\nFor example:\n\n```sh" +
			strings.ReplaceAll("\n"+strings.Trim(c.Example, "\n"), "\n  ", "\n") + "\n```\n"
	}
	text += flagTable(c, shared, lastRows)
	// These many commands and their texts come from etcdctl, so one line for each is enough.
	if ctl.Owns(c) {
		return text + "\n## Subcommands\n\n| Command | Description | Flags |\n|---|---|---|\n" +
			commandRows(c)
	}
	for _, sub := range c.Commands() {
		text += commandSections(sub, shared, lastRows)
	}
	return text
}

func commandRows(c *cobra.Command) (rows string) {
	for _, sub := range c.Commands() {
		rows += commandRows(sub)
	}
	if c.HasSubCommands() {
		return rows
	}
	var flags []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			flags = append(flags, "`--"+f.Name+"`")
		}
	})
	return tableRow("`"+usageOf(c)+"`", sentence(c.Short), strings.Join(flags, ", "))
}

func TestReferenceListsEveryFlag(t *testing.T) {
	testenv.Generator(t)
	pages := []struct{ file, title, commands string }{
		{"flags.md", "Flags of a node", "serve"},
		{"client-commands.md", "Commands for keys, leases and users", "ctl"},
		{"cluster-commands.md", "Commands for a running cluster",
			"bench clients du history member status trace"},
		{"setup-commands.md", "Commands for setup and recovery",
			"backup cert disk init licenses play restore revert take-over version witness"},
		{"scenario-commands.md", "Commands for scenarios and testing",
			"explore fmt fuzz library link protocols replay run show"},
	}
	left := map[string]*cobra.Command{}
	for _, c := range app.Command().Commands() {
		// The short forms are listed under `synod ctl`.
		if c.IsAvailableCommand() && (!ctl.Owns(c) || c.HasSubCommands()) {
			left[c.Name()] = c
		}
	}
	var shared string
	for _, name := range connectionFlags {
		shared += flagRow(left["status"].Flag(name))
	}
	for _, page := range pages {
		text := "# " + page.title + "\n\nRun a command with `--help` for a longer description. " +
			"The flags of a command also apply to its subcommands.\n"
		if page.file == "cluster-commands.md" {
			text += "\n## Connection flags\n\nEvery command that talks to a cluster takes these " +
				"flags.\n" + flagTableHeader + shared
		}
		for name := range strings.FieldsSeq(page.commands) {
			text += commandSections(left[name], shared, map[string]string{})
			delete(left, name)
		}
		checkReference(t, page.file, text)
	}
	require.Empty(t, left, "these commands are on no page")
}
