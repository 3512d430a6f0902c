package repository_test

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	testFuncPattern    = regexp.MustCompile(`^func ((?:Test|Fuzz|Benchmark|Example)\w*)\(`)
	selectFlagPattern  = regexp.MustCompile(` -(?:run|skip|bench) '?([A-Z][\w|]*)`)
	packageArgPattern  = regexp.MustCompile(` \./([\w./]*\w)`)
	mutantTestsPattern = regexp.MustCompile(`^tests: (\S+) (\S+)$`)
)

// The go command passes if a pattern selects no test, so a rename could turn a check off unnoticed.
func TestEveryTestPatternSelectsATest(t *testing.T) {
	testsByDir := map[string][]string{}
	for _, name := range sourceFiles(t, ".go") {
		for _, line := range readLines(t, name) {
			if m := testFuncPattern.FindStringSubmatch(line); m != nil {
				testsByDir[path.Dir(name)] = append(testsByDir[path.Dir(name)], m[1])
			}
		}
	}
	checked := 0
	for _, name := range append(sourceFiles(t, ".md"), ".ci/mutants/table.txt") {
		for i, line := range readLines(t, name) {
			// Rewrite a mutant's line as the command that it stands for.
			line = mutantTestsPattern.ReplaceAllString(line, "go test -run $2 ./$1")
			flag := selectFlagPattern.FindStringSubmatch(line)
			if flag == nil || !strings.Contains(line, "go test ") {
				continue
			}
			var tests []string
			for _, m := range packageArgPattern.FindAllStringSubmatch(line, -1) {
				tests = append(tests, testsByDir[m[1]]...)
			}
			for part := range strings.SplitSeq(flag[1], "|") {
				assert.True(t, slices.ContainsFunc(tests, regexp.MustCompile(part).MatchString),
					"%s:%d: %s selects no test", name, i+1, part)
				checked++
			}
		}
	}
	require.NotZero(t, checked)
}
