package exercise

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
)

// This file compares an answer's settings and opening steps with those of the exercise. It compares
// parsed values, so spacing, comments, ranges, synonyms and stated defaults make no difference.

// setting is the value that the lines with one keyword give to a run.
type setting struct {
	keyword string
	value   any
}

// settingsOf returns everything in a header that can influence a run. That leaves out the title,
// the explanation, the citations and the notation.
func settingsOf(h *scenario.Header) []setting {
	return []setting{
		{"protocol", protocolWithDefaults(&h.Protocol)},
		{"servers", h.Role("servers")},
		{"proposers", h.Role("proposers")},
		{"acceptors", h.Role("acceptors")},
		{"learners", h.Role("learners")},
		{"clients", h.Role("clients")},
		{"coordinator", h.Role("coordinator")},
		{"participants", h.Role("participants")},
		{"spares", h.Role("spares")},
		{"machine", h.Machine},
		{"seed", h.Seed},
		{"network", h.Network},
		{"link", h.Links},
		{"disk", h.DiskSync},
		{"timeout", h.Timeout},
		{"detector", h.Detector},
		{"retry", h.Retry},
		{"schedule", h.ByHand},
		{"until", h.Until},
	}
}

// protocolWithDefaults returns the name of a protocol, followed by the value of every option.
func protocolWithDefaults(p *scenario.Protocol) []string {
	words := []string{p.Name}
	known := protocols.Find(p.Name)
	if known == nil {
		return words
	}
	given := known.Given(p.Get)
	for _, option := range known.Options {
		// This option only supplies the values of others.
		if option.Name != defaultsOption {
			words = append(words, strings.Join(given[option.Name], ","))
		}
	}
	return words
}

// compareSettings returns an error for the first setting that differs from the exercise's.
func (e *Exercise) compareSettings(answer *scenario.File, h *scenario.Header) error {
	given := settingsOf(h)
	for i, want := range settingsOf(&e.task.Header) {
		if isEquivalent(want.value, given[i].value) {
			continue
		}

		ours := settingLines(e.file, want.keyword)
		theirs := settingLines(answer, want.keyword)
		// Some settings take several lines, so look for the one that differs.
		if l := firstLineNotIn(theirs, ours); l != nil {
			return errorAt(l.Pos.Line, l.Text(), "changes the exercise's settings")
		}
		if l := firstLineNotIn(ours, theirs); l != nil {
			return missingLineError("setting", l.Pos.Line, l.Text())
		}
		return errorAt(theirs[0].Pos.Line, theirs[0].Text(), "changes the order of the settings")
	}
	return nil
}

// compareOpening returns an error unless steps begins with the exercise's opening steps.
func (e *Exercise) compareOpening(steps []*scenario.Step) error {
	for i, want := range e.opening {
		if i == len(steps) {
			return missingLineError("opening step", want.Pos.Line, want.Text)
		}
		s := steps[i]
		if isEquivalent(want, s) {
			continue
		}
		if e.followsOpeningStep(s, i) {
			text := fmt.Sprintf("the opening step `%s` is missing before line %d", want.Text, s.Pos.Line)
			return &lineError{s.Pos.Line, text}
		}
		return errorAt(s.Pos.Line, s.Text, "replaces the opening step `"+want.Text+"`")
	}
	return nil
}

// followsOpeningStep reports whether s looks like a step that belongs after opening step i, rather
// than an edited form of that step.
func (e *Exercise) followsOpeningStep(s *scenario.Step, i int) bool {
	if slices.ContainsFunc(e.opening[i+1:], func(o *scenario.Step) bool { return isEquivalent(o, s) }) {
		return true
	}
	isSameAction := reflect.TypeOf(s.Action) == reflect.TypeOf(e.opening[i].Action)
	return !isSameAction && isOffered(s, &e.task.Header)
}

func missingLineError(kind string, line int, text string) error {
	return fmt.Errorf("it lacks the %s in line %d of the exercise, `%s`", kind, line, text)
}

// settingLines returns the setup lines that begin with a keyword.
func settingLines(f *scenario.File, keyword string) []scenario.Line {
	lines := slices.Clone(f.Common.Settings)
	if f.Common.Until != nil {
		lines = append(lines, *f.Common.Until)
	}
	return slices.DeleteFunc(lines, func(l scenario.Line) bool { return !beginsWith(&l, keyword) })
}

// findLine returns the first line that begins with a keyword, or nil.
func findLine(lines []scenario.Line, keyword string) *scenario.Line {
	for i := range lines {
		if beginsWith(&lines[i], keyword) {
			return &lines[i]
		}
	}
	return nil
}

func beginsWith(l *scenario.Line, keyword string) bool {
	return strings.EqualFold(l.Words[0].Text, keyword)
}

// firstLineNotIn returns the first of lines whose text no line of others has, or nil.
func firstLineNotIn(lines, others []scenario.Line) *scenario.Line {
	for i := range lines {
		isSame := func(other scenario.Line) bool { return other.Text() == lines[i].Text() }
		if !slices.ContainsFunc(others, isSame) {
			return &lines[i]
		}
	}
	return nil
}

// isEquivalent reports whether two parts of a syntax tree mean the same, wherever and however they
// were written.
func isEquivalent(a, b any) bool { return equalValues(reflect.ValueOf(a), reflect.ValueOf(b)) }

func equalValues(a, b reflect.Value) bool {
	// A nil pointer or interface leads to an invalid value.
	if !a.IsValid() || !b.IsValid() {
		return a.IsValid() == b.IsValid()
	}
	if a.Type() != b.Type() {
		return false
	}

	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		return equalValues(a.Elem(), b.Elem())
	case reflect.Slice:
		return equalSlices(a, b)
	case reflect.Struct:
		return equalStructs(a, b)
	default:
		return a.Equal(b)
	}
}

func equalSlices(a, b reflect.Value) bool {
	if a.Len() != b.Len() {
		return false
	}
	for i := range a.Len() {
		if !equalValues(a.Index(i), b.Index(i)) {
			return false
		}
	}
	return true
}

func equalStructs(a, b reflect.Value) bool {
	t := a.Type()
	if t == reflect.TypeFor[scenario.Pos]() || t == reflect.TypeFor[scenario.Origin]() {
		return true
	}
	for i := range t.NumField() {
		x, y := a.Field(i), b.Field(i)
		isMessageKind := t == reflect.TypeFor[scenario.Selector]() && t.Field(i).Name == "Kind"
		if isMessageKind && scenario.SameKind(x.String(), y.String()) {
			continue
		}
		if !equalValues(x, y) {
			return false
		}
	}
	return true
}
