package main

import (
	"fmt"
	"html"
	"strings"
	"unicode"
)

// trustedHTML is trusted HTML. A plain string is untrusted text, and becomes markup only when
// formatHTML escapes it. Package html/template is not used because it would force the linker to
// keep every method in the program.
type trustedHTML string

const pageTemplate trustedHTML = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>%[1]s · Synod</title>
%[3]s<style>
:root { color-scheme: light dark; background: #fff; color: #1d2026 }
@media (prefers-color-scheme: dark) { :root { background: #14161b; color: #eceef2 } }
body { font: 17px/1.5 system-ui, sans-serif; max-width: 1200px; margin: auto; padding: 20px }
h1 { font-size: 1.5em; line-height: 1.25 }
h1, p { overflow-wrap: anywhere }
a { display: inline-block; padding: 10px 18px; border-radius: 6px; text-decoration: none;
  background: #0072b2; color: #fff }
figure { margin: 24px 0; overflow-x: auto; border: 1px solid #8885; border-radius: 6px }
img { display: block }
</style>
</head>
<body>
<main>
<h1>%[1]s</h1>
<p>%[2]s</p>
%[4]s</main>
</body>
</html>
`

const openGraphTemplate trustedHTML = `<meta name="description" content="%[2]s">
<meta property="og:type" content="website">
<meta property="og:site_name" content="Synod">
<meta property="og:title" content="%[1]s">
<meta property="og:description" content="%[2]s">
<meta property="og:url" content="%[3]s/r/%[4]s">
<meta property="og:image" content="%[3]s/d/%[4]s.png">
<meta property="og:image:type" content="image/png">
<meta property="og:image:width" content="%[5]d">
<meta property="og:image:height" content="%[6]d">
<meta property="og:image:alt" content="Space-time diagram: %[1]s">
<meta name="twitter:card" content="summary_large_image">
`

// formatHTML is like Sprintf, but escapes each string argument so that it is safe inside an element
// or a quoted attribute.
func formatHTML(frame trustedHTML, values ...any) trustedHTML {
	for i, v := range values {
		if text, ok := v.(string); ok {
			values[i] = html.EscapeString(strings.Map(replaceControlChars, text))
		}
	}
	return trustedHTML(fmt.Sprintf(string(frame), values...))
}

// replaceControlChars replaces control characters with spaces. This includes bidirectional
// controls, which can disguise a text by reordering it.
func replaceControlChars(r rune) rune {
	if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
		return ' '
	}
	return r
}

// previewPage returns the preview page of a link. The path argument is the link, escaped for use in
// a URL path.
func (t *traceDiagram) previewPage(origin, path string) trustedHTML {
	title := t.svgOptions.Title
	about := t.svgOptions.About
	tags := formatHTML(openGraphTemplate, truncateForPreview(title), truncateForPreview(about),
		origin, path, previewWidthPx, previewHeightPx)
	figure := formatHTML(
		`<figure tabindex="0"><img src="/d/%s.svg" alt="Space-time diagram"></figure>`,
		path)
	return formatHTML(pageTemplate, title, about, tags,
		playgroundLink(t.svgOptions.Link, path)+figure)
}

// errorPage returns a page that explains why a link cannot be drawn. The page still links to the
// playground, which may be able to open the link.
func errorPage(why error, target, path string) trustedHTML {
	return formatHTML(pageTemplate, "This link cannot be drawn", why.Error(), "",
		playgroundLink(target, path))
}

// playgroundLink returns the paragraph that links to the playground. The page does not redirect
// there, because some chat apps would follow the redirect and miss the Open Graph tags.
func playgroundLink(target, path string) trustedHTML {
	if target == "" {
		return formatHTML("<p>To step through this run, append <code>#%s</code> to the URL of a playground. "+
			"You can start one with <code>synod play</code>.</p>\n", path)
	}
	return formatHTML("<p><a href=\"%s\">Open in the playground</a></p>\n", target)
}
