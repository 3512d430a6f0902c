package lab

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/core/trace"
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

		hashes := []string{hashOfEvents(first.Log)}
		for i := range first.Scenario.Controls {
			control, err := runWithoutSearches(file, link.View{HasControl: true, Control: i})
			require.NoError(t, err, path)
			hashes = append(hashes, hashOfEvents(control.Log))
		}
		lines = append(lines, strings.Join(hashes, " "))
	}
	return lines
}

// withoutWording turns a line of a trace into one that says only what happened.
var withoutWording = [][2]string{
	{`,"line":\d+}`, `}`},
	{`,"value":".* \(invariant \\"(\w+)\\"\)"(,"note":"violates")`, `,"vvalue":"$1"$2`},
	{`("kind":"violation"),"value":"(?:[^"\\]|\\.)*"`, `$1`},
	{`,"value":"(?:[^"\\]|\\.)*"(,"note":"alarm")`, `$1`},
	{`("at":\d+,"kind":"note"),"note":"(?:[^"\\]|\\.)*"`, `$1`},
	{`"note":"torn record"`, `"fact":"torn-write"`},
	{`"note":"disk (keeps|corrupts) (\d+) of (\d+) records"`, `"fact":"disk-$1","amount":$2,"total":$3`},
	{`"note":"disk (forgets|sync) (\d+)( records|us)"`, `"fact":"disk-$1","amount":$2`},
	{`"note":"disk (stalls|lies|behaves)"`, `"fact":"disk-$1"`},
	{`"note":"disk is copied"`, `"fact":"disk-copied"`},
	{`"note":"disk is the backup"`, `"fact":"disk-restored"`},
	{`"note":"clock runs at (\d+)%"`, `"fact":"clock-rate","amount":$1`},
	{`"note":"clock jumps (\d+)us"`, `"fact":"clock-jump","amount":$1`},
	{`"note":"clock jumps back (\d+)us"`, `"fact":"clock-jump","amount":-$1`},
	{`"note":"has its log up to slot (\d+)"`, `"fact":"log-restored","amount":$1`},
	{`"note":"has lost its vote in slot (\d+)"`, `"fact":"vote-lost","amount":$1`},
	{`"note":"has repaired its disk"`, `"fact":"disk-repaired"`},
	{`,"(amount|total)":0\b`, ``},
}

// hashOfEvents returns a hash of what happened in a run, which does not depend on any sentence.
func hashOfEvents(log *trace.Log) string {
	var lines []byte
	for i := range log.Records {
		lines = log.AppendJSON(lines, i)
	}
	for _, rule := range withoutWording {
		lines = regexp.MustCompile(rule[0]).ReplaceAll(lines, []byte(rule[1]))
	}
	h := fnv.New64a()
	h.Write(lines)
	return fmt.Sprintf("%016x", h.Sum64())
}
