package tests

import (
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestScenarioLinkIsReadFromAnArgumentAFileOrStdin(t *testing.T) {
	t.Parallel()
	link, _, code := run(t, "link", scenarioFile(t, unsafeScenario))
	require.Zero(t, code)
	link = strings.TrimSpace(link)
	want, _, code := run(t, "show", link)
	require.Zero(t, code)
	for _, sent := range []string{
		"https://example.org/synod/" + link + "&at=3&e=0123abcd.",
		"See <https://example.org/synod/" + link[:60] + "\n" + link[60:] + ">",
		"> https://example.org/" + strings.NewReplacer("#", "%23", "=", "%3D").Replace(link) + ")",
	} {
		for how, got := range map[string][]string{
			"argument": {"", "show", sent},
			"file":     {"", "show", scenarioFile(t, sent)},
			"input":    {sent, "show", "-"},
		} {
			text, log, code := runWithInput(t, got[0], got[1:]...)
			require.Zero(t, code, "%s: %s: %s", how, sent, log)
			require.Equal(t, want, text, "%s: %s", how, sent)
		}
	}
}

func TestURLWithAScenarioIDOpensThatScenario(t *testing.T) {
	t.Parallel()
	want, _, code := run(t, "show", "L-08")
	require.Zero(t, code)
	for _, link := range []string{"https://example.org/synod/#L-08&at=12", "#l-08"} {
		text, log, code := run(t, "show", link)
		require.Zero(t, code, log)
		require.Equal(t, want, text)
	}
}

func TestTruncatedScenarioURLIsRejected(t *testing.T) {
	t.Parallel()
	link, _, _ := run(t, "link", scenarioFile(t, unsafeScenario))
	link = strings.TrimSpace(link)
	for _, cut := range []string{link[:len(link)-6], link[:len(link)-11], link[:60] + link[61:]} {
		out, log, code := run(t, "run", cut)
		require.NotZero(t, code)
		require.Empty(t, out)
		require.Contains(t, log, "the link cannot be read: link: damaged or incomplete")
	}
}

func TestRunWarnsIfItsTraceDiffersFromTheHashInTheURL(t *testing.T) {
	t.Parallel()
	link, _, _ := run(t, "link", scenarioFile(t, unsafeScenario))
	link = strings.TrimSpace(link)
	out, _, code := run(t, "run", "--json", link)
	require.Zero(t, code)
	_, hash, _ := strings.Cut(out, `"trace_hash":"`)
	_, log, _ := run(t, "run", link+"&at=3&e="+hash[:8])
	require.Empty(t, log)
	_, log, _ = run(t, "run", link+"&at=3&h=01234567")
	require.Empty(t, log, "the hash of release 0.13 covered the wording")
	_, log, code = run(t, "run", link+"&at=3&e=01234567")
	require.Zero(t, code)
	require.Contains(t, log, "differs from the one in the link (trace 01234567,")
}

func TestNonScenarioInputIsIdentifiedInTheError(t *testing.T) {
	t.Parallel()
	recording := scenarioFile(t, "\x12\x75\x01\x00\x80\x78\x0d\xf3\x00\x00")
	for _, c := range []struct{ args, wants string }{
		{"run " + recording, "it contains zero bytes; expected a file saved as UTF-8; `syn"},
		{"run " + scenarioFile(t, "t\x00i\x00t\x00"), "UTF-16 without a byte order mark"},
		{"run " + scenarioFile(t, "\xff\xfe#\x00 \x00a"), ":1: invalid UTF-16"},
		{"run " + scenarioFile(t, "{\x00}\x00\n\x00"), "UTF-16 without a byte order mark"},
		{"run " + scenarioFile(t, "\x00{\x00}\x00\n"), "UTF-16 without a byte order mark"},
		{"run " + scenarioFile(t, "{}\n{\"value\":\"caf\xe9\"}"), ":2: invalid UTF-8"},
		{"run " + scenarioFile(t, "title Caf\xe9\n"),
			":1:10: the text is not UTF-8: the byte 0xE9 comes"},
		{"run https://example.org/synod/", "the link cannot be read: link: no scenario in it"},
		{"run #s=4.AAAA", "link: unknown version"},
		{"run –json K-15", "`–json` begins with a long dash; did you mean `--json`?"},
	} {
		_, log, code := run(t, strings.Split(c.args, " ")...)
		require.Equal(t, cli.ExitBad, code, c.args)
		require.Contains(t, log, c.wants, c.args)
	}
}

func TestJoinedTraceThatEndsInsideACharacterIsRead(t *testing.T) {
	t.Parallel()
	const part = "\ufeff" + `{"kind":"chosen","at":5,"node":"S1","value":"é"}` + "\n"
	cut, _, _ := strings.Cut(part, "\xa9")
	out, log, code := run(t, "run", "--trace", scenarioFile(t, part+part+cut))
	require.Zero(t, code, log)
	require.Equal(t, 2, strings.Count(out, `"value":"é"`))
}

func TestFormattingAScenarioFileLosesNoContent(t *testing.T) {
	t.Parallel()
	clean, _, code := run(t, "fmt", scenarioFile(t, unsafeScenario))
	require.Zero(t, code)
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(unsafeScenario)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for _, saved := range []string{string(wide), strings.ReplaceAll(unsafeScenario, "\n", "\r"),
		"\ufeff" + unsafeScenario} {
		name := scenarioFile(t, saved)
		_, log, code := run(t, "fmt", "-w", name)
		require.Zero(t, code, log)
		written, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, clean, string(written))
	}
	for text, wants := range map[string]string{
		"Look at this:\n```\n" + unsafeScenario + "```\n": ":2:1: the text looks quoted",
		"seed 4\nseed 5\n" + unsafeScenario: ":1:1: " +
			"this line is overridden by a later one",
		"title a\n\x01\n": "invisible character",
	} {
		name := scenarioFile(t, text)
		_, log, code := run(t, "fmt", "-w", name)
		require.Equal(t, cli.ExitBad, code, text)
		require.Contains(t, log, wants)
		left, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, text, string(left))
	}
}

func TestLinkWithoutASiteComesWithAdviceOnStandardError(t *testing.T) {
	t.Parallel()
	out, log, _ := run(t, "link", "B-14")
	require.Regexp(t, `^#s=\S+\n$`, out)
	require.Contains(t, log, "synod play")
	_, log, _ = run(t, "link", "B-14", "--public-url=https://example.org/")
	require.Empty(t, log)
}
