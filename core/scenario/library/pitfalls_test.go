package library_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const propertiesLink = "../../../../native/docs/reference/statements.md#properties"

const pitfallsPage = `# Common mistakes in Paxos implementations

Each row is about one rule, and all but B-09 are scenarios. Most of them break the rule, show what
happens, and then run the same steps with the rule in place. B-56 to B-60 replay schedules that once
broke Synod itself. The code cites a scenario where it enforces the rule. These commands run
one and check its expectations, print its events, and print its link for the playground:

    go run ./native/synod run B-14
    go run ./native/synod run --trace B-14
    go run ./native/synod link B-14

*Breaks* names the [properties](` + propertiesLink + `)
that are violated. Where it is empty, the scenario shows a failure that no safety property covers,
such as a cluster that stops or a client that is misled, or it shows the rule at work.

| Id | Scenario | What happens | Breaks |
|---|---|---|---|
`

// B-09 is not a scenario, because the language has no files.
const notAScenario = "| B-09 | Log files are deleted in the wrong order | A crash while " +
	"several files are being deleted leaves a gap, and the records after it still count as " +
	"durable. The list of files must be replaced first, atomically. " +
	"[crash_test.go](../../../../native/disk/crash_test.go) crashes at every step. " +
	"There is no scenario, because the language has no files. | |\n"

// breaksRemarks explains the cells of the column Breaks that a scenario's description does not.
var breaksRemarks = map[string]string{
	"B-32": "None, because the logs agree. Only the states differ.",
	"B-52": ", in a further case: replies are lost, and the client's retry is executed again",
}

func breaksCell(id string, properties []string) string {
	var links []string
	for _, name := range properties {
		links = append(links, "["+name+"]("+propertiesLink+")")
	}
	return strings.Join(links, ", ") + breaksRemarks[id]
}

// pitfalls/README.md is generated from the scenarios. `make reference` regenerates it.
func TestPitfallsPageIsUpToDate(t *testing.T) {
	testenv.Generator(t)
	var page strings.Builder
	page.WriteString(pitfallsPage)
	files := map[string]string{}
	paths, err := filepath.Glob("pitfalls/*.synod")
	require.NoError(t, err)
	for _, path := range paths {
		name := filepath.Base(path)
		files[name[:len("B-01")]] = name
	}
	for _, c := range mustIndex(t) {
		if c.Document != "pitfalls" {
			continue
		}
		if c.ID == "B-10" {
			page.WriteString(notAScenario)
		}
		fmt.Fprintf(&page, "| [%s](%s) | %s | %s | %s |\n",
			c.ID, files[c.ID], escapeTableCell(c.Title),
			escapeTableCell(strings.Join(c.About, " ")), breaksCell(c.ID, c.Breaks))
	}
	if os.Getenv("SYNOD_REFERENCE") != "" {
		require.NoError(t, os.WriteFile("pitfalls/README.md", []byte(page.String()), 0o666))
	}
	kept, err := os.ReadFile("pitfalls/README.md")
	require.NoError(t, err)
	if page.String() != string(kept) {
		t.Error("run `make reference` to update core/scenario/library/pitfalls/README.md")
	}
}

// escapeTableCell escapes the characters that are special in a Markdown table.
func escapeTableCell(s string) string {
	return strings.NewReplacer("|", `\|`, "*", `\*`, "_", `\_`, "<", "&lt;").Replace(s)
}

var pitfallIDPattern = regexp.MustCompile(`\bB-[0-9][0-9]\b`)

// Every pitfall ID that the code cites must be listed in pitfalls/README.md.
func TestPitfallsPageListsEveryCitedPitfall(t *testing.T) {
	page, err := os.ReadFile("pitfalls/README.md")
	require.NoError(t, err)
	cited := 0
	count := func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() ||
			(filepath.Ext(path) != ".go" && filepath.Base(path) != "table.txt") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, id := range pitfallIDPattern.FindAllString(string(text), -1) {
			cited++
			if !strings.Contains(string(page), id) {
				t.Errorf("%s cites %s, which pitfalls/README.md lacks; add the scenario, and run `make reference`",
					path, id)
			}
		}
		return err
	}
	for _, root := range []string{"../../../core", "../../../native", "../../../.ci/mutants"} {
		require.NoError(t, filepath.WalkDir(root, count))
	}
	require.Greater(t, cited, 300)
}
