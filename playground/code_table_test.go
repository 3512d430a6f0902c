package playground_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTableOfRulesNamesFunctionsThatExist(t *testing.T) {
	page, err := os.ReadFile("docs/course-to-code.md")
	require.NoError(t, err)
	links := regexp.MustCompile("`"+`(?:(\w+)\.)?(\w+)`+"`"+`\]\((.*?)\)`).
		FindAllStringSubmatch(string(page), -1)
	require.Greater(t, len(links), 7)
	for _, link := range links {
		receiver, name, file := link[1], link[2], link[3]
		source, err := os.ReadFile(filepath.Join("docs", file))
		require.NoError(t, err)
		declaration := regexp.MustCompile(`func (\(\w+ \*` + receiver + `\) )?` + name + `\(`)
		require.True(t, declaration.Match(source), "%s has no %s", file, name)
	}
}
