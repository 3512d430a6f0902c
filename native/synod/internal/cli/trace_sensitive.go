package cli

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// The page has the same patterns in model/sensitive.ts. Both are tested with the examples in
// testdata/sensitive.json. They err on the side of a warning.
var (
	// addressPattern matches an IPv4 address, an IPv6 address in brackets or with "::", a host with
	// a port, and a domain name of at least three parts.
	addressPattern = regexp.MustCompile(
		`(?i)\d+\.\d+\.\d+\.\d+|\]:\d|[\da-f]::|::[\da-f]|[a-z][\w.-]*:\d{2,5}\b|[a-z][\w-]*\.[\w-]+\.[a-z]{2,}`)
	// pathPattern matches a slash or a backslash next to a letter, or at the start of a word.
	pathPattern = regexp.MustCompile(`(?i)[a-z][/\\]|[/\\][a-z]|(^|\s)\.*/\S`)
	// notAPathPattern matches the words with a slash in the messages of a node and its system.
	notAPathPattern = regexp.MustCompile(`\bi/o\b|input/output|B/s\b|\s/healthz\b|\bHTTP/|\w+://`)
	// keyPattern matches the commands that a node with --trace-values records with their keys.
	keyPattern = regexp.MustCompile(`^(put|get|delete) `)
)

// SensitiveContents lists what a trace holds that its sender may not want to share: "addresses",
// "paths", and "keys or values". The first two come from error and health messages, which the
// account may quote.
func SensitiveContents(log *trace.Log) []string {
	var addresses, paths, keys bool
	isChecked := map[trace.Value]bool{} // most notes repeat
	for i := range log.Records {
		x := &log.Records[i]
		// Digests have no space, and skipping them keeps a full recorder fast.
		if value := log.Names.Bytes(x.Value); !keys && bytes.IndexByte(value, ' ') >= 0 {
			keys = keyPattern.Match(value)
		}
		if x.Note == 0 || isChecked[x.Note] {
			continue
		}
		isChecked[x.Note] = true
		note := log.Names.Text(x.Note)
		addresses = addresses || addressPattern.MatchString(note)
		paths = paths || pathPattern.MatchString(notAPathPattern.ReplaceAllString(note, " "))
	}

	contents := []string{}
	if addresses {
		contents = append(contents, "addresses")
	}
	if paths {
		contents = append(contents, "paths")
	}
	if keys {
		contents = append(contents, "keys or values")
	}
	return contents
}

// SensitiveNotice returns a sentence for the sender about the result of SensitiveContents, or "" if
// that is empty.
func SensitiveNotice(contents []string) string {
	if len(contents) == 0 {
		return ""
	}
	list := strings.Join(contents, " and ")
	if len(contents) > 2 {
		list = strings.Replace(list, " and ", ", ", len(contents)-2)
	}
	return "This trace holds " + list + ", so take care where you send it."
}
