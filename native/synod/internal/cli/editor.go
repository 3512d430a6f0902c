package cli

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/synodlab/synod/native/internal/safefile"
)

// An Editor changes some of a folder's settings, and keeps the others and the comments. Only Set
// adds a setting that the file does not have.
type Editor struct{ mapping *yaml.Node }

// EditSettings lets change edit the settings of a folder, and saves the result.
func EditSettings(dir string, change func(Editor)) error {
	if entries, err := readConfigFile(dir); err != nil || len(entries) == 0 {
		return err
	}
	file, err := filepath.EvalSymlinks(filepath.Join(dir, FolderSettings))
	if err != nil {
		return err
	}
	document, err := readDocument(file)
	if document == nil {
		return err
	}
	change(Editor{document.Content[0]})
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(document), encoder.Close()); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	// The encoder drops the empty lines between groups of settings.
	spaced := lineBeforeComment.ReplaceAll(text.Bytes(), []byte("$1\n#"))
	return safefile.Replace(file, spaced, 0o600)
}

var lineBeforeComment = regexp.MustCompile(`(?m)^([^#\n].*\n)#`)

// EditList replaces the items of a setting, which is a YAML sequence or has commas between them.
func (e Editor) EditList(name string, change func(items []string) []string) {
	i := e.index(name)
	if i < 0 {
		return
	}

	list := e.mapping.Content[i+1]
	var old []string
	for _, part := range append([]*yaml.Node{list}, list.Content...) {
		if part.Value != "" && part.Tag != "!!null" {
			for item := range strings.SplitSeq(part.Value, ",") {
				old = append(old, strings.TrimSpace(item))
			}
		}
	}

	switch items := change(slices.Clone(old)); {
	case slices.Equal(items, old):
	case list.Kind != yaml.SequenceNode:
		list.SetString(strings.Join(items, ","))
	default:
		for i, item := range items {
			if i == len(list.Content) {
				list.Content = append(list.Content, &yaml.Node{Style: yaml.DoubleQuotedStyle})
			}
			list.Content[i].SetString(item)
		}
		list.Content = list.Content[:len(items)]
	}
}

// Set gives a setting a single value.
func (e Editor) Set(name, value string) {
	if e.index(name) < 0 {
		key := &yaml.Node{Kind: yaml.ScalarNode, Value: name}
		e.mapping.Content = append(e.mapping.Content, key, new(yaml.Node))
	}
	node := e.mapping.Content[e.index(name)+1]
	*node = yaml.Node{Kind: yaml.ScalarNode, Value: value, LineComment: node.LineComment}
}

// Delete removes a setting and its comment.
func (e Editor) Delete(name string) {
	if i := e.index(name); i >= 0 {
		e.mapping.Content = slices.Delete(e.mapping.Content, i, i+2)
	}
}

func (e Editor) index(name string) int {
	for i := 0; i < len(e.mapping.Content); i += 2 {
		if e.mapping.Content[i].Value == name {
			return i
		}
	}
	return -1
}
