package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/playground/links"
)

// policy lets nothing run or load from elsewhere, should a stranger's text ever become markup.
const policy = "default-src 'none'; style-src 'unsafe-inline'; img-src 'self'; base-uri 'none'; " +
	"form-action 'none'"

// previews serves the pictures and the pages of links.
type previews struct {
	playground string // its address; empty: there is none
}

// checked gives serve the link of a request, unless the playground's address is none.
func (v previews) checked(serve func(http.ResponseWriter, *http.Request, string)) http.HandlerFunc {
	u, err := url.Parse(v.playground)
	valid := v.playground == "" || err == nil && u.Host != "" &&
		(u.Scheme == "https" || u.Scheme == "http") && !strings.Contains(v.playground, "#")
	return func(w http.ResponseWriter, r *http.Request) {
		if !valid {
			refuse(w, http.StatusInternalServerError, "this worker's PLAYGROUND_URL is wrong; "+
				"expected an address like https://example.org/synod/")
			return
		}
		w.Header().Set("Content-Security-Policy", policy)
		serve(w, r, strings.TrimPrefix(r.PathValue("link"), "#"))
	}
}

// target returns the address that opens a link in the playground; empty: there is none.
func (v previews) target(fragment string) string {
	if v.playground == "" {
		return ""
	}
	return v.playground + "#" + url.PathEscape(fragment)
}

func (v previews) serveDiagram(w http.ResponseWriter, r *http.Request, name string) {
	fragment, found := strings.CutSuffix(name, ".svg")
	if !found {
		refuse(w, http.StatusNotFound, "expected /d/LINK.svg or, of a worker, /d/LINK.png; "+
			"LINK is without its `#`")
		return
	}
	var svg []byte
	p, err := pictureOf(fragment, v.target(fragment))
	switch {
	case err != nil:
	case r.URL.RawQuery == "card": // src/front.ts asks so, and passes on no query of a client
		svg, err = p.card()
	default:
		svg = p.svg()
	}
	if err != nil {
		answer(w, statusOf(err), jsonType, scenario.AppendErrors(nil, err))
		return
	}
	answer(w, http.StatusOK, "image/svg+xml", svg)
}

// serveUpload draws a body: a trace file, a scenario, or a link that is too long for an address.
func serveUpload(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(io.LimitReader(r.Body, 2*bodyMax+1))
	text := plain(body)
	l := links.Target{Link: link.Link{Text: text}, Events: links.IsTrace(text)}
	if err == nil && len(body) > 2*bodyMax {
		err = fmt.Errorf("%w: the body has more than %d bytes", errTooLarge, 2*bodyMax)
	} else if err == nil && !l.Events && links.Holds(text) {
		l, err = links.Read(text)
	}
	var p *picture
	if err == nil {
		p, err = draw(l, "")
	}
	if err != nil {
		answer(w, statusOf(err), jsonType, scenario.AppendErrors(nil, err))
		return
	}
	w.Header().Set("Content-Security-Policy", policy)
	answer(w, http.StatusOK, "image/svg+xml", p.svg())
}

func (v previews) servePage(w http.ResponseWriter, r *http.Request, fragment string) {
	const htmlType = "text/html; charset=utf-8"
	// A chat may take the end of the sentence for a part of the link.
	fragment = strings.TrimRight(fragment, ".,;:!)>]")
	target, path := v.target(fragment), url.PathEscape(fragment)
	p, err := pictureOf(fragment, target)
	if err != nil {
		answer(w, statusOf(err), htmlType, []byte(refusalPage(err, target, path)))
		return
	}
	// A worker is told its whole address, a native server only the path.
	origin := cmp.Or(r.URL.Scheme, "http") + "://" + cmp.Or(r.URL.Host, r.Host)
	answer(w, http.StatusOK, htmlType, []byte(p.page(origin, path)))
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, links.ErrUnknown):
		return http.StatusNotFound
	case errors.Is(err, errTooLarge):
		return http.StatusUnprocessableEntity
	}
	return http.StatusBadRequest
}
