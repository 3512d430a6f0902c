package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/playground/links"
)

// maxBodyBytes is the maximum length in bytes of the text sent to /run. It equals the scenario
// language's own limit, and also applies to links. The limit is checked after decoding, so a UTF-16
// body may be twice as long, plus a byte order mark.
const maxBodyBytes = 64 << 10

var errBodyTooLong = fmt.Errorf("the body is longer than %d bytes", maxBodyBytes)

const jsonContentType = "application/json"

// rootPageText is the response to GET /. It is kept in a file because src/front.ts serves it
// too.
//
//go:embed welcome.txt
var rootPageText string

// A requestError describes an error in a request, in the same JSON format as an error in a
// scenario. Line and Col are 0, because the error has no position in a scenario's text.
type requestError struct {
	Line int    `json:"line"`
	Col  int    `json:"col"`
	Text string `json:"text"`
}

// newHTTPHandler returns the handler for all of the Worker's routes. The run function runs a
// scenario and returns its verdict as JSON, or its errors as JSON if it could not be run. If
// playground is not empty, diagrams and preview pages link to that URL.
func newHTTPHandler(run func(text string) (out []byte, ran bool), playground string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		writeResponse(w, http.StatusOK, "text/plain; charset=utf-8", []byte(rootPageText))
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		writeResponse(w, http.StatusOK, jsonContentType, []byte("{\"ok\":true}\n"))
	})

	mux.HandleFunc("POST /run", func(w http.ResponseWriter, r *http.Request) {
		body, err := readScenarioBody(r.Body)
		if err != nil {
			writeResponse(w, httpStatusOf(err), jsonContentType, scenario.AppendErrors(nil, err))
			return
		}
		text, status, wrong := scenarioFromBody(body, r.Header.Get("Content-Type"))
		if wrong != "" {
			writeError(w, status, wrong)
			return
		}
		out, ran := run(text)
		if !ran {
			writeResponse(w, http.StatusBadRequest, jsonContentType, out)
			return
		}
		writeResponse(w, http.StatusOK, jsonContentType, out)
	})
	mux.HandleFunc("POST /draw", serveDiagramFromBody)

	v := previewServer{playground}
	mux.HandleFunc("GET /d/{link...}", v.playgroundLinkHandler(v.serveDiagram))
	mux.HandleFunc("GET /r/{link...}", v.playgroundLinkHandler(v.servePage))

	return withPanicRecovery(mux)
}

// withPanicRecovery wraps next so that a panic produces a 500 response. Otherwise the panic would
// end the Go program, and the platform would report only an unresolved promise.
func withPanicRecovery(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if recover() != nil {
				writeError(w, http.StatusInternalServerError, "internal error: the core panicked")
			}
		}()
		next.ServeHTTP(w, r)
	})
}

// readScenarioBody returns the text of a request to /run.
func readScenarioBody(r io.Reader) (string, error) {
	const maxEncodedBytes = 2*maxBodyBytes + 2
	body, err := io.ReadAll(io.LimitReader(r, maxEncodedBytes+1))
	if err != nil {
		return "", fmt.Errorf("cannot read the request body: %w", err)
	}

	text, err := decodeBody(body)
	if len(body) > maxEncodedBytes || len(text) > maxBodyBytes {
		return "", errBodyTooLong
	}
	return text, err
}

// scenarioFromBody extracts the scenario's text from the body of a request to /run. If the body is
// invalid, it returns the HTTP status and the error message to respond with.
func scenarioFromBody(body, contentType string) (text string, status int, wrong string) {
	kind, _, _ := mime.ParseMediaType(contentType)
	if kind == jsonContentType {
		return scenarioFromJSON([]byte(body))
	}
	if links.Holds(body) || links.IsTrace(body) {
		return scenarioFromLink(body)
	}
	return body, 0, ""
}

// writeError sends an error response in the JSON format of scenario errors.
func writeError(w http.ResponseWriter, status int, wrong string) {
	body, err := json.Marshal(struct {
		Errors []requestError `json:"errors"`
	}{[]requestError{{Text: wrong}}})
	if err != nil { // strings and integers always encode
		panic(err)
	}
	writeResponse(w, status, jsonContentType, append(body, '\n'))
}

// writeResponse sends a response in a single write, because each write in a Worker is a call into
// JavaScript. It does not set Content-Length, because the workers library would then deliver the
// response through I/O, which src/program.ts must avoid.
func writeResponse(w http.ResponseWriter, status int, kind string, body []byte) {
	h := w.Header()
	h.Set("Content-Type", kind)
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails only if the client has disconnected
}
