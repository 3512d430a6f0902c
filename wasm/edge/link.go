package main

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
	errNoLink = errors.New("link: expected what stands behind the `#` in a link of the " +
		"playground, without the `#`: `s=1.…`, `t=1.…`, `L-08&at=12` or `paxos.ballots`")
	errUnknown = errors.New("link: this release has no")

	libraryID  = regexp.MustCompile(`^([A-Za-z]{1,2})-?([0-9]{1,4})(&.*)?$`)
	lessonPage = regexp.MustCompile(`^([a-z]+)(?:\.([a-z0-9-]{1,80}))?$`)
)

// holdsEvents reports whether the text of a link is a trace, and not a scenario.
func holdsEvents(fragment string) bool { return strings.HasPrefix(fragment, "t=") }

// resolve returns the text that a link holds or names, and how it is looked at.
func resolve(fragment string) (link.Link, error) {
	if strings.HasPrefix(fragment, "s=") || holdsEvents(fragment) {
		// The checksum of a trace is made before its link gets the other letter.
		return link.Parse("#s" + fragment[1:])
	}
	if m := libraryID.FindStringSubmatch(fragment); m != nil {
		return fromLibrary(m[1]+"-"+m[2], m[3])
	}
	if m := lessonPage.FindStringSubmatch(fragment); m != nil {
		return fromLesson(m[1], m[2])
	}
	return link.Link{}, errNoLink
}

func fromLibrary(id, fields string) (link.Link, error) {
	entry, found := library.Find(id)
	if !found {
		return link.Link{}, fmt.Errorf("%w scenario %s", errUnknown, id)
	}
	// The fields are those of any link: here of one without a text.
	a, err := address.Read("#s=1." + fields)
	return link.Link{Text: entry.Text, View: a.View}, err
}

func fromLesson(name, which string) (link.Link, error) {
	paths, err := lessons.All()
	if err != nil {
		return link.Link{}, err
	}
	for _, path := range paths {
		if page, found := path.Find(which); found && path.Name == name {
			return link.Link{Text: page.Run}, nil
		}
	}
	return link.Link{}, fmt.Errorf("%w lesson %s.%s", errUnknown, name, cmp.Or(which, "1"))
}
