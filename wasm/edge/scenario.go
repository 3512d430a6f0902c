package main

import (
	"encoding/json"
	"net/http"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/playground/links"
)

// search is how far the searches of one request may go: an isolate has 128 MiB and some seconds.
// What is cut there says so, and the command and the page go on to the end.
var search = scenario.Bounds{States: 250_000, Bytes: 40 << 20, Drive: drive}

// judge runs a text as `synod run --json` does, but for the room of its searches: its
// verdict with its link or, if nothing ran, what is wrong with the text.
func judge(text string) (out []byte, ran bool) {
	file, err := scenario.Parse("", text, scenario.Known())
	if err != nil {
		return scenario.AppendErrors(nil, err), false
	}
	verdict, err := scenario.RunFile(file, scenario.Choice{Search: search})
	if err != nil {
		return scenario.AppendErrors(nil, err), false
	}
	verdict.Link = link.Link{Text: scenario.Format(file)}.String()
	return verdict.AppendJSON(nil), true
}

// linked reads the scenario's text out of {"link":"…"}.
func linked(body []byte) (text string, status int, wrong string) {
	var request struct {
		Link string `json:"link"`
	}
	if err := json.Unmarshal(body, &request); err != nil {
		return "", http.StatusBadRequest, `the body is not {"link":"…"}: ` + err.Error()
	}
	return unpacked(request.Link)
}

// plain returns a body as the language reads it. One that cannot be read stays as it is, so that
// the language says what is wrong, and where.
func plain(body []byte) string {
	text, err := scenario.Decode(string(body))
	if err != nil {
		return string(body)
	}
	return text
}

// unpacked returns the scenario's text that a link holds.
func unpacked(packed string) (text string, status int, wrong string) {
	target, err := links.Read(packed)
	switch {
	case target.Events || links.IsTrace(packed):
		return "", http.StatusBadRequest, "a trace cannot be run; POST /draw draws it"
	case err != nil:
		return "", http.StatusBadRequest, err.Error()
	}
	return target.Text, 0, ""
}
