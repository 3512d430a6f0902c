package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/link"
)

// serveRequest sends one request to a handler that runs scenarios with the given run function.
func serveRequest(run func(string) ([]byte, bool), r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	newHTTPHandler(run, playgroundURL).ServeHTTP(w, r)
	return w
}

func echo(text string) ([]byte, bool) { return []byte(text), true }

func TestHandlerEnforcesTheScenarioSizeLimit(t *testing.T) {
	text := strings.Repeat("#", maxBodyBytes)
	w := serveRequest(echo, httptest.NewRequest("POST", "/run", strings.NewReader(text)))
	require.Equal(t, http.StatusOK, w.Code)
	require.Equal(t, text, w.Body.String())

	w = serveRequest(echo, httptest.NewRequest("POST", "/run", strings.NewReader(text+"#")))
	require.Equal(t, http.StatusRequestEntityTooLarge, w.Code)
	const wrong = "the body is longer than 65536 bytes"
	require.JSONEq(t, `{"errors":[{"line":0,"col":0,"text":"`+wrong+`"}]}`, w.Body.String())
}

func TestInvalidScenarioIsRefusedWithItsPosition(t *testing.T) {
	wrong := func(string) ([]byte, bool) {
		return []byte(`{"errors":[{"line":3,"col":7,"text":"no"}]}`), false
	}
	w := serveRequest(wrong, httptest.NewRequest("POST", "/run", strings.NewReader("x")))
	require.Equal(t, http.StatusBadRequest, w.Code)
	require.Equal(t, "application/json", w.Header().Get("Content-Type"))
	require.JSONEq(t, `{"errors":[{"line":3,"col":7,"text":"no"}]}`, w.Body.String())
}

func TestHandlerRejectsUnsupportedMethodsAndPaths(t *testing.T) {
	for _, c := range []struct {
		method, path string
		status       int
	}{
		{"GET", "/run", http.StatusMethodNotAllowed},
		{"PUT", "/run", http.StatusMethodNotAllowed},
		{"POST", "/healthz", http.StatusMethodNotAllowed},
		{"POST", "/", http.StatusMethodNotAllowed},
		{"GET", "/runs", http.StatusNotFound},
		{"GET", "/healthz", http.StatusOK},
		{"GET", "/", http.StatusOK},
	} {
		w := serveRequest(echo, httptest.NewRequest(c.method, c.path, nil))
		require.Equal(t, c.status, w.Code, "%s %s", c.method, c.path)
	}
}

func TestPanicBecomesAnInternalServerError(t *testing.T) {
	panics := func(string) ([]byte, bool) { panic("broken") }
	w := serveRequest(panics, httptest.NewRequest("POST", "/run", strings.NewReader("x")))
	require.Equal(t, http.StatusInternalServerError, w.Code)
	const want = "internal error: the core panicked"
	require.JSONEq(t, `{"errors":[{"line":0,"col":0,"text":"`+want+`"}]}`, w.Body.String())
}

func TestInvalidJSONBodyIsRefused(t *testing.T) {
	for _, body := range []string{"", "{", `{"link":7}`, `[]`} {
		r := httptest.NewRequest("POST", "/run", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json; charset=utf-8")
		require.Equal(t, http.StatusBadRequest, serveRequest(echo, r).Code, body)
	}
}

func TestHandlerReadsAScenarioOrLinkInAnyEncoding(t *testing.T) {
	const text = "title Grüße \ufffd\nprotocol paxos\n"
	wide := "\xff\xfe"
	for _, unit := range utf16.Encode([]rune(text)) {
		wide += string([]byte{byte(unit), byte(unit >> 8)})
	}
	for _, body := range []string{text, wide, strings.ReplaceAll(text, "\n", "\r"),
		"see https://example.org/" + link.Encode(text) + "."} {
		w := serveRequest(echo, httptest.NewRequest("POST", "/run", strings.NewReader(body)))
		require.Equal(t, http.StatusOK, w.Code)
		require.Equal(t, text, w.Body.String())
	}
	w := serveRequest(echo,
		httptest.NewRequest("POST", "/run", strings.NewReader("https://x/#s=1.AAAA")))
	require.Equal(t, http.StatusBadRequest, w.Code)
}

func TestUnreadableBodyIsRefusedWithItsCause(t *testing.T) {
	for body, cause := range map[string]string{
		"t\x00i\x00t\x00":     "UTF-16 without a byte order mark",
		"{\x00}\x00":          "UTF-16 without a byte order mark",
		"\xff\xfe#\x00 \x00a": "invalid UTF-16",
		`{"kind":"chosen","at":5,"node":"S1","value":"caf` + "\xe9\"}": "not UTF-8",
	} {
		for _, path := range []string{"/run", "/draw"} {
			w := serveRequest(echo, httptest.NewRequest("POST", path, strings.NewReader(body)))
			require.Equal(t, http.StatusBadRequest, w.Code, "%s %q", path, body)
			require.Contains(t, w.Body.String(), cause, "%s %q", path, body)
		}
	}
}
