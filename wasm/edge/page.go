package main

import (
	"fmt"
	"html"
	"strings"
	"unicode"
)

// markup is HTML. Any string is text, and becomes markup only through fill. Package html/template
// would make the linker keep every method of the program.
type markup string

const pageFrame markup = `<!doctype html>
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

const openGraph markup = `<meta name="description" content="%[2]s">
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

// fill is Sprintf that escapes each string, for an element or a quoted attribute.
func fill(frame markup, values ...any) markup {
	for i, v := range values {
		if text, ok := v.(string); ok {
			values[i] = html.EscapeString(strings.Map(visible, text))
		}
	}
	return markup(fmt.Sprintf(string(frame), values...))
}

// visible takes out control characters, and the marks by which a text reads as another.
func visible(r rune) rune {
	if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
		return ' '
	}
	return r
}

// page returns the page of a link. Path is the link as a part of an address.
func (p *picture) page(origin, path string) markup {
	title, about := p.sheet.Title, p.sheet.About
	tags := fill(openGraph, shortened(title), shortened(about), origin, path, cardWidth, cardHeight)
	figure := fill(`<figure tabindex="0"><img src="/d/%s.svg" alt="Space-time diagram"></figure>`,
		path)
	return fill(pageFrame, title, about, tags, wayOn(p.sheet.Link, path)+figure)
}

// refusalPage says why a link has no picture. The playground may open it all the same.
func refusalPage(why error, target, path string) markup {
	return fill(pageFrame, "This link has no picture", why.Error(), "", wayOn(target, path))
}

// wayOn leads to the playground. It is no redirect: some chats would follow it, and lose the tags.
func wayOn(target, path string) markup {
	if target == "" {
		return fill("<p>To step through it, put <code>#%s</code> behind the address of a "+
			"playground. <code>synod play</code> starts one.</p>\n", path)
	}
	return fill("<p><a href=\"%s\">Open in the playground</a></p>\n", target)
}
