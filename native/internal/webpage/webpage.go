// Package webpage writes the playground and a link as one HTML file, which works without a network.
// It fills in the template that playground/bundle/standalone.go describes, as the page itself does.
// It also reads the link back from such a file.
package webpage

import (
	"encoding/base64"
	"errors"
	"html"
	"net/http"
	"regexp"
	"strings"

	"github.com/synodlab/synod/native/internal/timeline"
)

const (
	templateFile    = "standalone.txt"
	maxDiagramBytes = 400_000
)

var slotPattern = regexp.MustCompile(`\{\{[^{}]+\}\}`)

// Page is the content of a file. Its texts are plain text, and are shown where scripts do not run.
type Page struct {
	Fragment    string // the link that the file opens; if it is empty, the file opens Play
	PublicURL   string // the base of the links that the file copies; may be empty
	Title       string
	Timeline    *timeline.Timeline // drawn right below the title; may be nil
	Explanation []string           // the paragraphs above the diagram; empty ones are left out
	Diagram     []byte             // an SVG image; may be empty
	Steps       []string           // a numbered list below the diagram
}

// HTML returns the file. It takes the template and the code from a handler of the playground.
func (p *Page) HTML(site http.Handler) (string, error) {
	template, err := fetch(site, templateFile)
	if err != nil {
		return "", err
	}

	fields := p.fields()
	// Only the template is searched for slots, so a user's text cannot pass for one.
	filled := slotPattern.ReplaceAllStringFunc(string(template), func(slot string) string {
		slot = strings.Trim(slot, "{}")
		if text, found := fields[slot]; found {
			return text
		}
		text, failure := embeddedFile(site, slot)
		err = errors.Join(err, failure)
		return text
	})
	return filled, err
}

// fields returns the HTML for each slot that does not name a file.
func (p *Page) fields() map[string]string {
	steps := elements("li", p.Steps)
	if steps != "" {
		steps = "<h2>What happens</h2>\n<ol>\n" + steps + "</ol>"
	}
	return map[string]string{
		"fragment":    html.EscapeString(p.Fragment),
		"public-url":  html.EscapeString(p.PublicURL),
		"title":       html.EscapeString(p.Title),
		"timeline":    timelineHTML(p.Timeline),
		"explanation": elements("p", p.Explanation),
		"picture":     figure(p.Diagram),
		"steps":       steps,
	}
}

func elements(tag string, texts []string) string {
	var all strings.Builder
	for _, text := range texts {
		if text != "" {
			all.WriteString("<" + tag + ` dir="auto">` + html.EscapeString(text) + "</" + tag + ">\n")
		}
	}
	return all.String()
}

func figure(svg []byte) string {
	if len(svg) == 0 {
		return ""
	}
	if len(svg) > maxDiagramBytes {
		return "<p>The diagram is too large for this preview.</p>"
	}
	source := "data:image/svg+xml;base64," + base64.StdEncoding.EncodeToString(svg)
	return `<figure tabindex="0"><img alt="The nodes and their messages" src="` + source +
		`"></figure>`
}
