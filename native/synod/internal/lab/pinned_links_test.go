package lab

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/link"
)

// pinnedHashes lists files with links of earlier releases, by their paths from the repository's
// root. For each link, it has the hashes of the first run and of its controls. The code of release
// 0.13 computed them, so never regenerate them.
const pinnedHashes = "testdata/pinned-hashes.json"

var linkPattern = regexp.MustCompile(`#[sl]=\d\.[\w&=-]+`)

func TestLinksOfEarlierReleasesOpenWithTheSameEvents(t *testing.T) {
	testenv.Slow(t)
	var pinned map[string][]string
	require.NoError(t, json.Unmarshal(testenv.ReadFile(t, pinnedHashes), &pinned))
	require.NotEmpty(t, pinned)

	for name, want := range pinned {
		require.Equal(t, want, hashesOfLinksIn(t, filepath.Join("../../../..", name)), name)
	}
}

// hashesOfLinksIn returns a line of hashes for a saved page, or for each link in another file.
func hashesOfLinksIn(t *testing.T, path string) (lines []string) {
	sources := []string{path}
	if filepath.Ext(path) != ".html" {
		sources = linkPattern.FindAllString(string(testenv.ReadFile(t, path)), -1)
	}

	for _, source := range sources {
		file, err := loadAndParseScenario(source)
		require.NoError(t, err, path)
		first, err := runWithoutSearches(file, link.View{})
		require.NoError(t, err, path)

		hashes := []string{fmt.Sprintf("%016x", first.Hash())}
		for i := range first.Scenario.Controls {
			control, err := runWithoutSearches(file, link.View{HasControl: true, Control: i})
			require.NoError(t, err, path)
			hashes = append(hashes, fmt.Sprintf("%016x", control.Hash()))
		}
		lines = append(lines, strings.Join(hashes, " "))
	}
	return lines
}
