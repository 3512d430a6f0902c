package tests

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestHelpPrintsTheScenarioLanguage(t *testing.T) {
	var out bytes.Buffer
	root := app.Command()
	root.SetOut(&out)
	root.SetArgs([]string{"help", "scenario"})
	require.NoError(t, root.Execute())
	require.Contains(t, out.String(), scenario.Reference())
}

func TestHelpListsEachCommandUnderATask(t *testing.T) {
	var ungrouped []string
	for _, c := range app.Command().Commands() {
		if c.IsAvailableCommand() && c.GroupID == "" {
			ungrouped = append(ungrouped, c.Name())
		}
	}
	require.ElementsMatch(t, []string{"licenses", "version"}, ungrouped)
}

func TestHelpRefusesAnUnknownTopic(t *testing.T) {
	t.Parallel()
	for args, expected := range map[string]string{
		"help nope":           `unknown command or topic "nope"`,
		"help member nope":    `unknown command or topic "member nope"`,
		"help scenario extra": `unknown command or topic "scenario extra"`,
		"member nope":         `unknown command "member nope"`,
		"nope":                `unknown command "nope"`,
	} {
		out, log, code := run(t, strings.Fields(args)...)
		require.Equal(t, cli.ExitBad, code, args)
		require.Contains(t, log, expected)
		require.Empty(t, out)
	}
	for _, args := range []string{"", "help", "help member add", "member", "help help"} {
		out, _, code := run(t, strings.Fields(args)...)
		require.Zero(t, code, args)
		require.Contains(t, out, "Usage:", args)
	}
}

func TestInvalidPublicURLIsRefused(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"run K-15", "link K-15", "fuzz --seeds 1"} {
		_, log, code := run(t, append(strings.Fields(args), "--public-url", "there")...)
		require.Equal(t, cli.ExitBad, code, args)
		require.Contains(t, log, `--public-url "there"`, args)
	}
}

func TestCommandFailsIfItsOutputCannotBeWritten(t *testing.T) {
	t.Parallel()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		testenv.Missing(t, "%v", err)
	}
	defer full.Close()
	for _, args := range []string{"run --svg K-15", "run --trace K-15", "run K-15", "show K-15",
		"link K-15", "fmt K-15", "library", "protocols", "help scenario"} {
		c := synod(t.Context(), strings.Fields(args)...)
		log := new(bytes.Buffer)
		c.Stdout, c.Stderr = full, log
		require.Error(t, c.Run(), args)
		require.Equal(t, cli.ExitBad, c.ProcessState.ExitCode(), args)
		require.Contains(t, log.String(), "no space left", args)
	}
}
