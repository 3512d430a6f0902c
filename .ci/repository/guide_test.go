package repository_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// docTableRowPattern matches a row of a table in a package comment: a description, a file and a
// function.
var docTableRowPattern = regexp.MustCompile(`^//\t.*\S {2,}([\w./]+\.go) +(\w+)$`)

func TestPackageDocsNameFunctionsThatExist(t *testing.T) {
	for _, dir := range []string{"core/paxos", "native/node", "native/internal/engine"} {
		found := 0
		for _, line := range readLines(t, dir+"/doc.go") {
			m := docTableRowPattern.FindStringSubmatch(line)
			if m == nil {
				continue
			}
			found++
			code := strings.Join(readLines(t, dir+"/"+m[1]), "\n")
			require.Regexp(t, `(?m)^func (\([^)]*\) )?`+m[2]+`\(`, code, "%s: %s", dir, line)
		}
		require.NotZero(t, found, dir)
	}
}
