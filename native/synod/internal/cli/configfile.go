package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/synodlab/synod/native/internal/textfile"
)

// configFileEntry is one entry of the --config file.
type configFileEntry struct{ location, name, value string }

// parseConfigFile reads a --config file, which is a YAML mapping like etcd's. Values are used
// verbatim, so they have the same syntax as on the command line. A list may also be a YAML
// sequence.
func parseConfigFile(file string) (all []configFileEntry, err error) {
	top, err := readDocument(file)
	if top == nil {
		return nil, err
	}

	lines := top.Content[0]
	if lines.Kind == yaml.ScalarNode && lines.Tag == "!!null" {
		return nil, nil
	}
	if lines.Kind != yaml.MappingNode {
		return nil, fmt.Errorf(
			"%s:%d: expected lines like `data-dir: /var/lib/synod`, with a space after the colon",
			file, lines.Line)
	}

	for i := 0; i < len(lines.Content); i += 2 {
		key, value := lines.Content[i], lines.Content[i+1]
		s := configFileEntry{location: file + ":" + strconv.Itoa(key.Line), name: key.Value}
		if slices.ContainsFunc(all, func(other configFileEntry) bool {
			return other.name == s.name
		}) {
			return nil, fmt.Errorf("%s: %s is given twice", s.location, s.name)
		}

		parts := []*yaml.Node{value}
		if value.Kind == yaml.SequenceNode {
			parts = value.Content
		}
		var values []string
		for _, part := range parts {
			if part.Kind != yaml.ScalarNode && adviceForEtcdFlag(s.name) == "" {
				return nil, fmt.Errorf("%s: %s: must be a value as on the command line, or a list",
					s.location, s.name)
			}
			if part.Tag != "!!null" { // null leaves the flag unset, like an empty variable
				values = append(values, part.Value)
			}
		}

		s.value = strings.Join(values, ",")
		all = append(all, s)
	}

	return all, nil
}

// readDocument returns the only YAML document in a file, or nil if there is none.
func readDocument(file string) (*yaml.Node, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("--config: %w", err)
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, MaxSettings+1))
	if err != nil {
		return nil, fmt.Errorf("--config: %w", err)
	}

	if len(content) > MaxSettings {
		return nil, fmt.Errorf("--config %s: the file must be at most 1 MiB", file)
	}
	text, err := textfile.Decode(file, content)
	if err != nil {
		return nil, err
	}
	if at := markdownFencePattern.FindIndex(text); at != nil {
		return nil, fmt.Errorf("%s:%d: this line is a Markdown code fence; remove it", file,
			textfile.LineAt(text, at[0]))
	}

	var top yaml.Node
	// The parser would see an empty line after each comment that ends in CRLF.
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = nonBreakingSpacePattern.ReplaceAll(text, []byte("$1 "))
	documents := yaml.NewDecoder(bytes.NewReader(text))
	if err := documents.Decode(&top); err == io.EOF {
		return nil, nil // the file is empty, or has only comments
	} else if err != nil {
		return nil, fmt.Errorf("%s: %s", file, strings.TrimPrefix(err.Error(), "yaml: "))
	}
	if documents.Decode(new(yaml.Node)) != io.EOF {
		return nil, fmt.Errorf("%s: must contain one document, but `---` begins a second", file)
	}
	return &top, nil
}

// markdownFencePattern matches the first or last line of a code block that was copied from
// Markdown.
var markdownFencePattern = regexp.MustCompile("(?m)^[ \t]*(```|~~~)")

// nonBreakingSpacePattern matches non-breaking spaces after a key, as in text copied from a web
// page or a word processor.
var nonBreakingSpacePattern = regexp.MustCompile(`(?m)^([\w-]+:)\x{a0}+`)
