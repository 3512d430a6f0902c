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
)

// changedProtocol is the start of the name multi-paxos. A word processor may replace the hyphen.
const changedProtocol = "multi"

// migrate converts a text of version 1 to version 2, so that it keeps its runs. In version 1,
// multi-paxos has other defaults, which the option defaults=0.12 selects, and a lesson may quote
// its scenarios. The text is a scenario, a lesson or a trace, and need not be valid. Its lines keep
// their numbers.
func migrate(text string) string {
	text = unwrapLessonBlocks(text)
	if !strings.Contains(text, changedProtocol) {
		return text
	}
	return linePattern.ReplaceAllStringFunc(text, migrateLine)
}

func migrateLine(line string) string {
	match := protocolLinePattern.FindStringSubmatchIndex(line)
	if match == nil {
		return line
	}
	start, end := match[2], match[3]
	// A variable may stand for multi-paxos, and the other protocols ignore the option.
	name := line[start:end]
	if !strings.HasPrefix(name, changedProtocol) && !strings.Contains(name, "$") {
		return line
	}
	rest := line[end:]
	// A comma after the new option would continue its list of values.
	if afterComma := match[5]; afterComma >= 0 {
		rest = " " + line[afterComma:]
	}
	return line[:end] + " defaults=0.12" + rest
}
