package link

import (
	"regexp"
	"strings"
)

// The page applies the rules of this file in src/engine/text-version.ts, to links and to the texts
// that a browser has stored. Both are tested with testdata/migrations.json.

var (
	linePattern = regexp.MustCompile(`[^\r\n]+`)
	// protocolLinePattern matches a `protocol` or `control` line, and captures the protocol's name
	// and any comma after it. An option, a variable, a comment or nothing must follow, so that the
	// prose of a lesson does not match. It accepts typographic spaces, and quoting.
	protocolLinePattern = regexp.MustCompile(
		`(?i)^[>\s\p{Zs}\p{Cf}]*(?:protocol|control)[,\s\p{Zs}\p{Cf}]+([\w$][^\s\p{Zs}#.,]*)` +
			`(?:([\s\p{Zs}]*,[\s\p{Zs}]*)(?:$|[#$]|[^\s\p{Zs}]+=)|` +
			`[\s\p{Zs}]*(?:$|#)|[\s\p{Zs}]+(?:\$|[^\s\p{Zs}]+=))`)
	// batchSelectorPattern matches the start of a selector such as accept(m1), for every name of a
	// message that can carry several entries, and for a variable.
	batchSelectorPattern = regexp.MustCompile(
		`(?i)(?:\b(?:prom|promise|ready|ok|acc|accept\??|propose|store|accepted|lrn|learn|success|` +
			`chosen|commit|execute|[qr][123])|\$\w+|\})\(`)
	votesLinePattern = regexp.MustCompile(`(?im)^[ \t]*explore[ \t]+votes[ \t][^\r\n]*`)
	// ambiguousVotePattern matches a vote whose value needs quotes from version 3 on.
	ambiguousVotePattern = regexp.MustCompile(
		`(?i)(\( *0*[1-9]\d* *, *)(none|null|nil|nothing|undefined|n/a|\\bot|''|\{\}|--|[-–—−⊥⟂∅ø])( *\))`)
)

// A defaultsChange is a change of a protocol's defaults between two versions of the text.
type defaultsChange struct {
	// nameParts holds parts of the protocol's name. A word processor may replace its hyphens, and
	// variables may supply some of its parts.
	nameParts []string
	option    string // selects the old defaults
}

var (
	changeAfterVersion1 = defaultsChange{[]string{"multi"}, "defaults=0.12"}
	changeAfterVersion2 = defaultsChange{[]string{"phase", "commit"}, "defaults=0.14"}
	// changeOfSelectors applies only to a text that batchSelectorPattern matches.
	changeOfSelectors = defaultsChange{[]string{"multi"}, "defaults=0.14"}
)

// migrate converts a text of the given version to the newest, so that it keeps its runs. In version
// 1, multi-paxos has other defaults, and a lesson may quote its scenarios. Up to version 2,
// the commit protocols have other defaults, accept(m1) selects no batch, and `(3,null)` is a vote for
// the value null. The text is a scenario, a lesson or a trace, and need not be valid. Its lines keep
// their numbers.
func migrate(text, version string) string {
	if version == "1" {
		text = changeAfterVersion1.keepOldDefaults(unwrapLessonBlocks(text))
	}
	if version == "1" || version == "2" {
		text = quoteAmbiguousVotes(changeAfterVersion2.keepOldDefaults(text))
		if batchSelectorPattern.MatchString(text) {
			text = changeOfSelectors.keepOldDefaults(text)
		}
	}
	return text
}

func quoteAmbiguousVotes(text string) string {
	return votesLinePattern.ReplaceAllStringFunc(text, func(line string) string {
		return ambiguousVotePattern.ReplaceAllString(line, `$1"$2"$3`)
	})
}

// versionFor returns the version with which to write a text. Only a text that version 2 would
// misread gets version 3, so that all others open in a playground that is not yet upgraded.
func versionFor(text string) string {
	if migrate(text, "2") == text && !strings.Contains(text, changeAfterVersion2.option) {
		return "2"
	}
	return "3"
}

// keepOldDefaults adds the option to each line that may name the protocol.
func (c *defaultsChange) keepOldDefaults(text string) string {
	if !c.isNamedIn(text) {
		return text
	}
	return linePattern.ReplaceAllStringFunc(text, c.addOption)
}

func (c *defaultsChange) isNamedIn(text string) bool {
	for _, part := range c.nameParts {
		if !strings.Contains(text, part) {
			return false
		}
	}
	return true
}

func (c *defaultsChange) addOption(line string) string {
	match := protocolLinePattern.FindStringSubmatchIndex(line)
	if match == nil {
		return line
	}
	start, end := match[2], match[3]
	// A variable may stand for the protocol, and the other protocols ignore the option.
	name := line[start:end]
	if !c.isNamedIn(name) && !strings.Contains(name, "$") {
		return line
	}
	rest := line[end:]
	// A line cannot have the option twice. If it names an earlier release, that applies to every
	// protocol. If it names the newest, then its author has chosen to follow later releases.
	options, _, _ := strings.Cut(rest, "#")
	if strings.Contains(options, "defaults=") {
		return line
	}
	// A comma after the new option would continue its list of values.
	if afterComma := match[5]; afterComma >= 0 {
		rest = " " + line[afterComma:]
	}
	return line[:end] + " " + c.option + rest
}
