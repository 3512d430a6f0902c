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

// contentSecurityPolicy is the Content-Security-Policy of diagrams and pages. It blocks scripts and
// external resources, in case untrusted text ever ends up unescaped in the markup.
const contentSecurityPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src 'self'; base-uri 'none'; form-action 'none'"

// previewServer serves the diagrams and preview pages of links.
type previewServer struct {
	playgroundBase string // the playground's URL, or "" if none is configured
}

// playgroundLinkHandler returns a handler that calls serve with the link in the request's path. If
// the configured playground URL is invalid, the handler responds with status 500 instead.
func (s previewServer) playgroundLinkHandler(
	serve func(http.ResponseWriter, *http.Request, string),
) http.HandlerFunc {
	u, err := url.Parse(s.playgroundBase)
	valid := s.playgroundBase == "" || (err == nil && u.Host != "" &&
		(u.Scheme == "https" || u.Scheme == "http") && !strings.Contains(s.playgroundBase, "#"))
	return func(w http.ResponseWriter, r *http.Request) {
		if !valid {
			writeError(w, http.StatusInternalServerError,
				"this Worker's PLAYGROUND_URL is invalid; set it to a URL such as https://example.org/synod/")
			return
		}
		w.Header().Set("Content-Security-Policy", contentSecurityPolicy)
		serve(w, r, strings.TrimPrefix(r.PathValue("link"), "#"))
	}
}

// playgroundURL returns the URL that opens a link in the playground, or "" if no playground is
// configured.
func (s previewServer) playgroundURL(fragment string) string {
	if s.playgroundBase == "" {
		return ""
	}
	return s.playgroundBase + "#" + url.PathEscape(fragment)
}

func (s previewServer) serveDiagram(w http.ResponseWriter, r *http.Request, name string) {
	fragment, found := strings.CutSuffix(name, ".svg")
	if !found {
		writeError(w, http.StatusNotFound,
			"the path must be /d/LINK.svg or, in a Worker, /d/LINK.png; LINK is the part of a playground link after the `#`")
		return
	}
	var svg []byte
	p, err := diagramFromURLFragment(fragment, s.playgroundURL(fragment))
	switch {
	case err != nil:
	case r.URL.RawQuery == "card": // sent only by src/front.ts, which drops the client's query
		svg, err = p.renderLinkPreviewSVG()
	default:
		svg = p.renderSVG()
	}
	if err != nil {
		writeResponse(w, httpStatusOf(err), jsonContentType, scenario.AppendErrors(nil, err))
		return
	}
	writeResponse(w, http.StatusOK, "image/svg+xml", svg)
}

// serveDiagramFromBody draws the request body, which may be a trace file, a scenario, or a link
// that is too long for a URL.
func serveDiagramFromBody(w http.ResponseWriter, r *http.Request) {
	l, err := targetFromBody(r.Body)
	var p *traceDiagram
	if err == nil {
		p, err = diagramFromLink(l, "")
	}
	if err != nil {
		writeResponse(w, httpStatusOf(err), jsonContentType, scenario.AppendErrors(nil, err))
		return
	}
	w.Header().Set("Content-Security-Policy", contentSecurityPolicy)
	writeResponse(w, http.StatusOK, "image/svg+xml", p.renderSVG())
}

// targetFromBody returns the trace or the scenario in a request body.
func targetFromBody(r io.Reader) (links.Target, error) {
	body, err := io.ReadAll(io.LimitReader(r, 2*maxBodyBytes+1))
	if err != nil {
		return links.Target{}, err
	}
	if len(body) > 2*maxBodyBytes {
		return links.Target{},
			fmt.Errorf("%w: the body has more than %d bytes", errTooLargeToDraw, 2*maxBodyBytes)
	}

	text, err := decodeBody(body)
	if err != nil {
		return links.Target{}, err
	}
	isTrace := links.IsTrace(text)
	if !isTrace && links.Holds(text) {
		return links.Read(text)
	}
	return links.Target{Link: link.Link{Text: text}, Events: isTrace}, nil
}

func (s previewServer) servePage(w http.ResponseWriter, r *http.Request, fragment string) {
	const htmlType = "text/html; charset=utf-8"
	// Drop trailing punctuation, which chat apps often mistake for part of the link.
	fragment = strings.TrimRight(fragment, ".,;:!)>]")
	target := s.playgroundURL(fragment)
	path := url.PathEscape(fragment)
	p, err := diagramFromURLFragment(fragment, target)
	if err != nil {
		writeResponse(w, httpStatusOf(err), htmlType, []byte(errorPage(err, target, path)))
		return
	}
	// In a Worker the request's URL is absolute, whereas a native server gets only the path.
	origin := cmp.Or(r.URL.Scheme, "http") + "://" + cmp.Or(r.URL.Host, r.Host)
	writeResponse(w, http.StatusOK, htmlType, []byte(p.previewPage(origin, path)))
}

func httpStatusOf(err error) int {
	switch {
	case errors.Is(err, links.ErrUnknown):
		return http.StatusNotFound
	case errors.Is(err, errTooLargeToDraw):
		return http.StatusUnprocessableEntity
	case errors.Is(err, errBodyTooLong):
		return http.StatusRequestEntityTooLarge
	}
	return http.StatusBadRequest
}
