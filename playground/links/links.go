// Package links is a supporting package that reads every kind of link that Synod prints or serves,
// for the command, the edge Worker and the npm package.
//
// To run a scenario, use [github.com/synodlab/synod/core/scenario].
//
//	#s=2.…          a scenario (package link)
//	#t=2.…          the events of a trace, encoded in the same way
//	#l=2.…          the Markdown of a teacher's lesson, encoded in the same way
//	#L-08&at=12     a scenario of the library
//	#paxos.ballots  a page of a lesson
//
// Links of earlier releases may have version 1 in place of 2.
//
// The # may be omitted, or preceded by the URL of a playground. In a URL of the edge Worker, /r/ or
// /d/ takes its place.
package links

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/synodlab/synod/core/scenario/address"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/playground/lessons"
)

var (
	// ErrNoLink is returned for a text that is not a link of any kind.
	ErrNoLink = errors.New(
		"link: expected the part after the `#` in a link of the playground, without the `#`: `s=2.…`, `t=2.…`, `L-08&at=12` or `paxos.ballots`")
	// ErrUnknown is wrapped by the error for a library scenario or lesson that does not exist.
	ErrUnknown = errors.New("link: this release has no")

	edgeWorkerPathPattern = regexp.MustCompile(`(^|://[^\s()]*)/[rd]/`)
	imageExtensionPattern = regexp.MustCompile(`\.(svg|png)\b`)
	linkKindPattern       = regexp.MustCompile(`(^\s*|#|%23)([tl])((=|%3[Dd]|=3D)\d+\.)`)
	scenarioIDPattern     = regexp.MustCompile(`^([A-Za-z]{1,2})-?([0-9]{1,4})(&.*)?$`)
	lessonPagePattern     = regexp.MustCompile(`^([a-z]+)(?:\.([a-z0-9-]{1,80}))?$`)
)

// UnknownError names a library scenario or a lesson that does not exist. It wraps ErrUnknown.
type UnknownError struct {
	Kind string // "scenario" or "lesson"
	Name string
}

func (e *UnknownError) Error() string { return ErrUnknown.Error() + " " + e.Kind + " " + e.Name }

func (*UnknownError) Unwrap() error { return ErrUnknown }

// A Target is the scenario or trace that a link contains or refers to.
type Target struct {
	link.Link
	Events bool   // whether Text is a trace instead of a scenario
	ID     string // the library ID, if the link names a library scenario
}

// String returns the fragment of a link that holds the target.
func (t Target) String() string {
	if t.Events {
		// A link to a trace begins with #t=, but its checksum is computed as if it began with #s=.
		return "#t" + t.Link.String()[len("#s"):]
	}
	return t.Link.String()
}

// Holds reports whether text is a link, as opposed to a scenario or a file name. A bare name such
// as L-08 does not count, although Read accepts it.
func Holds(text string) bool {
	plain, _ := normalizeLink(text)
	return address.Holds(plain) || (strings.Contains(plain, "#") && scenarioOrLessonID(plain) != "")
}

// IsTrace reports whether a text is the content of a trace file.
func IsTrace(text string) bool { return strings.HasPrefix(strings.TrimSpace(text), "{") }

// Read returns the target of a link. It also accepts links that mail or chat software has altered.
func Read(text string) (Target, error) {
	plain, kind := normalizeLink(text)
	name := scenarioOrLessonID(plain)
	if m := scenarioIDPattern.FindStringSubmatch(name); m != nil {
		return resolveLibraryScenario(m[1]+"-"+m[2], m[3])
	}
	if m := lessonPagePattern.FindStringSubmatch(name); m != nil {
		return resolveBuiltInLesson(m[1], m[2])
	}
	l, err := link.Parse(plain)
	if errors.Is(err, link.ErrNoScenario) {
		err = ErrNoLink
	}
	if err == nil && kind == "l" {
		return resolveCustomLesson(l)
	}
	return Target{Link: l, Events: kind == "t"}, err
}

// normalizeLink rewrites an edge Worker URL, a trace link or a lesson link in the form of a
// scenario link. The kind is "t" for a trace, "l" for a lesson, and otherwise empty.
func normalizeLink(text string) (plain, kind string) {
	if len(text) > address.MaxBytes {
		return text, ""
	}
	if !strings.Contains(text, "#") && edgeWorkerPathPattern.MatchString(text) {
		text = edgeWorkerPathPattern.ReplaceAllString(text, "$1#")
		text = imageExtensionPattern.ReplaceAllString(text, "")
	}
	if m := linkKindPattern.FindStringSubmatch(text); m != nil {
		kind = m[2]
	}
	return linkKindPattern.ReplaceAllString(text, "${1}s$3"), kind
}

// scenarioOrLessonID returns the library ID or lesson address at the end of text. It returns "" if
// there is none, or if text has more than one word.
func scenarioOrLessonID(text string) string {
	text = strings.TrimSpace(text)
	if len(text) > 2<<10 || strings.ContainsAny(text, " \t\n") {
		return ""
	}
	name := strings.TrimRight(text[strings.LastIndexByte(text, '#')+1:], ".,;:!?)>]")
	name = strings.NewReplacer("%3D", "=", "%3d", "=", "%26", "&").Replace(name)
	if !scenarioIDPattern.MatchString(name) && !lessonPagePattern.MatchString(name) {
		return ""
	}
	return name
}

func resolveLibraryScenario(id, fields string) (Target, error) {
	entry, found := library.Find(id)
	if !found {
		return Target{}, &UnknownError{Kind: "scenario", Name: id}
	}
	// The options are the same as in a link that contains a scenario. To parse them, build such a
	// link with an empty scenario.
	a, err := address.Read("#s=1." + fields)
	return Target{Link: link.Link{Text: entry.Text, View: a.View}, ID: entry.ID}, err
}

// resolveCustomLesson returns the run of the page that the link's `case` option selects.
func resolveCustomLesson(l link.Link) (Target, error) {
	path, err := lessons.Parse(l.Text)
	if err != nil {
		return Target{}, fmt.Errorf("link: the lesson has errors: %w", err)
	}
	if l.View.Case >= len(path.Pages) {
		return Target{}, fmt.Errorf("link: the lesson has no page %d", l.View.Case+1)
	}
	return Target{Link: link.Link{Text: path.Pages[l.View.Case].Run}}, nil
}

func resolveBuiltInLesson(name, which string) (Target, error) {
	paths, err := lessons.All()
	if err != nil {
		return Target{}, err
	}
	for _, path := range paths {
		if page, found := path.Find(which); found && path.Name == name {
			return Target{Link: link.Link{Text: page.Run}}, nil
		}
	}
	return Target{}, &UnknownError{Kind: "lesson", Name: name + "." + cmp.Or(which, "1")}
}
