package lab

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func pictureOf(t *testing.T, source string, f runFlags) string {
	t.Helper()
	var out strings.Builder
	f.svg = true
	require.NoError(t, f.run(&out, source))
	return out.String()
}

func TestPictureOfASearchShowsWhatItFound(t *testing.T) {
	const search = `protocol textbook quorum=1
proposers P1 P2
acceptors A1 A2
explore numbers 1..2 values a b
`
	name := filepath.Join(t.TempDir(), "search.synod")
	for expectations, want := range map[string]string{
		"":                             ">breaks ",
		"expect safe chosen-once":      ">breaks chosen-once<",
		"expect violation chosen-once": ">breaks chosen-once<",
		"expect violation safe-proposal\nexpect safe chosen-once": ">breaks chosen-once<",
		"expect reachable chosen a\nexpect unreachable chosen b":  "way to chosen b",
		"expect reachable chosen a":                               "way to chosen a",
	} {
		testenv.WriteFile(t, name, []byte(search+expectations))
		picture := pictureOf(t, name, runFlags{})
		require.Contains(t, picture, want, expectations)
		require.Contains(t, picture, ">accept(", expectations)

		link := regexp.MustCompile(`<metadata>(.*)</metadata>`).FindStringSubmatch(picture)[1]
		require.Equal(t, picture, pictureOf(t, link, runFlags{}), "its link opens the drawn run")
	}

	require.NotContains(t, pictureOf(t, name, runFlags{protocol: "paxos"}), ">breaks ")
}
