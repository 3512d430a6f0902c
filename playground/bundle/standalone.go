package main

// A standalone page is the whole playground and one link in a single HTML file. This file builds
// its script and its template. The page (src/export/web-page.ts) and the command (package webpage)
// fill in these slots of the template:
//
//	{{fragment}}        the fragment of the link that the page opens
//	{{public-url}}      the base of the links that it copies
//	{{title}}, {{timeline}}, {{explanation}}, {{picture}}, {{steps}}
//	                    the preview for readers without scripts
//	{{text NAME SUM}}   one of the site's files, whose CRC-32 is SUM
//	{{gzip NAME SUM}}   the same, as gzip in base64
//
// The template is one of those files, without a checksum, so that a page can save itself again.
// Later releases open a saved page by reading the meta element named "fragment", which must stay
// near the start of the head. The rest of the layout may change in any release.

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/evanw/esbuild/pkg/api"
)

const (
	// standaloneTemplateFile does not end in .html, because some hosts add scripts to such files.
	standaloneTemplateFile = "standalone.txt"
	standaloneScriptFile   = "standalone.js"
)

// standaloneDataFiles are the files that the page's code fetches.
var standaloneDataFiles = []string{
	"lesson-texts.json", "lessons.json", openingFile, "synod.wasm", "texts.json", "titles.json",
}

var (
	bodyPattern = regexp.MustCompile(`(?s)<body>(.*)<noscript>`)
	// notInlinablePattern matches text that would move the end of a script element, or that the
	// HTML parser would change.
	notInlinablePattern = regexp.MustCompile(`(?i)</?script[\s/>]|\x00`)
)

// fileSlot is the place of one of the site's files in the template.
type fileSlot struct{ Name, Sum string }

// writeStandalone adds the script and the template to out, which must hold the rest of the page.
func writeStandalone(source, out string) error {
	if err := bundleStandaloneScript(source, out); err != nil {
		return err
	}
	sheets := append(slices.Clone(pageStyleSheets), "src/standalone/preview.css")
	style, err := minifyStyleSheets(source, sheets)
	if err != nil {
		return err
	}
	fields, err := standaloneFields(out, style)
	if err != nil {
		return err
	}

	layout, err := template.New("template.html").Delims("[[", "]]").
		ParseFiles(filepath.Join(source, "src/standalone/template.html"))
	if err != nil {
		return err
	}
	var text bytes.Buffer
	if err := layout.Execute(&text, fields); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(out, standaloneTemplateFile), text.Bytes(), 0o644)
}

// bundleStandaloneScript builds all of the page's code as one script, because a policy cannot
// allow imported modules by their hashes in every browser.
func bundleStandaloneScript(source, out string) error {
	worker, err := os.ReadFile(filepath.Join(out, "worker.js"))
	if err != nil {
		return err
	}
	quoted, err := json.Marshal(string(worker))
	if err != nil {
		return err
	}

	options := esbuildOptions(source, out, "standalone/main.ts")
	options.EntryNames = strings.TrimSuffix(standaloneScriptFile, ".js")
	options.Format = api.FormatIIFE
	options.Define = map[string]string{"WORKER_SCRIPT": string(quoted)}
	_, err = runEsbuild(options)
	return err
}

// standaloneFields returns the values that are the same in every standalone page.
func standaloneFields(out string, style []byte) (map[string]any, error) {
	inlined := []string{standaloneScriptFile, "licenses.txt"}
	others := []string{indexFile, "icon.svg"}
	files := map[string][]byte{}
	for _, name := range slices.Concat(standaloneDataFiles, inlined, others) {
		data, err := os.ReadFile(filepath.Join(out, name))
		if err != nil {
			return nil, err
		}
		files[name] = data
	}
	for _, name := range inlined {
		if found := notInlinablePattern.Find(files[name]); found != nil {
			return nil, fmt.Errorf("%s contains %q, which a script element cannot hold", name, found)
		}
	}
	body := bodyPattern.FindSubmatch(files[indexFile])
	if body == nil {
		return nil, errors.New("the body of index.html must end with a noscript element")
	}

	slot := func(name string) fileSlot {
		return fileSlot{name, fmt.Sprintf("%08x", crc32.ChecksumIEEE(files[name]))}
	}
	var dataFiles []fileSlot
	for _, name := range standaloneDataFiles {
		dataFiles = append(dataFiles, slot(name))
	}
	return map[string]any{
		"Body":       string(body[1]),
		"DataFiles":  dataFiles,
		"Icon":       base64.StdEncoding.EncodeToString(files["icon.svg"]),
		"Licenses":   slot("licenses.txt"),
		"Script":     slot(standaloneScriptFile),
		"ScriptHash": policyHash(files[standaloneScriptFile]),
		"Style":      string(style),
		"StyleHash":  policyHash(style),
	}, nil
}

// policyHash returns the source with which a Content Security Policy allows an inline element.
func policyHash(text []byte) string {
	sum := sha256.Sum256(text)
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}
