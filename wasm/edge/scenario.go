package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/playground/links"
)

// modelCheckLimits limits the searches of one request, because an isolate has only 128 MB of memory
// and a few seconds of CPU time. A search that reaches these limits is reported as incomplete. The
// command and the playground have higher limits.
var modelCheckLimits = scenario.Bounds{States: 250_000, Bytes: 40 << 20, Drive: modelCheckWithGC}

// runScenario runs a scenario like `synod run --json`, but with lower limits for searches. It
// returns the verdict, including the scenario's link, or the errors if the scenario could not be
// run.
func runScenario(text string) (out []byte, ran bool) {
	file, err := scenario.Parse("", text, scenario.Known())
	if err != nil {
		return scenario.AppendErrors(nil, err), false
	}
	verdict, err := scenario.RunFile(file, scenario.Choice{Search: modelCheckLimits})
	if err != nil {
		return scenario.AppendErrors(nil, err), false
	}
	verdict.Link = link.Link{Text: scenario.Format(file)}.String()
	return verdict.AppendJSON(nil), true
}

// scenarioFromJSON returns the scenario's text from a request body of the form {"link":"…"}.
func scenarioFromJSON(body []byte) (text string, status int, wrong string) {
	var request struct {
		Link string `json:"link"`
	}
	if err := json.Unmarshal(body, &request); err != nil {
		return "", http.StatusBadRequest, `the body must have the form {"link":"…"}: ` + err.Error()
	}
	return scenarioFromLink(request.Link)
}

// decodeBody returns the text of a request body, which is UTF-8 unless it begins with the byte order
// mark of UTF-16.
func decodeBody(body []byte) (string, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), body)
	if err != nil {
		return "", err
	}
	plain, err := scenario.Decode(string(text))
	// The decoder puts U+FFFD in place of broken UTF-16, but the author may also have written it.
	if err == nil && strings.ContainsRune(plain, utf8.RuneError) && !isLossless(body, text) {
		return "", errors.New("the body is invalid UTF-16; send it as UTF-8")
	}
	return plain, err
}

// isLossless reports whether decoding a body to text has replaced nothing.
func isLossless(body, text []byte) bool {
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		encoded, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes(text)
		if err == nil && bytes.Equal(encoded, body) {
			return true
		}
	}
	return utf8.Valid(body)
}

// scenarioFromLink returns the text of the scenario in a link.
func scenarioFromLink(packed string) (text string, status int, wrong string) {
	target, err := links.Read(packed)
	switch {
	case target.Events || links.IsTrace(packed):
		return "", http.StatusBadRequest, "a trace cannot be run; use POST /draw to draw it"
	case err != nil:
		return "", http.StatusBadRequest, err.Error()
	}
	return target.Text, 0, ""
}
