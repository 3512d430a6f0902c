package repository_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// An interactive zsh, which is the shell of macOS, reads some commands differently from bash.
func TestDocsCommandsCanBePastedIntoZsh(t *testing.T) {
	texts := markdownFiles(t)
	// `synod init` prints its commands from these templates.
	action := regexp.MustCompile(`\{\{.*?\}\}`)
	for _, name := range sourceFiles(t, ".txt") {
		if strings.Contains(name, "/setup/templates/") {
			texts[name] = action.ReplaceAllString(strings.Join(readLines(t, name), "\n"), "X")
		}
	}

	checked := 0
	for name, text := range texts {
		for _, commands := range commandsIn(text) {
			assert.Empty(t, zshHazards(commands), "%s:\n%s", name, commands)
			checked++
		}
	}
	require.Greater(t, checked, 500)
}

func TestZshCheckFindsEachHazard(t *testing.T) {
	for _, command := range []string{
		"make play # start", "# first\nmake", "f() { # why\n}", "curl host/a?b=1",
		"curl http://[::1]:2379", "jq .a[0]", "go test -run ^A", `echo "hi!there"`, "echo a!b",
		`pid="$!"`, "pid[n]=$!", "echo ${a[1]}", "[ a == b ]", "echo =ls", "scp a $host:etc",
		`echo "$(ls a?)"`, "echo 'open", "go test -run A.*B",
	} {
		assert.NotEmpty(t, zshHazards(command), command)
	}
	for _, command := range []string{
		"curl 'host/a?b=1#c'", `echo "a # b?" \*`, "a & pid=$!", "kill $!; wait", "test ! -e a",
		`[ "$a" = b ]`, "echo ${a[@]:$n:1} ${b:?} $?", "scp a $host:/etc", "open host/#play",
		`echo "$(tr -d '!a')"`, "cat <<EOF\n# a?\nEOF\n",
	} {
		assert.Empty(t, zshHazards(command), command)
	}

	text := "Run `make a`.\n\n    go b\n\n1. Then:\n\n   ```sh\n   c\n   ```\n\n" +
		"```console\n$ d \\\n  e\noutput\n```\n"
	require.ElementsMatch(t, []string{"make a", "go b", "   c\n", "d \\\n  e"}, commandsIn(text))
}

const programs = `(?:[A-Z_]+=\S* +)*(?:(?:bin/|\./)?synod|make|go|git|npm|npx|curl|etcdctl|` +
	`docker|podman|kubectl|systemctl|journalctl|scp|cp|mv|rm|mkdir|chown|echo|export|\.ci/\w+) `

var (
	fencedBlockPattern     = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$")
	promptedPattern        = regexp.MustCompile(`(?m)^ *\$ ((?:.*\\\n)*.*)`)
	indentedCommandPattern = regexp.MustCompile(`(?m)^(?:\t| {2,})(` + programs + `.*)`)
	inlineCommandPattern   = regexp.MustCompile("`(" + programs + "[^`]*)`")
	// A synopsis has placeholders, so nobody can paste it.
	synopsisPattern = regexp.MustCompile(`<[a-z]|\[options\]`)
)

// commandsIn returns the parts of a document that a reader may paste into a shell.
func commandsIn(text string) (all []string) {
	add := func(pattern *regexp.Regexp, text string) {
		for _, match := range pattern.FindAllStringSubmatch(text, -1) {
			all = append(all, match[1])
		}
	}

	prose := fencedBlockPattern.ReplaceAllString(text, "")
	add(inlineCommandPattern, prose)
	all = slices.DeleteFunc(all, synopsisPattern.MatchString)
	add(indentedCommandPattern, prose)

	for _, block := range fencedBlockPattern.FindAllStringSubmatch(text, -1) {
		isShell := slices.Contains([]string{"sh", "bash", "zsh", "shell"}, block[1])
		// A block that begins with a file's name is saved, not pasted.
		if isShell && !fileNamePattern.MatchString(block[2]) {
			all = append(all, block[2])
		} else {
			add(promptedPattern, block[2])
		}
	}
	return all
}

// fileGlobs are the patterns that are meant to match files. Unlike bash, zsh refuses a command with
// a pattern that matches none.
var fileGlobs = []string{
	"/etc/synod/data/*", "X/data/*", "admin/*.crt", "certs/node-*", "certs/node-*.crt", "data*",
	"certs/old/*.crt", "native/kubernetes/*.yaml", "/path/to/bin/package/synodlab-synod-*.tgz",
}

var (
	hereDocumentPattern = regexp.MustCompile(`(?ms)<<'?EOF'?\n.*?^ *EOF$`)
	parameterPattern    = regexp.MustCompile(`\$\{[^}]*\}|\$[?*#]`)
	wordPattern         = regexp.MustCompile(`[^\s;&|()<>]+`)
	// These apply between double quotes too.
	expansionHazards = map[string]*regexp.Regexp{
		"! recalls the history":            regexp.MustCompile(`[^$]![^\s=(]|\$!"`),
		"arrays begin at 1":                regexp.MustCompile(`\$\{\w+\[[^@*]`),
		"a colon and a letter edit a word": regexp.MustCompile(`\$\w+:[aAcehlPqQrstu]`),
	}
)

// zshHazards describes the parts of some commands that an interactive zsh reads differently.
func zshHazards(commands string) (found []string) {
	bare, expanded, balanced := maskQuotes(hereDocumentPattern.ReplaceAllString(commands, ""))
	if !balanced {
		found = append(found, "a quote is not closed")
	}
	for reason, pattern := range expansionHazards {
		if match := pattern.FindString(expanded); match != "" {
			found = append(found, match+": "+reason)
		}
	}

	bare = parameterPattern.ReplaceAllString(bare, "_")
	for _, word := range wordPattern.FindAllString(bare, -1) {
		switch {
		case word == "[" || word == "=" || slices.Contains(fileGlobs, word):
		case word[0] == '#':
			found = append(found, "a comment becomes arguments, so move it to the prose")
		case word[0] == '=':
			found = append(found, word+": a leading = looks up a program, so quote it")
		case strings.ContainsAny(word, "*?[^"):
			found = append(found, word+": quote this pattern, or add it to fileGlobs")
		}
	}
	return found
}

// maskQuotes replaces quoted characters with "%". In bare, it replaces all of them. In expanded, it
// keeps those between double quotes, where the shell still expands variables and the history.
func maskQuotes(commands string) (bare, expanded string, balanced bool) {
	outside, inside := []byte(commands), []byte(commands)
	open := []byte{0} // the quotes and parentheses that enclose the position
	for i := 0; i < len(commands); i++ {
		c, innermost := commands[i], open[len(open)-1]
		switch {
		case (c == '\'' || c == '"') && c == innermost, c == ')' && innermost == '(':
			open = open[:len(open)-1]
		case innermost == '\'':
			outside[i], inside[i] = '%', '%'
		case c == '\\' && i+1 < len(commands):
			i++
			outside[i], inside[i] = '%', '%'
		case c == '(' && (innermost != '"' || commands[i-1] == '$'):
			open = append(open, c)
		case innermost == '"':
			outside[i] = '%'
		case c == '\'' || c == '"':
			open = append(open, c)
		}
	}
	return string(outside), string(inside), len(open) == 1
}
