package webpage

// The page reads saved files in src/export/saved-page.ts. Both readers are tested with this
// package's test data.

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// Errors that ReadFragment returns.
var (
	ErrNotHTML  = errors.New("the file is not a web page")
	ErrNotSaved = errors.New(
		"it is a web page without a saved run; use a file from `synod link --html` or from Save as a web page")
	ErrStartPage = errors.New("it holds only the playground's start page, and no run")
)

// firstTagPattern matches a text that begins with a tag, after any comments, and captures the tag's
// name. A link in angle brackets is no tag.
var firstTagPattern = regexp.MustCompile(
	`(?i)^(?:\s|<!--(?s:[^-]|-[^-]|--+[^->])*--+>|<\?[^>]*>)*<(!doctype|[a-z][a-z0-9]*)[\s/>]`)

// documentTagPattern matches the names of the tags with which a whole document begins.
var documentTagPattern = regexp.MustCompile(`(?i)^(!doctype|html|head|meta|title|body)$`)

// fragmentNamePattern matches the attribute that marks the link in a saved page.
var fragmentNamePattern = regexp.MustCompile(`(?i)\bname\s*=\s*["']?fragment\b`)

// ReadFragment returns the fragment of the link in the text of a file that [Page.HTML] or the page
// has saved. It looks only at the document's head, so the text may be cut short.
func ReadFragment(text []byte) (string, error) {
	firstTag := firstTagPattern.FindSubmatch(text)
	if firstTag == nil {
		return "", ErrNotHTML
	}

	content, found := fragmentAttribute(bytes.NewReader(text))
	// An editor or a mail program may have wrapped the long line.
	fragment := strings.Join(strings.Fields(content), "")
	switch {
	case !found && !documentTagPattern.Match(firstTag[1]):
		// Markdown may begin with a tag such as <details>.
		return "", ErrNotHTML
	case found && fragment == "":
		return "", ErrStartPage
	case !strings.HasPrefix(fragment, "#"):
		return "", ErrNotSaved
	}
	return fragment, nil
}

// LooksSaved reports whether a file has the mark of a saved page anywhere, even in a tag that is cut
// short. If [ReadFragment] finds no link in such a file, the file is damaged.
func LooksSaved(text []byte) bool { return fragmentNamePattern.Match(text) }

// fragmentAttribute returns the content of the first meta element named "fragment" before the body.
func fragmentAttribute(document io.Reader) (content string, found bool) {
	tokens := html.NewTokenizer(document)
	for tokens.Next() != html.ErrorToken {
		token := tokens.Token()
		if token.DataAtom == atom.Body {
			break
		}
		if name, _ := attribute(&token, "name"); token.DataAtom == atom.Meta && name == "fragment" {
			return attribute(&token, "content")
		}
	}
	return "", false
}

func attribute(tag *html.Token, name string) (value string, found bool) {
	for _, a := range tag.Attr {
		if a.Key == name {
			return a.Val, true
		}
	}
	return "", false
}
